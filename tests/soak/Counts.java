package soak;

import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.Repartitioned;
import org.apache.kafka.streams.processor.StreamPartitioner;
import org.apache.kafka.streams.state.Stores;

/** A Kafka Streams instance that counts the committed records of each key, exactly once. */
final class Counts {
    private Counts() {}

    /** Writes each record's number and count. The store is in memory, so a new owner reads the changelog. */
    @SuppressWarnings("removal") // In Kafka 4.4, the only abstract method of StreamPartitioner is deprecated.
    private static Topology topology() {
        StreamPartitioner<String, String> byKey =
            (topic, key, value, count) -> Optional.of(Set.of(Integer.valueOf(key)));
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream(Clients.TRANSACTIONS)
            .repartition(Repartitioned.streamPartitioner(byKey).withName("keys"))
            .groupByKey()
            .aggregate(
                () -> ",0,",
                (key, value, last) -> Producers.number(value) + "," + (Long.parseLong(last.split(",")[1]) + 1) + ",",
                Materialized.<String, String>as(Stores.inMemoryKeyValueStore("counts")).withCachingDisabled())
            .toStream()
            .to("soak-counts", Produced.streamPartitioner(byKey));
        return builder.build();
    }

    static void run(History history, BooleanSupplier stays) {
        var properties = Clients.properties(Map.of(
            "application.id", history.workload(),
            "group.protocol", "streams",
            "processing.guarantee", "exactly_once_v2",
            "commit.interval.ms", 1000,
            "producer.transaction.timeout.ms", 30_000,
            "poll.ms", 500,
            "state.dir", "streams-" + Thread.currentThread().getName(),
            "default.key.serde", Serdes.StringSerde.class,
            "default.value.serde", Serdes.StringSerde.class));
        try (KafkaStreams streams = new KafkaStreams(topology(), properties)) {
            streams.setUncaughtExceptionHandler(error -> {
                history.add("error", error);
                return StreamThreadExceptionResponse.REPLACE_THREAD;
            });
            streams.start();
            while (stays.getAsBoolean()) {
                Clients.pause();
            }
        }
    }
}
