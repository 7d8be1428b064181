import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.SharePartitionOffsetInfo;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Checks share groups with Apache Kafka's Java client. The arguments are the bootstrap servers and one of:
 *
 * <ul>
 *   <li>{@code checks}: the brokers allow locks of one second, and create dead-letter topics.
 *   <li>{@code restarts N}: N times, the program prints {@code restart} and reads a line when brokers have been
 *       killed or replaced.
 * </ul>
 *
 * Each group has the name of its topic.
 */
public final class ShareGroups {
    private static final Duration DEADLINE = Duration.ofSeconds(90);
    private static String bootstrap;
    private static Admin admin;

    public static void main(String[] arguments) {
        try {
            bootstrap = arguments[0];
            admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
            if (arguments[1].equals("restarts")) {
                restarts(Integer.parseInt(arguments[2]));
            } else {
                acknowledgementTypes();
                locks();
                minBytes();
                deadLetters();
                readCommittedAndOffsets();
                if (System.getenv("TIDEMARK_PEER") == null) resetWithOpenSession();
            }
        } catch (Throwable failure) {
            failure.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    private static void acknowledgementTypes() throws Exception {
        String topic = create(1, Map.of("share.delivery.count.limit", "2"));
        produce(topic, List.of("accept", "release", "reject"));
        try (var consumer = consumer(topic)) {
            var records = take(consumer, 3);
            expect(show(records), List.of("accept#1", "release#1", "reject#1"));
            records.forEach(it -> consumer.acknowledge(it, AcknowledgeType.valueOf(it.value().toUpperCase())));
            commit(consumer);
            records = take(consumer, 1);
            expect(show(records), List.of("release#2"));
            expectOnConsole(topic, "2\u00d7: 1");
            consumer.acknowledge(records.get(0), AcknowledgeType.RELEASE);
            commit(consumer);
            produce(topic, List.of("later"));
            expect(show(take(consumer, 1)), List.of("later#1"));
            var members = admin.describeShareGroups(List.of(topic)).all().get().get(topic).members();
            expect(members.iterator().next().assignment().topicPartitions(), Set.of(new TopicPartition(topic, 0)));
            expectFailure(() -> admin.deleteShareGroups(List.of(topic)).all().get(), GroupNotEmptyException.class);
        }
        // Closing has released the record.
        try (var consumer = consumer(topic)) {
            expect(show(take(consumer, 1)), List.of("later#2"));
        }
    }

    private static void deadLetters() throws Exception {
        admin.updateFeatures(Map.of("share.version", new FeatureUpdate((short) 2, FeatureUpdate.UpgradeType.UPGRADE)))
            .all().get();
        var letters = new TopicPartition("dlq." + UUID.randomUUID(), 0);
        String topic = create(1, Map.of("share.delivery.count.limit", "2",
            "errors.deadletterqueue.topic.name", letters.topic(), "errors.deadletterqueue.copy.record.enable", "true"));
        produce(topic, List.of("accept", "release", "reject"));
        long produced = System.currentTimeMillis();
        try (var consumer = consumer(topic)) {
            for (int count : List.of(3, 1)) {
                take(consumer, count).forEach(it -> consumer.acknowledge(it, AcknowledgeType.valueOf(it.value().toUpperCase())));
                commit(consumer);
            }
        }
        var found = new TreeSet<String>();
        Map<String, Object> configs = Map.of("bootstrap.servers", bootstrap, "allow.auto.create.topics", false);
        try (var reader = new KafkaConsumer<>(configs, new StringDeserializer(), new StringDeserializer())) {
            reader.assign(List.of(letters));
            reader.seek(letters, 0);
            for (long deadline = System.nanoTime() + DEADLINE.toNanos(); found.size() < 2 && System.nanoTime() < deadline; ) {
                for (var letter : reader.poll(Duration.ofMillis(100))) {
                    expect(produced <= letter.timestamp() && letter.timestamp() <= System.currentTimeMillis(), true);
                    var text = new StringBuilder(letter.key() + ":" + letter.value());
                    letter.headers().forEach(it -> text.append(" " + it.key() + "=" + new String(it.value())));
                    found.add(text.toString().replace(topic, "T").replace("__dlq.errors.", "~"));
                }
            }
        }
        String format = "%s ~topic=T ~partition=0 ~offset=%d ~group=T ~delivery.count=%d ~message=%s";
        expect(found, Set.of(format.formatted("reject:reject", 2, 1, "Offset rejected by client."),
            format.formatted("release:release", 1, 2, "Offset delivery count exceeded the threshold.")));
    }

    private static void locks() throws Exception {
        String topic = create(1, Map.of("share.record.lock.duration.ms", "2000"));
        produce(topic, List.of("slow"));
        try (var slow = consumer(topic); var other = consumer(topic)) {
            var record = take(slow, 1).get(0);
            for (int renewal = 0; renewal < 6; renewal++) {
                slow.acknowledge(record, AcknowledgeType.RENEW);
                commit(slow);
                expect(other.poll(Duration.ofMillis(400)).count(), 0);
                record = take(slow, 1).get(0);
            }
            expect(show(take(other, 1)), List.of("slow#2"));
            slow.acknowledge(record, AcknowledgeType.ACCEPT);
            var error = slow.commitSync().values().iterator().next().orElseThrow();
            expect(error.getClass().getSimpleName(), "InvalidRecordStateException");
        }
    }

    /** A fetch waits for its bytes without holding locks, and returns as soon as they are there. */
    private static void minBytes() throws Exception {
        String topic = create(1, Map.of());
        produce(topic, List.of("small"));
        try (var consumer = consumer(topic, Map.of("fetch.min.bytes", 1000, "fetch.max.wait.ms", 20_000))) {
            expect(consumer.poll(Duration.ofSeconds(1)).count(), 0);
            long produced = System.nanoTime();
            produce(topic, List.of("x".repeat(1000)));
            take(consumer, 2);
            expect(System.nanoTime() - produced < Duration.ofSeconds(15).toNanos(), true);
        }
    }

    /** Checks the group's page, unless the broker is Apache Kafka. */
    private static void expectOnConsole(String group, String text) throws Exception {
        if (System.getenv("TIDEMARK_PEER") == null) {
            var url = URI.create("http://" + bootstrap + "/console/groups/group?id=" + group).toURL();
            try (var body = url.openStream()) {
                String page = new String(body.readAllBytes(), "UTF-8");
                expect(page.contains(text) ? text : page, text);
            }
        }
    }

    private static void readCommittedAndOffsets() throws Exception {
        String topic = create(1, Map.of("share.isolation.level", "read_committed"));
        var partition = new TopicPartition(topic, 0);
        try (var producer = producer(Map.of("transactional.id", topic))) {
            producer.initTransactions();
            for (String value : List.of("first", "aborted", "second")) {
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(topic, value)).get();
                if (value.equals("aborted")) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                }
            }
        }
        var acknowledged = new TreeSet<Long>();
        try (var consumer = consumer(topic)) {
            consumer.setAcknowledgementCommitCallback((offsets, error) -> offsets.values().forEach(acknowledged::addAll));
            for (long deadline = System.nanoTime() + DEADLINE.toNanos(); acknowledged.size() < 5 && System.nanoTime() < deadline; ) {
                consumer.poll(Duration.ofMillis(100)).forEach(consumer::acknowledge);
            }
        }
        // The callback gets the offsets of the three markers, but not that of the aborted record.
        expect(acknowledged, Set.of(0L, 1L, 3L, 4L, 5L));
        expect(offsets(topic).get(partition).startOffset() >= 5, true);
        admin.alterShareGroupOffsets(topic, Map.of(partition, 2L)).all().get();
        expect(offsets(topic).get(partition).startOffset(), 2L);
        expect(offsets(topic).get(partition).lag().orElseThrow(), 4L);
        expect(acceptAll(topic, 1), List.of("second#1"));
        admin.deleteShareGroupOffsets(topic, Set.of(topic)).all().get();
        expect(offsets(topic), Map.of());
        expect(acceptAll(topic, 2), List.of("first#1", "second#1"));
        admin.deleteShareGroups(List.of(topic)).all().get();
        expectFailure(() -> admin.describeShareGroups(List.of(topic)).all().get(), GroupIdNotFoundException.class);
    }

