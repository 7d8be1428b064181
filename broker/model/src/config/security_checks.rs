//! Rejects security settings that cannot work, and finds those that have no effect.
//!
//! A node that uses no security feature ignores an invalid value, as c6f19e4 did.

use super::broker::BrokerSettings;
use super::connections::LISTENER_LIMITS;
use super::listener_security::{ANY_AUDIENCE, ANY_ISSUER, JWKS_URL, ListenerSecurity};
use super::security::{self, CONTROLLER_MECHANISM, INTER_BROKER_MECHANISM, SecuritySettings};
use super::security_names::{LISTENER_PREFIX, listener_entry};
use super::static_configs::StaticConfigs;
use super::unsupported::Condition;
use super::value::{ConfigError, Value};
use crate::security::{KafkaPrincipal, SaslMechanism};

const SUPPORTED: &str = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER";

/// The security features that a node uses.
pub(super) struct Features<'a> {
    settings: &'a BrokerSettings,
    security: SecuritySettings,
    /// The node's listeners, then the controllers' listener if the node only connects to it.
    listeners: Vec<ListenerSecurity>,
    /// How many of `listeners` the node binds.
    bound: usize,
}

impl<'a> Features<'a> {
    pub(super) fn of(settings: &'a BrokerSettings) -> Features<'a> {
        let security = settings.security();
        let own = settings.listeners.iter().chain(&settings.controller_listeners);
        let mut listeners: Vec<_> = own.map(|listener| security.listener(&listener.name)).collect();
        let bound = listeners.len();
        let has_quorum = !settings.quorum_voters.is_empty() || !settings.quorum_bootstrap_servers.is_empty();
        if has_quorum && listeners.iter().all(|listener| listener.name != security.controller_listener) {
            listeners.push(security.listener(&security.controller_listener));
        }
        Features { settings, security, listeners, bound }
    }

    /// Whether the node uses TLS, SASL, an authorizer or delegation tokens.
    pub(super) fn any(&self) -> bool {
        self.listeners.iter().any(|listener| listener.protocol.uses_tls() || listener.protocol.uses_sasl())
            || self.security.authorizer.is_some()
            || self.security.tokens.secret_key.is_some()
    }

    pub(super) fn meet(&self, condition: Condition) -> bool {
        match condition {
            Condition::Always => true,
            Condition::WithTls => self.listeners.iter().any(|listener| listener.protocol.uses_tls()),
            Condition::WithoutAuthorizer => self.security.authorizer.is_none(),
        }
    }

    /// Whether a security setting of the table applies to a feature that the node uses.
    pub(super) fn reads(&self, name: &str) -> bool {
        let config = listener_entry(name).map_or(name, |entry| entry.name);
        let applies = |listener: &&ListenerSecurity| {
            let Some(rest) = name.strip_prefix(listener.prefix()) else {
                return !name.starts_with(LISTENER_PREFIX);
            };
            let of_mechanism = |mechanism| name == listener.mechanism_prefix(mechanism) + config;
            rest == config || SaslMechanism::ALL.into_iter().any(of_mechanism)
        };
        let mut protocols = self.listeners.iter().filter(applies).map(|listener| listener.protocol);
        match config {
            "super.users" | "allow.everyone.if.no.acl.found" => self.security.authorizer.is_some(),
            "authorizer.class.name" | "security.inter.broker.protocol" => true,
            _ if LISTENER_LIMITS.contains(&config) => protocols.next().is_some(),
            _ if config.starts_with("ssl.") => protocols.any(|protocol| protocol.uses_tls()),
            _ if config.starts_with("sasl.") || config == "connections.max.reauth.ms" => {
                protocols.any(|protocol| protocol.uses_sasl())
            }
            _ => self.any(),
        }
    }

    /// An error for each combination of settings that cannot work.
    pub(super) fn errors(&self) -> Vec<ConfigError> {
        let mut messages = Vec::new();
        for listener in &self.listeners[..self.bound] {
            check_mechanisms(listener, &mut messages);
        }
        let SecuritySettings { inter_broker_listener, controller_listener, .. } = &self.security;
        if self.settings.roles.broker {
            messages.extend(self.check_node_login(inter_broker_listener, INTER_BROKER_MECHANISM));
        }
        messages.extend(self.check_node_login(controller_listener, CONTROLLER_MECHANISM));
        if self.security.authorizer.is_some() {
            self.check_authorizer(&mut messages);
        }
        messages.into_iter().map(ConfigError::Conflict).collect()
    }

    /// Checks the mechanism, named by `config`, with which this node logs in to other nodes.
    fn check_node_login(&self, listener: &str, config: &str) -> Option<String> {
        let at =
            self.listeners.iter().position(|known| known.name == listener && known.protocol.uses_sasl())?;
        let name = StaticConfigs(&self.settings.given).value(config).text();
        let Some(mechanism) = SaslMechanism::from_name(&name) else {
            return Some(format!(
                "Nodes log in to listener {listener} with {name}, which is not supported: set {config} to \
                 {SUPPORTED}"
            ));
        };
        (at < self.bound && !self.listeners[at].mechanisms().contains(&mechanism)).then(|| {
            format!("{config} is {name}, which must be in sasl.enabled.mechanisms of listener {listener}")
        })
    }

    fn check_authorizer(&self, messages: &mut Vec<String>) {
        let given = StaticConfigs(&self.settings.given);
        let users = given.optional("super.users").map(Value::text).unwrap_or_default();
        for user in security::super_users(&users).filter(|user| KafkaPrincipal::parse(user).is_none()) {
            messages
                .push(format!("super.users contains {user}, which is not a principal such as User:{user}"));
        }
        let is_known =
            |name: &String| self.listeners.iter().any(|known| known.name.eq_ignore_ascii_case(name));
        let early = given.optional("early.start.listeners").map(Value::list).unwrap_or_default();
        for name in early.iter().filter(|name| !is_known(name)) {
            messages
                .push(format!("early.start.listeners contains {name}, which is not one of the listeners"));
        }
    }
}

fn check_mechanisms(listener: &ListenerSecurity, messages: &mut Vec<String>) {
    let name = &listener.name;
    for mechanism in listener.mechanism_names().iter().filter(|it| SaslMechanism::from_name(it).is_none()) {
        messages.push(format!(
            "Listener {name} enables the SASL mechanism {mechanism}, which is not supported: set \
             sasl.enabled.mechanisms to {SUPPORTED}"
        ));
    }
    if !listener.mechanisms().contains(&SaslMechanism::OAuthBearer) {
        return;
    }
    let get = |config: &str| listener.get_for(SaslMechanism::OAuthBearer, config);
    let missing = listener.missing_for_oauthbearer();
    if !missing.is_empty() {
        messages.push(format!(
            "Listener {name} enables OAUTHBEARER without {}: Tidemark always checks a token's signature. It \
             checks the issuer and the audience unless {ANY_ISSUER} or {ANY_AUDIENCE} is true",
            missing.join(", ")
        ));
    }
    if get(JWKS_URL).is_some_and(|url| !["file:", "http://", "https://"].iter().any(|it| url.starts_with(it)))
    {
        messages.push(format!("{JWKS_URL} of listener {name} must be a file:, http: or https: URL"));
    }
}
