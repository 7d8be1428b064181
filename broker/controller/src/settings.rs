//! The broker settings that the controller's decisions depend on.

use model::BrokerId;
use model::config::{BrokerSettings, Overrides, shown};
use model::time::Duration;
use std::sync::Arc;

/// The parts of the node's configuration that the controller uses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// This node's `node.id`.
    pub node: BrokerId,
    /// `num.partitions`.
    pub num_partitions: u32,
    /// `default.replication.factor`, if it is set.
    pub default_replication_factor: Option<i16>,
    /// The static configs (`BrokerSettings::given`) without passwords, which dynamic configs override.
    pub fixed: Overrides,
    /// `broker.session.timeout.ms`.
    pub session_timeout: Duration,
    /// `delete.topic.enable`.
    pub delete_topics: bool,
    /// `leader.imbalance.check.interval.seconds`; none where `auto.leader.rebalance.enable` is off.
    pub leader_balance: Option<Duration>,
}

impl Settings {
    /// Extracts the controller's settings from the node's settings.
    pub fn of(settings: &BrokerSettings) -> Settings {
        let is_public = |(name, text): &(&Arc<str>, &Arc<str>)| shown(name, text) == &***text;
        Settings {
            node: settings.node_id,
            num_partitions: settings.num_partitions,
            default_replication_factor: settings
                .given
                .contains_key("default.replication.factor")
                .then_some(settings.default_replication_factor as i16),
            fixed: settings
                .given
                .iter()
                .filter(is_public)
                .map(|(name, text)| (name.clone(), text.clone()))
                .collect(),
            session_timeout: Duration::from_millis(settings.session_timeout_ms),
            delete_topics: settings.delete_topics,
            leader_balance: settings.leader_balance_seconds.map(Duration::from_secs),
        }
    }
}
