//! The settings that restrict access, so that a node is more open if one of them is set and not applied.

use super::broker::BrokerSettings;
use super::entry::Scope;
use super::ignored::is_ignored;
use super::listener_security::ListenerSecurity;
use super::security_names::broker_entry;
use super::unsupported::check_class;
use super::value::trim;
use crate::security::SaslMechanism;

/// What a restriction applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restricts {
    /// The whole node. A listener cannot set it.
    Node,
    /// Any listener.
    Listener,
    /// A listener with TLS.
    Tls,
    /// A listener with SASL.
    Sasl,
}

/// A setting that restricts access.
#[derive(Clone, Copy, Debug)]
pub struct Restriction {
    /// Its name, without a listener's prefix.
    pub config: &'static str,
    /// What it applies to.
    pub restricts: Restricts,
    /// The names that clients and other products have for it.
    pub other_names: &'static [&'static str],
}

const fn row(
    config: &'static str,
    restricts: Restricts,
    other_names: &'static [&'static str],
) -> Restriction {
    Restriction { config, restricts, other_names }
}

/// All restrictions. Without the addresses of the quorum, each node would form a cluster of its own.
#[rustfmt::skip]
pub static RESTRICTIONS: &[Restriction] = &[
    row("alter.config.policy.class.name", Restricts::Node, &["alter.config.policy.class"]),
    row("authorizer.class.name", Restricts::Node, &["authorizer", "authorizer.class", "authorizer.name"]),
    row("client.quota.callback.class", Restricts::Node, &[]),
    row("connections.max.reauth.ms", Restricts::Sasl, &[]),
    row("controller.quorum.bootstrap.servers", Restricts::Node, &[]),
    row("controller.quorum.voters", Restricts::Node, &[]),
    row("create.topic.policy.class.name", Restricts::Node, &["create.topic.policy.class"]),
    row("delete.topic.enable", Restricts::Node, &[]),
    row("listener.security.protocol.map", Restricts::Node, &["listener.security.protocol", "security.protocol.map"]),
    row("listeners", Restricts::Node, &[]),
    row("principal.builder.class", Restricts::Listener, &[]),
    row("sasl.enabled.mechanisms", Restricts::Sasl, &["sasl.mechanisms"]),
    row("sasl.jaas.config", Restricts::Sasl, &[]),
    row("sasl.oauthbearer.expected.audience", Restricts::Sasl, &[]),
    row("sasl.oauthbearer.expected.issuer", Restricts::Sasl, &[]),
    row("sasl.oauthbearer.jwks.endpoint.url", Restricts::Sasl, &[]),
    row("sasl.oauthbearer.jwt.validator.class", Restricts::Sasl, &[]),
    row("sasl.oauthbearer.sub.claim.name", Restricts::Sasl, &[]),
    row("sasl.server.callback.handler.class", Restricts::Sasl, &[]),
    row("security.inter.broker.protocol", Restricts::Node, &[]),
    row("ssl.cipher.suites", Restricts::Tls, &["ssl.ciphers", "ssl.enabled.cipher.suites"]),
    row("ssl.client.auth", Restricts::Tls, &["ssl.client.authentication", "tls.client.auth"]),
    row("ssl.enabled.protocols", Restricts::Tls, &["ssl.protocols"]),
    row("ssl.engine.factory.class", Restricts::Tls, &[]),
    row("ssl.principal.mapping.rules", Restricts::Tls, &[]),
    row("ssl.truststore.certificates", Restricts::Tls, &["ssl.ca.pem"]),
    row("ssl.truststore.location", Restricts::Tls, &["ssl.ca.location", "ssl.truststore.file", "ssl.truststore.path"]),
    row("tidemark.http.console.enable", Restricts::Node, &[]),
    row("tidemark.http.enable", Restricts::Node, &[]),
    row("tidemark.http.metrics.acl.enable", Restricts::Node, &[]),
];

impl Restriction {
    /// Whether the listener reads this setting.
    pub fn applies_to(&self, listener: &ListenerSecurity) -> bool {
        match self.restricts {
            Restricts::Node => false,
            Restricts::Listener => true,
            Restricts::Tls => listener.protocol.uses_tls(),
            Restricts::Sasl => listener.protocol.uses_sasl(),
        }
    }

    /// Whether this value asks for more than the default does.
    pub fn is_restrictive(&self, text: &str) -> bool {
        let text = trim(text);
        match broker_entry(self.config) {
            _ if text.is_empty() => false,
            None => check_class(self.config, text).is_some_and(|checked| checked.is_err()),
            Some(_) if self.config.starts_with("listener") => {
                let text = text.to_ascii_uppercase();
                text.contains("SSL") || text.contains("SASL")
            }
            Some(entry) => !entry.default.is_some_and(|default| default.eq_ignore_ascii_case(text)),
        }
    }
}

impl BrokerSettings {
    /// Whether a dynamic broker config restricts access on Apache Kafka, while this node would ignore it and
    /// has another static value.
    pub fn ignores_restriction(&self, name: &str, text: &str) -> bool {
        if let Some(checked) = check_class(name, text) {
            return checked.is_err();
        }
        let security = self.security();
        let own = self.listeners.iter().chain(&self.controller_listeners);
        let mut own = own.map(|listener| security.listener(&listener.name));
        // The members of both lists start with a listener's name and a colon.
        let member = |listener: &ListenerSecurity| {
            let members = text.split(',').filter_map(|member| member.split_once(':'));
            members
                .rev()
                .find(|(name, _)| trim(name).eq_ignore_ascii_case(&listener.name))
                .map(|(_, it)| trim(it))
        };
        match name {
            "listeners" => own.any(|listener| member(&listener).is_none()),
            "listener.security.protocol.map" => own.any(|listener| {
                member(&listener).is_some_and(|it| !it.eq_ignore_ascii_case(listener.protocol.name()))
            }),
            _ => is_ignored(Scope::Broker, name, text) && own.any(|listener| differs(&listener, name, text)),
        }
    }
}

/// Whether `name` is a restriction with the listener's prefix, and the listener has another value.
fn differs(listener: &ListenerSecurity, name: &str, text: &str) -> bool {
    let mut restrictions =
        RESTRICTIONS.iter().filter(|it| it.applies_to(listener) && it.is_restrictive(text));
    restrictions.any(|Restriction { config, .. }| {
        let is_of = |mechanism: &SaslMechanism| name == listener.mechanism_prefix(*mechanism) + config;
        let current = match listener.mechanisms().into_iter().find(is_of) {
            Some(mechanism) => listener.get_for(mechanism, config),
            None if name.strip_prefix(listener.prefix()) == Some(*config) => listener.get(config),
            None => return false,
        };
        current != Some(trim(text))
    })
}

#[cfg(test)]
#[path = "restrictions_test.rs"]
mod tests;
