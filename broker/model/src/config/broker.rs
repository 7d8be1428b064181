//! A node's typed settings, parsed from its properties file and command line.

use super::connections::ConnectionLimits;
use super::entry::{Effect, Lookup, Scope, lookup, row};
use super::layers::{Layers, Overrides};
use super::listener::{self, Endpoint, Listener, Voter};
use super::notice::Notice;
use super::security;
use super::topic::TopicConfig;
use super::transactions::{DEFAULT_IF_INVALID, TransactionSettings};
use super::value::{ConfigError, Value};
use crate::{BrokerId, ClusterId};
use std::collections::BTreeMap;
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

/// Timeouts and fetch sizes of the metadata quorum (KIP-595).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuorumSettings {
    /// `controller.quorum.election.timeout.ms`: time without a leader after which a voter starts an election.
    pub election_timeout_ms: u64,
    /// `controller.quorum.fetch.timeout.ms`: time without a successful fetch after which a voter starts an
    /// election.
    pub fetch_timeout_ms: u64,
    /// `controller.quorum.election.backoff.max.ms`: maximum backoff after a lost election.
    pub election_backoff_ms_max: u64,
    /// `controller.quorum.request.timeout.ms`: timeout of a quorum request.
    pub request_timeout_ms: u64,
    /// `controller.quorum.retry.backoff.ms`: backoff before a failed request is retried.
    pub retry_backoff_ms: u64,
    /// `controller.quorum.fetch.max.bytes`: size limit of one fetch. The first batch may exceed it.
    pub fetch_bytes_max: u32,
    /// `controller.quorum.fetch.snapshot.max.bytes`: size limit of one FetchSnapshot response.
    pub fetch_snapshot_bytes_max: u32,
}

/// Settings for metadata snapshots (KIP-630).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotSettings {
    /// `metadata.log.max.record.bytes.between.snapshots`: log growth that triggers a snapshot.
    pub log_bytes_max: u64,
    /// `metadata.log.max.snapshot.interval.ms`: maximum time from a change to a snapshot. `None` disables it.
    pub interval_ms: Option<u64>,
    /// `metadata.max.retention.bytes`: limit on the log and snapshots together, if any. The latest snapshot
    /// is always kept.
    pub retention_bytes: Option<u64>,
    /// `metadata.max.retention.ms`: maximum snapshot age, if any. The latest snapshot is always kept.
    pub retention_ms: Option<u64>,
}

/// Settings for follower fetches and ISR membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicationSettings {
    /// `replica.lag.time.max.ms`: a follower that lags for longer is removed from the ISR.
    pub lag_ms_max: u64,
    /// `replica.fetch.wait.max.ms`: how long a follower's fetch waits for records.
    pub fetch_wait_ms: u32,
    /// `replica.fetch.min.bytes`: the amount of data that a follower's fetch waits for.
    pub fetch_bytes_min: u32,
    /// `replica.fetch.max.bytes`: fetch size limit per partition. The first batch may exceed it.
    pub fetch_bytes_max: u32,
    /// `replica.fetch.response.max.bytes`: size limit of a whole response. The first batch may exceed it.
    pub fetch_response_bytes_max: u32,
    /// `replica.high.watermark.checkpoint.interval.ms`: interval between high watermark checkpoints.
    pub high_watermark_every_ms: u64,
    /// Whether `replica.selector.class` is RackAwareReplicaSelector, which redirects consumers to a replica
    /// in their rack (KIP-392).
    pub by_rack: bool,
}

/// Expiration of idempotent producer state (KIP-98).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerSettings {
    /// `producer.id.expiration.ms`: a partition expires a producer whose last batch is this old.
    pub expiration_ms: u64,
    /// `producer.id.expiration.check.interval.ms`: interval between checks for expired producers.
    pub check_interval_ms: u64,
}

/// Settings for consumer groups and committed offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupSettings {
    /// `group.initial.rebalance.delay.ms`: time that a new group waits for more members.
    pub initial_delay_ms: u64,
    /// `group.min.session.timeout.ms`.
    pub session_timeout_ms_min: i32,
    /// `group.max.session.timeout.ms`.
    pub session_timeout_ms_max: i32,
    /// `group.max.size`: maximum number of members in a group.
    pub members_max: u32,
    /// `offset.metadata.max.bytes`: maximum size of the metadata stored with a committed offset.
    pub metadata_bytes_max: u32,
    /// `offsets.commit.timeout.ms`: maximum time that an offset commit waits for replication.
    pub commit_timeout_ms: u64,
    /// `offsets.retention.minutes`: retention time of unused committed offsets.
    pub retention_minutes: u64,
    /// `offsets.retention.check.interval.ms`: interval between checks for expired offsets.
    pub retention_check_ms: u64,
    /// `offsets.topic.compression.codec`: the codec id used in batch attributes, 0 to 4.
    pub topic_compression: u8,
    /// `offsets.topic.num.partitions`.
    pub topic_partitions: u32,
    /// `offsets.topic.replication.factor`. If unset, the factor is 3 or the number of brokers, whichever is
    /// smaller.
    pub topic_replication_factor: Option<u16>,
    /// `offsets.topic.segment.bytes`.
    pub topic_segment_bytes: u32,
}

