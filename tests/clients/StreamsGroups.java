// Two instances of a Kafka Streams application count records in a streams group with one standby. The arguments are the
// broker's address and a number of pauses. For each pause the program prints "pause" and waits for a line. The members
// must stay in the group through a pause, in which another broker may take over the directory.

import java.io.*;
import java.nio.file.Files;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.Stores;

public class StreamsGroups {
    static final String GROUP = "counter", TOPIC = "words";
    static final int PARTITIONS = 4, WORDS = 12;
    static final Map<String, Long> counts = new ConcurrentHashMap<>();
    static Map<String, Object> bootstrap;
    static long rounds;

    public static void main(String[] arguments) {
        bootstrap = Map.of("bootstrap.servers", arguments[0]);
        try (Admin admin = Admin.create(bootstrap)) {
            check(admin, Integer.parseInt(arguments[1]));
        } catch (Throwable failure) {
            failure.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    static void check(Admin admin, int pauses) throws Exception {
        admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS, (short) 1))).all().get();
        var standby = new AlterConfigOp(new ConfigEntry("streams.num.standby.replicas", "1"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, GROUP), List.of(standby))).all().get();
        KafkaStreams first = start(1), second = start(2);
        countOneRound();
        await("two members", () -> assignments(admin).size() == 2);
        var before = assignments(admin);
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (int pause = 0; pause < pauses; pause++) {
            System.out.println("pause");
            input.readLine();
            countOneRound();
            await("the same members", () -> assignments(admin).keySet().equals(before.keySet()));
            await("the commits", () -> {
                var offsets = admin.listStreamsGroupOffsets(Map.of(GROUP, new ListStreamsGroupOffsetsSpec())).all().get().get(GROUP);
                return offsets.values().stream().mapToLong(it -> it.offset()).sum() == 2 * rounds * WORDS;
            });
        }
        await("an active and a standby host for a key", () -> {
            var hosts = first.queryMetadataForKey("counts", "word0", new StringSerializer());
            return hosts.standbyHosts().size() == 1 && !hosts.standbyHosts().contains(hosts.activeHost());
        });
        var leave = CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP);
        first.close(leave);
        countOneRound();
        second.close(leave);
        admin.deleteStreamsGroups(List.of(GROUP)).all().get();
        System.out.println("the streams group is correct");
    }

    static KafkaStreams start(int port) throws IOException {
        var builder = new StreamsBuilder();
        builder.stream(TOPIC, Consumed.with(Serdes.String(), Serdes.String()))
                .groupBy((key, word) -> word, Grouped.with(Serdes.String(), Serdes.String()))
                .count(Materialized.as(Stores.inMemoryKeyValueStore("counts")))
                .toStream()
                .foreach(counts::put);
        var config = new Properties();
        config.putAll(bootstrap);
        config.putAll(Map.of("application.id", GROUP, "group.protocol", "streams", "commit.interval.ms", "100",
                "application.server", "localhost:" + port, "state.dir", Files.createTempDirectory(GROUP).toString()));
        var streams = new KafkaStreams(builder.build(), config);
        streams.start();
        return streams;
    }

    /** Produces each word once, and waits until all counts have grown by exactly one. */
    static void countOneRound() throws Exception {
        rounds++;
        try (var producer = new KafkaProducer<>(bootstrap, new StringSerializer(), new StringSerializer())) {
            for (int word = 0; word < WORDS; word++) producer.send(new ProducerRecord<>(TOPIC, word % PARTITIONS, null, "word" + word)).get();
        }
        await("counts of " + rounds, () -> counts.size() == WORDS && counts.values().stream().allMatch(it -> it == rounds));
    }

    /** The tasks of each member, or nothing unless the group is stable. */
    static Map<String, StreamsGroupMemberAssignment> assignments(Admin admin) throws Exception {
        var group = admin.describeStreamsGroups(List.of(GROUP)).all().get().get(GROUP);
        return group.members().stream().filter(it -> group.groupState() == GroupState.STABLE)
                .collect(Collectors.toMap(it -> it.memberId(), it -> it.assignment()));
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        for (long start = System.nanoTime(); !condition.call(); Thread.sleep(100)) {
            if (Duration.ofNanos(System.nanoTime() - start).toSeconds() > 120) throw new AssertionError("no " + what + ": " + counts);
        }
    }
}
