package soak;

import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringSerializer;

/** The idempotent and the transactional producer. A value is "NUMBER,DETAIL,PADDING". */
final class Producers {
    private static final int PARTITIONS = Integer.getInteger("partitions");
    private static final int TRANSACTION_SIZE = Integer.getInteger("transaction.size");
    private static final int RECORDS_PER_INTERVAL = 30;
    private static final String PADDING = "x".repeat(500);

    private Producers() {}

    static long number(String value) {
        return Long.parseLong(value.substring(0, value.indexOf(',')));
    }

    /** The threads "a", "b" and "c" get ids with consecutive hashes, so each node coordinates one. */
    static Producer<String, String> transactional() {
        return create(Map.of("transactional.id", "soak-" + Thread.currentThread().getName()));
    }

    private static Producer<String, String> create(Map<String, ?> settings) {
        Properties properties = Clients.properties(settings);
        properties.putAll(Map.of("enable.idempotence", true, "linger.ms", 50, "delivery.timeout.ms", 300_000));
        return new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
    }

    private static ProducerRecord<String, String> record(String topic, long number) {
        int partition = (int) (number % PARTITIONS);
        return new ProducerRecord<>(topic, partition, String.valueOf(partition), number + ",," + PADDING);
    }

    private static void addOutcome(History history, String kind, long number, long offset) {
        int partition = (int) (number % PARTITIONS);
        history.add(kind, partition, offset, number, String.valueOf(partition), "");
    }

    static void writeNumbers() {
        History history = new History(Clients.NUMBERS);
        try (var producer = create(Map.of())) {
            for (long next = 0; !Clients.finishing; next++) {
                long number = next;
                producer.send(record(Clients.NUMBERS, number), (metadata, error) -> {
                    if (error == null) {
                        addOutcome(history, "acked", number, metadata.offset());
                    } else {
                        history.add("failed", error);
                    }
                });
                if (number % RECORDS_PER_INTERVAL == 0) {
                    Clients.pause();
                }
            }
        }
        history.add("finished");
    }

    static void writeTransactions() {
        History history = new History(Clients.TRANSACTIONS);
        long transaction = 0;
        while (true) {
            try (var producer = transactional()) {
                producer.initTransactions();
                while (!Clients.finishing) {
                    writeTransaction(history, producer, transaction++);
                }
                history.add("finished");
                return;
            } catch (KafkaException error) {
                history.add("error", error);
                Clients.pause();
            }
        }
    }

    /** Aborts every fourth transaction. It pauses before the end, so most kills hit a transaction. */
    private static void writeTransaction(History history, Producer<String, String> producer, long transaction) {
        long first = transaction * TRANSACTION_SIZE;
        Map<Long, Long> offsets = new ConcurrentHashMap<>();
        String outcome = "aborted";
        try {
            producer.beginTransaction();
            for (int index = 0; index < TRANSACTION_SIZE; index++) {
                long number = first + index;
                // The commit fails if a send has failed.
                producer.send(record(Clients.TRANSACTIONS, number),
                    (sent, error) -> offsets.put(number, sent.offset()));
            }
            producer.flush();
            Clients.pause();
            if (transaction % 4 == 3) {
                producer.abortTransaction();
            } else {
                outcome = "unknown";
                producer.commitTransaction();
                outcome = "acked";
            }
        } finally {
            for (long number = first; number < first + TRANSACTION_SIZE; number++) {
                addOutcome(history, outcome, number, offsets.getOrDefault(number, -1L));
            }
        }
    }
}
