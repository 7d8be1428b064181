package tidemark;

import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.test.JaasUtils;
import org.apache.kafka.common.test.SslManager;
import org.apache.kafka.common.test.api.ClusterConfig;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;

/** The users, the authorizer and the certificates that Kafka's tests expect of secured listeners. */
final class Security {
    private static final String ADMIN_LOGIN = "%s required username=\"%s\" password=\"%s\"".formatted(
        PlainLoginModule.class.getName(), JaasUtils.KAFKA_PLAIN_ADMIN, JaasUtils.KAFKA_PLAIN_ADMIN_PASSWORD);
    private static final String USERS = " user_%s=\"%s\" user_%s=\"%s\"".formatted(
        JaasUtils.KAFKA_PLAIN_ADMIN, JaasUtils.KAFKA_PLAIN_ADMIN_PASSWORD,
        JaasUtils.KAFKA_PLAIN_USER1, JaasUtils.KAFKA_PLAIN_USER1_PASSWORD);

    private final ClusterConfig config;
    private final Map<String, Object> serverTls = new HashMap<>();
    private final Map<String, Object> clientTls = new HashMap<>();

    Security(ClusterConfig config) {
        this.config = config;
        if (usesTls(config.brokerSecurityProtocol()) || usesTls(config.controllerSecurityProtocol())) {
            SslManager certificates = new SslManager();
            serverTls.putAll(certificates.createSslConfig());
            clientTls.putAll(certificates.createClientSslConfig());
            clientTls.put("ssl.endpoint.identification.algorithm", "");
        }
    }

    /** The settings of a node that has a listener with this protocol. */
    Map<String, Object> nodeSettings(SecurityProtocol protocol) {
        Map<String, Object> settings = new HashMap<>(serverTls);
        if (usesSasl(protocol)) {
            settings.put("sasl.enabled.mechanisms", "PLAIN");
            settings.put("sasl.mechanism.inter.broker.protocol", "PLAIN");
            settings.put("sasl.mechanism.controller.protocol", "PLAIN");
            settings.put("authorizer.class.name", StandardAuthorizer.class.getName());
            settings.put("super.users", "User:" + JaasUtils.KAFKA_PLAIN_ADMIN);
            addLogins(settings, config.brokerListenerName(), config.brokerSecurityProtocol());
            addLogins(settings, config.controllerListenerName(), config.controllerSecurityProtocol());
        }
        return settings;
    }

    /** The settings of a client that connects as the administrator. */
    Map<String, Object> clientSettings(SecurityProtocol protocol) {
        Map<String, Object> settings = new HashMap<>(clientTls);
        settings.put("security.protocol", protocol.name);
        if (usesSasl(protocol)) {
            settings.put("sasl.mechanism", "PLAIN");
            settings.put("sasl.jaas.config", ADMIN_LOGIN + ";");
        }
        return settings;
    }

    private static void addLogins(Map<String, Object> settings, ListenerName listener, SecurityProtocol protocol) {
        if (usesSasl(protocol)) {
            settings.put(listener.saslMechanismConfigPrefix("PLAIN") + "sasl.jaas.config", ADMIN_LOGIN + USERS + ";");
        }
    }

    static boolean usesTls(SecurityProtocol protocol) {
        return protocol == SecurityProtocol.SSL || protocol == SecurityProtocol.SASL_SSL;
    }

    private static boolean usesSasl(SecurityProtocol protocol) {
        return protocol == SecurityProtocol.SASL_PLAINTEXT || protocol == SecurityProtocol.SASL_SSL;
    }
}
