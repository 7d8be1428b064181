import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The settings and checks that the Java applications share. An order is a number from 0 to 99. */
final class Orders {
    static final int COUNT = 100;
    static final List<Integer> ALL = IntStream.range(0, COUNT).boxed().toList();
    static final Duration POLL_TIMEOUT = Duration.ofMillis(200);

    static {
        System.getProperties().putIfAbsent("org.slf4j.simpleLogger.defaultLogLevel", "warn");
    }

    private Orders() {}

    static Producer<String, String> producer(Map<String, Object> settings) {
        return new KafkaProducer<>(withCluster(settings), new StringSerializer(), new StringSerializer());
    }

    /** Creates a consumer that polls up to ten committed records at a time, without auto-commit. */
    static Consumer<String, String> consumer(Map<String, Object> settings) {
        var config = withCluster(settings);
        config.put("auto.offset.reset", "earliest");
        config.put("enable.auto.commit", false);
        config.put("isolation.level", "read_committed");
        config.put("max.poll.records", 10);
        return new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    }

    private static Map<String, Object> withCluster(Map<String, Object> settings) {
        var config = new HashMap<>(settings);
        config.put("bootstrap.servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"));
        return config;
    }

    /** Whether the consumer has that many partitions, and is past the last order of each. */
    static boolean isAtEnd(Consumer<?, ?> consumer, int partitions) {
        return consumer.assignment().stream().filter(each -> consumer.position(each) == COUNT).count() == partitions;
    }

    /** Moves the consumer back to the committed offsets. */
    static void rewind(Consumer<?, ?> consumer) {
        var committed = consumer.committed(consumer.assignment());
        for (var partition : consumer.assignment()) {
            var offset = committed.get(partition);
            consumer.seek(partition, offset == null ? 0 : offset.offset());
        }
    }

    /** Appends a record without a value, and returns the committed orders before it. */
    static List<Integer> read(String topic, int partition) throws ExecutionException, InterruptedException {
        try (var producer = producer(Map.of()); var consumer = consumer(Map.of("fetch.max.wait.ms", 50))) {
            long end = producer.send(new ProducerRecord<>(topic, partition, null, null)).get().offset();
            consumer.assign(List.of(new TopicPartition(topic, partition)));
            var found = new ArrayList<Integer>();
            while (true) {
                for (var record : consumer.poll(POLL_TIMEOUT)) {
                    if (record.offset() == end) {
                        return found;
                    } else if (record.value() != null) {
                        found.add(Integer.valueOf(record.value()));
                    }
                }
            }
        }
    }

    static void expectEachOnce(List<Integer> found) {
        if (!found.stream().sorted().toList().equals(ALL)) {
            var missing = ALL.stream().filter(order -> !found.contains(order)).toList();
            var repeated = ALL.stream().filter(order -> Collections.frequency(found, order) > 1).toList();
            throw new AssertionError("wrong result: missing " + missing + ", repeated " + repeated);
        }
    }
}