    /** The session of a consumer that has unsubscribed keeps the old state loaded at the leader. */
    private static void resetWithOpenSession() throws Exception {
        String topic = create(1, Map.of());
        produce(topic, List.of("only"));
        try (var idle = consumer(topic)) {
            take(idle, 1).forEach(idle::acknowledge);
            commit(idle);
            idle.unsubscribe();
            // Its last fetch ends after fetch.max.wait.ms.
            Thread.sleep(1500);
            admin.alterShareGroupOffsets(topic, Map.of(new TopicPartition(topic, 0), 0L)).all().get();
            expect(acceptAll(topic, 1), List.of("only#1"));
            admin.deleteShareGroups(List.of(topic)).all().get();
            expect(acceptAll(topic, 1), List.of("only#1"));
        }
    }

    /** No record is lost, and none is delivered after its acceptance has been confirmed. */
    private static void restarts(int count) throws Exception {
        String topic = create(3, Map.of());
        var input = new BufferedReader(new InputStreamReader(System.in));
        Set<String> confirmed = new TreeSet<>();
        Set<String> missing = new TreeSet<>();
        try (var consumer = consumer(topic)) {
            for (int round = 0; round <= count; round++) {
                var values = IntStream.range(30 * round, 30 * round + 30).mapToObj(String::valueOf).toList();
                produce(topic, values);
                missing.addAll(values);
                // Every tenth record is released once, so that the stored state has gaps at a restart.
                while (missing.size() > (round < count ? 10 : 0)) {
                    var accepted = new HashMap<String, Integer>();
                    for (var record : take(consumer, 1)) {
                        expect(confirmed.contains(record.value()) ? "delivered again: " + record : "", "");
                        if (record.value().endsWith("0") && record.deliveryCount().orElseThrow() == 1) {
                            consumer.acknowledge(record, AcknowledgeType.RELEASE);
                        } else {
                            consumer.acknowledge(record, AcknowledgeType.ACCEPT);
                            accepted.put(record.value(), record.partition());
                        }
                    }
                    missing.removeAll(accepted.keySet());
                    consumer.commitSync().forEach((partition, error) -> accepted.forEach((value, index) -> {
                        if (error.isEmpty() && index == partition.partition()) {
                            confirmed.add(value);
                        }
                    }));
                }
                if (round < count) {
                    System.out.println("restart");
                    input.readLine();
                }
            }
        }
        expect(confirmed.size() > 15 * count, true);
        // Some share coordinators are on other brokers than the group coordinator.
        admin.deleteShareGroupOffsets(topic, Set.of(topic)).all().get();
    }

