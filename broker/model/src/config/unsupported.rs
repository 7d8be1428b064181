//! What a node does with each setting that it does not implement: Kafka 4.4's, those that Kafka has removed,
//! and those of other products.
//!
//! A setting is ignored only if that admits no client and loses no data. Otherwise the node does not start.

use super::security_names::endings;
use super::value::{ConfigError, trim};
use Condition::{Always, WithTls, WithoutAuthorizer};
use Origin::{Kafka, OtherProduct, Removed};
use Treatment::{Class, Ignored, Only};

/// The product that defines a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    Kafka,
    Removed,
    OtherProduct,
}

/// The nodes on which ignoring a setting would drop a protection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Condition {
    Always,
    WithTls,
    WithoutAuthorizer,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Treatment {
    /// Any value gives a warning.
    Ignored,
    /// The value is a Java class. It must be empty, or one of these, whose behaviour Tidemark has. They are
    /// relative to [`PACKAGE`].
    Class(&'static [&'static str]),
    /// Under the condition, the value must be empty or one of these. The text is the remedy.
    Only(Condition, &'static [&'static str], &'static str),
}

const PACKAGE: &str = "org.apache.kafka.";

const OFF: &[&str] = &["false", "no", "none", "[]", "null"];
const REMOVE: &str = "remove it to run without that protection";
const USE_AUTHORIZER: &str =
    "set authorizer.class.name to org.apache.kafka.metadata.authorizer.StandardAuthorizer, and create ACLs";

