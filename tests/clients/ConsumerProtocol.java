// Consumer groups of KIP-848 with Kafka's Java client and kafka-consumer-groups. The argument is the broker's address.

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidRegularExpression;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.tools.consumer.group.ConsumerGroupCommand;

public class ConsumerProtocol {
    static final String NAME = "java-" + UUID.randomUUID();
    static String address;

    public static void main(String[] arguments) throws Exception {
        address = arguments[0];
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", address))) {
            admin.createTopics(List.of(new NewTopic(NAME, 6, (short) 1))).all().get();
            var timeout = new AlterConfigOp(new ConfigEntry("consumer.session.timeout.ms", "50000"), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, NAME), List.of(timeout))).all().get();

            var classic = member("classic");
            classic.subscribe(List.of(NAME));
            awaitEqualShares(List.of(classic));
            var byName = member("consumer");
            byName.subscribe(List.of(NAME));
            var byRegex = member("consumer");
            byRegex.subscribe(new SubscriptionPattern("\\Q" + NAME + "\\E.*"));
            var all = List.of(classic, byName, byRegex);
            awaitEqualShares(all);
            for (var consumer : all) {
                var partition = consumer.assignment().iterator().next();
                consumer.commitSync(Map.of(partition, new OffsetAndMetadata(0, "mark")));
                expect(consumer.committed(Set.of(partition)).get(partition).metadata(), "mark");
            }
            var group = admin.describeConsumerGroups(List.of(NAME)).all().get().get(NAME);
            expect(group.type(), GroupType.CONSUMER);
            expect(group.members().stream().filter(member -> member.upgraded().orElseThrow()).count(), 2L);
            ConsumerGroupCommand.main(new String[] {"--bootstrap-server", address, "--describe", "--group", NAME, "--state"});

            byName.close();
            byRegex.close();
            awaitEqualShares(List.of(classic));
            expect(admin.describeConsumerGroups(List.of(NAME)).all().get().get(NAME).type(), GroupType.CLASSIC);
            classic.close();
        }
        try (var invalid = member("consumer")) {
            invalid.subscribe(new SubscriptionPattern("("));
            awaitEqualShares(List.of(invalid));
            throw new AssertionError("an invalid regular expression was accepted");
        } catch (InvalidRegularExpression expected) {
            System.out.println(expected.getMessage());
        }
    }

    static KafkaConsumer<byte[], byte[]> member(String protocol) {
        var config = new HashMap<String, Object>(
            Map.of("bootstrap.servers", address, "group.id", NAME, "group.protocol", protocol, "enable.auto.commit", false));
        if (protocol.equals("classic")) config.put("heartbeat.interval.ms", 200);
        return new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    /** Polls until the members have equal parts of the six partitions. */
    static void awaitEqualShares(List<KafkaConsumer<byte[], byte[]>> members) {
        long deadline = System.nanoTime() + Duration.ofSeconds(60).toNanos();
        while (System.nanoTime() < deadline) {
            var owned = new HashSet<TopicPartition>();
            members.forEach(member -> member.poll(Duration.ofMillis(20)));
            members.forEach(member -> owned.addAll(member.assignment()));
            if (owned.size() == 6 && members.stream().allMatch(it -> it.assignment().size() == 6 / members.size())) return;
        }
        throw new AssertionError("shares: " + members.stream().map(KafkaConsumer::assignment).toList());
    }

    static void expect(Object actual, Object expected) {
        if (!expected.equals(actual)) throw new AssertionError("got " + actual + ", expected " + expected);
    }
}
