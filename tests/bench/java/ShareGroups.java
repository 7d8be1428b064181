import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.utils.Utils;

/**
 * Measures share groups with Apache Kafka's Java client, on a topic with one partition and three replicas.
 *
 * <p>Each line of standard input has the options of one run: {@code --brokers B --records N}, and one of these:
 *
 * <ul>
 *   <li>{@code --members M} lets a new group of M members accept the records. The result counts the records
 *       whose acknowledgement the broker has confirmed.
 *   <li>{@code --kill PID,...} has the process IDs of nodes 1, 2 and so on. It kills the share coordinator of a
 *       group with one member, and measures the time until an acknowledgement that began after the kill succeeds.
 *       That node is neither the active controller nor the partition's leader.
 * </ul>
 *
 * <p>A run prints the lines "begin" and "end" around its measurement, and then its result as JSON.
 */
public final class ShareGroups {
    private static final String TOPIC = "queue";
    private static final String STATE_TOPIC = "__share_group_state";
    private static final int NODES = 3;
    private static final int RECORD_BYTES = 100;
    private static final Duration POLL = Duration.ofMillis(100);
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    /** A run ends after this time even if records remain. */
    private static final Duration RUN_MAX = Duration.ofSeconds(20);
    private static final ExecutorService THREADS = Executors.newCachedThreadPool();
    private static int groups;

    private final Map<String, String> options = new HashMap<>();

    private interface Condition {
        boolean holds() throws Exception;
    }

    private ShareGroups(String line) {
        String[] words = line.trim().split(" +");
        for (int at = 0; at + 1 < words.length; at += 2) {
            options.put(words[at], words[at + 1]);
        }
    }

    public static void main(String[] arguments) {
        try (var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                System.out.println(new ShareGroups(line).run());
            }
        } catch (Exception error) {
            System.err.println(error);
            System.exit(1);
        }
        THREADS.shutdown();
    }

    private String run() throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", options.get("--brokers")))) {
            await("all brokers", () -> admin.describeCluster().nodes().get().size() == NODES);
            if (!admin.listTopics().names().get().contains(TOPIC)) {
                admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) NODES))).all().get();
                produce();
            }
            return options.containsKey("--kill") ? failover(admin) : throughput(admin);
        }
    }

    private void produce() {
        Map<String, Object> settings = Map.of("bootstrap.servers", options.get("--brokers"), "linger.ms", 50);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int sent = 0; sent < number("--records"); sent++) {
                producer.send(new ProducerRecord<>(TOPIC, new byte[RECORD_BYTES]));
            }
        }
    }

    private String throughput(Admin admin) throws Exception {
        String group = "group-" + groups++;
        startAtEarliest(admin, group);
        var accepted = new AtomicLong();
        var stopped = new AtomicBoolean();
        var joined = new CountDownLatch(number("--members"));
        List<Future<?>> members = new ArrayList<>();
        while (members.size() < number("--members")) {
            members.add(THREADS.submit(() -> {
                try (var consumer = consumer(group)) {
                    consumer.setAcknowledgementCommitCallback((offsets, error) -> {
                        if (error == null) {
                            offsets.values().forEach(it -> accepted.addAndGet(it.size()));
                        }
                    });
                    await("an acknowledgement", () -> acceptOnce(consumer));
                    joined.countDown();
                    joined.await();
                    while (!stopped.get()) {
                        consumer.poll(POLL);
                    }
                }
                return null;
            }));
        }
        if (!joined.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
            throw new IllegalStateException("timeout while waiting for the members");
        }
        System.out.println("begin");
        long before = accepted.get();
        long begin = System.nanoTime();
        await("the records", () -> accepted.get() >= number("--records") || System.nanoTime() - begin > RUN_MAX.toNanos());
        double seconds = (System.nanoTime() - begin) / 1e9;
        long records = accepted.get() - before;
        System.out.println("end");
        stopped.set(true);
        for (Future<?> member : members) {
            member.get();
        }
        return String.format(Locale.ROOT, "{\"seconds\":%f,\"accepted_per_second\":%f}", seconds, records / seconds);
    }

    private String failover(Admin admin) throws Exception {
        await("all replicas in sync", () -> isInSync(describe(admin, TOPIC)) && isInSync(describe(admin, STATE_TOPIC)));
        int controller = admin.describeMetadataQuorum().quorumInfo().get().leaderId();
        TopicDescription topic = describe(admin, TOPIC);
        int leader = topic.partitions().get(0).leader().id();
        var coordinators = describe(admin, STATE_TOPIC).partitions();
        for (int attempt = 0; attempt < 20 * coordinators.size(); attempt++) {
            String group = "group-" + groups++;
            int hash = Utils.abs((group + ":" + topic.topicId() + ":0").hashCode());
            int node = coordinators.get(hash % coordinators.size()).leader().id();
            if (node != controller && node != leader) {
                startAtEarliest(admin, group);
                return kill(node, group);
            }
        }
        throw new IllegalStateException("only the controller and the partition's leader have share coordinators");
    }

    private String kill(int node, String group) throws Exception {
        long pid = Long.parseLong(options.get("--kill").split(",")[node - 1]);
        ProcessHandle process = ProcessHandle.of(pid).orElseThrow();
        try (var consumer = consumer(group)) {
            await("an acknowledgement", () -> acceptOnce(consumer));
            System.out.println("begin");
            long killed = System.nanoTime();
            if (!process.destroyForcibly()) {
                throw new IllegalStateException("cannot kill node " + node);
            }
            await("an acknowledgement", () -> acceptOnce(consumer));
            long nanos = System.nanoTime() - killed;
            System.out.println("end");
            return String.format(
                    Locale.ROOT, "{\"seconds\":%f,\"resumed_ms\":%f,\"victim\":%d}", nanos / 1e9, nanos / 1e6, node);
        }
    }

    /** Whether a poll has returned records, and the broker has confirmed their acknowledgement. */
    private static boolean acceptOnce(KafkaShareConsumer<byte[], byte[]> consumer) {
        return !consumer.poll(POLL).isEmpty() && consumer.commitSync().values().stream().allMatch(Optional::isEmpty);
    }

    private KafkaShareConsumer<byte[], byte[]> consumer(String group) {
        Map<String, Object> settings = Map.of("bootstrap.servers", options.get("--brokers"), "group.id", group);
        var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.subscribe(List.of(TOPIC));
        return consumer;
    }

    private static void startAtEarliest(Admin admin, String group) throws Exception {
        var set = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), List.of(set))).all().get();
        // The partition's leader applies the config after the controller has responded.
        TimeUnit.SECONDS.sleep(1);
    }

    private static TopicDescription describe(Admin admin, String topic) throws Exception {
        return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic);
    }

    private static boolean isInSync(TopicDescription topic) {
        return topic.partitions().stream().allMatch(it -> it.isr().size() == NODES);
    }

    private static void await(String what, Condition condition) throws Exception {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.holds()) {
            if (System.nanoTime() > deadline) {
                throw new IllegalStateException("timeout while waiting for " + what);
            }
            TimeUnit.MILLISECONDS.sleep(5);
        }
    }

    private int number(String option) {
        return Integer.parseInt(options.get(option));
    }
}
