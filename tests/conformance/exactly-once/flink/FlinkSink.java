import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.LongStream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.source.util.ratelimit.RateLimiterStrategy;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.RestartStrategyOptions;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A Flink job writes numbers to a topic through an exactly-once sink. It fails once, and resumes from a checkpoint. */
public final class FlinkSink {
    private static final int RECORDS = 10_000;
    private static final int RECORDS_PER_SECOND = 250;
    private static final AtomicBoolean HAS_FAILED = new AtomicBoolean();

    public static void main(String[] arguments) {
        Harness.run("each_number_is_written_once", () -> check(arguments[0]));
    }

    private static void check(String bootstrap) throws Exception {
        Harness.createTopics(bootstrap, 3, "numbers");
        Configuration config = new Configuration();
        config.set(RestartStrategyOptions.RESTART_STRATEGY, "fixed-delay");
        config.set(RestartStrategyOptions.RESTART_STRATEGY_FIXED_DELAY_ATTEMPTS, 20);
        config.set(RestartStrategyOptions.RESTART_STRATEGY_FIXED_DELAY_DELAY, Duration.ofSeconds(1));
        for (String address : List.of("rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host")) {
            config.setString(address, "127.0.0.1");
        }
        var environment = StreamExecutionEnvironment.createLocalEnvironment(2, config);
        environment.enableCheckpointing(500);
        var source = new DataGeneratorSource<>(FlinkSink::number, RECORDS, RateLimiterStrategy.perSecond(RECORDS_PER_SECOND), Types.STRING);
        var serializer = KafkaRecordSerializationSchema.<String>builder().setTopic("numbers")
                .setKeySerializationSchema(new SimpleStringSchema()).setValueSerializationSchema(new SimpleStringSchema()).build();
        var sink = KafkaSink.<String>builder().setBootstrapServers(bootstrap).setRecordSerializer(serializer)
                .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix("flink")
                // Flink's default of one hour exceeds the default of transaction.max.timeout.ms.
                .setProperty("transaction.timeout.ms", "600000").build();
        environment.fromSource(source, WatermarkStrategy.noWatermarks(), "numbers").sinkTo(sink);

        Harness.killBrokersDuring(environment::execute);

        Harness.require(HAS_FAILED.get(), "the job never failed");
        List<Long> found = Harness.readCommitted(bootstrap, "numbers", new StringDeserializer(), RECORDS)
                .stream().map(Long::valueOf).sorted().toList();
        Harness.require(found.equals(LongStream.range(0, RECORDS).boxed().toList()), found.size() + " records differ from the input");
    }

    private static String number(Long index) {
        if (index == RECORDS / 4 && !HAS_FAILED.getAndSet(true)) {
            throw new IllegalStateException("the planned failure");
        }
        return index.toString();
    }
}
