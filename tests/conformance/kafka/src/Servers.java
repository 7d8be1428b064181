package tidemark;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import kafka.server.BrokerServer;
import kafka.server.ControllerServer;
import kafka.server.KafkaApis;
import kafka.server.KafkaBroker;
import kafka.server.ReplicaManager;
import kafka.server.SharedServer;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponseTopic;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.coordinator.group.GroupCoordinator;
import org.apache.kafka.image.loader.MetadataLoader;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.LeaderAndIsr;
import org.apache.kafka.metadata.LeaderRecoveryState;
import org.apache.kafka.metadata.MetadataCache;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.storage.internals.log.LogManager;

/**
 * The server objects that tests use to find ports, to restart brokers and to wait for metadata. Whatever can change
 * while a node runs comes from a request to that node.
 */
final class Servers {
    private Servers() {}

    static KafkaBroker broker(Node node) {
        CurrentConfig config = new CurrentConfig(node, node.broker);
        return new StandIn<>(BrokerServer.class)
            .running("startup", node::startBroker)
            .running("shutdown", node::stopBroker)
            .running("awaitShutdown", () -> Wait.until("the shutdown of " + node.id, () -> !node.isStarted()))
            .returning("isShutdown", call -> !node.isStarted())
            .returning("brokerState", call -> node.isStarted() ? BrokerState.RUNNING : BrokerState.NOT_RUNNING)
            .returning("clusterId", call -> node.broker.metadata().clusterId())
            .returning("config", call -> config.get())
            .returning("boundPort", call -> node.broker.port())
            .returning("socketServer", call -> socketServer(config, node.broker))
            .returning("metadataCache", call -> metadataCache(node.broker))
            .returning("sharedServer", call -> with(SharedServer.class, "loader", loader(node)))
            .returning("dataPlaneRequestProcessor", call -> with(KafkaApis.class, "brokerId", node.id))
            .returning("replicaManager",
                call -> with(ReplicaManager.class, "metadataCache", metadataCache(node.broker)))
            .returning("logManager",
                call -> with(LogManager.class, "liveLogDirs", node.logDirectories().stream().map(Path::toFile).toList()))
            // Tests create the offsets topic with these configs.
            .returning("groupCoordinator",
                call -> with(GroupCoordinator.class, "groupMetadataTopicConfigs", Map.of("cleanup.policy", "compact")))
            .build();
    }

    static ControllerServer controller(Node node, Supplier<Endpoint> currentBroker) {
        CurrentConfig config = new CurrentConfig(node, node.controller);
        return new StandIn<>(ControllerServer.class)
            .returning("config", call -> config.get())
            .returning("socketServer", call -> socketServer(config, node.controller))
            .returning("raftManager", call -> with(KafkaRaftManager.class, "raftLog", raftLog(node.controller)))
            .returning("controller", call -> with(Controller.class, "findAllTopicIds", topicIds(currentBroker.get())))
            .build();
    }

    private static <T> T with(Class<T> type, String method, Object result) {
        return new StandIn<>(type).returning(method, call -> result).build();
    }

    private static SocketServer socketServer(CurrentConfig config, Endpoint endpoint) {
        return new StandIn<>(SocketServer.class)
            .returning("boundPort", call -> endpoint.port())
            .returning("config", call -> config.get())
            .build();
    }

    /** As in Kafka, a stopped broker has no loader. */
    private static MetadataLoader loader(Node node) {
        return node.isStarted() ? with(MetadataLoader.class, "lastAppliedOffset", node.broker.metadataOffset()) : null;
    }

    private static RaftLog raftLog(Endpoint controller) {
        return with(RaftLog.class, "endOffset", new LogOffsetMetadata(controller.metadataOffset() + 1));
    }

    private static CompletableFuture<Map<String, Uuid>> topicIds(Endpoint broker) {
        return CompletableFuture.completedFuture(broker.metadata().data().topics().stream()
            .collect(Collectors.toMap(MetadataResponseTopic::name, MetadataResponseTopic::topicId)));
    }

    private static MetadataCache metadataCache(Endpoint broker) {
        return new StandIn<>(KRaftMetadataCache.class)
            .returning("getAliveBrokerNodes", call -> List.copyOf(broker.metadata().brokers()))
            .returning("numPartitions", call -> broker.topic(call.getArgument(0)).map(it -> it.partitions().size()))
            .returning("getLeaderAndIsr", call -> leaderAndIsr(broker, call.getArgument(0), call.getArgument(1)))
            .build();
    }

    /** Metadata responses have no partition epoch, so it is -1. */
    private static Optional<LeaderAndIsr> leaderAndIsr(Endpoint broker, String topic, int index) {
        return broker.topic(topic).stream()
            .flatMap(found -> found.partitions().stream())
            .filter(partition -> partition.partitionIndex() == index)
            .map(partition -> new LeaderAndIsr(
                partition.leaderId(), partition.leaderEpoch(), partition.isrNodes(), LeaderRecoveryState.RECOVERED, -1))
            .findFirst();
    }
}
