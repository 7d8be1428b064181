import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.connect.cli.ConnectDistributed;

/** A distributed Kafka Connect worker copies a growing file to a topic, as an exactly-once source. */
public final class ConnectSource {
    private static final int CHUNKS = 400;
    private static final int LINES_PER_CHUNK = 25;
    private static final HttpClient HTTP = HttpClient.newHttpClient();
    private static String connector;

    public static void main(String[] arguments) {
        Harness.run("each_line_is_written_once", () -> check(arguments[0]));
    }

    private static void check(String bootstrap) throws Exception {
        Harness.createTopics(bootstrap, 1, "lines");
        Path file = Files.createFile(Path.of("lines.txt")).toAbsolutePath();
        startWorker(bootstrap);
        String config = """
                {"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector",
                 "file": "%s", "topic": "lines", "exactly.once.support": "required"}""".formatted(file);
        // The worker rejects requests until it has joined its group.
        for (long end = Harness.deadline(); call("PUT", "/config", config) / 100 != 2; Thread.sleep(200)) {
            Harness.require(System.nanoTime() < end, "the worker does not accept the connector");
        }
        List<String> lines = IntStream.range(0, CHUNKS * LINES_PER_CHUNK).mapToObj(n -> "line " + n).toList();
        Files.write(file, lines.subList(0, LINES_PER_CHUNK));
        Harness.readCommitted(bootstrap, "lines", new StringDeserializer(), LINES_PER_CHUNK);

        Harness.killBrokersDuring(() -> {
            for (int chunk = 1; chunk < CHUNKS; chunk++) {
                Files.write(file, lines.subList(chunk * LINES_PER_CHUNK, (chunk + 1) * LINES_PER_CHUNK), StandardOpenOption.APPEND);
                Thread.sleep(100);
                if (chunk == CHUNKS / 2) {
                    // The new task fences the old one's producer, and resumes from the committed source offset.
                    Harness.require(call("POST", "/restart?includeTasks=true", "") / 100 == 2, "the task was not restarted");
                }
            }
            return null;
        });

        List<String> found = Harness.readCommitted(bootstrap, "lines", new StringDeserializer(), lines.size());
        Harness.require(found.equals(lines), "the " + found.size() + " records differ from the " + lines.size() + " lines");
    }

    private static void startWorker(String bootstrap) throws Exception {
        String listener;
        try (var free = new ServerSocket(0, 0, InetAddress.getByName("127.0.0.1"))) {
            listener = "http://127.0.0.1:" + free.getLocalPort();
        }
        connector = listener + "/connectors/source";
        Map<String, String> worker = new HashMap<>();
        worker.put("bootstrap.servers", bootstrap);
        worker.put("group.id", "connect");
        worker.put("exactly.once.source.support", "enabled");
        worker.put("key.converter", "org.apache.kafka.connect.storage.StringConverter");
        worker.put("value.converter", "org.apache.kafka.connect.storage.StringConverter");
        worker.put("config.storage.topic", "connect-configs");
        worker.put("offset.storage.topic", "connect-offsets");
        worker.put("status.storage.topic", "connect-status");
        worker.put("listeners", listener);
        worker.put("plugin.discovery", "service_load");
        new ConnectDistributed().startConnect(worker);
    }

    /** Sends a request about the connector to the worker, and returns the status code. */
    private static int call(String method, String path, String body) throws Exception {
        var request = HttpRequest.newBuilder(URI.create(connector + path)).header("Content-Type", "application/json");
        var response = HTTP.send(request.method(method, HttpRequest.BodyPublishers.ofString(body)).build(), HttpResponse.BodyHandlers.ofString());
        System.err.println(method + " " + path + ": " + response.statusCode() + " " + response.body());
        return response.statusCode();
    }
}
