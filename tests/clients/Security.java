import java.io.FileReader;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Apache Kafka's Java client against the cluster of tests/security/server.properties. The program runs in the
 * directory of the keystores, and an environment variable has the addresses of each listener. It prints the HMAC
 * of its delegation token.
 */
public final class Security {
    private static final Duration DEADLINE = Duration.ofSeconds(60);
    private static final String PACKAGE = "org.apache.kafka.common.security.";
    private static final String TOKEN_URL = "file://" + Path.of("alice.jwt").toAbsolutePath();

    public static void main(String[] arguments) {
        try {
            System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", TOKEN_URL);
            for (String mechanism : List.of("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512")) {
                produceAndConsume(password(mechanism, "alice", "alice-secret", ""));
            }
            produceAndConsume(bearerToken());
            produceAndConsume(certificate("alice.p12", "TLSv1.3"));
            produceAndConsume(certificate("alice.p12", "TLSv1.2"));
            failedLogins();
            delegationToken();
            reauthentication();
        } catch (Throwable failure) {
            failure.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    private static Properties on(String listener) throws Exception {
        var config = new Properties();
        try (var file = new FileReader("alice.properties")) {
            config.load(file);
        }
        config.put("bootstrap.servers", System.getenv(listener));
        config.put("security.protocol", listener);
        return config;
    }

    private static Properties sasl(String mechanism, String module, String options) throws Exception {
        var config = on("SASL_SSL");
        config.put("sasl.mechanism", mechanism);
        config.put("sasl.jaas.config", PACKAGE + module + " required " + options + ";");
        return config;
    }

    private static Properties password(String mechanism, String user, String password, String more) throws Exception {
        String module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
        return sasl(mechanism, module, "username=\"%s\" password=\"%s\" %s".formatted(user, password, more));
    }

    private static Properties bearerToken() throws Exception {
        var config = sasl("OAUTHBEARER", "oauthbearer.OAuthBearerLoginModule", "extension_region=\"north\"");
        config.put("sasl.login.callback.handler.class", PACKAGE + "oauthbearer.OAuthBearerLoginCallbackHandler");
        config.put("sasl.oauthbearer.token.endpoint.url", TOKEN_URL);
        return config;
    }

    private static Properties certificate(String keystore, String protocol) throws Exception {
        var config = on("SSL");
        config.put("ssl.keystore.location", keystore);
        config.put("ssl.keystore.password", "store-secret");
        config.put("ssl.enabled.protocols", protocol);
        return config;
    }

    private static KafkaProducer<String, String> producer(Properties config) {
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    /** The client must be alice: it may use her topics and groups, and no others. */
    private static void produceAndConsume(Properties config) throws Exception {
        String topic = "alice-" + UUID.randomUUID();
        var values = List.of("one", "two", "x".repeat(200_000));
        try (var producer = producer(config)) {
            for (String value : values) {
                producer.send(new ProducerRecord<>(topic, value)).get();
            }
            expectFailure("TopicAuthorizationException", () -> producer.send(new ProducerRecord<>("bob", "x")).get());
        }
        config.put("group.id", topic);
        config.put("auto.offset.reset", "earliest");
        config.put("fetch.max.wait.ms", "50");
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            var read = new ArrayList<String>();
            until("the records", () -> {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> read.add(record.value()));
                return read.equals(values);
            });
            consumer.commitSync();
        }
    }

    private static String logIn(Properties config) throws Exception {
        try (var admin = Admin.create(config)) {
            return admin.describeCluster().clusterId().get();
        }
    }

    private static void failedLogins() throws Exception {
        expectFailure(
                "SaslAuthenticationException: Authentication failed: Invalid username or password",
                () -> logIn(password("PLAIN", "alice", "wrong-secret", "")));
        expectFailure(
                "invalid credentials with SASL mechanism SCRAM-SHA-512",
                () -> logIn(password("SCRAM-SHA-512", "alice", "wrong-secret", "")));
        expectFailure("certificate_", () -> logIn(certificate("expired.p12", "TLSv1.3")));
        // Java's default for OAUTHBEARER is a token without a signature.
        String claims = "unsecuredLoginStringClaim_sub=admin unsecuredLoginStringClaim_aud=kafka"
                + " unsecuredLoginStringClaim_iss=\"https://issuer.example\"";
        expectFailure("invalid_token", () -> logIn(sasl("OAUTHBEARER", "oauthbearer.OAuthBearerLoginModule", claims)));
    }

    private static void delegationToken() throws Exception {
        try (var alice = Admin.create(on("SASL_SSL"))) {
            var token = alice.createDelegationToken().delegationToken().get();
            String id = token.tokenInfo().tokenId();
            String hmac = token.hmacAsBase64String();
            System.out.println(hmac);
            until("the broker has the token", () -> !alice.describeDelegationToken().delegationTokens().get().isEmpty());
            produceAndConsume(password("SCRAM-SHA-256", id, hmac, "tokenauth=true"));
            var login = password("SCRAM-SHA-512", id, hmac, "tokenauth=true");
            try (var holder = Admin.create(login)) {
                KafkaFuture<?> another = holder.createDelegationToken().delegationToken();
                expectFailure("UnsupportedByAuthenticationException", another::get);
            }
            expectFailure("invalid credentials", () -> logIn(password("SCRAM-SHA-512", id, hmac, "")));
            alice.renewDelegationToken(token.hmac()).expiryTimestamp().get();
            alice.expireDelegationToken(token.hmac()).expiryTimestamp().get();
            until("the token is deleted", () -> alice.describeDelegationToken().delegationTokens().get().isEmpty());
            expectFailure("invalid credentials", () -> logIn(login));
        }
    }

    /** Sessions on the SASL_PLAINTEXT listener last two seconds. */
    private static void reauthentication() throws Exception {
        var config = on("SASL_PLAINTEXT");
        config.put("sasl.mechanism", "SCRAM-SHA-256");
        try (var producer = producer(config)) {
            until("two re-authentications", () -> {
                producer.send(new ProducerRecord<>("alice-reauthentication", "x")).get();
                return metric(producer, "successful-reauthentication-total") >= 2;
            });
            if (metric(producer, "failed-reauthentication-total") > 0) {
                throw new AssertionError("a re-authentication failed");
            }
        }
    }

    private static double metric(KafkaProducer<?, ?> producer, String name) {
        var named = producer.metrics().values().stream().filter(metric -> metric.metricName().name().equals(name));
        return (double) named.findFirst().orElseThrow().metricValue();
    }

    private static void until(String what, Callable<Boolean> done) throws Exception {
        for (var end = Instant.now().plus(DEADLINE); !done.call(); Thread.sleep(20)) {
            if (Instant.now().isAfter(end)) {
                throw new AssertionError("timed out waiting for " + what);
            }
        }
    }

    /** The action must fail, with {@code text} in the class name or the message of one of the causes. */
    private static void expectFailure(String text, Callable<?> action) throws Exception {
        try {
            action.call();
        } catch (ExecutionException failure) {
            for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
                if (cause.toString().contains(text)) {
                    return;
                }
            }
            throw failure;
        }
        throw new AssertionError("expected a failure with " + text);
    }
}
