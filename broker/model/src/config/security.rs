//! A node's security settings: the protocol of each listener, the logins between nodes, the authorizer and
//! delegation tokens. `security_checks.rs` has rejected the combinations that cannot work.

use super::broker::BrokerSettings;
use super::layers::Overrides;
use super::listener_security::{FOR_ALL_LISTENERS, ListenerSecurity};
use super::security_names::is_security_setting;
use super::static_configs::StaticConfigs;
use super::value::{Value, trim};
use crate::security::{KafkaPrincipal, SaslMechanism, Secret, SecurityProtocol};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// The setting that names a JAAS file, in place of Java's `java.security.auth.login.config` property.
pub const JAAS_FILE: &str = "tidemark.jaas.file";

/// The settings of Kafka's StandardAuthorizer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuthorizerSettings {
    /// `super.users`: the principals that no ACL restricts.
    pub super_users: BTreeSet<KafkaPrincipal>,
    /// `allow.everyone.if.no.acl.found`.
    pub allow_if_no_acl: bool,
}

/// The settings of delegation tokens (KIP-48).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DelegationTokenSettings {
    /// `delegation.token.secret.key`. `None` turns tokens off.
    pub secret_key: Option<Secret>,
    /// `delegation.token.max.lifetime.ms`: the time after which a token cannot be renewed.
    pub lifetime_ms_max: i64,
    /// `delegation.token.expiry.time.ms`: the time after which a token must be renewed.
    pub expiry_ms: i64,
    /// `delegation.token.expiry.check.interval.ms`: interval between removals of expired tokens.
    pub check_interval_ms: u64,
}

/// The security settings of a node. `Debug` shows no secret.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SecuritySettings {
    /// The authorizer, if `authorizer.class.name` is set.
    pub authorizer: Option<AuthorizerSettings>,
    /// The authorizer that applies while the cluster has ACLs, if `authorizer.class.name` is missing. An
    /// empty value turns ACLs off on purpose.
    pub fallback_authorizer: Option<AuthorizerSettings>,
    /// `early.start.listeners`, in capitals: the listeners that serve requests before the ACLs are loaded.
    /// Defaults to `controller.listener.names`.
    pub early_start_listeners: Vec<String>,
    /// Delegation tokens.
    pub tokens: DelegationTokenSettings,
    /// `connection.failed.authentication.delay.ms`.
    pub failed_login_delay_ms: u64,
    /// [`JAAS_FILE`].
    pub jaas_file: Option<PathBuf>,
    /// The listener whose settings apply to connections to other brokers.
    pub inter_broker_listener: String,
    /// `sasl.mechanism.inter.broker.protocol`, if this node is a broker and that listener uses SASL.
    pub inter_broker_mechanism: Option<SaslMechanism>,
    /// The listener whose settings apply to connections to controllers: the first of
    /// `controller.listener.names`, in capitals.
    pub controller_listener: String,
    /// `sasl.mechanism.controller.protocol`, if that listener uses SASL.
    pub controller_mechanism: Option<SaslMechanism>,
    protocols: BTreeMap<String, SecurityProtocol>,
    given: Secret<Overrides>,
}

impl BrokerSettings {
    /// The security settings. This parses them, so keep the result instead of calling it for each request.
    pub fn security(&self) -> SecuritySettings {
        let given = StaticConfigs(&self.given);
        let text = |name: &str| given.optional(name).map(Value::text).filter(|text| !text.is_empty());
        let capitals = |names: Value| -> Vec<String> {
            names.list().iter().map(|name| name.to_ascii_uppercase()).collect()
        };
        let controller_names = capitals(given.value("controller.listener.names"));
        let protocols = given.protocols();
        let mechanism = |listener: &str, name: &str| {
            let uses_sasl = protocols.get(listener).is_some_and(|protocol| protocol.uses_sasl());
            SaslMechanism::from_name(&given.value(name).text()).filter(|_| uses_sasl)
        };
        let users = text("super.users").unwrap_or_default();
        let own = self.given.iter().filter(|(name, _)| {
            is_security_setting(name) || FOR_ALL_LISTENERS.iter().any(|prefix| name.starts_with(prefix))
        });
        let authorizer = || AuthorizerSettings {
            super_users: super_users(&users).filter_map(KafkaPrincipal::parse).collect(),
            allow_if_no_acl: given.value("allow.everyone.if.no.acl.found").bool(),
        };
        SecuritySettings {
            authorizer: text("authorizer.class.name").map(|_| authorizer()),
            fallback_authorizer: given.optional("authorizer.class.name").is_none().then(authorizer),
            tokens: DelegationTokenSettings {
                secret_key: text("delegation.token.secret.key").map(Secret::new),
                lifetime_ms_max: given.number("delegation.token.max.lifetime.ms"),
                expiry_ms: given.number("delegation.token.expiry.time.ms"),
                check_interval_ms: given.number("delegation.token.expiry.check.interval.ms") as u64,
            },
            failed_login_delay_ms: given.number("connection.failed.authentication.delay.ms") as u64,
            jaas_file: text(JAAS_FILE).map(PathBuf::from),
            inter_broker_listener: self.inter_broker_listener.clone(),
            inter_broker_mechanism: mechanism(&self.inter_broker_listener, INTER_BROKER_MECHANISM)
                .filter(|_| self.roles.broker),
            controller_listener: controller_names[0].clone(),
            controller_mechanism: mechanism(&controller_names[0], CONTROLLER_MECHANISM),
            early_start_listeners: given.optional("early.start.listeners").map_or(controller_names, capitals),
            protocols,
            given: Secret::new(own.map(|(name, text)| (name.clone(), text.clone())).collect()),
        }
    }
}

pub(super) const INTER_BROKER_MECHANISM: &str = "sasl.mechanism.inter.broker.protocol";
pub(super) const CONTROLLER_MECHANISM: &str = "sasl.mechanism.controller.protocol";

/// The members of `super.users`. Semicolons separate them, because a certificate's name contains commas.
pub(super) fn super_users(text: &str) -> impl Iterator<Item = &str> {
    text.split(';').map(trim).filter(|user| !user.is_empty())
}

impl SecuritySettings {
    /// The security protocol of a listener, by its name in capitals. Only a controller listener can be
    /// missing from `listener.security.protocol.map`, and is then PLAINTEXT.
    pub fn protocol(&self, listener: &str) -> SecurityProtocol {
        self.protocols.get(listener).copied().unwrap_or_default()
    }

    /// The settings of a listener, by its name in capitals. They also apply to this node's connections to
    /// that listener of other nodes.
    pub fn listener(&self, name: &str) -> ListenerSecurity {
        ListenerSecurity::new(name, self.protocol(name), self.given.expose().clone())
    }
}

#[cfg(test)]
#[path = "security_test.rs"]
mod tests;
