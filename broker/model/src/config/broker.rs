//! A node's typed settings, parsed from its properties file and command line.

use super::connections::ConnectionLimits;
use super::entry::{Effect, Entry, Lookup, Scope, lookup};
use super::http::HttpSettings;
use super::layers::{Layers, Overrides};
use super::listener::{self, Endpoint, Listener, Voter};
use super::notice::Notice;
use super::notice::has_default_if_invalid;
use super::security_checks::Features;
use super::security_names::{broker_entry, is_security_setting, shown};
use super::share::ShareSettings;
use super::static_configs::StaticConfigs;
use super::subsystems::{
    GroupSettings, ProducerSettings, QuorumSettings, ReplicationSettings, SnapshotSettings,
};
use super::topic::TopicConfig;
use super::transactions::TransactionSettings;
use super::unsupported::{Condition, check_class, check_value};
use super::value::{ConfigError, Value, trim};
use crate::{BrokerId, ClusterId};
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;

/// The roles of a node (`process.roles`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Roles {
    /// The node stores partitions and serves clients.
    pub broker: bool,
    /// The node votes in the metadata quorum.
    pub controller: bool,
}

/// The settings of a node. Times are milliseconds, sizes are bytes; each field names its config.
#[derive(Clone, PartialEq)]
pub struct BrokerSettings {
    /// `node.id`, or `broker.id` where only that is set.
    pub node_id: BrokerId,
    /// `process.roles`.
    pub roles: Roles,
    /// `tidemark.cluster.id`: the cluster id for formatting a new directory. `None` generates a random one.
    pub cluster_id: Option<ClusterId>,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// `listeners` that clients and brokers use, in the order given.
    pub listeners: Vec<Listener>,
    /// `listeners` that are named in `controller.listener.names`. Empty in a single-node cluster that accepts
    /// no other nodes.
    pub controller_listeners: Vec<Listener>,
    /// `advertised.listeners`. If empty, the bound addresses are advertised.
    pub advertised_listeners: Vec<Listener>,
    /// `inter.broker.listener.name`. Defaults to the listener for `security.inter.broker.protocol`, or else
    /// the first listener.
    pub inter_broker_listener: String,
    /// `controller.quorum.voters`. Empty if this node is the only voter.
    pub quorum_voters: Vec<Voter>,
    /// `controller.quorum.bootstrap.servers`.
    pub quorum_bootstrap_servers: Vec<Endpoint>,
    /// `log.dirs`, or `log.dir`.
    pub log_dirs: Vec<PathBuf>,
    /// `metadata.log.dir`, or the first of `log_dirs`.
    pub metadata_log_dir: PathBuf,
    /// `metadata.log.segment.bytes`
    pub metadata_segment_bytes: u32,
    /// `metadata.log.segment.ms`. `None` disables time-based rolling.
    pub metadata_segment_ms: Option<u64>,
    /// `num.partitions`.
    pub num_partitions: u32,
    /// `default.replication.factor`.
    pub default_replication_factor: u16,
    /// `auto.create.topics.enable`.
    pub auto_create_topics: bool,
    /// `socket.request.max.bytes`: a larger request closes its connection.
    pub request_bytes_max: u32,
    /// `queued.max.request.bytes`: limit on the bytes of in-flight requests over all connections. `None` lets
    /// the broker choose.
    pub requests_bytes_max: Option<u64>,
    /// The period over which unused client quota accumulates: (`quota.window.num` - 1) times
    /// `quota.window.size.seconds`.
    pub quota_window_seconds: u64,
    /// The period over which unused replication quota accumulates: (`replication.quota.window.num` - 1) times
    /// `replication.quota.window.size.seconds`.
    pub throttle_window_seconds: u64,
    /// The period over which unused controller mutation quota accumulates: `controller.quota.window.num`
    /// times `controller.quota.window.size.seconds`.
    pub mutation_window_seconds: u64,
    /// `connections.max.idle.ms`. `None` never closes idle connections.
    pub connections_idle_ms_max: Option<u64>,
    /// `max.connections`.
    pub connections_max: u32,
    /// `fetch.max.bytes`: size limit of a Fetch response, regardless of the limit in the request.
    pub fetch_bytes_max: u32,
    /// `max.incremental.fetch.session.cache.slots`: maximum number of consumer fetch sessions.
    pub fetch_sessions_max: u32,
    /// `leader.imbalance.check.interval.seconds`: interval between preferred leader elections. `None` if
    /// `auto.leader.rebalance.enable` is false.
    pub leader_balance_seconds: Option<u64>,
    /// `delete.topic.enable`.
    pub delete_topics: bool,
    /// `broker.session.timeout.ms`: time without a heartbeat after which the controller fences a broker.
    pub session_timeout_ms: u64,
    /// `broker.heartbeat.interval.ms`: interval between a broker's heartbeats to the controller.
    pub heartbeat_interval_ms: u64,
    /// Metadata quorum timeouts and fetch sizes.
    pub quorum: QuorumSettings,
    /// Partition replication settings.
    pub replication: ReplicationSettings,
    /// Metadata snapshot triggers and retention.
    pub snapshots: SnapshotSettings,
    /// Expiration of idempotent producer state.
    pub producers: ProducerSettings,
    /// Consumer groups.
    pub groups: GroupSettings,
    /// Transactions.
    pub transactions: TransactionSettings,
    /// The share coordinator and share sessions.
    pub share: ShareSettings,
    /// `log.retention.check.interval.ms`: interval between checks for expired segments.
    pub retention_check_ms: u64,
    /// `tidemark.shards`: number of tasks that own partitions. 0 means one per core.
    pub shards: u32,
    /// `tidemark.tail.cache.bytes`: the budget of recently appended bytes kept for consumers.
    pub tail_cache_bytes: u64,
    /// `tidemark.recovery.point.bytes`: bytes that a shard fsyncs before it checkpoints its recovery points
    /// early.
    pub recovery_point_bytes: u64,
    /// `tidemark.journal.bytes`: the maximum size of the write-ahead journal; 0 turns it off.
    pub journal_bytes: u64,
    /// `tidemark.response.memory.bytes`: memory for responses that clients have not read yet.
    pub response_memory_bytes: u64,
    /// `tidemark.group.metadata.max.bytes`: member metadata and assignments of all groups together.
    pub group_metadata_bytes_max: u64,
    /// All known configs that were set, by name. This is the `Static` layer for topic configs. It includes
    /// passwords, so print a value only through [`shown`].
    pub given: Overrides,
}