/// A name that ends in a dot stands for all names that start with it.
#[rustfmt::skip]
static TABLE: &[(Origin, Treatment, &[&str])] = &[
    (Kafka, Class(&["metadata.authorizer.StandardAuthorizer"]), &["authorizer.class.name"]),
    (Kafka, Class(&[
        "common.security.authenticator.DefaultKafkaPrincipalBuilder",
    ]), &["principal.builder.class"]),
    (Kafka, Class(&[
        "common.security.authenticator.SaslClientCallbackHandler",
        "common.security.oauthbearer.internals.OAuthBearerSaslClientCallbackHandler",
    ]), &["sasl.client.callback.handler.class"]),
    (Kafka, Class(&[
        "common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
        "common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
    ]), &["sasl.login.callback.handler.class"]),
    (Kafka, Class(&[
        "common.security.authenticator.DefaultLogin",
        "common.security.oauthbearer.internals.OAuthBearerRefreshingLogin",
    ]), &["sasl.login.class"]),
    (Kafka, Class(&[
        "common.security.oauthbearer.DefaultJwtRetriever",
        "common.security.oauthbearer.ClientCredentialsJwtRetriever",
        "common.security.oauthbearer.FileJwtRetriever",
    ]), &["sasl.oauthbearer.jwt.retriever.class"]),
    (Kafka, Class(&[
        "common.security.oauthbearer.DefaultJwtValidator",
        "common.security.oauthbearer.BrokerJwtValidator",
    ]), &["sasl.oauthbearer.jwt.validator.class"]),
    (Kafka, Class(&[
        "common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
        "common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
        "common.security.plain.internals.PlainServerCallbackHandler",
        "common.security.scram.internals.ScramServerCallbackHandler",
    ]), &["sasl.server.callback.handler.class"]),
    (Kafka, Class(&[]), &["security.providers"]),
    (Kafka, Class(&["common.security.ssl.DefaultSslEngineFactory"]), &["ssl.engine.factory.class"]),
    (Kafka, Class(&[]), &[
        "alter.config.policy.class.name", "client.quota.callback.class", "create.topic.policy.class.name",
    ]),
    (Kafka, Class(&[
        "server.share.persister.DefaultStatePersister",
        "server.share.persister.NoOpStatePersister",
    ]), &["group.share.persister.class.name"]),
    // Another provider or trust manager may reject certificates that Tidemark accepts.
    (Kafka, Only(WithTls, &["SunJSSE"], REMOVE), &["ssl.provider"]),
    (Kafka, Only(WithTls, &["PKIX", "SunPKIX", "SunX509", "X509", "X.509"], REMOVE), &[
        "ssl.trustmanager.algorithm",
    ]),
    // The command line resolves the providers before it parses the settings.
    (Kafka, Ignored, &[
        "config.providers",
    ]),
    // The threads, caches and plugins of Kafka's tiered storage.
    (Kafka, Ignored, &[
        "follower.fetch.last.tiered.offset.enable",
        "remote.list.offsets.request.timeout.ms", "remote.log.index.file.cache.total.size.bytes",
        "remote.log.index.file.cache.ttl.ms", "remote.log.manager.copier.thread.pool.size",
        "remote.log.manager.copy.quota.window.num",
        "remote.log.manager.copy.quota.window.size.seconds", "remote.log.manager.expiration.thread.pool.size",
        "remote.log.manager.fetch.quota.window.num",
        "remote.log.manager.fetch.quota.window.size.seconds", "remote.log.manager.follower.thread.pool.size",
        "remote.log.manager.task.retry.backoff.max.ms",
        "remote.log.manager.task.retry.backoff.ms", "remote.log.manager.task.retry.jitter",
        "remote.log.manager.thread.pool.size", "remote.log.metadata.custom.metadata.max.bytes",
        "remote.log.metadata.manager.class.name", "remote.log.metadata.manager.class.path",
        "remote.log.metadata.manager.impl.prefix", "remote.log.metadata.manager.listener.name",
        "remote.log.reader.max.pending.tasks", "remote.log.reader.threads",
        "remote.log.storage.manager.class.path",
        "remote.log.storage.manager.impl.prefix",
    ]),
    // Tidemark writes dead letters itself.
    (Kafka, Ignored, &["group.share.dlq.manager.class.name"]),
    // Kerberos. A listener that enables GSSAPI is refused.
    (Kafka, Ignored, &[
        "sasl.kerberos.kinit.cmd", "sasl.kerberos.principal.to.local.rules", "sasl.kerberos.service.name",
    ]),
    // How this node logs in to others, and a claim that no ACL refers to. None of them admits a client.
    (Kafka, Ignored, &[
        "sasl.login.connect.timeout.ms", "sasl.login.read.timeout.ms", "sasl.login.refresh.buffer.seconds",
        "sasl.login.refresh.min.period.seconds", "sasl.login.refresh.window.factor",
        "sasl.login.refresh.window.jitter", "sasl.login.retry.backoff.max.ms", "sasl.login.retry.backoff.ms",
        "sasl.oauthbearer.assertion.algorithm", "sasl.oauthbearer.assertion.claim.aud",
        "sasl.oauthbearer.assertion.claim.exp.seconds", "sasl.oauthbearer.assertion.claim.iss",
        "sasl.oauthbearer.assertion.claim.jti.include", "sasl.oauthbearer.assertion.claim.nbf.seconds",
        "sasl.oauthbearer.assertion.claim.sub", "sasl.oauthbearer.assertion.file",
        "sasl.oauthbearer.assertion.private.key.file", "sasl.oauthbearer.assertion.private.key.passphrase",
        "sasl.oauthbearer.assertion.template.file", "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", "sasl.oauthbearer.scope.claim.name",
    ]),
    // Choices within Java's TLS library. `ssl.enabled.protocols` and `ssl.cipher.suites` are the
    // restrictions.
    (Kafka, Ignored, &[
        "ssl.keymanager.algorithm", "ssl.protocol", "ssl.secure.random.implementation",
    ]),
    // Metrics and descriptions that Kafka exports.
    (Kafka, Ignored, &[
        "controller.performance.always.log.threshold.ms", "controller.performance.sample.period.ms",
        "group.streams.topology.description.plugin.class", "kafka.metrics.polling.interval.secs",
        "kafka.metrics.reporters", "metric.reporters", "metrics.num.samples", "metrics.recording.level",
        "metrics.sample.window.ms",
    ]),
    // Features that a client cannot use here: its request fails.
    (Kafka, Ignored, &[
        "transaction.two.phase.commit.enable", "unstable.api.versions.enable",
        "unstable.feature.versions.enable",
    ]),
    // Which broker or member gets a partition or a task, and by which protocol.
    (Kafka, Ignored, &[
        "alter.log.dirs.replication.quota.window.num", "alter.log.dirs.replication.quota.window.size.seconds",
        "group.consumer.regex.refresh.interval.ms",
        "group.coordinator.rebalance.protocols", "group.share.assignors",
        "group.share.initialize.retry.interval.ms",
    ]),
    // Threads, buffers, timeouts and sizes. Tidemark has its own limits.
    (Kafka, Ignored, &[
        "controller.socket.timeout.ms", "delete.records.purgatory.purge.interval.requests",
        "fetch.purgatory.purge.interval.requests", "group.coordinator.append.linger.ms",
        "group.coordinator.background.threads", "group.coordinator.cached.buffer.max.bytes",
        "group.coordinator.threads", "initial.broker.registration.timeout.ms",
        "internal.metadata.delete.delay.millis", "internal.metadata.log.segment.bytes",
        "internal.metadata.max.batch.size.in.bytes",
        "max.request.partition.size.limit", "metadata.max.idle.interval.ms", "offsets.load.buffer.size",
        "producer.purgatory.purge.interval.requests", "replica.fetch.backoff.ms", "replica.socket.timeout.ms",
        "server.max.startup.time.ms", "share.coordinator.append.linger.ms",
        "share.coordinator.cached.buffer.max.bytes", "share.coordinator.cold.partition.snapshot.interval.ms",
        "share.coordinator.load.buffer.size", "share.coordinator.state.topic.compression.codec",
        "share.coordinator.threads", "share.fetch.purgatory.purge.interval.requests",
        "socket.connection.setup.timeout.max.ms", "socket.connection.setup.timeout.ms",
        "unclean.leader.election.interval.ms",
    ]),
    (Removed, Only(Always, OFF, "complete the migration to KRaft with Kafka 3.9 first"), &[
        "zookeeper.metadata.migration.enable",
    ]),
    // Kafka 4 ignores these too. The command line refuses the ZooKeeper settings of several brokers.
    (Removed, Ignored, &[
        "advertised.host.name", "advertised.port", "auto.include.jmx.reporter", "broker.id.generation.enable",
        "control.plane.listener.name", "controlled.shutdown.max.retries",
        "controlled.shutdown.retry.backoff.ms", "host.name", "inter.broker.protocol.version",
        "leader.imbalance.per.broker.percentage", "log.message.downconversion.enable",
        "log.message.format.version", "log.message.timestamp.difference.max.ms",
        "offsets.commit.required.acks", "port", "quota.consumer.default", "quota.producer.default",
        "replica.lag.max.messages", "reserved.broker.max.id", "zookeeper.",
    ]),
    // Confluent Server.
    (OtherProduct, Only(Always, &["org.apache.kafka.server.interceptor.DefaultBrokerInterceptor"], REMOVE), &[
        "broker.interceptor.class",
    ]),
    (OtherProduct, Only(Always, &[], "remove it, and place replicas with broker.rack"), &[
        "confluent.log.placement.constraints", "confluent.offsets.topic.placement.constraints",
        "confluent.transaction.state.log.placement.constraints",
    ]),
    (OtherProduct, Only(Always, OFF, REMOVE), &["enable.fips"]),
    // The authorizers of Confluent, Strimzi, Open Policy Agent and Redpanda.
    (OtherProduct, Only(WithoutAuthorizer, OFF, USE_AUTHORIZER), &[
        "confluent.authorizer.access.rule.providers", "kafka.enable.authorization", "opa.authorizer.url",
        "strimzi.authorization.token.endpoint.uri",
    ]),
    // The object storage of Confluent, Redpanda and AutoMQ. The local disk may be sized or kept as a cache.
    (OtherProduct, Only(Always, OFF, "remove it if the local disk can keep all records"), &[
        "cloud.storage.enabled", "confluent.tier.enable", "elasticstream.enable",
    ]),
    // Redpanda's logins and TLS.
    (OtherProduct, Only(Always, OFF, "remove it, and secure the listeners in listener.security.protocol.map"), &[
        "admin.api.require.auth", "authentication.method", "enable.sasl", "http.authentication",
        "kafka.api.tls", "kafka.api.tls.", "kafka.mtls.principal.mapping.rules", "require.client.auth",
    ]),
    // Revocation checks, as librdkafka, Vert.x, Redpanda and Java name them.
    (OtherProduct, Only(WithTls, OFF, "remove it, and deny the principals of revoked certificates with ACLs"), &[
        "com.sun.net.ssl.checkrevocation", "crl.file", "ocsp.enable", "ssl.crl", "ssl.crl.", "ssl.ocsp",
        "ssl.ocsp.", "ssl.revocation.",
    ]),
];

