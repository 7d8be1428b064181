import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.TimeWindows;

/** Summarizes the activity and the metrics of each airport in windows of event time, exactly once. */
public final class AirportSummary {
    private static final ObjectMapper MAPPER = new ObjectMapper();
    private static final Serde<ObjectNode> JSON = Serdes.serdeFrom(
            (topic, value) -> value.toString().getBytes(StandardCharsets.UTF_8),
            (topic, bytes) -> parse(bytes));

    public static void main(String[] arguments) {
        var builder = new StreamsBuilder();
        var byEventTime = Consumed.with(Serdes.String(), JSON)
                .withTimestampExtractor((event, previous) -> ((JsonNode) event.value()).get("time").asLong());
        var activity = builder.stream("activity", byEventTime).groupByKey();
        var metrics = builder.stream("metrics", byEventTime).groupByKey();

        activity.cogroup(AirportSummary::addFlight)
                .cogroup(metrics, AirportSummary::addTemperature)
                .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofHours(6), Duration.ofHours(1)))
                .aggregate(AirportSummary::empty, Materialized.with(Serdes.String(), JSON))
                .toStream((window, summary) -> window.key() + "@" + window.window().start())
                .to("summaries", Produced.with(Serdes.String(), JSON));

        var streams = new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
                "bootstrap.servers", arguments[0],
                "application.id", "airport-summary",
                "processing.guarantee", "exactly_once_v2",
                "state.dir", "streams-state")));
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }

    private static ObjectNode empty() {
        return MAPPER.createObjectNode().put("departed", 0).put("cancelled", 0).putNull("coldest");
    }

    private static ObjectNode addFlight(String airport, ObjectNode flight, ObjectNode summary) {
        String counter = flight.get("delay").isNull() ? "cancelled" : "departed";
        return summary.put(counter, summary.get(counter).asInt() + 1);
    }

    private static ObjectNode addTemperature(String airport, ObjectNode reading, ObjectNode summary) {
        double coldest = summary.get("coldest").asDouble(Double.POSITIVE_INFINITY);
        return summary.put("coldest", Math.min(coldest, reading.get("temperature").asDouble()));
    }

    private static ObjectNode parse(byte[] bytes) {
        try {
            return bytes == null ? null : MAPPER.readValue(bytes, ObjectNode.class);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }
}
