package services;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes parcels from a share group and publishes a shipping label for each. */
public final class Shipping {
    private static final Logger LOG = LoggerFactory.getLogger(Shipping.class);

    private Shipping() { }

    public static void main(String[] args) {
        boolean fixed = List.of(args).contains("--fixed");
        String servers = System.getenv("KAFKA_BOOTSTRAP_SERVERS");
        Map<String, Object> consumerSettings = Map.of(
                "bootstrap.servers", servers,
                "group.id", "shipping",
                "share.acknowledgement.mode", "explicit");
        // A send ends well before the acquisition lock of 30 seconds expires.
        Map<String, Object> producerSettings = ChangedSetting.apply(Map.of(
                "bootstrap.servers", servers,
                "request.timeout.ms", 5_000,
                "delivery.timeout.ms", 10_000));
        try (var producer = new KafkaProducer<>(producerSettings, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaShareConsumer<>(
                        consumerSettings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("parcels"));
            while (true) {
                var parcels = consumer.poll(Duration.ofSeconds(1));
                List<ProducerRecord<String, String>> labels = new ArrayList<>();
                for (var parcel : parcels) {
                    String carrier = Integer.parseInt(parcel.value()) > 2000 ? "freight" : "post";
                    labels.add(new ProducerRecord<>("labels", parcel.key(), carrier));
                }
                var failed = publish(producer, labels);
                // A release would count against the delivery limit, so the worker sends again itself.
                while (fixed && !failed.isEmpty()) {
                    failed = publish(producer, failed);
                }
                parcels.forEach(parcel -> consumer.acknowledge(parcel, AcknowledgeType.ACCEPT));
                consumer.commitAsync();
            }
        }
    }

    /** Waits until every send has ended, and returns the labels whose send failed. */
    private static List<ProducerRecord<String, String>> publish(
            Producer<String, String> producer, List<ProducerRecord<String, String>> labels) {
        Queue<ProducerRecord<String, String>> failed = new ConcurrentLinkedQueue<>();
        for (var label : labels) {
            producer.send(label, (metadata, error) -> {
                if (error != null) {
                    LOG.warn("Could not publish the label of {}: {}", label.key(), error.toString());
                    failed.add(label);
                }
            });
        }
        producer.flush();
        return List.copyOf(failed);
    }
}