/// The settings of a node. Times are milliseconds, sizes are bytes; each field names its config.
#[derive(Clone, Debug, PartialEq)]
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
    /// `inter.broker.listener.name`. Defaults to the listener named PLAINTEXT, or else the first listener.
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
    /// All known configs that were set, by name. This is the `Static` layer for topic configs.
    pub given: Overrides,
}

impl BrokerSettings {
    /// Parses settings from key-value pairs. Later pairs override earlier ones, so pass the command line
    /// after the file. Fails on invalid values, on conflicts, and on settings that require TLS, SASL or
    /// authorization. The error names every rejected setting.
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
        let (mut notices, mut errors, mut security_settings) = (Vec::new(), Vec::new(), Vec::new());
        for (name, text) in &pairs {
            match lookup(Scope::Broker, name) {
                Lookup::Known(entry) => match entry.parse(text) {
                    Ok(_) => {
                        if entry.effect == Effect::AcceptedWithoutEffect {
                            notices.push(Notice::WithoutEffect(name.clone()));
                        }
                        given.insert(Arc::from(name.as_str()), Arc::from(text.as_str()));
                    }
                    Err(_) if DEFAULT_IF_INVALID.contains(&name.as_str()) => {
                        notices.push(Notice::KafkaOnly(name.clone()));
                    }
                    Err(error) => errors.push(error),
                },
                _ if security::requires_security(name, text) => security_settings.push(name.as_str()),
                // Only PLAINTEXT reaches this arm, and brokers already use it.
                _ if name == "security.inter.broker.protocol" => {}
                _ if security::is_security_setting(name) => notices.push(Notice::KafkaOnly(name.clone())),
                Lookup::KafkaOnly => notices.push(Notice::KafkaOnly(name.clone())),
                Lookup::Unknown => notices.push(Notice::for_unknown_name(name.clone())),
            }
        }
        if !security_settings.is_empty() {
            errors.push(security::unsupported(&security_settings));
        }
        // If only one of the two is set, copy it to the other.
        for (name, other) in [("node.id", "broker.id"), ("broker.id", "node.id")] {
            let id = given.get(other).filter(|id| !id.starts_with('-') && !given.contains_key(name));
            if let Some(id) = id.cloned() {
                given.insert(Arc::from(name), id);
            }
        }
        let given = StaticConfigs(given);
        errors.extend(given.listener_errors());
        if !errors.is_empty() {
            return Err(errors);
        }
        Ok((BrokerSettings::read(given).map_err(|error| vec![error])?, notices))
    }

    fn read(given: StaticConfigs) -> Result<BrokerSettings, ConfigError> {
        let (listeners, controller_listeners) = given.split_listeners()?;
        let log_dirs = given.optional("log.dirs").unwrap_or_else(|| given.value("log.dir")).list();
        let log_dirs: Vec<PathBuf> = log_dirs.into_iter().map(PathBuf::from).collect();
        let metadata_log_dir = given.optional("metadata.log.dir").map(|dir| PathBuf::from(dir.text()));
        // Kafka defaults to the listener named by `security.inter.broker.protocol`, which is PLAINTEXT.
        let plaintext = listeners.iter().find(|listener| listener.name == "PLAINTEXT");
        let default_inter_broker = plaintext.or(listeners.first()).map(|listener| listener.name.clone());
        let inter_broker =
            given.optional("inter.broker.listener.name").map(|name| name.text().to_ascii_uppercase());
        let settings = BrokerSettings {
            node_id: given.node_id()?,
            roles: given.roles(),
            cluster_id: given.optional("tidemark.cluster.id").map(|id| ClusterId(Arc::from(id.text()))),
            rack: given.optional("broker.rack").map(Value::text),
            inter_broker_listener: inter_broker.or(default_inter_broker).unwrap_or_default(),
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
            transactions: TransactionSettings::read(&given),
            retention_check_ms: given.number("log.retention.check.interval.ms") as u64,
            shards: given.number("tidemark.shards") as u32,
            tail_cache_bytes: given.number("tidemark.tail.cache.bytes") as u64,
            response_memory_bytes: given.number("tidemark.response.memory.bytes") as u64,
            group_metadata_bytes_max: given.number("tidemark.group.metadata.max.bytes") as u64,
            recovery_point_bytes: given.number("tidemark.recovery.point.bytes") as u64,
            journal_bytes: given.number("tidemark.journal.bytes") as u64,
            given: given.0,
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

/// The configs that were set, each already validated.
pub(super) struct StaticConfigs(Overrides);

impl StaticConfigs {
    pub(super) fn optional(&self, name: &str) -> Option<Value> {
        let text = self.0.get(name)?;
        Some(row(Scope::Broker, name).parse(text).expect("validated in from_map"))
    }

    fn value(&self, name: &str) -> Value {
        self.optional(name).unwrap_or_else(|| row(Scope::Broker, name).default_value())
    }

    pub(super) fn number(&self, name: &str) -> i64 {
        self.value(name).number()
    }

    /// None when negative.
    fn limit(&self, name: &str) -> Option<u64> {
        u64::try_from(self.number(name)).ok()
    }

    /// The total length of the windows, excluding the current one.
    fn window_seconds(&self, count: &str, each: &str) -> u64 {
        (self.number(count) - 1).max(1).unsigned_abs() * self.number(each).unsigned_abs()
    }

    fn node_id(&self) -> Result<BrokerId, ConfigError> {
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

    fn roles(&self) -> Roles {
        let roles = self.value("process.roles").list();
        let has = |role: &str| roles.iter().any(|given| given == role);
        Roles { broker: has("broker"), controller: has("controller") }
    }

    fn replication_factor(&self) -> Result<u16, ConfigError> {
        let name = "default.replication.factor";
        let number = self.number(name);
        let factor = i16::try_from(number).ok().filter(|factor| *factor > 0);
        factor.map(|factor| factor as u16).ok_or_else(|| {
            ConfigError::invalid(name, number, "Value must be at least 1 and no more than 32767")
        })
    }

    fn groups(&self) -> GroupSettings {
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

    /// An error for each listener whose security protocol is not PLAINTEXT, or for a list that does not
    /// parse.
    fn listener_errors(&self) -> Vec<ConfigError> {
        let (brokers, controllers) = match self.split_listeners() {
            Ok(listeners) => listeners,
            Err(error) => return vec![error],
        };
        let name = "listener.security.protocol.map";
        let mut protocols = self.value(name).text();
        if self.optional(name).is_none() {
            // As in Kafka, the default map also makes the controller's listeners plaintext.
            for listener in &controllers {
                protocols = format!("{}:PLAINTEXT,{protocols}", listener.name);
            }
        }
        let all = brokers.iter().chain(&controllers);
        all.filter_map(|listener| require_plaintext(listener, &protocols).err()).collect()
    }

    /// Returns the broker listeners and the controller listeners.
    fn split_listeners(&self) -> Result<(Vec<Listener>, Vec<Listener>), ConfigError> {
        let all = listener::listeners("listeners", &self.value("listeners").list())?;
        let controllers = self.value("controller.listener.names").list();
        let controller =
            |listener: &Listener| controllers.iter().any(|c| c.eq_ignore_ascii_case(&listener.name));
        let (for_controllers, for_clients) = all.into_iter().partition(controller);
        Ok((for_clients, for_controllers))
    }

    fn advertised(&self) -> Result<Vec<Listener>, ConfigError> {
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

    fn bootstrap_servers(&self) -> Result<Vec<Endpoint>, ConfigError> {
        let name = "controller.quorum.bootstrap.servers";
        let endpoint = |member: &String| {
            Endpoint::parse(member)
                .ok_or_else(|| ConfigError::invalid(name, member, "Expected {host}:{port}"))
        };
        self.value(name).list().iter().map(endpoint).collect()
    }
}

/// Rejects a listener whose protocol is not PLAINTEXT. As in Kafka's default setup, the CONTROLLER listener
/// is plaintext if the map omits it; any other unmapped name is an error.
fn require_plaintext(listener: &Listener, protocols: &str) -> Result<(), ConfigError> {
    let mut pairs = protocols.split(',').filter_map(|pair| pair.trim().split_once(':'));
    let mapped = pairs.rfind(|(name, _)| name.trim().eq_ignore_ascii_case(&listener.name));
    match mapped.map(|(_, protocol)| protocol.trim().to_ascii_uppercase()).as_deref() {
        Some("PLAINTEXT") => Ok(()),
        None if listener.name == "CONTROLLER" => Ok(()),
        None => Err(ConfigError::Conflict(format!(
            "No security protocol defined for listener {}: add it to listener.security.protocol.map",
            listener.name
        ))),
        Some(protocol) => Err(ConfigError::Conflict(format!(
            "Listener {} has the security protocol {protocol}: only PLAINTEXT is supported",
            listener.name
        ))),
    }
}

#[cfg(test)]
#[path = "broker_test.rs"]
mod tests;
