package tidemark;

import java.nio.file.Files;
import java.util.Collection;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kafka.server.ControllerServer;
import kafka.server.KafkaBroker;
import org.apache.kafka.clients.consumer.GroupProtocol;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.test.ClusterInstance;
import org.apache.kafka.common.test.api.ClusterConfig;
import org.apache.kafka.common.test.api.Type;
import org.apache.kafka.server.common.Feature;
import org.apache.kafka.server.fault.FaultHandlerException;

/** The cluster of one test. A node that exits by itself fails the test. */
public final class TidemarkCluster implements ClusterInstance {
    /** Set while a test that asks for combined nodes gets dedicated controllers. */
    static boolean separatesRoles;

    private final ClusterConfig config;
    private final Type type;
    private final Layout layout;
    /** Filled on first use, because the first stand-in loads much of Kafka's server. */
    private final Map<Integer, KafkaBroker> brokers = new ConcurrentHashMap<>();
    private boolean started;
    private boolean stopped;

    public TidemarkCluster(ClusterConfig config, Type type) {
        this.config = config;
        this.type = separatesRoles ? Type.KRAFT : type;
        layout = new Layout(config, this.type);
    }

    @Override
    public Type type() {
        return type;
    }

    @Override
    public ClusterConfig config() {
        return config;
    }

    @Override
    public String clusterId() {
        return layout.clusterId;
    }

    @Override
    public Map<Integer, KafkaBroker> brokers() {
        layout.brokers().forEach(node -> brokers.computeIfAbsent(node.id, id -> Servers.broker(node)));
        return new TreeMap<>(brokers);
    }

    @Override
    public Map<Integer, ControllerServer> controllers() {
        return layout.controllers()
            .collect(Collectors.toMap(node -> node.id, node -> Servers.controller(node, this::currentBroker)));
    }

    @Override
    public Set<Integer> controllerIds() {
        return layout.controllers().map(node -> node.id).collect(Collectors.toSet());
    }

    @Override
    public ListenerName clientListener() {
        return config.brokerListenerName();
    }

    @Override
    public ListenerName controllerListenerName() {
        return config.controllerListenerName();
    }

    @Override
    public String bootstrapServers() {
        return layout.brokers().map(node -> node.broker.address()).collect(Collectors.joining(","));
    }

    @Override
    public String bootstrapControllers() {
        return layout.controllerAddresses();
    }

    @Override
    public Map<String, Object> setClientSslConfig(Map<String, Object> overrides) {
        Map<String, Object> settings = new HashMap<>(overrides);
        if (Security.usesTls(config.brokerSecurityProtocol())) {
            layout.security.clientSettings(config.brokerSecurityProtocol()).forEach(settings::putIfAbsent);
        }
        return settings;
    }

    @Override
    public Set<GroupProtocol> supportedGroupProtocols() {
        String enabled = config.serverProperties().getOrDefault("group.coordinator.rebalance.protocols", "consumer");
        boolean hasConsumerProtocol =
            enabled.contains("consumer") && config.features().getOrDefault(Feature.GROUP_VERSION, (short) 1) > 0;
        return hasConsumerProtocol ? EnumSet.allOf(GroupProtocol.class) : EnumSet.of(GroupProtocol.CLASSIC);
    }

    @Override
    public Optional<FaultHandlerException> firstFatalException() {
        layout.nodes.forEach(Node::assertNoCrash);
        return Optional.empty();
    }

    @Override
    public Optional<FaultHandlerException> firstNonFatalException() {
        throw new NotApplicable("reads the fault handler inside the server");
    }

    @Override
    public void start() {
        if (!started) {
            started = true;
            layout.format();
            layout.nodes.forEach(Node::launch);
            waitForReadyBrokers();
        }
    }

    @Override
    public boolean started() {
        return started;
    }

    @Override
    public void stop() {
        stopped = true;
        try {
            layout.nodes.forEach(Node::assertNoCrash);
        } finally {
            layout.nodes.forEach(Node::remove);
        }
    }

    @Override
    public boolean stopped() {
        return stopped;
    }

    @Override
    public void shutdownBroker(int id) {
        broker(id).stopBroker();
    }

    @Override
    public void startBroker(int id) {
        broker(id).startBroker();
    }

    @Override
    public void restartBroker(int id, Map<String, Object> overrides) {
        shutdownBroker(id);
        broker(id).configure(overrides);
        startBroker(id);
    }

    @Override
    public void restartBrokersWithSwappedClientListenerPorts(int first, int second) {
        throw new UnsupportedOperationException("no published test swaps ports");
    }

    @Override
    public void waitForReadyBrokers() {
        List<Integer> ids = runningBrokers().map(node -> node.id).toList();
        waitForBrokers("the brokers " + ids, node -> node.broker.metadata().brokersById().keySet().containsAll(ids));
    }

    @Override
    public void waitTopicCreation(String name, int partitions) {
        waitForBrokers("the topic " + name,
            node -> node.broker.topic(name).filter(topic -> topic.partitions().size() == partitions).isPresent());
        ensureConsistentMetadata();
    }

    @Override
    public void waitTopicDeletion(String name) {
        waitForBrokers("the deletion of " + name, node -> node.broker.topic(name).isEmpty()
            && node.logDirectories().stream().allMatch(directory -> Files.notExists(directory.resolve(name + "-0"))));
    }

    @Override
    public void waitAcls(AclBindingFilter filter, Collection<AccessControlEntry> entries) {
        waitForBrokers("the ACLs " + entries, node -> node.broker.acls(filter).equals(Set.copyOf(entries)));
    }

    @Override
    public void ensureConsistentMetadata() {
        long offset = layout.controllers().mapToLong(node -> node.controller.metadataOffset()).max().orElseThrow();
        waitForBrokers("metadata offset " + offset, node -> node.broker.metadataOffset() >= offset);
    }

    private void waitForBrokers(String subject, Predicate<Node> condition) {
        runningBrokers().forEach(node -> Wait.until(subject + " on broker " + node.id, () -> {
            layout.nodes.forEach(Node::assertNoCrash);
            return condition.test(node);
        }));
    }

    /** A broker that knows what the controllers know now. */
    private Endpoint currentBroker() {
        ensureConsistentMetadata();
        return runningBrokers().findFirst().orElseThrow().broker;
    }

    private Stream<Node> runningBrokers() {
        return layout.brokers().filter(Node::isStarted);
    }

    private Node broker(int id) {
        return layout.brokers().filter(node -> node.id == id).findFirst().orElseThrow();
    }
}
