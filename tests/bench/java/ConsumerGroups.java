import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Measures consumer groups of KIP-848 with Apache Kafka's Java client. The members pause their partitions, so
 * the brokers serve no Fetch requests.
 *
 * <p>Each line of standard input has the options of one run: {@code --brokers B --topic T --partitions P}, and
 * one of these:
 *
 * <ul>
 *   <li>{@code --members M --joins J --heartbeat-ms H} starts a group of M members. One more member then joins
 *       and leaves J times. The result is the median time from its subscription until all members own their
 *       shares.
 *   <li>{@code --kill PID,...} has the process IDs of nodes 1, 2 and so on. It kills the coordinator of a group
 *       whose one member commits offsets, and measures the time until a commit that began after the kill
 *       succeeds. That coordinator is not the active controller, whose failover has its own benchmark.
 * </ul>
 *
 * <p>A run prints the lines "begin" and "end" around its measurement, and then its result as JSON.
 */
public final class ConsumerGroups {
    private static final int NODES = 3;
    private static final Duration POLL = Duration.ofMillis(50);
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    /** The most group ids to try in the search for a coordinator that is not the active controller. */
    private static final int IDS_MAX = 50;
    private static final ExecutorService THREADS = Executors.newCachedThreadPool();
    private static int groups;

    private final Map<String, String> options = new HashMap<>();
    private final String topic;
    private final int partitions;

    private interface Condition {
        boolean holds() throws Exception;
    }

    private ConsumerGroups(String line) {
        String[] words = line.trim().split(" +");
        for (int at = 0; at + 1 < words.length; at += 2) {
            options.put(words[at], words[at + 1]);
        }
        topic = options.get("--topic");
        partitions = number("--partitions");
    }

    public static void main(String[] arguments) {
        try (var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                System.out.println(new ConsumerGroups(line).run());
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
            if (!admin.listTopics().names().get().contains(topic)) {
                admin.createTopics(List.of(new NewTopic(topic, partitions, (short) 1))).all().get();
            }
            if (!options.containsKey("--kill")) {
                return joins();
            }
            await("all replicas in sync", () -> offsetsAreInSync(admin));
            return failover(admin);
        }
    }

    private String joins() throws Exception {
        String group = "group-" + groups++;
        List<Member> members = new ArrayList<>();
        while (members.size() < number("--members")) {
            members.add(new Member(group));
        }
        members.forEach(Member::start);
        awaitShares(members);
        long[] nanos = new long[number("--joins")];
        var random = new SplittableRandom(1);
        System.out.println("begin");
        long begin = System.nanoTime();
        for (int join = 0; join < nanos.length; join++) {
            Member added = new Member(group);
            members.add(added);
            // Joins must not always fall on the same point between the other members' heartbeats.
            Thread.sleep(random.nextInt(number("--heartbeat-ms")));
            long began = System.nanoTime();
            added.start();
            awaitShares(members);
            nanos[join] = System.nanoTime() - began;
            members.remove(added);
            added.stop();
            awaitShares(members);
        }
        double seconds = (System.nanoTime() - begin) / 1e9;
        System.out.println("end");
        members.forEach(member -> member.stopped = true);
        for (Member member : members) {
            member.stop();
        }
        Arrays.sort(nanos);
        return String.format(Locale.ROOT, "{\"seconds\":%f,\"stable_ms\":%f}", seconds, nanos[nanos.length / 2] / 1e6);
    }

    private void awaitShares(List<Member> members) throws Exception {
        await("a stable group", () -> {
            for (Member member : members) {
                member.rethrowFailure();
            }
            var owned = members.stream().mapToInt(member -> member.owned.get()).summaryStatistics();
            return owned.getSum() == partitions && owned.getMax() - owned.getMin() <= 1;
        });
    }

    private static boolean offsetsAreInSync(Admin admin) throws Exception {
        var offsets = admin.describeTopics(List.of("__consumer_offsets")).allTopicNames().get().values();
        return offsets.stream().flatMap(it -> it.partitions().stream()).allMatch(it -> it.isr().size() == NODES);
    }

    private String failover(Admin admin) throws Exception {
        int controller = admin.describeMetadataQuorum().quorumInfo().get().leaderId();
        for (int attempt = 0; attempt < IDS_MAX; attempt++) {
            String group = "group-" + groups++;
            Member member = new Member(group);
            try (var consumer = member.consumer) {
                consumer.subscribe(List.of(topic), member);
                await("an assignment", () -> consumer.poll(POLL).isEmpty() && member.owned.get() == partitions);
                int coordinator = admin.describeConsumerGroups(List.of(group)).all().get().get(group).coordinator().id();
                if (coordinator != controller) {
                    return kill(coordinator, member);
                }
            }
        }
        throw new IllegalStateException("the active controller coordinates all " + IDS_MAX + " groups");
    }

    private String kill(int node, Member member) throws Exception {
        long pid = Long.parseLong(options.get("--kill").split(",")[node - 1]);
        ProcessHandle process = ProcessHandle.of(pid).orElseThrow();
        member.consumer.commitSync(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(0)));
        System.out.println("begin");
        long killed = System.nanoTime();
        if (!process.destroyForcibly()) {
            throw new IllegalStateException("cannot kill node " + node);
        }
        member.consumer.commitSync(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(1)), TIMEOUT);
        long nanos = System.nanoTime() - killed;
        System.out.println("end");
        return String.format(
                Locale.ROOT, "{\"seconds\":%f,\"resumed_ms\":%f,\"victim\":%d}", nanos / 1e9, nanos / 1e6, node);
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

    /** A consumer that counts its partitions and reads none of them. */
    private final class Member implements ConsumerRebalanceListener {
        final AtomicInteger owned = new AtomicInteger();
        final KafkaConsumer<byte[], byte[]> consumer;
        volatile boolean stopped;
        private Future<?> polling;

        Member(String group) {
            Map<String, Object> settings = Map.of(
                    "bootstrap.servers", options.get("--brokers"),
                    "group.id", group,
                    "group.protocol", "consumer",
                    "enable.auto.commit", false);
            consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        }

        void start() {
            polling = THREADS.submit(() -> {
                try (consumer) {
                    consumer.subscribe(List.of(topic), this);
                    while (!stopped) {
                        consumer.poll(POLL);
                    }
                }
            });
        }

        void rethrowFailure() throws Exception {
            if (polling.isDone()) {
                polling.get();
            }
        }

        void stop() throws Exception {
            stopped = true;
            polling.get();
        }

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> assigned) {
            consumer.pause(assigned);
            owned.addAndGet(assigned.size());
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> revoked) {
            owned.addAndGet(-revoked.size());
        }
    }
}
