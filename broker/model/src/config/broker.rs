//! A node's settings, typed, from the pairs of its file and command line.

use super::connections::ConnectionLimits;
use super::entry::{Effect, Lookup, Scope, lookup, row};
use super::layers::{Layers, Overrides};
use super::listener::{self, Endpoint, Listener, Voter};
use super::notice::Notice;
use super::security;
use super::topic::TopicConfig;
use super::value::{ConfigError, Value};
use crate::{BrokerId, ClusterId};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

/// What a node is (`process.roles`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Roles {
    /// It stores partitions and serves clients.
    pub broker: bool,
    /// It votes in the metadata quorum.
    pub controller: bool,
}

/// How long the metadata quorum waits, and how much it asks for at once (KIP-595).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuorumSettings {
    /// `controller.quorum.election.timeout.ms`: without a leader for so long, a voter stands for election.
    pub election_timeout_ms: u64,
    /// `controller.quorum.fetch.timeout.ms`: a voter that could not fetch for so long stands for election.
    pub fetch_timeout_ms: u64,
    /// `controller.quorum.election.backoff.max.ms`: at most so long between a lost election and the next.
    pub election_backoff_ms_max: u64,
    /// `controller.quorum.request.timeout.ms`: a request that is not answered for so long has failed.
    pub request_timeout_ms: u64,
    /// `controller.quorum.retry.backoff.ms`: between a failed request and the next try.
    pub retry_backoff_ms: u64,
    /// `controller.quorum.fetch.max.bytes`: so much of the log is asked for at once; a first batch comes whole.
    pub fetch_bytes_max: u32,
    /// `controller.quorum.fetch.snapshot.max.bytes`: so much of a snapshot is asked for at once.
    pub fetch_snapshot_bytes_max: u32,
}

/// Snapshots of the metadata (KIP-630).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotSettings {
    /// `metadata.log.max.record.bytes.between.snapshots`: so much of the log makes the next one due.
    pub log_bytes_max: u64,
    /// `metadata.log.max.snapshot.interval.ms`: a change is so long without a snapshot at the most; none for never.
    pub interval_ms: Option<u64>,
    /// `metadata.max.retention.bytes`: log and snapshots together; none for no limit. The latest snapshot stays.
    pub retention_bytes: Option<u64>,
    /// `metadata.max.retention.ms`: how old a snapshot gets; none for no limit. The latest one stays.
    pub retention_ms: Option<u64>,
}

/// How followers copy partitions, and how long they may be behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicationSettings {
    /// `replica.lag.time.max.ms`: a follower that is behind for longer leaves the ISR.
    pub lag_ms_max: u64,
    /// `replica.fetch.wait.max.ms`: how long a follower's fetch waits for records.
    pub fetch_wait_ms: u32,
    /// `replica.fetch.min.bytes`: how much it waits for.
    pub fetch_bytes_min: u32,
    /// `replica.fetch.max.bytes`: how much is asked of one partition at once; a first batch comes whole.
    pub fetch_bytes_max: u32,
    /// `replica.fetch.response.max.bytes`: how much is asked of all partitions at once; a first batch comes whole.
    pub fetch_response_bytes_max: u32,
    /// `replica.high.watermark.checkpoint.interval.ms`: how often it is written down how far partitions are committed.
    pub high_watermark_every_ms: u64,
    /// `replica.selector.class` is RackAwareReplicaSelector: consumers are sent to a replica in their rack (KIP-392).
    pub by_rack: bool,
}

/// How long idempotent producers are known (KIP-98).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerSettings {
    /// `producer.id.expiration.ms`: one whose last batch in a partition is so old is forgotten there.
    pub expiration_ms: u64,
    /// `producer.id.expiration.check.interval.ms`: how often they are looked for.
    pub check_interval_ms: u64,
}

