// Generates pairs of Avro schemas and prints what Apache Avro's Java library says about them, one JSON object
// per line. broker/schema/src/avro/java_test.rs compares Tidemark with these lines.
//
// Usage: java Oracle.java PAIRS SEED
//
// One schema of a pair is a random change of the other. Some changes make a schema invalid. Those pairs are
// printed too, to compare the parsers, but do not count.

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.SchemaCompatibility.SchemaCompatibilityType;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

public class Oracle {
    static final JsonNodeFactory JSON = JsonNodeFactory.instance;
    static final List<String> PRIMITIVES =
        List.of("null", "boolean", "int", "long", "float", "double", "bytes", "string");
    static final List<String> NAMESPACES = List.of("", "a", "a.b");
    static final List<String> FIELDS = List.of("f", "g", "h", "i", "j", "größe");
    static final List<String> SYMBOLS = List.of("A", "B", "C", "D", "E");

    static Random random;
    /** The full names that the current pair has defined. */
    static final List<String> names = new ArrayList<>();

    public static void main(String[] args) throws IOException {
        random = new Random(Long.parseLong(args[1]));
        PrintStream out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
        for (int pairs = Integer.parseInt(args[0]); pairs > 0; ) {
            names.clear();
            JsonNode first = chance(75) ? record(3, "") : type(3, "");
            JsonNode second = first.deepCopy();
            for (int changes = 1 + random.nextInt(4); changes > 0; changes--) {
                second = change(second);
            }
            ObjectNode line = JSON.objectNode();
            boolean swap = chance(50);
            Schema reader = describe(line.putObject("reader"), swap ? first : second);
            Schema writer = describe(line.putObject("writer"), swap ? second : first);
            if (reader != null && writer != null) {
                judge(line, reader, writer);
                sample(line, writer);
                pairs--;
            }
            out.println(line);
        }
        out.flush();
    }

    static Schema describe(ObjectNode out, JsonNode text) {
        out.put("text", text.toString());
        try {
            Schema schema = new Schema.Parser().parse(text.toString());
            out.put("canonical", schema.toString());
            return schema;
        } catch (RuntimeException e) {
            out.put("error", e.getMessage());
            return null;
        }
    }

    static void judge(ObjectNode line, Schema reader, Schema writer) {
        ArrayNode rules = line.putArray("rules");
        try {
            var result = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getResult();
            line.put("compatible", result.getCompatibility() == SchemaCompatibilityType.COMPATIBLE);
            result.getIncompatibilities().forEach(found -> rules.add(found.getType().name()));
        } catch (AvroRuntimeException e) {
            // A field's aliases match several fields. Confluent's registry reports that as incompatible.
            line.put("compatible", false);
            rules.add("AMBIGUOUS_FIELD_ALIAS");
        }
    }

    /** Adds a random value in the binary and the JSON encoding. */
    static void sample(ObjectNode line, Schema schema) throws IOException {
        ByteArrayOutputStream binary = new ByteArrayOutputStream();
        ByteArrayOutputStream json = new ByteArrayOutputStream();
        EncoderFactory factory = EncoderFactory.get();
        // The blocking encoder writes arrays and maps in several blocks with their sizes.
        Encoder encoder = chance(50)
            ? factory.binaryEncoder(binary, null)
            : new EncoderFactory().configureBlockSize(64).blockingBinaryEncoder(binary, null);
        try {
            Object value = value(schema, 0);
            for (Encoder each : List.of(encoder, factory.jsonEncoder(schema, json))) {
                new GenericDatumWriter<Object>(schema).write(value, each);
                each.flush();
            }
        } catch (RuntimeException | StackOverflowError e) {
            // The schema has no small value, or Java's JSON encoder fails, as it does on some recursive records.
            return;
        }
        // The JSON encoder writes nothing for a record that holds no value.
        if (json.size() == 0) return;
        line.put("binary", Base64.getEncoder().encodeToString(binary.toByteArray()));
        line.put("json", json.toString(StandardCharsets.UTF_8));
    }

