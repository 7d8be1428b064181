import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidProducerEpochException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Checks transactions with Apache Kafka's Java client. The arguments are the bootstrap servers and one of:
 *
 * <ul>
 *   <li>{@code checks LEVEL}: the cluster has this {@code transaction.version}.
 *   <li>{@code take-over}: twice, the program prints {@code replace} while transactions are open, and reads a line
 *       when another broker serves the same directory and address.
 * </ul>
 */
public final class Transactions {
    private static final Duration DEADLINE = Duration.ofSeconds(60);
    private static final int PARTITIONS = 3;
    private static String bootstrap;
    private static Admin admin;

    public static void main(String[] arguments) {
        try {
            bootstrap = arguments[0];
            admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
            if (arguments[1].equals("take-over")) {
                takeOver();
            } else {
                commitAndAbort(Integer.parseInt(arguments[2]));
                fencing();
                offsets();
            }
        } catch (Throwable failure) {
            failure.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    private static void commitAndAbort(int level) throws Exception {
        String topic = createTopic();
        var producer = producer(topic);
        begin(producer, topic, "commit-1");
        producer.commitTransaction();
        begin(producer, topic, "abort");
        producer.abortTransaction();
        begin(producer, topic, "open");
        expectRecords(topic, "read_committed", List.of("commit-1"));
        expectRecords(topic, "read_uncommitted", List.of("commit-1", "abort", "open"));
        producer.commitTransaction();
        expectRecords(topic, "read_committed", List.of("commit-1", "open"));
        // At level 2, each transaction has its own epoch (KIP-890).
        int epoch = admin.describeTransactions(List.of(topic)).description(topic).get().producerEpoch();
        expect("the epoch after three transactions", epoch, level == 2 ? 3 : 0);
    }

    private static void fencing() throws Exception {
        String topic = createTopic();
        var old = producer(topic);
        begin(old, topic, "old");
        var successor = producer(topic);
        expectFenced(old);
        begin(successor, topic, "new");
        successor.commitTransaction();
        expectRecords(topic, "read_committed", List.of("new"));
    }

    private static void offsets() throws Exception {
        String topic = createTopic();
        var producer = producer(topic);
        ConsumerGroupMetadata member;
        try (var consumer = consumer(topic, "read_committed")) {
            consumer.subscribe(List.of(topic));
            waitFor("an assignment", () -> consumer.poll(Duration.ofMillis(100)).isEmpty() && !consumer.assignment().isEmpty());
            member = consumer.groupMetadata();
            producer.beginTransaction();
            producer.sendOffsetsToTransaction(offset(topic, 1), member);
            producer.commitTransaction();
            expect("the offset after the commit", stableOffset(topic, DEADLINE), 1L);
            producer.beginTransaction();
            producer.sendOffsetsToTransaction(offset(topic, 2), member);
            expectPending(topic, 1);
            producer.abortTransaction();
            expect("the offset after the abort", stableOffset(topic, DEADLINE), 1L);
        }
        producer.beginTransaction();
        try {
            producer.sendOffsetsToTransaction(offset(topic, 3), member);
            throw new AssertionError("a former member committed an offset");
        } catch (CommitFailedException expected) {
            producer.abortTransaction();
        }
    }

    /** Each broker ends the open transactions of the one before it: one commits, and one is fenced. */
    private static void takeOver() throws Exception {
        String topic = createTopic();
        var input = new BufferedReader(new InputStreamReader(System.in));
        ConsumerGroupMetadata group;
        try (var consumer = consumer(topic, "read_committed")) {
            group = consumer.groupMetadata();
        }
        var producer = producer(topic);
        var abandoned = producer(topic + "-abandoned");
        List<String> committed = new ArrayList<>();
        for (long round = 1; round <= 2; round++) {
            begin(producer, topic, "committed-" + round);
            producer.sendOffsetsToTransaction(offset(topic, 10 * round), group);
            producer.commitTransaction();
            committed.add("committed-" + round);
            begin(producer, topic, "aborted-" + round);
            producer.sendOffsetsToTransaction(offset(topic, 10 * round + 1), group);
            producer.abortTransaction();
            begin(producer, topic, "open-" + round);
            producer.sendOffsetsToTransaction(offset(topic, 10 * round + 2), group);
            begin(abandoned, topic, "abandoned-" + round);

            System.out.println("replace");
            input.readLine();

            expectRecords(topic, "read_committed", committed);
            expectPending(topic, 10 * round);
            producer.commitTransaction();
            committed.add("open-" + round);
            var successor = producer(topic + "-abandoned");
            expectFenced(abandoned);
            abandoned = successor;
            expectRecords(topic, "read_committed", committed);
            expect("the offset of the open transaction", stableOffset(topic, DEADLINE), 10 * round + 2);
        }
        begin(producer, topic, "last");
        producer.commitTransaction();
        committed.add("last");
        expectRecords(topic, "read_committed", committed);
    }

    /** Creates a topic. Its name also serves as a transactional id and a group id. */
    private static String createTopic() throws Exception {
        String topic = "transactions-" + UUID.randomUUID();
        admin.createTopics(List.of(new NewTopic(topic, PARTITIONS, (short) -1))).all().get();
        return topic;
    }

    private static KafkaProducer<String, String> producer(String transactionalId) {
        Map<String, Object> config =
                Map.of("bootstrap.servers", bootstrap, "transactional.id", transactionalId, "transaction.timeout.ms", 600_000);
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    private static KafkaConsumer<String, String> consumer(String group, String isolation) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", group,
                "enable.auto.commit", false, "isolation.level", isolation, "fetch.max.wait.ms", 50);
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    /** Begins a transaction with one record in each partition. */
    private static void begin(KafkaProducer<String, String> producer, String topic, String value) throws Exception {
        producer.beginTransaction();
        for (int partition = 0; partition < PARTITIONS; partition++) {
            producer.send(new ProducerRecord<>(topic, partition, null, value)).get();
        }
    }

    private static void expectFenced(KafkaProducer<String, String> producer) {
        try {
            producer.commitTransaction();
            throw new AssertionError("a fenced producer committed");
        } catch (ProducerFencedException | InvalidProducerEpochException expected) {
            producer.close(Duration.ZERO);
        }
    }

    /** Reads each partition until it has the expected number of records, and then to its end. */
    private static void expectRecords(String topic, String isolation, List<String> expected) throws Exception {
        Map<TopicPartition, List<String>> found = new HashMap<>();
        for (int partition = 0; partition < PARTITIONS; partition++) {
            found.put(new TopicPartition(topic, partition), new ArrayList<>());
        }
        try (var consumer = consumer(topic + "-reader", isolation)) {
            consumer.assign(found.keySet());
            consumer.seekToBeginning(found.keySet());
            waitFor(expected + " with " + isolation, () -> {
                consumer.poll(Duration.ofMillis(50))
                        .forEach(record -> found.get(new TopicPartition(topic, record.partition())).add(record.value()));
                return found.values().stream().allMatch(values -> values.size() >= expected.size())
                        && consumer.endOffsets(found.keySet()).entrySet().stream()
                                .allMatch(end -> consumer.position(end.getKey()) >= end.getValue());
            });
        }
        found.forEach((partition, values) -> expect(partition + " with " + isolation, values, expected));
    }

    private static Map<TopicPartition, OffsetAndMetadata> offset(String topic, long offset) {
        return Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(offset));
    }

    /** The consumer requires stable offsets, and retries after UNSTABLE_OFFSET_COMMIT. */
    private static long stableOffset(String topic, Duration timeout) {
        try (var consumer = consumer(topic, "read_committed")) {
            var partition = new TopicPartition(topic, 0);
            return consumer.committed(Set.of(partition), timeout).get(partition).offset();
        }
    }

    /** Checks that the group has a pending offset, and this committed one. */
    private static void expectPending(String topic, long committed) throws Exception {
        var offsets = admin.listConsumerGroupOffsets(topic).partitionsToOffsetAndMetadata().get();
        expect("the offset without require_stable", offsets.get(new TopicPartition(topic, 0)).offset(), committed);
        try {
            throw new AssertionError("offset " + stableOffset(topic, Duration.ofSeconds(1)) + " is stable during a transaction");
        } catch (TimeoutException expected) {
            System.out.println("ok: the offset is unstable");
        }
    }

    private static void waitFor(String what, Callable<Boolean> done) throws Exception {
        for (long end = System.nanoTime() + DEADLINE.toNanos(); !done.call(); ) {
            if (System.nanoTime() > end) {
                throw new AssertionError("timeout while waiting for " + what);
            }
        }
    }

    private static void expect(String what, Object found, Object expected) {
        if (!Objects.equals(found, expected)) {
            throw new AssertionError(what + ": found " + found + ", expected " + expected);
        }
        System.out.println("ok: " + what);
    }
}