fn rows() -> impl Iterator<Item = (Origin, Treatment, &'static str)> {
    TABLE.iter().flat_map(|(origin, treatment, names)| names.iter().map(|name| (*origin, *treatment, *name)))
}

/// The row of a setting, with or without a listener's prefix.
fn row(name: &str) -> Option<(Origin, Treatment)> {
    let exact = |name: &str| {
        rows().find(|(_, _, known)| name == *known || known.ends_with('.') && name.starts_with(known))
    };
    let (origin, treatment, _) = exact(name).or_else(|| endings(name).take(8).find_map(exact))?;
    Some((origin, treatment))
}

/// The product that defines a setting that Tidemark does not implement.
pub(super) fn origin(name: &str) -> Option<Origin> {
    row(name).map(|(origin, _)| origin)
}

/// The names and prefixes in the table.
pub fn unsupported_names() -> impl Iterator<Item = &'static str> {
    rows().map(|(_, _, name)| name)
}

/// `None` if the setting does not name a Java class. Otherwise an error unless the class is one of Kafka's
/// own.
pub(super) fn check_class(name: &str, text: &str) -> Option<Result<(), ConfigError>> {
    let is_named = |config: &str| config == name || endings(name).any(|ending| ending == config);
    let classes = rows().find_map(|(_, treatment, config)| match treatment {
        Class(classes) if is_named(config) => Some(classes),
        Class(_) | Ignored | Only(..) => None,
    })?;
    let class = trim(text);
    let is_standard = |known: &&str| format!("{PACKAGE}{known}").eq_ignore_ascii_case(class);
    if class.is_empty() || classes.iter().any(is_standard) {
        return Some(Ok(()));
    }
    let remedy = match classes.first() {
        Some(standard) if name == "authorizer.class.name" => format!("Use {PACKAGE}{standard}"),
        _ => "Remove the setting to use the built-in behaviour".to_owned(),
    };
    Some(Err(ConfigError::invalid(name, class, format!("Tidemark cannot load Java classes. {remedy}"))))
}

/// The error for a setting that asks for a protection that Tidemark lacks, and the nodes that it applies to.
pub(super) fn check_value(name: &str, text: &str) -> Option<(Condition, ConfigError)> {
    // Redpanda separates words with underscores.
    let dotted = name.to_ascii_lowercase().replace('_', ".");
    let dotted = dotted.strip_prefix("redpanda.").unwrap_or(&dotted);
    let Only(condition, values, remedy) = row(dotted)?.1 else { return None };
    let text = trim(text);
    // In YAML, the value of this one is on the following lines.
    let is_section = dotted == "kafka.api.tls";
    if text.is_empty() && !is_section || values.iter().any(|value| value.eq_ignore_ascii_case(text)) {
        return None;
    }
    let message = format!("{name} is not supported, and ignoring it would drop a protection: {remedy}");
    Some((condition, ConfigError::Conflict(message)))
}

#[cfg(test)]
#[path = "unsupported_test.rs"]
mod tests;