/// Consumer groups, and what they commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupSettings {
    /// `group.initial.rebalance.delay.ms`: so long a new group waits for more members.
    pub initial_delay_ms: u64,
    /// `group.min.session.timeout.ms`.
    pub session_timeout_ms_min: i32,
    /// `group.max.session.timeout.ms`.
    pub session_timeout_ms_max: i32,
    /// `group.max.size`: members that a group may have.
    pub members_max: u32,
    /// `offset.metadata.max.bytes`: what a client may keep beside a committed offset.
    pub metadata_bytes_max: u32,
    /// `offsets.commit.timeout.ms`: so long a commit waits until it is replicated.
    pub commit_timeout_ms: u64,
    /// `offsets.retention.minutes`: so long offsets are kept that nobody uses.
    pub retention_minutes: u64,
    /// `offsets.retention.check.interval.ms`: how often they are looked for.
    pub retention_check_ms: u64,
    /// `offsets.topic.compression.codec`: the number that batches have for how they are compressed, 0 to 4.
    pub topic_compression: u8,
    /// `offsets.topic.num.partitions`.
    pub topic_partitions: u32,
    /// `offsets.topic.replication.factor`; none where it is not set: then it is 3, or as many as there are brokers if those are
    /// fewer.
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
    /// `tidemark.cluster.id`: the id a new directory is formatted with; none to draw one.
    pub cluster_id: Option<ClusterId>,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// `listeners` that clients and brokers use, in the order given.
    pub listeners: Vec<Listener>,
    /// `listeners` that are named in `controller.listener.names`. Empty in a quorum of one that nobody else joins.
    pub controller_listeners: Vec<Listener>,
    /// `advertised.listeners`; empty when unset: then what is bound is advertised.
    pub advertised_listeners: Vec<Listener>,
    /// `inter.broker.listener.name`; when unset the listener PLAINTEXT, or the first one where none is called so.
    pub inter_broker_listener: String,
    /// `controller.quorum.voters`; empty for a quorum of this node alone.
    pub quorum_voters: Vec<Voter>,
    /// `controller.quorum.bootstrap.servers`.
    pub quorum_bootstrap_servers: Vec<Endpoint>,
    /// `log.dirs`, or `log.dir`.
    pub log_dirs: Vec<PathBuf>,
    /// `metadata.log.dir`, or the first of `log_dirs`.
    pub metadata_log_dir: PathBuf,
    /// `metadata.log.segment.bytes`
    pub metadata_segment_bytes: u32,
    /// `metadata.log.segment.ms`; none for never.
    pub metadata_segment_ms: Option<u64>,
    /// `num.partitions`.
    pub num_partitions: u32,
    /// `default.replication.factor`.
    pub default_replication_factor: u16,
    /// `auto.create.topics.enable`.
    pub auto_create_topics: bool,
    /// `socket.request.max.bytes`: a longer frame ends its connection.
    pub request_bytes_max: u32,
    /// `queued.max.request.bytes`: bytes of requests being served, over all connections; none
    /// when it is left to the broker.
    pub requests_bytes_max: Option<u64>,
    /// For how long clients may save up what quotas allow them: `quota.window.num` less one, times `quota.window.size.seconds`.
    pub quota_window_seconds: u64,
    /// The same for throttled replicas: `replication.quota.window.num` and `replication.quota.window.size.seconds`.
    pub throttle_window_seconds: u64,
    /// The same for what clients change of the cluster: `controller.quota.window.num` times `controller.quota.window.size.seconds`.
    pub mutation_window_seconds: u64,
    /// `connections.max.idle.ms`; none for never.
    pub connections_idle_ms_max: Option<u64>,
    /// `max.connections`.
    pub connections_max: u32,
    /// `fetch.max.bytes`: the most one Fetch answer carries, whatever the client asks for.
    pub fetch_bytes_max: u32,
    /// `max.incremental.fetch.session.cache.slots`: consumers' fetch sessions that are kept at once.
    pub fetch_sessions_max: u32,
    /// `leader.imbalance.check.interval.seconds`: how often the controller restores preferred leaders; none where
    /// `auto.leader.rebalance.enable` is off.
    pub leader_balance_seconds: Option<u64>,
    /// `delete.topic.enable`.
    pub delete_topics: bool,
    /// `broker.session.timeout.ms`: a broker that is not heard of for so long is fenced by the controller.
    pub session_timeout_ms: u64,
    /// `broker.heartbeat.interval.ms`: how often a broker tells the controller that it is alive.
    pub heartbeat_interval_ms: u64,
    /// How long the metadata quorum waits for what.
    pub quorum: QuorumSettings,
    /// How partitions are copied.
    pub replication: ReplicationSettings,
    /// When snapshots of the metadata are taken, and how long they are kept.
    pub snapshots: SnapshotSettings,
    /// How long idempotent producers are known.
    pub producers: ProducerSettings,
    /// Consumer groups.
    pub groups: GroupSettings,
    /// `log.retention.check.interval.ms`: how often segments are looked for that are over.
    pub retention_check_ms: u64,
    /// `tidemark.shards`: tasks that own partitions; 0 for as many as the machine has cores.
    pub shards: u32,
    /// `tidemark.tail.cache.bytes`: the budget of recently appended bytes kept for consumers.
    pub tail_cache_bytes: u64,
    /// `tidemark.recovery.point.bytes`: what a shard syncs until its recovery points are written out of turn.
    pub recovery_point_bytes: u64,
    /// `tidemark.response.memory.bytes`: memory for responses that clients have not read yet.
    pub response_memory_bytes: u64,
    /// `tidemark.group.metadata.max.bytes`: member metadata and assignments of all groups together.
    pub group_metadata_bytes_max: u64,
    /// Every pair of a known config that was set, by name: the `Static` layer of topics' configs.
    pub given: Overrides,
}

impl BrokerSettings {
    /// Settings from pairs, of which later ones override earlier ones (the command line comes after the file).
    /// Fails on invalid values, on contradictions, and on settings that ask for TLS, SASL or authorization.
    /// The error names every refused setting.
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

