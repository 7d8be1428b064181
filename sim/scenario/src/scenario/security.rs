//! Secured clusters, and the `[security]` table of a distribution.
//!
//! A scenario is secured if its broker configs have `MECHANISM`. The harness derives all other security
//! settings from that one, so the shrinker can remove it like any config.

use super::distribution::{PERCENT, Range};
use super::{Audit, ClientKind, Scenario, TopicSpec};
use model::security::{SaslMechanism, ScramMechanism};
use serde::Deserialize;
use sim_runtime::random::Stream;
use std::collections::BTreeMap;

/// The config with the SASL mechanism between nodes.
pub(crate) const MECHANISM: &str = "sasl.mechanism.inter.broker.protocol";
/// The config with the length of a session.
pub const SESSION_MS: &str = "connections.max.reauth.ms";
const ALLOW_IF_NO_ACL: &str = "allow.everyone.if.no.acl.found";
/// The mechanisms that every listener of a secured cluster enables.
const MECHANISMS: [&str; 3] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"];

/// The super user as which nodes log in.
pub const NODE: &str = "node";
/// The super user of the harness and of the security administrators.
pub const ADMIN: &str = "admin";
/// The user of all other workloads. Its rights come from ACLs. It is a super user if a client changes ACLs.
pub const WORKLOAD: &str = "workload";
/// The user whose ACLs the conformance models set.
pub const UNPRIVILEGED: &str = "unprivileged";
/// The start of the names of restricted users. Each has the name of its client.
pub const RESTRICTED: &str = "user";
/// Every user's PLAIN password, and the nodes' SCRAM password.
pub const STATIC_PASSWORD: &str = "static-password";

/// The names of the topics, groups and transactional IDs that restricted users access. One is a prefix of
/// another, and all types share them, so that a wrong match has an effect.
pub const RESOURCES: [&str; 3] = ["secured", "secured-b", "other"];
/// The number of partitions of each of those topics.
pub const PARTITIONS: i32 = 2;

type Configs = BTreeMap<String, String>;

/// The `[security]` table. A distribution that has it secures every scenario.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct SecurityDistribution {
    /// The percentage of seeds whose sessions last 2 to 20 s.
    short_sessions_percent: u32,
    /// The percentage of seeds with `allow.everyone.if.no.acl.found`.
    allow_if_no_acl_percent: u32,
}

impl SecurityDistribution {
    /// Samples the broker configs that the scenario does not set.
    pub(super) fn add_to(&self, scenario: &mut Scenario, stream: &mut Stream) {
        let mechanism = MECHANISMS[stream.index(MECHANISMS.len())];
        let session_ms = Range(2_000, 20_000).sample_log(stream).to_string();
        let sampled = [
            (MECHANISM, mechanism, true),
            (SESSION_MS, &session_ms, stream.chance(self.short_sessions_percent * PERCENT)),
            (ALLOW_IF_NO_ACL, "true", stream.chance(self.allow_if_no_acl_percent * PERCENT)),
        ];
        for (key, value, _) in sampled.into_iter().filter(|(.., is_set)| *is_set) {
            scenario.brokers.configs.entry(key.into()).or_insert(value.into());
        }
    }
}

/// Whether these broker configs secure the cluster.
pub fn is_secured(configs: &Configs) -> bool {
    configs.contains_key(MECHANISM)
}

/// The name of the listener for clients and other brokers.
pub fn listener_name(configs: &Configs) -> &'static str {
    if is_secured(configs) { "SASL_PLAINTEXT" } else { "PLAINTEXT" }
}

/// The mechanism between nodes, if it needs a credential from `tidemark format`.
pub fn scram_between_nodes(configs: &Configs) -> Option<ScramMechanism> {
    ScramMechanism::from_name(configs.get(MECHANISM)?)
}

/// The value of `allow.everyone.if.no.acl.found`.
pub fn allows_if_no_acl(configs: &Configs) -> bool {
    configs.get(ALLOW_IF_NO_ACL).is_some_and(|value| value == "true")
}

impl Scenario {
    /// Whether the scenario has a security administrator or a restricted user.
    pub fn audits_security(&self) -> bool {
        self.audits(Audit::SecurityAdmin) || self.audits(Audit::RestrictedUser)
    }

    pub(super) fn validate_security(&self) -> Result<(), String> {
        match self.brokers.configs.get(MECHANISM) {
            Some(name) if !MECHANISMS.contains(&name.as_str()) => {
                Err(format!("{MECHANISM} must be one of {}", MECHANISMS.join(", ")))
            }
            None if self.audits_security() => Err(format!(
                "security administrators and restricted users need a [security] table or {MECHANISM}"
            )),
            _ => Ok(()),
        }
    }

    /// The broker configs that secure every listener; none if the scenario is not secured.
    pub fn security_configs(&self) -> Configs {
        let Some(mechanism) = self.brokers.configs.get(MECHANISM) else { return Configs::new() };
        let mut super_users = format!("User:{NODE};User:{ADMIN}");
        if self.audits_security() {
            super_users += &format!(";User:{WORKLOAD}");
        }
        let mut configs: Configs = [
            ("listener.security.protocol.map", "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT"),
            ("inter.broker.listener.name", "SASL_PLAINTEXT"),
            ("sasl.enabled.mechanisms", &MECHANISMS.join(",")),
            ("sasl.mechanism.controller.protocol", mechanism),
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("super.users", &super_users),
            ("delegation.token.secret.key", "token-key"),
            ("delegation.token.expiry.check.interval.ms", "15000"),
        ]
        .map(|(key, value)| (key.to_string(), value.to_string()))
        .into();
        for listener in ["sasl_plaintext", "controller"] {
            for mechanism in MECHANISMS {
                let key = format!("listener.name.{listener}.{}.sasl.jaas.config", mechanism.to_lowercase());
                configs.insert(key, self.jaas_config(mechanism));
            }
        }
        configs
    }

    /// A node's own login, and for PLAIN also the users that it accepts.
    fn jaas_config(&self, mechanism: &str) -> String {
        let login = format!(r#"required username="{NODE}" password="{STATIC_PASSWORD}""#);
        if mechanism != SaslMechanism::Plain.name() {
            return format!("org.apache.kafka.common.security.scram.ScramLoginModule {login};");
        }
        let restricted = self.clients.iter().filter_map(|client| {
            matches!(client.kind, ClientKind::Auditor { audit: Audit::RestrictedUser, .. })
                .then_some(client.name.as_str())
        });
        let users = [NODE, ADMIN, WORKLOAD, UNPRIVILEGED].into_iter().chain(restricted);
        let users: Vec<String> = users.map(|user| format!(r#"user_{user}="{STATIC_PASSWORD}""#)).collect();
        format!("org.apache.kafka.common.security.plain.PlainLoginModule {login} {};", users.join(" "))
    }

    /// The topics of the restricted users.
    pub fn secured_topics(&self) -> Vec<TopicSpec> {
        let replicas = self.broker_ids().len().min(3) as i16;
        let configs = [
            ("min.insync.replicas", replicas.min(2).to_string()),
            ("unclean.leader.election.enable", "false".into()),
            ("retention.ms", "-1".into()),
        ];
        let configs: Configs = configs.map(|(key, value)| (key.to_string(), value)).into();
        let topic = |name| TopicSpec {
            replicas,
            configs: configs.clone(),
            ..TopicSpec::plain(name, PARTITIONS, true)
        };
        RESOURCES.into_iter().filter(|_| self.audits_security()).map(topic).collect()
    }
}

#[cfg(test)]
#[path = "security_test.rs"]
mod tests;
