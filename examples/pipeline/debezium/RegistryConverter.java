import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;
import org.apache.avro.SchemaBuilder;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.data.Struct;
import org.apache.kafka.connect.errors.DataException;
import org.apache.kafka.connect.storage.Converter;

/**
 * Registers the schema of a source's rows, and writes them as Avro in Confluent's wire format. It handles
 * only text and integer columns, and stands in for Confluent's AvroConverter, which is not on Maven Central.
 */
public final class RegistryConverter implements Converter {
    private static final ObjectMapper MAPPER = new ObjectMapper();
    private final Map<String, Integer> ids = new HashMap<>();
    private String registry;

    @Override
    public void configure(Map<String, ?> config, boolean isKey) {
        registry = (String) config.get("schema.registry.url");
    }

    @Override
    public byte[] fromConnectData(String topic, Schema schema, Object value) {
        if (value == null) {
            return null;
        }
        var fields = SchemaBuilder.record(topic).fields();
        for (var field : schema.fields()) {
            switch (field.schema().type()) {
                case STRING -> fields.optionalString(field.name());
                case INT32 -> fields.optionalInt(field.name());
                default -> throw new DataException("unsupported column: " + field);
            }
        }
        var row = new GenericData.Record(fields.endRecord());
        schema.fields().forEach(field -> row.put(field.name(), ((Struct) value).get(field)));
        try {
            int id = register(topic + "-value", row.getSchema().toString());
            var bytes = new ByteArrayOutputStream();
            bytes.write(ByteBuffer.allocate(5).put((byte) 0).putInt(id).array());
            var encoder = EncoderFactory.get().directBinaryEncoder(bytes, null);
            new GenericDatumWriter<>(row.getSchema()).write(row, encoder);
            return bytes.toByteArray();
        } catch (IOException | InterruptedException error) {
            throw new DataException(error);
        }
    }

    private int register(String subject, String schema) throws IOException, InterruptedException {
        if (!ids.containsKey(schema)) {
            String body = MAPPER.writeValueAsString(Map.of("schema", schema));
            var request = HttpRequest.newBuilder(URI.create(registry + "/subjects/" + subject + "/versions"))
                    .header("Content-Type", "application/json")
                    .POST(BodyPublishers.ofString(body)).build();
            var response = HttpClient.newHttpClient().send(request, BodyHandlers.ofString());
            if (response.statusCode() != 200) {
                throw new DataException("the registry rejected the schema: " + response.body());
            }
            ids.put(schema, MAPPER.readTree(response.body()).get("id").asInt());
        }
        return ids.get(schema);
    }

    @Override
    public SchemaAndValue toConnectData(String topic, byte[] value) {
        throw new DataException("RegistryConverter is for source connectors only");
    }
}