    /// As [`BrokerSettings::from_pairs`], with a separate error for each fault.
    pub fn from_map(
        pairs: BTreeMap<String, String>,
    ) -> Result<(BrokerSettings, Vec<Notice>), Vec<ConfigError>> {
        let mut given = Overrides::new();
        let (mut notices, mut errors, mut protective) = (Vec::new(), Vec::new(), Vec::new());
        for (name, text) in &pairs {
            match lookup(Scope::Broker, name) {
                Lookup::Known(entry) => match entry.parse(text) {
                    Ok(_) => {
                        if entry.effect == Effect::AcceptedWithoutEffect {
                            notices.push(Notice::WithoutEffect(name.clone()));
                        }
                        given.insert(Arc::from(name.as_str()), Arc::from(text.as_str()));
                    }
                    Err(error) => errors.push(error),
                },
                _ if security::asks_for_protection(name, text) => protective.push(name.as_str()),
                // Its only accepted value is PLAINTEXT, which brokers do use.
                _ if name == "security.inter.broker.protocol" => {}
                _ if security::is_security_setting(name) => notices.push(Notice::KafkaOnly(name.clone())),
                Lookup::KafkaOnly => notices.push(Notice::KafkaOnly(name.clone())),
                Lookup::Unknown => notices.push(Notice::of_unknown(name.clone())),
            }
        }
        if !protective.is_empty() {
            errors.push(security::unsupported(&protective));
        }
        // Each of them stands for the other where that is not given.
        for (name, other) in [("node.id", "broker.id"), ("broker.id", "node.id")] {
            let id = given.get(other).filter(|id| !id.starts_with('-') && !given.contains_key(name));
            if let Some(id) = id.cloned() {
                given.insert(Arc::from(name), id);
            }
        }
        let given = Given(given);
        errors.extend(given.listener_errors());
        if !errors.is_empty() {
            return Err(errors);
        }
        Ok((BrokerSettings::read(given).map_err(|error| vec![error])?, notices))
    }

    fn read(given: Given) -> Result<BrokerSettings, ConfigError> {
        let (listeners, controller_listeners) = given.split_listeners()?;
        let log_dirs = given.optional("log.dirs").unwrap_or_else(|| given.value("log.dir")).list();
        let log_dirs: Vec<PathBuf> = log_dirs.into_iter().map(PathBuf::from).collect();
        let metadata_log_dir = given.optional("metadata.log.dir").map(|dir| PathBuf::from(dir.text()));
        // Kafka's is the one that `security.inter.broker.protocol` names, by default this.
        let plaintext = listeners.iter().find(|listener| listener.name == "PLAINTEXT");
        let among_brokers = plaintext.or(listeners.first()).map(|listener| listener.name.clone());
        let inter_broker =
            given.optional("inter.broker.listener.name").map(|name| name.text().to_ascii_uppercase());
        let settings = BrokerSettings {
            node_id: given.node_id()?,
            roles: given.roles(),
            cluster_id: given.optional("tidemark.cluster.id").map(|id| ClusterId(Arc::from(id.text()))),
            rack: given.optional("broker.rack").map(Value::text),
            inter_broker_listener: inter_broker.or(among_brokers).unwrap_or_default(),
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
            // Kafka counts all of them here: these are tokens that were saved up, and not a rate over whole windows.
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
            retention_check_ms: given.number("log.retention.check.interval.ms") as u64,
            shards: given.number("tidemark.shards") as u32,
            tail_cache_bytes: given.number("tidemark.tail.cache.bytes") as u64,
            response_memory_bytes: given.number("tidemark.response.memory.bytes") as u64,
            group_metadata_bytes_max: given.number("tidemark.group.metadata.max.bytes") as u64,
            recovery_point_bytes: given.number("tidemark.recovery.point.bytes") as u64,
            given: given.0,
        };
        settings.check()?;
        Ok(settings)
    }

    /// Settings that are fine one by one and not together.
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

/// The pairs that were set, each of them already checked.
struct Given(Overrides);

impl Given {
    fn optional(&self, name: &str) -> Option<Value> {
        let text = self.0.get(name)?;
        Some(row(Scope::Broker, name).parse(text).expect("checked when it was taken in"))
    }

    fn value(&self, name: &str) -> Value {
        self.optional(name).unwrap_or_else(|| row(Scope::Broker, name).default_value())
    }

    fn number(&self, name: &str) -> i64 {
        self.value(name).number()
    }

    /// None when negative.
    fn limit(&self, name: &str) -> Option<u64> {
        u64::try_from(self.number(name)).ok()
    }

    /// How long so many windows are together, but for the one that has just begun.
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

    /// An error for each listener whose security protocol is not PLAINTEXT, or for a list that does not parse.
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
        all.filter_map(|listener| plain_text(listener, &protocols).err()).collect()
    }

    /// The listeners of brokers and those of controllers.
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
            let reason = "An address that clients can connect to is needed, not one of every interface";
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

/// Listeners are plain text until there is anything else. A name that the map lacks and that is no protocol's is
/// taken for plain text only when Kafka would too: the controller's own in its default set-up.
fn plain_text(listener: &Listener, protocols: &str) -> Result<(), ConfigError> {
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
