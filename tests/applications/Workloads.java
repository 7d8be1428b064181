import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.RebalanceInProgressException;

/** Correct uses of the Java client, which check their results. README.md describes the workloads. */
public final class Workloads {
    private static final int PARTITIONS = 3;

    public static void main(String[] args) throws Exception {
        switch (args[0]) {
            case "produce" -> produce();
            case "group" -> group(args[1]);
            case "transactions" -> transactions(args[1]);
            default -> throw new IllegalArgumentException("unknown workload " + args[0]);
        }
    }

    private static void expect(boolean condition, String message) {
        if (!condition) {
            throw new AssertionError(message);
        }
    }

    private static void expectInOrder(String topic) throws Exception {
        for (int partition = 0; partition < PARTITIONS; partition++) {
            var found = Orders.read(topic, partition);
            expect(found.equals(Orders.ALL), topic + "-" + partition + " has " + found);
        }
    }

    private static void produce() throws Exception {
        try (var producer = Orders.producer(Map.of())) {
            var results = new ArrayList<Future<?>>();
            for (Integer order : Orders.ALL) {
                for (int partition = 0; partition < PARTITIONS; partition++) {
                    results.add(producer.send(new ProducerRecord<>("orders", partition, null, order.toString())));
                }
                Thread.sleep(10);
            }
            for (var result : results) {
                result.get();
            }
        }
        expectInOrder("orders");
    }

    private static Consumer<String, String> member(String protocol) {
        var settings = new HashMap<String, Object>(Map.of("group.id", "workload", "group.protocol", protocol));
        if (protocol.equals("classic")) {
            settings.put("heartbeat.interval.ms", 200);
        }
        var consumer = Orders.consumer(settings);
        consumer.subscribe(List.of("orders"));
        return consumer;
    }

    private static void group(String protocol) throws InterruptedException {
        long[] committed = new long[PARTITIONS];
        long[] unread = new long[PARTITIONS];
        try (var consumer = member(protocol)) {
            while (Arrays.stream(unread).anyMatch(offset -> offset < Orders.COUNT)) {
                var records = consumer.poll(Orders.POLL_TIMEOUT);
                for (var record : records) {
                    int partition = record.partition();
                    long order = Long.parseLong(record.value());
                    expect(order == record.offset() && committed[partition] <= order && order <= unread[partition],
                            record + ", committed " + committed[partition] + ", unread " + unread[partition]);
                    unread[partition] = Math.max(unread[partition], order + 1);
                }
                Thread.sleep(50);
                try {
                    consumer.commitSync(records.nextOffsets());
                    records.nextOffsets().forEach((each, next) -> committed[each.partition()] = next.offset());
                } catch (CommitFailedException | RebalanceInProgressException error) {
                    System.err.println("the commit failed: " + error);
                }
            }
        }
    }

    private static void transactions(String protocol) throws Exception {
        try (var producer = Orders.producer(Map.of("transactional.id", "workload")); var consumer = member(protocol)) {
            producer.initTransactions();
            for (int number = 0, copied = 0; copied < PARTITIONS * Orders.COUNT; ) {
                var records = consumer.poll(Orders.POLL_TIMEOUT);
                if (records.isEmpty()) {
                    continue;
                }
                producer.beginTransaction();
                try {
                    for (var record : records) {
                        producer.send(new ProducerRecord<>("invoices", record.partition(), null, record.value()));
                    }
                    Thread.sleep(50);
                    producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                    if (number++ % 10 != 2) {
                        producer.commitTransaction();
                        copied += records.count();
                        continue;
                    }
                    producer.flush();
                } catch (KafkaException error) {
                    System.err.println("aborting the transaction: " + error);
                }
                producer.abortTransaction();
                Orders.rewind(consumer);
            }
        }
        expectInOrder("invoices");
    }
}