    private static String create(int partitions, Map<String, String> configs) throws Exception {
        String topic = "queue-" + UUID.randomUUID();
        short replicas = (short) Math.min(3, admin.describeCluster().nodes().get().size());
        admin.createTopics(List.of(new NewTopic(topic, partitions, replicas))).all().get();
        var all = new HashMap<>(configs);
        all.put("share.auto.offset.reset", "earliest");
        var changes = all.entrySet().stream()
            .map(it -> new AlterConfigOp(new ConfigEntry(it.getKey(), it.getValue()), AlterConfigOp.OpType.SET));
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, topic), changes.toList()))
            .all().get();
        return topic;
    }

    private static KafkaProducer<String, String> producer(Map<String, Object> configs) {
        var all = new HashMap<>(configs);
        all.put("bootstrap.servers", bootstrap);
        return new KafkaProducer<>(all, new StringSerializer(), new StringSerializer());
    }

    private static void produce(String topic, List<String> values) throws Exception {
        try (var producer = producer(Map.of("linger.ms", 1000))) {
            var sent = values.stream().map(it -> producer.send(new ProducerRecord<>(topic, it, it))).toList();
            producer.flush();
            for (var result : sent) {
                result.get();
            }
        }
    }

    private static KafkaShareConsumer<String, String> consumer(String topic) {
        return consumer(topic, Map.of("fetch.max.wait.ms", 100));
    }

    private static KafkaShareConsumer<String, String> consumer(String topic, Map<String, Object> fetch) {
        var configs = new HashMap<>(fetch);
        configs.putAll(Map.of("bootstrap.servers", bootstrap, "group.id", topic, "share.acknowledgement.mode", "explicit"));
        var consumer = new KafkaShareConsumer<>(configs, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        return consumer;
    }

    /** The records of the first poll that returns any. There must be at least {@code count}. */
    private static List<ConsumerRecord<String, String>> take(KafkaShareConsumer<String, String> consumer, int count) {
        var records = new ArrayList<ConsumerRecord<String, String>>();
        long deadline = System.nanoTime() + DEADLINE.toNanos();
        while (records.isEmpty() && System.nanoTime() < deadline) {
            consumer.poll(Duration.ofMillis(100)).forEach(records::add);
        }
        expect(records.size() >= count ? "" : "too few records: " + show(records), "");
        return records;
    }

    private static List<String> acceptAll(String topic, int count) {
        var all = new ArrayList<String>();
        try (var consumer = consumer(topic)) {
            while (all.size() < count) {
                var records = take(consumer, 1);
                records.forEach(consumer::acknowledge);
                commit(consumer);
                all.addAll(show(records));
            }
        }
        return all;
    }

    private static void commit(KafkaShareConsumer<String, String> consumer) {
        consumer.commitSync().values().forEach(error -> expect(error.orElse(null), null));
    }

    private static Map<TopicPartition, SharePartitionOffsetInfo> offsets(String group) throws Exception {
        var all = Map.of(group, new ListShareGroupOffsetsSpec());
        return admin.listShareGroupOffsets(all).partitionsToOffsetInfo(group).get();
    }

    private static List<String> show(List<ConsumerRecord<String, String>> records) {
        return records.stream().map(it -> it.value() + "#" + it.deliveryCount().orElseThrow()).toList();
    }

    private static void expectFailure(Callable<?> action, Class<?> expected) throws Exception {
        try {
            expect(action.call(), expected);
        } catch (ExecutionException failure) {
            expect(failure.getCause().getClass(), expected);
        }
    }

    private static void expect(Object found, Object expected) {
        if (!Objects.equals(found, expected)) {
            throw new AssertionError("expected " + expected + ", found " + found);
        }
    }
}
