package tidemark;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.test.api.ClusterConfig;
import org.apache.kafka.common.test.api.TestKitDefaults;
import org.apache.kafka.common.test.api.Type;
import org.apache.kafka.server.common.MetadataVersion;
import org.apache.kafka.test.TestUtils;

/** Translates a test's {@link ClusterConfig} into nodes, their settings and the arguments that format them. */
final class Layout {
    /** The JVM has its own network namespace, so all ports below the ephemeral range are free. */
    private static int nextPort = 10_000;

    final String clusterId = Uuid.randomUuid().toString();
    final Security security;
    final List<Node> nodes = new ArrayList<>();

    private final ClusterConfig config;
    /** Null unless the test enables tiered storage. */
    private Path store;

    Layout(ClusterConfig config, Type type) {
        this.config = config;
        security = new Security(config);
        int firstController = type == Type.CO_KRAFT ? 0 : TestKitDefaults.CONTROLLER_ID_OFFSET;
        var controllers = endpoints(firstController, config.numControllers(), config.controllerSecurityProtocol());
        var brokers = endpoints(0, config.numBrokers(), config.brokerSecurityProtocol());
        Stream.concat(controllers.keySet().stream(), brokers.keySet().stream())
            .distinct()
            .forEach(id -> nodes.add(new Node(id, brokers.get(id), controllers.get(id))));
        nodes.forEach(this::configure);
    }

    Stream<Node> brokers() {
        return nodes.stream().filter(node -> node.broker != null);
    }

    Stream<Node> controllers() {
        return nodes.stream().filter(node -> node.controller != null);
    }

    String controllerAddresses() {
        return controllers().map(node -> node.controller.address()).collect(Collectors.joining(","));
    }

    void format() {
        MetadataVersion version = config.metadataVersion();
        if (version.isLessThan(MetadataVersion.IBP_4_0_IV1)) {
            throw new NotApplicable("needs a `metadata.version` below 4.0-IV1");
        }
        for (Node node : nodes) {
            List<String> arguments =
                new ArrayList<>(List.of("format", "--cluster-id=" + clusterId, "--release-version=" + version));
            config.features().forEach((name, level) -> arguments.add("--feature=" + name.featureName() + "=" + level));
            if (config.standalone()) {
                arguments.add(node == nodes.get(0) ? "--standalone" : "--no-initial-controllers");
            }
            node.format(arguments);
        }
    }

    private Map<Integer, Endpoint> endpoints(int firstId, int count, SecurityProtocol protocol) {
        Map<Integer, Endpoint> endpoints = new TreeMap<>();
        for (int id = firstId; id < firstId + count; id++) {
            endpoints.put(id, new Endpoint(nextPort++, security.clientSettings(protocol)));
        }
        return endpoints;
    }

    private void configure(Node node) {
        String clientListener = config.brokerListenerName().value();
        String controllerListener = config.controllerListenerName().value();
        Map<String, String> listenerByRole = new TreeMap<>();
        if (node.broker != null) {
            listenerByRole.put("broker", clientListener + "://" + node.broker.address());
            node.configure(security.nodeSettings(config.brokerSecurityProtocol()));
        }
        if (node.controller != null) {
            listenerByRole.put("controller", controllerListener + "://" + node.controller.address());
            node.configure(security.nodeSettings(config.controllerSecurityProtocol()));
        }
        node.configure(Map.of(
            "node.id", node.id,
            "process.roles", String.join(",", listenerByRole.keySet()),
            "listeners", String.join(",", listenerByRole.values()),
            "inter.broker.listener.name", clientListener,
            "controller.listener.names", controllerListener,
            "listener.security.protocol.map", List.of(
                clientListener + ":" + config.brokerSecurityProtocol(),
                controllerListener + ":" + config.controllerSecurityProtocol()),
            // The directories are in memory.
            "tidemark.disk.reserve.bytes", 0,
            // Tests rely on this value of Kafka's framework, and on the next default of Kafka.
            "log.cleaner.dedupe.buffer.size", 2 << 20,
            "group.initial.rebalance.delay.ms", 3000));
        if (config.numBrokers() > 1) {
            // Tidemark's defaults follow the number of brokers.
            node.configure(Map.of("default.replication.factor", 1, "min.insync.replicas", 1));
        }
        // Tests delete __consumer_offsets.
        node.configure(Map.of("tidemark.delete.internal.topics.enable", true));
        node.configure(quorumSettings());
        node.configure(config.serverProperties());
        // As in Kafka's framework, each node has its own directories even if the common settings name some.
        int disks = node.broker == null ? 1 : config.numDisksPerBroker();
        node.configure(Map.of("log.dirs", node.newLogDirectories(disks)));
        if (node.broker != null) {
            node.settings.remove("controller.quorum.auto.join.enable");
        }
        node.configure(config.perServerOverrideProperties().getOrDefault(node.id, Map.of()));
        if ("true".equals(node.settings.get("remote.log.storage.system.enable"))) {
            useDirectoryStore(node);
        }
        assignPort(node, clientListener, node.broker);
        assignPort(node, controllerListener, node.controller);
    }

    /** Replaces the test's Java plugin for tiered storage with a directory that all nodes share. */
    private void useDirectoryStore(Node node) {
        if (store == null) {
            store = TestUtils.tempDirectory().toPath();
        }
        node.settings.remove("remote.log.storage.manager.class.name");
        node.configure(Map.of("tidemark.remote.storage.url", "file://" + store));
    }

    private Map<String, ?> quorumSettings() {
        if (config.standalone()) {
            return Map.of("controller.quorum.bootstrap.servers", controllerAddresses());
        }
        List<String> voters = controllers().map(node -> node.id + "@" + node.controller.address()).toList();
        return Map.of("controller.quorum.voters", voters);
    }

    /** A test that sets its own listeners gives them port 0. */
    private static void assignPort(Node node, String listener, Endpoint endpoint) {
        if (endpoint != null) {
            node.settings.replaceAll(
                (name, value) -> value.replace(listener + "://localhost:0", listener + "://" + endpoint.address()));
        }
    }
}
