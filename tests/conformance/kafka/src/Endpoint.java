package tidemark;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.apache.kafka.clients.ClientUtils;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.DescribeConfigsRequestData;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponseTopic;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.ChannelBuilder;
import org.apache.kafka.common.network.ChannelState;
import org.apache.kafka.common.network.NetworkSend;
import org.apache.kafka.common.network.Selector;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.ApiVersionsRequest;
import org.apache.kafka.common.requests.ApiVersionsResponse;
import org.apache.kafka.common.requests.DescribeAclsRequest;
import org.apache.kafka.common.requests.DescribeAclsResponse;
import org.apache.kafka.common.requests.DescribeConfigsRequest;
import org.apache.kafka.common.requests.DescribeConfigsResponse;
import org.apache.kafka.common.requests.DescribeConfigsResponse.ConfigSource;
import org.apache.kafka.common.requests.MetadataRequest;
import org.apache.kafka.common.requests.MetadataResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.internals.LogContext;

/** A listener of a node. Unlike Kafka's clients, this sends a request to exactly that node. */
record Endpoint(int port, Map<String, Object> clientSettings) {
    private static final String CLIENT_ID = "conformance";

    String address() {
        return "localhost:" + port;
    }

    /** The offset of the last metadata record that the node has applied. */
    long metadataOffset() {
        return send(new ApiVersionsRequest.Builder().build((short) 3), ApiVersionsResponse.class)
            .data().finalizedFeaturesEpoch();
    }

    MetadataResponse metadata() {
        return send(MetadataRequest.Builder.allTopics().build(), MetadataResponse.class);
    }

    Optional<MetadataResponseTopic> topic(String name) {
        return Optional.ofNullable(metadata().data().topics().find(name));
    }

    Set<AccessControlEntry> acls(AclBindingFilter filter) {
        var response = send(new DescribeAclsRequest.Builder(filter).build(), DescribeAclsResponse.class);
        return DescribeAclsResponse.aclBindings(response.acls()).stream()
            .map(AclBinding::entry)
            .collect(Collectors.toSet());
    }

    Map<String, String> dynamicConfigs(int nodeId) {
        var request = new DescribeConfigsRequestData();
        request.resources().add(new DescribeConfigsRequestData.DescribeConfigsResource()
            .setResourceType(ConfigResource.Type.BROKER.id())
            .setResourceName(Integer.toString(nodeId))
            .setConfigurationKeys(null));
        var response = send(new DescribeConfigsRequest.Builder(request).build(), DescribeConfigsResponse.class);
        var dynamic = Set.of(ConfigSource.DYNAMIC_BROKER_CONFIG.id(), ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG.id());
        return response.data().results().get(0).configs().stream()
            .filter(config -> config.value() != null && dynamic.contains(config.configSource()))
            .collect(Collectors.toMap(config -> config.name(), config -> config.value()));
    }

    private <T> T send(AbstractRequest request, Class<T> responseType) {
        LogContext log = new LogContext();
        AbstractConfig config = new AbstractConfig(AdminClientConfig.configDef(), clientSettings, false);
        ChannelBuilder channels = ClientUtils.createChannelBuilder(config, Time.SYSTEM, log);
        long idleMs = Wait.TIMEOUT.toMillis();
        try (Metrics metrics = new Metrics();
             Selector selector = new Selector(idleMs, metrics, Time.SYSTEM, CLIENT_ID, channels, log)) {
            int bufferSize = Selector.USE_DEFAULT_BUFFER_SIZE;
            selector.connect(address(), new InetSocketAddress("localhost", port), bufferSize, bufferSize);
            poll(selector, () -> !selector.connected().isEmpty());
            poll(selector, () -> selector.isChannelReady(address()));
            RequestHeader header = new RequestHeader(request.apiKey(), request.version(), CLIENT_ID, 0);
            selector.send(new NetworkSend(address(), request.toSend(header)));
            poll(selector, () -> !selector.completedReceives().isEmpty());
            ByteBuffer response = selector.completedReceives().iterator().next().payload();
            return responseType.cast(AbstractResponse.parseResponse(response, header));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void poll(Selector selector, BooleanSupplier done) throws IOException {
        while (!done.getAsBoolean()) {
            selector.poll(1000);
            for (ChannelState state : selector.disconnected().values()) {
                throw new IOException("disconnected from " + address(), state.exception());
            }
        }
    }
}
