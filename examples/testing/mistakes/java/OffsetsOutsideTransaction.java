import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;

/**
 * Writes an invoice for each order, in transactions.
 *
 * <p>Mistake: the consumer commits its offsets after the transaction. If the application crashes in between,
 * it writes the same invoices again.
 */
public final class OffsetsOutsideTransaction {
    public static void main(String[] args) throws Exception {
        boolean fixed = List.of(args).contains("--fixed");
        try (var producer = Orders.producer(Map.of("transactional.id", "billing"));
                var consumer = Orders.consumer(Map.of("group.id", "billing"))) {
            producer.initTransactions();
            consumer.subscribe(List.of("orders"));
            while (!Orders.isAtEnd(consumer, 1)) {
                var records = consumer.poll(Orders.POLL_TIMEOUT);
                if (records.isEmpty()) {
                    continue;
                }
                producer.beginTransaction();
                try {
                    records.forEach(order -> producer.send(new ProducerRecord<>("invoices", order.value())));
                    if (fixed) {
                        producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                    }
                    producer.commitTransaction();
                } catch (KafkaException error) {
                    System.err.println("aborting the transaction: " + error);
                    producer.abortTransaction(); // Throws if the error is fatal.
                    Orders.rewind(consumer);
                    continue;
                }
                if (!fixed) {
                    consumer.commitSync();
                }
            }
        }

        Orders.expectEachOnce(Orders.read("invoices", 0));
    }
}
