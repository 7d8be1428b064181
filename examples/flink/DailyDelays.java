import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.AbstractDeserializationSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Reads `flights` to its end, and writes each airport's daily minutes of delay to `delays`. */
public final class DailyDelays {
    public record Flight(long time, String origin, long delay) {}

    public static final class FlightFromJson extends AbstractDeserializationSchema<Flight> {
        private static final ObjectMapper MAPPER = new ObjectMapper();

        @Override
        public Flight deserialize(byte[] bytes) throws IOException {
            var json = MAPPER.readTree(bytes);
            return new Flight(
                    json.get("time").asLong(), json.get("origin").asText(), json.get("delay").asLong());
        }
    }

    public static void main(String[] arguments) throws Exception {
        var config = new Configuration();
        for (String address : List.of("rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host")) {
            config.setString(address, "127.0.0.1");
        }
        config.setString("restart-strategy.type", "none");
        var flink = StreamExecutionEnvironment.createLocalEnvironment(2, config);
        flink.enableCheckpointing(1000);

        var source = KafkaSource.<Flight>builder().setBootstrapServers(arguments[0])
                .setTopics("flights").setGroupId("daily-delays")
                .setStartingOffsets(OffsetsInitializer.earliest()).setBounded(OffsetsInitializer.latest())
                .setValueOnlyDeserializer(new FlightFromJson()).build();
        var eventTime = WatermarkStrategy.<Flight>forMonotonousTimestamps()
                .withTimestampAssigner((flight, previous) -> flight.time());
        var sink = KafkaSink.<Tuple2<String, Long>>builder().setBootstrapServers(arguments[0])
                .setRecordSerializer((sum, context, time) ->
                        new ProducerRecord<>("delays", bytes(sum.f0), bytes(sum.f1)))
                .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix("daily-delays")
                // Flink's default of one hour exceeds the default of transaction.max.timeout.ms.
                .setProperty("transaction.timeout.ms", "600000").build();

        flink.fromSource(source, eventTime, "flights")
                .keyBy(Flight::origin)
                .window(TumblingEventTimeWindows.of(Duration.ofDays(1)))
                .<Tuple2<String, Long>>apply((origin, day, flights, output) -> {
                    long minutes = 0;
                    for (Flight flight : flights) {
                        minutes += flight.delay();
                    }
                    output.collect(Tuple2.of(origin + "@" + day.getStart(), minutes));
                }, Types.TUPLE(Types.STRING, Types.LONG))
                .sinkTo(sink);
        flink.execute();
    }

    private static byte[] bytes(Object value) {
        return value.toString().getBytes(StandardCharsets.UTF_8);
    }
}
