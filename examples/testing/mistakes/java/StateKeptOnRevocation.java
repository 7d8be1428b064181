import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;

/**
 * Collects orders in a buffer. It appends each full buffer to an archive, and then commits.
 *
 * <p>Mistake: the application keeps the buffer when its partition is revoked. After the rebalance, the
 * consumer fetches the buffered orders again.
 */
public final class StateKeptOnRevocation {
    /** No poll of ten records ends with an empty buffer, which would hide the mistake. */
    private static final int BUFFER_SIZE = 13;

    public static void main(String[] args) throws InterruptedException {
        boolean fixed = List.of(args).contains("--fixed");
        var buffer = new ArrayList<Integer>();
        var archive = new ArrayList<Integer>();
        // A heartbeat reports a rebalance, and the default interval of 3 s is longer than the run.
        try (var consumer = Orders.consumer(Map.of("group.id", "archive", "heartbeat.interval.ms", 200))) {
            consumer.subscribe(List.of("orders"), new ConsumerRebalanceListener() {
                @Override
                public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                    if (fixed) {
                        buffer.clear();
                    }
                }

                @Override
                public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                    // A commit can fail, so the archive decides where the consumer continues.
                    partitions.forEach(partition -> consumer.seek(partition, archive.size()));
                }
            });
            while (!Orders.isAtEnd(consumer, 1)) {
                for (var record : consumer.poll(Orders.POLL_TIMEOUT)) {
                    Thread.sleep(15); // The work.
                    buffer.add(Integer.valueOf(record.value()));
                    if (buffer.size() == BUFFER_SIZE) {
                        archive.addAll(buffer);
                        buffer.clear();
                        var partition = new TopicPartition(record.topic(), record.partition());
                        consumer.commitAsync(Map.of(partition, new OffsetAndMetadata(archive.size())), null);
                    }
                }
            }
            archive.addAll(buffer);
        }

        Orders.expectEachOnce(archive);
    }
}
