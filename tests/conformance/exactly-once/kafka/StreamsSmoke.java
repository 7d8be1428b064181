import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.tests.SmokeTestClient;
import org.apache.kafka.streams.tests.SmokeTestDriver;

/** Kafka Streams' own smoke test, with two instances and exactly_once_v2. */
public final class StreamsSmoke {
    private static final int KEYS = 10;
    private static final int RECORDS_PER_KEY = 1000;

    public static void main(String[] arguments) {
        Harness.run("aggregates_are_exact", () -> check(arguments[0], arguments[1]));
    }

    private static void check(String bootstrap, String protocol) throws Exception {
        Harness.createTopics(bootstrap, 3, SmokeTestDriver.topics());
        Properties config = new Properties();
        config.put(StreamsConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap);
        config.put(StreamsConfig.GROUP_PROTOCOL_CONFIG, protocol);
        config.put(StreamsConfig.PROCESSING_GUARANTEE_CONFIG, StreamsConfig.EXACTLY_ONCE_V2);
        config.put(StreamsConfig.REPLICATION_FACTOR_CONFIG, 3);
        var instances = List.of(new SmokeTestClient("first"), new SmokeTestClient("second"));
        instances.forEach(instance -> instance.start(config));

        var inputs = Harness.killBrokersDuring(
                () -> SmokeTestDriver.generate(bootstrap, KEYS, RECORDS_PER_KEY, Duration.ofSeconds(60)));

        var result = SmokeTestDriver.verify(bootstrap, inputs, RECORDS_PER_KEY, true);
        Harness.require(result.passed(), result.result());
        Harness.require(instances.stream().noneMatch(SmokeTestClient::error), "an instance has failed");
        instances.forEach(SmokeTestClient::close);
        // The smoke test compares this topic as a set, which hides duplicates.
        int echoed = Harness.readCommitted(bootstrap, "echo", new IntegerDeserializer(), KEYS * RECORDS_PER_KEY).size();
        Harness.require(echoed == KEYS * RECORDS_PER_KEY, "the topic echo has " + echoed + " records");
    }
}
