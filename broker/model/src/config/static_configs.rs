//! Typed access to the configs that a node's file and command line set.

use super::broker::Roles;
use super::entry::{Scope, row};
use super::layers::Overrides;
use super::listener::{self, Endpoint, Listener};
use super::subsystems::GroupSettings;
use super::value::{ConfigError, Value};
use crate::BrokerId;
use crate::security::SecurityProtocol;
use std::collections::BTreeMap;

/// The configs that were set, each already validated.
pub(super) struct StaticConfigs<'a>(pub(super) &'a Overrides);

impl StaticConfigs<'_> {
    pub(super) fn optional(&self, name: &str) -> Option<Value> {
        let text = self.0.get(name)?;
        Some(row(Scope::Broker, name).parse(text).expect("validated in from_map"))
    }

    pub(super) fn value(&self, name: &str) -> Value {
        self.optional(name).unwrap_or_else(|| row(Scope::Broker, name).default_value())
    }

    pub(super) fn number(&self, name: &str) -> i64 {
        self.value(name).number()
    }

    /// None when negative.
    pub(super) fn limit(&self, name: &str) -> Option<u64> {
        u64::try_from(self.number(name)).ok()
    }

    /// The total length of the windows, excluding the current one.
    pub(super) fn window_seconds(&self, count: &str, each: &str) -> u64 {
        (self.number(count) - 1).max(1).unsigned_abs() * self.number(each).unsigned_abs()
    }

    pub(super) fn node_id(&self) -> Result<BrokerId, ConfigError> {
        let old = self.number("broker.id");
        let new = self.optional("node.id").map(Value::number);
        match (new, u32::try_from(old)) {
            (Some(new), Ok(_)) if new != old => Err(ConfigError::Conflict(format!(
                "You must set node.id to the same value as broker.id: they are {new} and {old}"
            ))),
            (None, Ok(_)) => Ok(BrokerId(old as i32)),
            (_, _) => Ok(BrokerId(self.number("node.id") as i32)),
        }
    }

    pub(super) fn roles(&self) -> Roles {
        let roles = self.value("process.roles").list();
        let has = |role: &str| roles.iter().any(|given| given == role);
        Roles { broker: has("broker"), controller: has("controller") }
    }

    pub(super) fn replication_factor(&self) -> Result<u16, ConfigError> {
        let name = "default.replication.factor";
        let number = self.number(name);
        let factor = i16::try_from(number).ok().filter(|factor| *factor > 0);
        factor.map(|factor| factor as u16).ok_or_else(|| {
            ConfigError::invalid(name, number, "Value must be at least 1 and no more than 32767")
        })
    }

    pub(super) fn groups(&self) -> GroupSettings {
        let factor = self.optional("offsets.topic.replication.factor").map(|factor| factor.number() as u16);
        GroupSettings {
            initial_delay_ms: self.number("group.initial.rebalance.delay.ms") as u64,
            session_timeout_ms_min: self.number("group.min.session.timeout.ms") as i32,
            session_timeout_ms_max: self.number("group.max.session.timeout.ms") as i32,
            members_max: self.number("group.max.size") as u32,
            metadata_bytes_max: self.limit("offset.metadata.max.bytes").unwrap_or(0) as u32,
            commit_timeout_ms: self.number("offsets.commit.timeout.ms") as u64,
            retention_minutes: self.number("offsets.retention.minutes") as u64,
            retention_check_ms: self.number("offsets.retention.check.interval.ms") as u64,
            topic_compression: self.number("offsets.topic.compression.codec") as u8,
            topic_partitions: self.number("offsets.topic.num.partitions") as u32,
            topic_replication_factor: factor,
            topic_segment_bytes: self.number("offsets.topic.segment.bytes") as u32,
        }
    }

    /// The members of `listener.security.protocol.map`, in capitals. The last one for a name counts.
    fn protocol_names(&self) -> BTreeMap<String, String> {
        let name = "listener.security.protocol.map";
        let map = self.value(name).text().to_ascii_uppercase();
        let pairs = map.split(',').filter_map(|pair| pair.split_once(':'));
        let mut names: BTreeMap<_, _> =
            pairs.map(|(name, protocol)| (name.trim().to_owned(), protocol.trim().to_owned())).collect();
        // As in Kafka, the default map makes the controllers' listeners plaintext. So does any map that omits
        // CONTROLLER.
        let controllers = self.value("controller.listener.names").list();
        let unmapped = controllers.iter().filter(|_| !self.0.contains_key(name)).map(String::as_str);
        for listener in unmapped.chain(["CONTROLLER"]) {
            names.entry(listener.to_ascii_uppercase()).or_insert_with(|| "PLAINTEXT".to_owned());
        }
        names
    }

    /// The security protocol of each listener name.
    pub(super) fn protocols(&self) -> BTreeMap<String, SecurityProtocol> {
        let names = self.protocol_names().into_iter();
        names.filter_map(|(name, protocol)| Some((name, SecurityProtocol::from_name(&protocol)?))).collect()
    }

    /// An error for each listener without a valid security protocol, or for a list that does not parse.
    pub(super) fn listener_errors(&self) -> Vec<ConfigError> {
        let (brokers, controllers) = match self.split_listeners() {
            Ok(listeners) => listeners,
            Err(error) => return vec![error],
        };
        let protocols = self.protocol_names();
        let mut names: Vec<String> = brokers.into_iter().chain(controllers).map(|it| it.name).collect();
        // A broker connects to the controllers' listener although it does not have one.
        let remote = self.value("controller.listener.names").list()[0].to_ascii_uppercase();
        if protocols.contains_key(&remote) && !names.contains(&remote) {
            names.push(remote);
        }
        let message = |name: &String| match protocols.get(name) {
            Some(protocol) if SecurityProtocol::from_name(protocol).is_some() => None,
            Some(protocol) => Some(format!(
                "Listener {name} has the security protocol {protocol}: expected PLAINTEXT, SSL, \
                 SASL_PLAINTEXT or SASL_SSL"
            )),
            None => Some(format!(
                "No security protocol defined for listener {name}: add it to listener.security.protocol.map"
            )),
        };
        names.iter().filter_map(message).map(ConfigError::Conflict).collect()
    }

    /// The name of the inter-broker listener among the broker's `listeners`. Without
    /// `inter.broker.listener.name`, it is the listener named after `security.inter.broker.protocol`, as in
    /// Kafka, or else the first one with that protocol.
    pub(super) fn inter_broker_listener(&self, listeners: &[Listener]) -> Result<String, ConfigError> {
        let config = "security.inter.broker.protocol";
        let text = self.optional(config).map(Value::text).filter(|text| !text.is_empty());
        let invalid =
            |text| ConfigError::invalid(config, text, "Expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
        let wanted =
            text.map(|text| SecurityProtocol::from_name(&text).ok_or_else(|| invalid(text))).transpose()?;
        let protocols = self.protocols();
        let names = || listeners.iter().map(|listener| listener.name.clone());
        let name = (self.optional("inter.broker.listener.name").map(|name| name.text().to_ascii_uppercase()))
            .or_else(|| names().find(|name| name == wanted.unwrap_or_default().name()))
            .or_else(|| names().find(|name| protocols.get(name) == wanted.as_ref()))
            .or_else(|| names().next())
            .unwrap_or_default();
        match (wanted, protocols.get(&name)) {
            (Some(wanted), Some(used)) if wanted != *used && self.roles().broker => {
                Err(ConfigError::Conflict(format!(
                    "{config} is {wanted}, but the inter-broker listener {name} uses {used}"
                )))
            }
            _ => Ok(name),
        }
    }

    /// Returns the broker listeners and the controller listeners.
    pub(super) fn split_listeners(&self) -> Result<(Vec<Listener>, Vec<Listener>), ConfigError> {
        let all = listener::listeners("listeners", &self.value("listeners").list())?;
        let controllers = self.value("controller.listener.names").list();
        let controller =
            |listener: &Listener| controllers.iter().any(|c| c.eq_ignore_ascii_case(&listener.name));
        let (mut for_controllers, for_clients): (Vec<_>, _) = all.into_iter().partition(controller);
        for_controllers.sort_by_key(|it| controllers.iter().position(|c| c.eq_ignore_ascii_case(&it.name)));
        Ok((for_clients, for_controllers))
    }

    pub(super) fn advertised(&self) -> Result<Vec<Listener>, ConfigError> {
        let name = "advertised.listeners";
        let Some(members) = self.optional(name) else {
            return Ok(Vec::new());
        };
        let advertised = listener::listeners(name, &members.list())?;
        if let Some(listener) = advertised.iter().find(|listener| listener.endpoint.is_wildcard()) {
            let reason = "Expected an address that clients can connect to, not a wildcard address";
            return Err(ConfigError::invalid(name, listener, reason));
        }
        Ok(advertised)
    }

    pub(super) fn bootstrap_servers(&self) -> Result<Vec<Endpoint>, ConfigError> {
        let name = "controller.quorum.bootstrap.servers";
        let endpoint = |member: &String| {
            Endpoint::parse_remote(member)
                .ok_or_else(|| ConfigError::invalid(name, member, "Expected {host}:{port}"))
        };
        self.value(name).list().iter().map(endpoint).collect()
    }
}
