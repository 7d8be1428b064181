package services;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/** Adds the points of each purchase to the customer's balance and publishes the new balance. */
public final class Loyalty {
    private static final String STORE = "points";
    private static final Map<String, Long> RECENT = new ConcurrentHashMap<>();
    private static boolean fixed;

    private Loyalty() { }

    public static void main(String[] args) {
        fixed = List.of(args).contains("--fixed");
        var builder = new StreamsBuilder();
        builder.addStateStore(
                Stores.keyValueStoreBuilder(Stores.persistentKeyValueStore(STORE), Serdes.String(), Serdes.Long()));
        builder.stream("purchases", Consumed.with(Serdes.String(), Serdes.String()))
                .process(AddPoints::new, STORE)
                .to("balances", Produced.with(Serdes.String(), Serdes.String()));

        var state = Path.of(System.getenv("TIDEMARK_SIM_DIR"), "state-" + System.getenv("TIDEMARK_SIM_INSTANCE"));
        var settings = new Properties();
        settings.put("bootstrap.servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"));
        settings.put("application.id", "loyalty");
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("replication.factor", 3);
        settings.put("state.dir", state.toString());
        var streams = new KafkaStreams(builder.build(), new StreamsConfig(ChangedSetting.apply(settings)));
        streams.setUncaughtExceptionHandler(error -> StreamThreadExceptionResponse.REPLACE_THREAD);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(Duration.ofSeconds(20))));
        streams.start();
    }

    /** Reads "PURCHASE POINTS" and writes "PURCHASE BALANCE". The key is the customer. */
    private static final class AddPoints extends ContextualProcessor<String, String, String, String> {
        @Override
        public void process(Record<String, String> purchase) {
            KeyValueStore<String, Long> store = context().getStateStore(STORE);
            String customer = purchase.key();
            String[] fields = purchase.value().split(" ");
            Long before = fixed ? store.get(customer) : RECENT.computeIfAbsent(customer, store::get);
            long balance = (before == null ? 0 : before) + Long.parseLong(fields[1]);
            store.put(customer, balance);
            if (!fixed) {
                RECENT.put(customer, balance);
            }
            context().forward(purchase.withValue(fields[0] + " " + balance));
        }
    }
}
