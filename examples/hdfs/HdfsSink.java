import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Copies a topic's new records to files named /TOPIC/PARTITION-LASTOFFSET, one value per line, and exits.
 * A file appears by an atomic rename and its name says where to resume, so a crash duplicates no record.
 */
public final class HdfsSink {
    public static void main(String[] arguments) throws Exception {
        String topic = arguments[1];
        Map<String, Object> config = Map.of("bootstrap.servers", arguments[0], "max.poll.records", 1000,
                "auto.offset.reset", "earliest", "isolation.level", "read_committed");
        var bytes = new ByteArrayDeserializer();
        try (var hdfs = FileSystem.get(URI.create(arguments[2]), new Configuration());
                var consumer = new KafkaConsumer<>(config, bytes, bytes)) {
            hdfs.mkdirs(new Path("/" + topic));
            var partitions = consumer.partitionsFor(topic).stream()
                    .map(info -> new TopicPartition(topic, info.partition())).toList();
            consumer.assign(partitions);
            for (var file : hdfs.listStatus(new Path("/" + topic))) {
                String[] name = file.getPath().getName().split("-");
                var partition = new TopicPartition(topic, Integer.parseInt(name[0]));
                consumer.seek(partition, Math.max(consumer.position(partition), Long.parseLong(name[1]) + 1));
            }
            var ends = consumer.endOffsets(partitions);
            while (partitions.stream().anyMatch(each -> consumer.position(each) < ends.get(each))) {
                var records = consumer.poll(Duration.ofSeconds(1));
                for (var partition : records.partitions()) {
                    write(hdfs, records.records(partition));
                }
            }
        }
    }

    private static void write(FileSystem hdfs, List<ConsumerRecord<byte[], byte[]>> records)
            throws IOException {
        var last = records.get(records.size() - 1);
        var temporary = new Path("/incomplete/" + last.topic());
        try (var file = hdfs.create(temporary, (short) 1)) {
            for (var record : records) {
                file.write(record.value());
                file.write('\n');
            }
        }
        var path = new Path("/%s/%d-%d".formatted(last.topic(), last.partition(), last.offset()));
        if (!hdfs.rename(temporary, path)) {
            throw new IOException("cannot rename " + temporary + " to " + path);
        }
    }
}