    static Object value(Schema schema, int depth) {
        if (depth > 12 || schema.isUnion() && schema.getTypes().isEmpty()) {
            throw new IllegalStateException("the value does not end");
        }
        int items = depth > 4 ? 0 : random.nextInt(4);
        return switch (schema.getType()) {
            case NULL -> null;
            case BOOLEAN -> random.nextBoolean();
            case INT -> random.nextInt() >> random.nextInt(32);
            case LONG -> random.nextLong() >> random.nextInt(64);
            case FLOAT -> random.nextInt(4096) / 8f;
            case DOUBLE -> random.nextInt() / 64d;
            case STRING -> pick(List.of("", "text", "\"\\\n\u0001", "größe 😀"));
            case BYTES -> java.nio.ByteBuffer.wrap(bytes(random.nextInt(40)));
            case FIXED -> new GenericData.Fixed(schema, bytes(schema.getFixedSize()));
            case ENUM -> new GenericData.EnumSymbol(schema, pick(schema.getEnumSymbols()));
            case UNION -> value(pick(schema.getTypes()), depth);
            case ARRAY -> {
                List<Object> list = new ArrayList<>();
                while (list.size() < items) list.add(value(schema.getElementType(), depth + 1));
                yield list;
            }
            case MAP -> {
                var map = new java.util.TreeMap<String, Object>();
                while (map.size() < items) map.put("k" + map.size(), value(schema.getValueType(), depth + 1));
                yield map;
            }
            case RECORD -> {
                var record = new GenericData.Record(schema);
                schema.getFields().forEach(field -> record.put(field.pos(), value(field.schema(), depth + 1)));
                yield record;
            }
        };
    }

    static JsonNode type(int depth, String namespace) {
        return switch (random.nextInt(depth > 0 ? 14 : 8)) {
            case 0, 1, 2 -> JSON.textNode(pick(PRIMITIVES));
            case 3 -> pick(List.of(
                object(pick(PRIMITIVES)),
                object("int").put("logicalType", "date"),
                object("bytes").put("scale", 2).put("logicalType", "decimal").put("precision", 9),
                object("string").put("z", 1.5e10).put("avro.java.string", "String")));
            case 4 -> {
                ObjectNode node = named("enum", namespace);
                ArrayNode symbols = node.putArray("symbols");
                some(SYMBOLS, 1 + random.nextInt(4)).forEach(symbols::add);
                yield chance(30) ? node.set("default", symbols.get(0)) : node;
            }
            case 5 -> named("fixed", namespace).put("size", random.nextInt(3));
            case 6, 7 -> JSON.textNode(names.isEmpty() ? "long" : pick(names));
            case 8 -> object("array").set("items", type(depth - 1, namespace));
            case 9 -> object("map").set("values", type(depth - 1, namespace));
            case 10, 11 -> {
                ArrayNode union = JSON.arrayNode();
                some(PRIMITIVES, random.nextInt(3)).forEach(union::add);
                for (int more = random.nextInt(3); more > 0; more--) {
                    union.add(chance(50) ? record(depth - 1, namespace) : type(0, namespace));
                }
                yield union;
            }
            default -> record(depth - 1, namespace);
        };
    }

    static ObjectNode record(int depth, String outer) {
        ObjectNode node = named("record", outer);
        String namespace = node.path("namespace").asText(outer);
        ArrayNode fields = node.putArray("fields");
        some(FIELDS, random.nextInt(5)).forEach(name -> fields.add(field(name, depth, namespace)));
        return node;
    }

    static ObjectNode field(String name, int depth, String namespace) {
        ObjectNode field = JSON.objectNode();
        if (chance(10)) field.put("note", "first").put("order", pick(List.of("ascending", "ignore")));
        field.set("type", type(depth, namespace));
        if (chance(40)) setDefault(field);
        if (chance(10)) field.put("doc", "a \"field\"\t\u001f");
        return field.put("name", name);
    }

    static void setDefault(ObjectNode field) {
        JsonNode type = field.get("type").isArray() ? field.get("type").path(0) : field.get("type");
        switch (type.isObject() ? type.get("type").asText() : type.asText()) {
            case "null" -> field.putNull("default");
            case "boolean" -> field.put("default", true);
            case "int", "long" -> field.put("default", 7);
            case "float", "double" -> field.put("default", pick(List.of(0.5, 1e-4, 12345678.0)));
            case "bytes", "string", "fixed" -> field.put("default", "x");
            case "enum" -> field.set("default", type.get("symbols").get(0));
            case "array" -> field.putArray("default");
            case "map" -> field.putObject("default");
            default -> field.remove("default");
        }
    }

