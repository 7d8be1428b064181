import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A producer and a group consumer with the defaults of Apache Kafka's Java client, for {@code cargo xtask chaos compare}.
 *
 * <p>The arguments are BOOTSTRAP, TOPIC and GROUP. tests/chaos/src/compare/load.rs describes the input and the output.
 */
public final class JavaClient {
    public static void main(String[] arguments) throws IOException {
        String bootstrap = arguments[0];
        String topic = arguments[1];
        Thread consumer = new Thread(() -> consume(bootstrap, topic, arguments[2]));
        consumer.setDaemon(true);
        consumer.start();
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        Properties build = new Properties();
        build.load(KafkaProducer.class.getResourceAsStream("/kafka/kafka-version.properties"));
        report("ready " + build.getProperty("version"));
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(value -> {
            try {
                producer.send(
                        new ProducerRecord<>(topic, value),
                        (metadata, error) -> report(error == null ? "acked " + value : "failed " + value + " " + error));
            } catch (RuntimeException error) {
                // The errors of a single record go to the callback.
                report("fatal producer " + error);
            }
        });
    }

    private static void consume(String bootstrap, String topic, String group) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", group);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        while (true) {
            try {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> report("read " + record.value()));
            } catch (RetriableException error) {
                System.err.println("consumer: " + error);
            } catch (RuntimeException error) {
                report("fatal consumer " + error);
                return;
            }
        }
    }

    private static void report(String event) {
        System.out.println(event.replace('\n', ' '));
    }
}