/// Shows the configs that were set, without passwords. The other fields follow from them.
impl fmt::Debug for BrokerSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let given: BTreeMap<_, _> = self.given.iter().map(|(name, text)| (name, shown(name, text))).collect();
        f.debug_struct("BrokerSettings")
            .field("node_id", &self.node_id)
            .field("roles", &self.roles)
            .field("listeners", &self.listeners)
            .field("given", &given)
            .finish_non_exhaustive()
    }
}

impl BrokerSettings {
    /// Parses settings from key-value pairs. Later pairs override earlier ones, so pass the command line
    /// after the file. Fails on invalid values, on conflicts, and on settings that require Kerberos, a Java
    /// class or another protection that Tidemark lacks. The error names every rejected setting.
    pub fn from_pairs<K, V>(
        pairs: impl IntoIterator<Item = (K, V)>,
    ) -> Result<(BrokerSettings, Vec<Notice>), ConfigError>
    where
        K: Into<String>,
        V: Into<String>,
    {
        let pairs = pairs.into_iter().map(|(k, v)| (k.into(), v.into())).collect();
        BrokerSettings::from_map(pairs).map_err(|mut errors| match errors.len() {
            1 => errors.remove(0),
            _ => ConfigError::Conflict(errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")),
        })
    }

    /// Like [`BrokerSettings::from_pairs`], but returns a separate error for each problem.
    pub fn from_map(
        pairs: BTreeMap<String, String>,
    ) -> Result<(BrokerSettings, Vec<Notice>), Vec<ConfigError>> {
        let mut given = Overrides::new();
        let (mut notices, mut errors) = (Vec::new(), Vec::new());
        let (mut security_settings, mut security_errors) = (Vec::new(), Vec::new());
        let mut refused = Vec::new();
        for (name, text) in &pairs {
            let class = check_class(name, text);
            let names_class = class.is_some();
            refused.extend(class.and_then(Result::err).map(|error| (Condition::Always, error)));
            refused.extend(check_value(name, text));
            let mut keep = || given.insert(Arc::from(name.as_str()), Arc::from(text.as_str()));
            match broker_entry(name) {
                Some(entry) if is_security_setting(name) && !has_default_if_invalid(entry.name) => {
                    security_settings.push(name);
                    match entry.parse(text) {
                        Ok(_) => drop(keep()),
                        Err(_) if trim(text).is_empty() => {}
                        Err(error) => security_errors.push((name, with_name(error, entry, name))),
                    }
                }
                Some(entry) => match entry.parse(text) {
                    Ok(_) => {
                        if entry.effect == Effect::AcceptedWithoutEffect {
                            notices.push(Notice::WithoutEffect(name.clone()));
                        }
                        keep();
                    }
                    Err(_) if has_default_if_invalid(entry.name) => {
                        notices.push(Notice::KafkaOnly(name.clone()));
                    }
                    Err(error) => errors.push(error),
                },
                None if names_class => {}
                None if is_security_setting(name)
                    || matches!(lookup(Scope::Broker, name), Lookup::KafkaOnly) =>
                {
                    notices.push(Notice::KafkaOnly(name.clone()));
                }
                None => notices.push(Notice::for_unknown_name(name.clone())),
            }
        }
        // If only one of the two is set, copy it to the other.
        for (name, other) in [("node.id", "broker.id"), ("broker.id", "node.id")] {
            let id = given.get(other).filter(|id| !id.starts_with('-') && !given.contains_key(name));
            if let Some(id) = id.cloned() {
                given.insert(Arc::from(name), id);
            }
        }
        let given = StaticConfigs(&given);
        errors.extend(given.listener_errors());
        let refusals = |features: Option<&Features<'_>>| -> Vec<ConfigError> {
            let holds = |condition| features.map_or(condition == Condition::Always, |it| it.meet(condition));
            refused
                .iter()
                .filter(|(condition, _)| holds(*condition))
                .map(|(_, error)| error.clone())
                .collect()
        };
        if !errors.is_empty() {
            return Err([refusals(None), errors].concat());
        }
        let read =
            BrokerSettings::read(&given).and_then(|settings| HttpSettings::read(&given).map(|_| settings));
        let settings = read.map_err(|error| [refusals(None), vec![error]].concat())?;
        let features = Features::of(&settings);
        let mut errors = refusals(Some(&features));
        security_errors.retain(|(name, _)| features.any() || features.reads(name));
        errors.extend(security_errors.into_iter().map(|(_, error)| error));
        if features.any() {
            errors.extend(features.errors());
        }
        if !errors.is_empty() {
            return Err(errors);
        }
        let unused = security_settings.into_iter().filter(|name| !features.reads(name));
        notices.extend(unused.cloned().map(Notice::WithoutEffect));
        Ok((settings, notices))
    }

