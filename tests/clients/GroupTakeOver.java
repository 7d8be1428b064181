// Groups of each kind continue when another broker takes over the directory. The arguments are the broker's address
// and the kinds: consumer, share. The program prints "replace" twice, and waits for a line each time.

import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

public class GroupTakeOver {
    static final String TOPIC = "orders";
    static final int PARTITIONS = 4, RECORDS = 20;
    static final Duration POLL = Duration.ofMillis(50);
    static String address;

    /** Checks one group after the records of a turn were produced. */
    interface Check {
        void run(Admin admin, List<Integer> produced) throws Exception;
    }

    public static void main(String[] arguments) throws Exception {
        address = arguments[0];
        var input = new BufferedReader(new InputStreamReader(System.in));
        var kinds = Map.<String, Check>of("consumer", new Consumers(), "share", GroupTakeOver::share);
        for (int turn = 0; turn < 3; turn++) {
            if (turn > 0) {
                System.out.println("replace");
                input.readLine();
            }
            try (Admin admin = Admin.create(config())) {
                if (turn == 0) admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS, (short) 1))).all().get();
                var produced = IntStream.range(turn * RECORDS, (turn + 1) * RECORDS).boxed().toList();
                try (var producer = new KafkaProducer<>(config(), new IntegerSerializer(), new IntegerSerializer())) {
                    for (int value : produced) producer.send(new ProducerRecord<>(TOPIC, value % PARTITIONS, null, value)).get();
                }
                for (String kind : List.of(arguments).subList(1, arguments.length)) {
                    kinds.get(kind).run(admin, produced);
                    System.out.println("the " + kind + " group is correct");
                }
            }
        }
        System.exit(0);
    }

    /** Two members that stay in the group: one of each protocol. They keep their ids, partitions and offsets. */
    static class Consumers implements Check {
        final List<KafkaConsumer<Integer, Integer>> members = new ArrayList<>();
        Map<String, MemberAssignment> assignments;

        public void run(Admin admin, List<Integer> produced) throws Exception {
            for (String protocol : members.isEmpty() ? List.of("consumer", "classic") : List.<String>of()) {
                var config = config("group.id", "consumers", "group.protocol", protocol, "auto.offset.reset", "earliest");
                var member = new KafkaConsumer<>(config, new IntegerDeserializer(), new IntegerDeserializer());
                if (protocol.equals("classic")) member.subscribe(List.of(TOPIC));
                else member.subscribe(new SubscriptionPattern(TOPIC + ".*"));
                members.add(member);
            }
            var read = new ArrayList<Integer>();
            await("records and equal shares", () -> {
                members.forEach(member -> member.poll(POLL).forEach(record -> read.add(record.value())));
                return read.size() >= RECORDS && members.stream().allMatch(it -> it.assignment().size() == PARTITIONS / 2);
            });
            expect(read.stream().sorted().toList(), produced);
            var group = admin.describeConsumerGroups(List.of("consumers")).all().get().get("consumers");
            var now = group.members().stream().collect(Collectors.toMap(MemberDescription::consumerId, MemberDescription::assignment));
            expect(group.type(), GroupType.CONSUMER);
            expect(now, assignments == null ? now : assignments);
            assignments = now;
            await("the commits", () -> {
                members.forEach(member -> member.poll(POLL));
                var offsets = admin.listConsumerGroupOffsets("consumers").partitionsToOffsetAndMetadata().get().values();
                return offsets.stream().mapToLong(OffsetAndMetadata::offset).sum() == produced.get(RECORDS - 1) + 1;
            });
        }
    }

    /** A new member gets this turn's records, and none that an earlier member acknowledged. */
    static void share(Admin admin, List<Integer> produced) throws Exception {
        var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, "queue"), List.of(earliest))).all().get();
        try (var member = new KafkaShareConsumer<>(config("group.id", "queue"), new IntegerDeserializer(), new IntegerDeserializer())) {
            member.subscribe(List.of(TOPIC));
            var read = new ArrayList<Integer>();
            await("the queue's records", () -> {
                member.poll(POLL).forEach(record -> read.add(record.value()));
                return read.containsAll(produced);
            });
            member.commitSync().values().forEach(error -> expect(error, Optional.empty()));
            expect(read.stream().sorted().toList(), produced);
        }
    }

    static Map<String, Object> config(String... pairs) {
        var config = new HashMap<String, Object>(Map.of("bootstrap.servers", address));
        for (int at = 0; at < pairs.length; at += 2) config.put(pairs[at], pairs[at + 1]);
        return config;
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + Duration.ofSeconds(90).toNanos();
        while (!condition.call()) {
            if (System.nanoTime() > deadline) throw new AssertionError("timeout while waiting for " + what);
            Thread.sleep(50);
        }
    }

    static void expect(Object actual, Object expected) {
        if (!expected.equals(actual)) throw new AssertionError("got " + actual + ", expected " + expected);
    }
}
