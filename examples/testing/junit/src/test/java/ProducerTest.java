import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

class ProducerTest {
    @RegisterExtension
    final Tidemark cluster = new Tidemark();

    @Test
    void lostResponseWritesNoDuplicate() throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", cluster.bootstrapServers());
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            long first = producer.send(new ProducerRecord<>("orders", "first")).get().offset();
            cluster.inject(Map.of("fault", "lose-response", "on", "produce-response", "topic", "orders"));
            producer.send(new ProducerRecord<>("orders", "retried")).get();

            assertEquals(first + 2, producer.send(new ProducerRecord<>("orders", "last")).get().offset());
        }
        var faults = cluster.faults();
        assertEquals("injected", faults.get(faults.size() - 1).get("state").asText());
    }
}