    /// `log.initial.task.delay.ms`: the time from startup to the first retention check. The default is
    /// limited to the interval between checks.
    pub fn first_retention_check_ms(&self) -> u64 {
        let name = "log.initial.task.delay.ms";
        let delay = StaticConfigs(&self.given).number(name) as u64;
        if self.given.contains_key(name) { delay } else { delay.min(self.retention_check_ms) }
    }

    /// `tidemark.disk.reserve.bytes`, or `None` if the size of the disk decides.
    pub fn disk_reserve_bytes(&self) -> Option<u64> {
        StaticConfigs(&self.given).number("tidemark.disk.reserve.bytes").try_into().ok()
    }

    /// `tidemark.set.aside.bytes`, or `None` if the size of the disk decides.
    pub fn set_aside_bytes(&self) -> Option<u64> {
        StaticConfigs(&self.given).number("tidemark.set.aside.bytes").try_into().ok()
    }

    fn read(given: &StaticConfigs<'_>) -> Result<BrokerSettings, ConfigError> {
        let (listeners, controller_listeners) = given.split_listeners()?;
        let log_dirs = given.optional("log.dirs").unwrap_or_else(|| given.value("log.dir")).list();
        let log_dirs: Vec<PathBuf> = log_dirs.into_iter().map(PathBuf::from).collect();
        let metadata_log_dir = given.optional("metadata.log.dir").map(|dir| PathBuf::from(dir.text()));
        let settings = BrokerSettings {
            node_id: given.node_id()?,
            roles: given.roles(),
            cluster_id: given.optional("tidemark.cluster.id").map(|id| ClusterId(Arc::from(id.text()))),
            rack: given.optional("broker.rack").map(Value::text),
            inter_broker_listener: given.inter_broker_listener(&listeners)?,
            listeners,
            controller_listeners,
            advertised_listeners: given.advertised()?,
            quorum_voters: listener::voters(&given.value("controller.quorum.voters").list())?,
            quorum_bootstrap_servers: given.bootstrap_servers()?,
            metadata_log_dir: metadata_log_dir.unwrap_or_else(|| log_dirs[0].clone()),
            metadata_segment_bytes: given.number("metadata.log.segment.bytes") as u32,
            metadata_segment_ms: given.limit("metadata.log.segment.ms"),
            log_dirs,
            num_partitions: given.number("num.partitions") as u32,
            default_replication_factor: given.replication_factor()?,
            auto_create_topics: given.value("auto.create.topics.enable").bool(),
            request_bytes_max: given.number("socket.request.max.bytes") as u32,
            quota_window_seconds: given.window_seconds("quota.window.num", "quota.window.size.seconds"),
            throttle_window_seconds: given
                .window_seconds("replication.quota.window.num", "replication.quota.window.size.seconds"),
            // Kafka counts all windows here, because this quota is a token bucket and not a sampled rate.
            mutation_window_seconds: given.number("controller.quota.window.num").unsigned_abs()
                * given.number("controller.quota.window.size.seconds").unsigned_abs(),
            requests_bytes_max: given.limit("queued.max.request.bytes").filter(|max| *max > 0),
            connections_idle_ms_max: given.limit("connections.max.idle.ms"),
            connections_max: given.number("max.connections") as u32,
            fetch_bytes_max: given.number("fetch.max.bytes") as u32,
            fetch_sessions_max: given.number("max.incremental.fetch.session.cache.slots") as u32,
            leader_balance_seconds: given
                .limit("leader.imbalance.check.interval.seconds")
                .filter(|_| given.value("auto.leader.rebalance.enable").bool()),
            delete_topics: given.value("delete.topic.enable").bool(),
            session_timeout_ms: given.limit("broker.session.timeout.ms").unwrap_or(0),
            heartbeat_interval_ms: given.number("broker.heartbeat.interval.ms") as u64,
            quorum: QuorumSettings {
                election_timeout_ms: given.number("controller.quorum.election.timeout.ms") as u64,
                fetch_timeout_ms: given.number("controller.quorum.fetch.timeout.ms") as u64,
                election_backoff_ms_max: given.number("controller.quorum.election.backoff.max.ms") as u64,
                request_timeout_ms: given.number("controller.quorum.request.timeout.ms") as u64,
                retry_backoff_ms: given.number("controller.quorum.retry.backoff.ms") as u64,
                fetch_bytes_max: given.number("controller.quorum.fetch.max.bytes") as u32,
                fetch_snapshot_bytes_max: given.number("controller.quorum.fetch.snapshot.max.bytes") as u32,
            },
            replication: ReplicationSettings {
                lag_ms_max: given.number("replica.lag.time.max.ms") as u64,
                fetch_wait_ms: given.number("replica.fetch.wait.max.ms") as u32,
                fetch_bytes_min: given.number("replica.fetch.min.bytes") as u32,
                fetch_bytes_max: given.number("replica.fetch.max.bytes") as u32,
                fetch_response_bytes_max: given.number("replica.fetch.response.max.bytes") as u32,
                high_watermark_every_ms: given.number("replica.high.watermark.checkpoint.interval.ms") as u64,
                by_rack: given
                    .optional("replica.selector.class")
                    .is_some_and(|class| class.text() == super::broker_table::RACK_SELECTOR),
            },
            snapshots: SnapshotSettings {
                log_bytes_max: given.number("metadata.log.max.record.bytes.between.snapshots") as u64,
                interval_ms: given
                    .limit("metadata.log.max.snapshot.interval.ms")
                    .filter(|interval| *interval > 0),
                retention_bytes: given.limit("metadata.max.retention.bytes"),
                retention_ms: given.limit("metadata.max.retention.ms"),
            },
            producers: ProducerSettings {
                expiration_ms: given.number("producer.id.expiration.ms") as u64,
                check_interval_ms: given.number("producer.id.expiration.check.interval.ms") as u64,
            },
            groups: given.groups(),
            transactions: TransactionSettings::read(given),
            share: ShareSettings::read(given),
            retention_check_ms: given.number("log.retention.check.interval.ms") as u64,
            shards: given.number("tidemark.shards") as u32,
            tail_cache_bytes: given.number("tidemark.tail.cache.bytes") as u64,
            response_memory_bytes: given.number("tidemark.response.memory.bytes") as u64,
            group_metadata_bytes_max: given.number("tidemark.group.metadata.max.bytes") as u64,
            recovery_point_bytes: given.number("tidemark.recovery.point.bytes") as u64,
            journal_bytes: given.number("tidemark.journal.bytes") as u64,
            given: given.0.clone(),
        };
        settings.check()?;
        Ok(settings)
    }

