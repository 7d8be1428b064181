//! The names of security settings: which belong to one listener, which hold secrets, and which name Java
//! classes.

use super::connections::LISTENER_LIMITS;
use super::entry::{Entry, Kind, Lookup, Scope, lookup};
use super::value::{ConfigError, trim};

/// The start of the name of a setting for one listener.
pub(super) const LISTENER_PREFIX: &str = "listener.name.";

/// What messages show in place of a secret, as in Kafka.
pub(super) const HIDDEN: &str = "[hidden]";

/// Prefixes of the names of security settings.
const PREFIXES: &[&str] = &[
    "allow.everyone.if.no.acl.found",
    "authorizer.",
    "connection.failed.authentication.delay.ms",
    "connections.max.reauth.ms",
    "delegation.token.",
    "early.start.listeners",
    LISTENER_PREFIX,
    "password.encoder.",
    "principal.builder.",
    "sasl.",
    "security.",
    "ssl.",
    "super.users",
];

const PACKAGE: &str = "org.apache.kafka.";

/// The settings that name a Java class, each with Kafka's own classes whose behaviour Tidemark has. The names
/// are relative to [`PACKAGE`].
#[rustfmt::skip]
const CLASSES: &[(&str, &[&str])] = &[
    ("authorizer.class.name", &["metadata.authorizer.StandardAuthorizer"]),
    ("principal.builder.class", &["common.security.authenticator.DefaultKafkaPrincipalBuilder"]),
    ("sasl.client.callback.handler.class", &[
        "common.security.authenticator.SaslClientCallbackHandler",
        "common.security.oauthbearer.internals.OAuthBearerSaslClientCallbackHandler",
    ]),
    ("sasl.login.callback.handler.class", &[
        "common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
        "common.security.oauthbearer.secured.OAuthBearerLoginCallbackHandler",
    ]),
    ("sasl.login.class", &[
        "common.security.authenticator.DefaultLogin",
        "common.security.oauthbearer.internals.OAuthBearerRefreshingLogin",
    ]),
    ("sasl.oauthbearer.jwt.retriever.class", &[
        "common.security.oauthbearer.DefaultJwtRetriever",
        "common.security.oauthbearer.ClientCredentialsJwtRetriever",
        "common.security.oauthbearer.FileJwtRetriever",
    ]),
    ("sasl.oauthbearer.jwt.validator.class", &[
        "common.security.oauthbearer.DefaultJwtValidator",
        "common.security.oauthbearer.BrokerJwtValidator",
    ]),
    ("sasl.server.callback.handler.class", &[
        "common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
        "common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
        "common.security.plain.internals.PlainServerCallbackHandler",
        "common.security.scram.internals.ScramServerCallbackHandler",
    ]),
    ("security.providers", &[]),
    ("ssl.engine.factory.class", &["common.security.ssl.DefaultSslEngineFactory"]),
];

/// Whether `name` is a security setting, or a setting of one listener.
pub(super) fn is_security_setting(name: &str) -> bool {
    PREFIXES.iter().any(|prefix| name.starts_with(prefix))
}

/// The ends of `listener.name.….{config}` that could be the config. A listener's name may contain dots.
fn endings(name: &str) -> impl Iterator<Item = &str> {
    let rest = name.strip_prefix(LISTENER_PREFIX).unwrap_or_default();
    rest.match_indices('.').map(move |(at, _)| &rest[at + 1..])
}

/// The table's row for `listener.name.{listener}.[{mechanism}.]{config}`, if a listener can set that config.
pub fn listener_entry(name: &str) -> Option<&'static Entry> {
    let is_per_listener = |config: &&str| {
        let is_for_nodes = config.starts_with("sasl.mechanism.");
        let starts = ["ssl.", "sasl.", "connections.max.reauth.ms"];
        LISTENER_LIMITS.contains(config) || (starts.iter().any(|it| config.starts_with(it)) && !is_for_nodes)
    };
    endings(name).filter(is_per_listener).find_map(table_entry)
}

/// The table's row for a broker config, with or without a listener's prefix.
pub fn broker_entry(name: &str) -> Option<&'static Entry> {
    table_entry(name).or_else(|| listener_entry(name))
}

fn table_entry(name: &str) -> Option<&'static Entry> {
    match lookup(Scope::Broker, name) {
        Lookup::Known(entry) => Some(entry),
        Lookup::KafkaOnly | Lookup::Unknown => None,
    }
}

/// The text of a broker config for a log message: `[hidden]` for a password. As in Kafka, the value of a
/// config that the table lacks is hidden too.
pub fn shown<'a>(name: &str, text: &'a str) -> &'a str {
    if broker_entry(name).is_some_and(|entry| entry.kind != Kind::Password) { text } else { HIDDEN }
}

/// `None` if the setting does not name a Java class. Otherwise an error unless the class is one of Kafka's
/// own.
pub(super) fn check_class(name: &str, text: &str) -> Option<Result<(), ConfigError>> {
    let is_named = |config: &str| config == name || endings(name).any(|ending| ending == config);
    let (_, classes) = CLASSES.iter().find(|(config, _)| is_named(config))?;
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
