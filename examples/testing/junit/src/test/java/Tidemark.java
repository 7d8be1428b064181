import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Map;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Gives each test the cluster of {@code tidemark-sim app}, or else starts one that stops after the test. */
public final class Tidemark implements BeforeEachCallback, AfterEachCallback {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final HttpClient HTTP = HttpClient.newHttpClient();

    private String bootstrapServers = System.getenv("KAFKA_BOOTSTRAP_SERVERS");
    private String schemaRegistryUrl = System.getenv("SCHEMA_REGISTRY_URL");
    private String controlUrl = System.getenv("TIDEMARK_SIM_URL");
    private Process simulator;

    @Override
    public void beforeEach(ExtensionContext context) throws IOException {
        if (System.getenv("TIDEMARK_SIM_URL") != null) {
            return;
        }
        simulator = new ProcessBuilder("tidemark-sim", "serve", "--json", "--until-stdin-closes")
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        String line = simulator.inputReader().readLine();
        if (line == null) {
            throw new IOException("tidemark-sim exited before the cluster was ready");
        }
        JsonNode addresses = JSON.readTree(line);
        bootstrapServers = addresses.get("bootstrap_servers").asText();
        schemaRegistryUrl = addresses.get("schema_registry_url").asText();
        controlUrl = addresses.get("control_url").asText();
    }

    @Override
    public void afterEach(ExtensionContext context) throws IOException, InterruptedException {
        if (simulator == null) {
            return;
        }
        simulator.getOutputStream().close();
        simulator.inputReader().lines().forEach(System.out::println); // The findings.
        if (simulator.waitFor() != 0) {
            throw new IOException("tidemark-sim exited with " + simulator.exitValue());
        }
    }

    public String bootstrapServers() {
        return bootstrapServers;
    }

    public String schemaRegistryUrl() {
        return schemaRegistryUrl;
    }

    /** Injects a fault now, or at the request that its field "on" names. */
    public void inject(Map<String, Object> fault) throws IOException, InterruptedException {
        var body = HttpRequest.BodyPublishers.ofString(JSON.writeValueAsString(fault));
        send(HttpRequest.newBuilder().header("Content-Type", "application/json").POST(body));
    }

    /** Lists the faults, each with its "state". */
    public JsonNode faults() throws IOException, InterruptedException {
        return JSON.readTree(send(HttpRequest.newBuilder()));
    }

    private String send(HttpRequest.Builder request) throws IOException, InterruptedException {
        request.uri(URI.create(controlUrl + "/faults"));
        var response = HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() >= 300) {
            throw new IOException("tidemark-sim: " + response.statusCode() + ": " + response.body());
        }
        return response.body();
    }
}