    /// Rejects settings that are valid individually but conflict with each other.
    fn check(&self) -> Result<(), ConfigError> {
        let none = Overrides::new();
        let topics = TopicConfig::resolve(&Layers::fixed(&self.given, &none))?.consistent()?;
        ConnectionLimits::of(&Layers::fixed(&self.given, &none)).check()?;
        let conflict = |message: String| Err(ConfigError::Conflict(message));
        // The balancer's internal configs are its state, which must be the same on each controller.
        let is_state = |name: &&Arc<str>| {
            name.starts_with("tidemark.balancer.") && super::broker_entry(name).is_some_and(|it| it.internal)
        };
        if let Some(name) = self.given.keys().find(is_state) {
            return conflict(format!("{name} can only be set as a dynamic default of all brokers"));
        }
        if topics.retention_ms == Some(0) {
            let message = "log.retention.ms must be unlimited (-1) or, equal or greater than 1";
            return conflict(message.to_owned());
        }
        if self.roles.broker && self.listeners.is_empty() {
            return conflict(
                "listeners must name a listener that is not in controller.listener.names".to_owned(),
            );
        }
        let named = |name: &str| self.listeners.iter().any(|listener| listener.name == name);
        if self.roles.broker && !named(&self.inter_broker_listener) {
            let name = &self.inter_broker_listener;
            return conflict(format!("inter.broker.listener.name {name} must be one of the listeners"));
        }
        if let Some(cordoned) = self.given.get(Self::CORDONED_LOG_DIRS).filter(|_| self.roles.broker) {
            Self::check_cordoned(cordoned, &self.log_dirs)?;
        }
        let voter = self.quorum_voters.iter().any(|voter| voter.id == self.node_id);
        if !self.quorum_voters.is_empty() && self.roles.controller != voter {
            let id = self.node_id;
            let verb = if voter { "must not" } else { "must" };
            return conflict(format!(
                "controller.quorum.voters {verb} contain node.id {id}: process.roles says it is {}a controller",
                if voter { "not " } else { "" }
            ));
        }
        Ok(())
    }
}

/// An error about `entry` with the name as it was given, which may have a listener's prefix.
fn with_name(error: ConfigError, entry: &Entry, name: &str) -> ConfigError {
    match error {
        ConfigError::Invalid { value, reason, .. } => ConfigError::invalid(name, value, reason),
        other => ConfigError::Conflict(other.to_string().replace(entry.name, name)),
    }
}

#[cfg(test)]
#[path = "broker_test.rs"]
mod tests;
