package soak;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The members of the consumer groups and of the share group. */
final class Groups {
    private record Assignments(History history) implements ConsumerRebalanceListener {
        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            partitions.forEach(partition -> history.add("assigned", partition.partition(), -1));
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            partitions.forEach(partition -> history.add("revoked", partition.partition(), -1));
        }
    }

    private Groups() {}

    private static Consumer<String, String> subscribe(History history, String protocol, String topic) {
        var properties = Clients.properties(Map.of(
            "group.id", history.workload(),
            "group.protocol", protocol,
            "enable.auto.commit", false,
            "auto.offset.reset", "earliest",
            "isolation.level", "read_committed"));
        var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic), new Assignments(history));
        return consumer;
    }

    static void consume(History history, BooleanSupplier stays, String protocol, String topic) {
        try (var consumer = subscribe(history, protocol, topic)) {
            while (stays.getAsBoolean()) {
                var records = consumer.poll(Clients.INTERVAL);
                records.forEach(record -> history.add("read", record));
                try {
                    consumer.commitSync(records.nextOffsets());
                    records.nextOffsets()
                        .forEach((at, next) -> history.add("committed", at.partition(), next.offset()));
                } catch (RebalanceInProgressException error) {
                    history.add("error", error);
                }
                Clients.pause();
            }
        }
    }

    /** Copies records and commits their offsets in one transaction. It aborts and repeats every fifth one. */
    static void copy(History history, BooleanSupplier stays) {
        try (var producer = Producers.transactional();
                var consumer = subscribe(history, "consumer", Clients.NUMBERS)) {
            producer.initTransactions();
            long transactions = 0;
            while (stays.getAsBoolean()) {
                var records = consumer.poll(Clients.INTERVAL);
                if (records.isEmpty()) {
                    continue;
                }
                producer.beginTransaction();
                for (var record : records) {
                    producer.send(
                        new ProducerRecord<>("soak-copies", record.partition(), record.key(), record.value()));
                }
                producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                producer.flush();
                Clients.pause();
                if (++transactions % 5 == 0) {
                    producer.abortTransaction();
                    history.add("aborted");
                    records.partitions().forEach(at -> consumer.seek(at, records.records(at).get(0).offset()));
                } else {
                    producer.commitTransaction();
                    history.add("committed");
                }
            }
        }
    }

    /** Releases a few records at their first delivery, and accepts the others. */
    static void share(History history, BooleanSupplier stays) {
        var properties = Clients.properties(
            Map.of("group.id", history.workload(), "share.acknowledgement.mode", "explicit"));
        try (var consumer = new KafkaShareConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(Clients.NUMBERS));
            while (stays.getAsBoolean()) {
                List<ConsumerRecord<String, String>> accepted = new ArrayList<>();
                for (var record : consumer.poll(Clients.INTERVAL)) {
                    boolean release = record.offset() % 50 == 0 && record.deliveryCount().orElseThrow() == 1;
                    history.add(release ? "released" : "read", record);
                    consumer.acknowledge(record, release ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
                    if (!release) {
                        accepted.add(record);
                    }
                }
                consumer.commitSync().forEach((at, result) -> result.ifPresentOrElse(
                    error -> history.add("error", error),
                    () -> accepted.stream()
                        .filter(record -> record.partition() == at.partition())
                        .forEach(record -> history.add("accepted", record))));
                Clients.pause();
            }
        }
    }
}
