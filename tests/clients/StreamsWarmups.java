// A Kafka Streams application grows from one instance to three, in two zones. The argument is the broker's address. While
// the second instance has a warm-up task, the program prints "pause" and waits for a line, so that the broker can restart.
// With the further argument "replaced", a broker without warm-up tasks takes over then, and the tasks only have to move.

import java.io.*;
import java.nio.file.Files;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.StateRestoreListener;
import org.apache.kafka.streams.state.Stores;

public class StreamsWarmups {
    static final String GROUP = "counter", TOPIC = "words";
    static final int PARTITIONS = 4, WORDS = 200, ACCEPTABLE_LAG = 5;
    static final Map<String, Long> counts = new ConcurrentHashMap<>();
    /** The most records that an active task had to restore before it could run. */
    static final AtomicLong restored = new AtomicLong();
    static Map<String, Object> bootstrap;
    static Admin admin;
    static long rounds;

    public static void main(String[] arguments) {
        bootstrap = Map.of("bootstrap.servers", arguments[0]);
        try {
            admin = Admin.create(bootstrap);
            check(arguments.length > 1);
        } catch (Throwable failure) {
            failure.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    static void check(boolean isReplaced) throws Exception {
        admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS, (short) 1))).all().get();
        configure("streams.num.warmup.replicas", 1);
        configure("streams.acceptable.recovery.lag", ACCEPTABLE_LAG);
        instance("a", "east").start();
        countOneRound();
        await("report that the tasks run", () -> members().stream().allMatch(it -> it.taskEndOffsets().isEmpty()));

        // A paused instance restores nothing, so the first one must go on processing all tasks.
        KafkaStreams second = instance("b", "east");
        second.pause();
        second.start();
        await("warm-up task", () -> tasks().equals("{a=[4, 0, 0], b=[0, 0, 1]}"));
        countOneRound();
        System.out.println("pause");
        new BufferedReader(new InputStreamReader(System.in)).readLine();
        second.resume();
        await("moved tasks", () -> tasks().equals("{a=[2, 0, 0], b=[2, 0, 0]}"));
        countOneRound();
        if (isReplaced) return;
        if (restored.get() > ACCEPTABLE_LAG) throw new AssertionError("an active task restored " + restored + " records");

        // No instance has the tag "cluster". The status for that must not stop them.
        configure("streams.rack.aware.assignment.tags", "zone,cluster");
        configure("streams.num.standby.replicas", 1);
        instance("c", "west").start();
        await("copy of each task in the second zone", () -> tasks().contains("c=[1, 3, 0]"));
        countOneRound();
    }

    static void configure(String name, Object value) throws Exception {
        var change = new AlterConfigOp(new ConfigEntry(name, value.toString()), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, GROUP), List.of(change))).all().get();
    }

    static KafkaStreams instance(String name, String zone) throws IOException {
        var builder = new StreamsBuilder();
        builder.stream(TOPIC, Consumed.with(Serdes.String(), Serdes.String()))
                .groupByKey()
                .count(Materialized.as(Stores.inMemoryKeyValueStore("counts")))
                .toStream()
                .foreach(counts::put);
        var config = new Properties();
        config.putAll(bootstrap);
        config.putAll(Map.of("application.id", GROUP, "group.protocol", "streams", "commit.interval.ms", "100",
                "client.id", name, "client.tag.zone", zone, "state.dir", Files.createTempDirectory(GROUP).toString()));
        var streams = new KafkaStreams(builder.build(), config);
        streams.setGlobalStateRestoreListener(new StateRestoreListener() {
            public void onRestoreStart(TopicPartition changelog, String store, long start, long end) {}

            public void onBatchRestored(TopicPartition changelog, String store, long end, long records) {}

            public void onRestoreEnd(TopicPartition changelog, String store, long records) {
                restored.accumulateAndGet(records, Math::max);
            }
        });
        return streams;
    }

    /** Produces each word once, and waits until all counts have grown by exactly one and are committed. */
    static void countOneRound() throws Exception {
        rounds++;
        try (var producer = new KafkaProducer<>(bootstrap, new StringSerializer(), new StringSerializer())) {
            for (int word = 0; word < WORDS; word++) producer.send(new ProducerRecord<>(TOPIC, word % PARTITIONS, "word" + word, ""));
        }
        await("counts of " + rounds, () -> counts.size() == WORDS && counts.values().stream().allMatch(it -> it == rounds));
        await("commits", () -> {
            var offsets = admin.listStreamsGroupOffsets(Map.of(GROUP, new ListStreamsGroupOffsetsSpec())).all().get().get(GROUP);
            return offsets.values().stream().mapToLong(it -> it.offset()).sum() == rounds * WORDS;
        });
    }

    static Collection<StreamsGroupMemberDescription> members() throws Exception {
        return admin.describeStreamsGroups(List.of(GROUP)).all().get().get(GROUP).members();
    }

    /** Each instance's numbers of active, standby and warm-up tasks. */
    static String tasks() throws Exception {
        var tasks = new TreeMap<Character, List<Integer>>();
        for (var member : members()) {
            var own = member.assignment();
            var roles = List.of(own.activeTasks(), own.standbyTasks(), own.warmupTasks()).stream();
            tasks.put(member.clientId().charAt(0), roles.map(it -> it.isEmpty() ? 0 : it.get(0).partitions().size()).toList());
        }
        return tasks.toString();
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        for (long start = System.nanoTime(); !condition.call(); Thread.sleep(100)) {
            if (Duration.ofNanos(System.nanoTime() - start).toSeconds() > 120) throw new AssertionError("no " + what + ": " + members());
        }
    }
}
