package tidemark;

import java.util.HashMap;
import java.util.Map;
import kafka.server.KafkaConfig;

/**
 * A node's static and dynamic configs. They are cached until the metadata changes, because some tests read them
 * before each of many requests that must all fit into one assignment interval.
 */
final class CurrentConfig {
    private record Version(Map<String, String> staticSettings, long metadataOffset) {}

    private final Node node;
    private final Endpoint endpoint;
    private Version cachedVersion;
    private KafkaConfig cached;

    CurrentConfig(Node node, Endpoint endpoint) {
        this.node = node;
        this.endpoint = endpoint;
    }

    synchronized KafkaConfig get() {
        Version version = new Version(Map.copyOf(node.settings), node.isStarted() ? endpoint.metadataOffset() : -1);
        if (!version.equals(cachedVersion)) {
            Map<String, String> settings = new HashMap<>(node.settings);
            if (node.isStarted()) {
                settings.putAll(endpoint.dynamicConfigs(node.id));
            }
            // Tests compute the expected epochs from this config. Tidemark ignores it, and assigns at once.
            settings.put("group.share.assignment.interval.ms", "0");
            cached = new KafkaConfig(settings, false);
            cachedVersion = version;
        }
        return cached;
    }
}