    /** The start of a named type. Simple names repeat across namespaces. */
    static ObjectNode named(String type, String outer) {
        ObjectNode node = object(type);
        String namespace = chance(30) ? pick(NAMESPACES) : outer;
        if (!namespace.equals(outer)) node.put("namespace", namespace);
        String prefix = namespace.isEmpty() ? "" : namespace + ".";
        int number = 0;
        while (names.contains(prefix + "T" + number)) number++;
        names.add(prefix + "T" + number);
        if (chance(10)) node.put("doc", "a type").put("owner", "team");
        return node.put("name", "T" + number);
    }

    /** Applies one change to a random type in the schema. */
    static JsonNode change(JsonNode schema) {
        ArrayNode root = JSON.arrayNode().add(schema);
        List<Slot> slots = new ArrayList<>();
        collect(new Slot(schema, node -> root.set(0, node)), slots);
        Slot slot = pick(slots);
        JsonNode node = slot.node();
        if (chance(10)) {
            slot.replace().accept(type(1, ""));
        } else if (node instanceof ArrayNode union) {
            if (chance(40) || union.isEmpty()) union.insert(0, type(0, ""));
            else if (chance(70)) union.remove(random.nextInt(union.size()));
            else slot.replace().accept(union.get(0));
        } else if (chance(20)) {
            slot.replace().accept(JSON.arrayNode().add("null").add(node));
        } else if (node.has("name")) {
            changeNamed((ObjectNode) node);
        } else if (!node.has("items") && !node.has("values")) {
            slot.replace().accept(JSON.textNode(pick(PRIMITIVES)));
        }
        return root.get(0);
    }

    static void changeNamed(ObjectNode node) {
        if (chance(25)) {
            String name = node.get("name").asText();
            if (chance(70)) node.putArray("aliases").add(chance(60) ? name : pick(NAMESPACES) + "." + name);
            if (chance(70)) node.put("name", name + "x");
            else node.put("namespace", pick(NAMESPACES));
        } else if (node.has("size")) {
            node.put("size", random.nextInt(3));
        } else if (node.get("symbols") instanceof ArrayNode symbols) {
            if (chance(30)) node.set("default", symbols.get(0));
            else if (chance(50) && symbols.size() > 1) symbols.remove(symbols.size() - 1);
            else symbols.add(pick(SYMBOLS));
        } else if (node.get("fields") instanceof ArrayNode fields) {
            if (fields.isEmpty() || chance(30)) {
                fields.add(field("n" + random.nextInt(9), 1, ""));
                return;
            }
            int index = random.nextInt(fields.size());
            ObjectNode field = (ObjectNode) fields.get(index);
            switch (random.nextInt(6)) {
                case 0 -> fields.remove(index);
                case 1 -> fields.add(fields.remove(index));
                case 2 -> setDefault(field);
                case 3 -> field.putArray("aliases").add(pick(FIELDS));
                default -> {
                    if (chance(70)) field.putArray("aliases").add(field.get("name"));
                    field.put("name", field.get("name").asText() + "x");
                }
            }
        }
    }

    record Slot(JsonNode node, Consumer<JsonNode> replace) {}

    static void collect(Slot slot, List<Slot> slots) {
        slots.add(slot);
        if (slot.node() instanceof ArrayNode union) {
            for (int i = 0; i < union.size(); i++) {
                int index = i;
                collect(new Slot(union.get(i), node -> union.set(index, node)), slots);
            }
        }
        for (String key : List.of("items", "values")) {
            if (slot.node().has(key)) collect(member((ObjectNode) slot.node(), key), slots);
        }
        slot.node().path("fields").forEach(field -> collect(member((ObjectNode) field, "type"), slots));
    }

    static Slot member(ObjectNode owner, String key) {
        return new Slot(owner.get(key), node -> {
            owner.set(key, node);
            if (owner.has("default") && chance(80)) setDefault(owner);
        });
    }

    static ObjectNode object(String type) {
        return JSON.objectNode().put("type", type);
    }

    static byte[] bytes(int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }

    static boolean chance(int percent) {
        return random.nextInt(100) < percent;
    }

    static <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    static <T> List<T> some(List<T> choices, int count) {
        List<T> shuffled = new ArrayList<>(choices);
        Collections.shuffle(shuffled, random);
        return shuffled.subList(0, count);
    }
}
