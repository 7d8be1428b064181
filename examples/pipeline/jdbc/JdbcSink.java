import static java.lang.System.getenv;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.net.URI;
import java.nio.ByteBuffer;
import java.sql.Connection;
import java.sql.DriverManager;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericRecord;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.util.Utf8;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Copies Avro topics into PostgreSQL tables of the same names, and adds a column for each new field. A row's
 * primary key is its partition and offset, so a record that the consumer reads twice is stored once.
 */
public final class JdbcSink {
    private static final String BROKER = getenv("BROKER");
    private static final Map<Schema.Type, String> SQL_TYPES = Map.of(Schema.Type.STRING, "text",
            Schema.Type.INT, "integer", Schema.Type.LONG, "bigint", Schema.Type.DOUBLE, "double precision");
    private static final Map<String, Schema> SCHEMAS = new HashMap<>();

    public static void main(String[] topics) throws Exception {
        String url = "jdbc:postgresql://127.0.0.1:" + getenv("PGPORT") + "/warehouse";
        Map<String, Object> config = Map.of("bootstrap.servers", BROKER, "group.id", "warehouse",
                "auto.offset.reset", "earliest", "enable.auto.commit", false);
        var bytes = new ByteArrayDeserializer();
        try (var database = DriverManager.getConnection(url, getenv("PGUSER"), getenv("PGPASSWORD"));
                var consumer = new KafkaConsumer<>(config, bytes, bytes)) {
            database.setAutoCommit(false);
            consumer.subscribe(List.of(topics));
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    insert(database, record);
                }
                database.commit();
                consumer.commitSync();
            }
        }
    }

    private static void insert(Connection database, ConsumerRecord<byte[], byte[]> record) throws Exception {
        // Confluent's wire format: a zero byte, the id of the schema, then the Avro data.
        byte[] value = record.value();
        Schema schema = schema(database, record.topic(), ByteBuffer.wrap(value).getInt(1));
        var decoder = DecoderFactory.get().binaryDecoder(value, 5, value.length - 5, null);
        GenericRecord row = new GenericDatumReader<GenericRecord>(schema).read(null, decoder);

        var names = schema.getFields().stream().map(Schema.Field::name).toList();
        String sql = "INSERT INTO \"%s\" (_partition, _offset, \"%s\") VALUES (?, ?%s) ON CONFLICT DO NOTHING"
                .formatted(record.topic(), String.join("\", \"", names), ", ?".repeat(names.size()));
        try (var insert = database.prepareStatement(sql)) {
            insert.setInt(1, record.partition());
            insert.setLong(2, record.offset());
            for (int index = 0; index < names.size(); index++) {
                Object field = row.get(index);
                insert.setObject(index + 3, field instanceof Utf8 ? field.toString() : field);
            }
            insert.execute();
        }
    }

    /** At a topic's first record with this id, fetches the schema from the registry and extends the table. */
    private static Schema schema(Connection database, String topic, int id) throws Exception {
        String key = topic + "/" + id;
        if (!SCHEMAS.containsKey(key)) {
            var url = URI.create("http://" + BROKER + "/schemas/ids/" + id).toURL();
            var schema = new Schema.Parser().parse(new ObjectMapper().readTree(url).get("schema").asText());
            try (var sql = database.createStatement()) {
                sql.execute("CREATE TABLE IF NOT EXISTS \"" + topic
                        + "\" (_partition integer, _offset bigint, PRIMARY KEY (_partition, _offset))");
                for (var field : schema.getFields()) {
                    var type = field.schema().isUnion() ? field.schema().getTypes().get(1) : field.schema();
                    sql.execute("ALTER TABLE \"%s\" ADD COLUMN IF NOT EXISTS \"%s\" %s"
                            .formatted(topic, field.name(), SQL_TYPES.get(type.getType())));
                }
            }
            SCHEMAS.put(key, schema);
        }
        return SCHEMAS.get(key);
    }
}
