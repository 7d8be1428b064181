//! Security settings. Tidemark has no TLS, SASL or authorizer, so it rejects settings that require one of
//! them and accepts the harmless rest.

use super::entry::{Lookup, Scope, lookup};
use super::value::{ConfigError, trim};

/// Prefixes of the names of security settings.
const PREFIXES: &[&str] = &[
    "ssl.",
    "sasl.",
    "security.",
    "authorizer.",
    "delegation.token.",
    "principal.builder.",
    "password.encoder.",
    "super.users",
    "allow.everyone.if.no.acl.found",
    "listener.name.",
    "early.start.listeners",
];

/// Prefixes of settings that only choose a format, an algorithm or a timeout for a mechanism that another
/// setting enables. Any value is harmless.
const PARAMETERS: &[&str] = &[
    "allow.everyone.if.no.acl.found",
    "connections.max.reauth.ms",
    "delegation.token.expiry.",
    "delegation.token.max.lifetime.ms",
    "early.start.listeners",
    "password.encoder.cipher.algorithm",
    "password.encoder.iterations",
    "password.encoder.key.length",
    "sasl.kerberos.kinit.cmd",
    "sasl.kerberos.min.time.before.relogin",
    "sasl.kerberos.ticket.renew.",
    "sasl.login.connect.timeout.ms",
    "sasl.login.read.timeout.ms",
    "sasl.login.refresh.",
    "sasl.login.retry.",
    "sasl.oauthbearer.assertion.algorithm",
    "sasl.oauthbearer.assertion.claim.exp.seconds",
    "sasl.oauthbearer.assertion.claim.jti.include",
    "sasl.oauthbearer.assertion.claim.nbf.seconds",
    "sasl.oauthbearer.clock.skew.seconds",
    "sasl.oauthbearer.jwks.endpoint.refresh.ms",
    "sasl.oauthbearer.jwks.endpoint.retry.",
    "sasl.oauthbearer.scope.claim.name",
    "sasl.oauthbearer.sub.claim.name",
    "sasl.server.max.receive.size",
    "ssl.allow.",
    "ssl.cipher.suites",
    "ssl.enabled.protocols",
    "ssl.endpoint.identification.algorithm",
    "ssl.keymanager.algorithm",
    "ssl.keystore.type",
    "ssl.protocol",
    "ssl.secure.random.implementation",
    "ssl.trustmanager.algorithm",
    "ssl.truststore.type",
];

/// Settings that are harmless only at Kafka's default value, which leaves a plaintext listener open.
const DEFAULTS: &[(&str, &str)] = &[
    (
        "principal.builder.class",
        "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
    ),
    ("sasl.enabled.mechanisms", "GSSAPI"),
    ("sasl.kerberos.principal.to.local.rules", "DEFAULT"),
    ("sasl.mechanism", "GSSAPI"),
    ("sasl.mechanism.controller.protocol", "GSSAPI"),
    ("sasl.mechanism.inter.broker.protocol", "GSSAPI"),
    (
        "sasl.oauthbearer.jwt.retriever.class",
        "org.apache.kafka.common.security.oauthbearer.DefaultJwtRetriever",
    ),
    (
        "sasl.oauthbearer.jwt.validator.class",
        "org.apache.kafka.common.security.oauthbearer.DefaultJwtValidator",
    ),
    ("security.inter.broker.protocol", "PLAINTEXT"),
    ("security.protocol", "PLAINTEXT"),
    ("ssl.client.auth", "none"),
    ("ssl.principal.mapping.rules", "DEFAULT"),
];

/// Whether `name` is a security setting, or a setting of one listener.
pub(super) fn is_security_setting(name: &str) -> bool {
    PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// Whether ignoring the setting would leave the node less secure than the operator intended.
pub(super) fn requires_security(name: &str, text: &str) -> bool {
    let of_listener = name.strip_prefix("listener.name.").and_then(|rest| rest.split_once('.'));
    let base = of_listener.map_or(name, |(_, base)| base);
    let text = trim(text);
    let harmless = text.is_empty()
        // A listener's own `max.connections`, for example.
        || matches!(lookup(Scope::Broker, base), Lookup::Known(_))
        || PARAMETERS.iter().any(|prefix| base.starts_with(prefix))
        || DEFAULTS.iter().any(|(known, default)| *known == base && default.eq_ignore_ascii_case(text));
    is_security_setting(name) && !harmless
}

/// The error for settings that require security. It omits the values, because they may be passwords.
pub(super) fn unsupported(names: &[&str]) -> ConfigError {
    let (noun, verb) = if names.len() == 1 { ("Configuration", "is") } else { ("Configurations", "are") };
    ConfigError::Conflict(format!(
        "{noun} {} {verb} not supported: Tidemark has no TLS, SASL or authorization",
        names.join(", ")
    ))
}

#[cfg(test)]
#[path = "security_test.rs"]
mod tests;
