//! Reads the cluster as the controller's balancer sees it, and sets the operator's requests to it.

use super::{
    Admin, AdminError, BrokerDescription, ConfigChange, ConfigEntry, ConfigResource, LogDirDescriptions,
    Moves, PlanFacts, TopicDescription, TopicPartition,
};
use balancer::{
    Broker, Cluster, Directory, DirectoryState, DiskSize, Goal, Partition, Plan, Presence, Reason, Replica,
    Role, RunningMove, Scope, Settings, State, StoredLog,
};
use futures_util::future::BoxFuture;
use model::CollectByInsert;
use model::config::{Layers, Overrides};
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const MIN_ISR: &str = "min.insync.replicas";

/// The balancer's view of the cluster.
#[derive(Clone, Debug)]
pub struct BalanceView {
    /// Only the controller knows for how long a broker has been offline. Here a broker is lost if it is not
    /// registered, or if one of its replicas is being rebuilt.
    pub cluster: Cluster,
    /// The defaults, if no broker knows the balancer.
    pub settings: Settings,
    /// The rate limit of the moves, in bytes per second.
    pub throttle: u64,
    /// The operator's requests and the running moves.
    pub state: State,
    /// The balancer's moves in progress, each with its partition's position.
    pub running: Vec<(usize, RunningMove)>,
    /// The number of topics that have logs, and that this client may not describe.
    pub hidden_topics: usize,
}

impl BalanceView {
    /// The plan of a run that an operator requests now.
    pub fn plan(&self, scope: Scope) -> Plan {
        balancer::plan(&self.cluster, &Goal { scope, is_balancing: true, ..self.settings.goal.clone() })
    }

    /// The copied and the total bytes of a move in progress.
    pub fn progress(&self, (at, running): &(usize, RunningMove)) -> (u64, u64) {
        let partition = &self.cluster.partitions[*at];
        let replica = partition.replica(running.to);
        let copy = replica.and_then(|it| if running.is_between_directories() { it.future } else { it.log });
        (copy.map_or(0, |log| log.bytes).min(partition.bytes()), partition.bytes())
    }
}

impl Admin {
    /// It needs Describe and DescribeConfigs on the cluster and on all topics.
    pub fn balance_view(&mut self) -> BoxFuture<'_, Result<BalanceView, AdminError>> {
        Box::pin(async move {
            let defaults = overrides(self.describe_configs(&ConfigResource::BrokerDefaults).await?);
            let directories = self.describe_log_dirs(None).await?;
            if let Some(denial) =
                directories.values().find_map(|it| it.as_ref().err().filter(|it| it.is_denied()))
            {
                return Err(denial.clone());
            }
            let mut fixed = None;
            for (id, _) in directories.iter().filter(|(_, own)| own.is_ok()) {
                // A broker of Kafka lacks these configs.
                let own = overrides(self.describe_configs(&ConfigResource::Broker(*id)).await?);
                if fixed.insert(own).contains_key(balancer::ENABLE) {
                    break;
                }
            }
            let Some(fixed) = fixed else {
                return Err(AdminError::Unreachable(
                    "no broker has described its log directories".to_owned(),
                ));
            };
            let (brokers, earlier) = (self.brokers().await?, self.reassignments().await?);
            let topics = self.topics().await?;
            let moves = Moves::new(earlier.into_iter().chain(self.reassignments().await?));
            let names = Vec::from_iter(topics.iter().map(|topic| topic.name.clone()));
            let configs = self.topic_config_values(&names, &[MIN_ISR, balancer::EXCLUDE]).await?;

            let (state, none) = (State::of(&defaults), Overrides::new());
            let layers = Layers { cluster: &defaults, ..Layers::fixed(&fixed, &none) };
            let partitions =
                topics.iter().flat_map(|topic| partitions(topic, configs.get(&topic.name), &moves));
            let brokers = brokers.iter().map(|described| broker(described, &state)).collect();
            let mut cluster = Cluster::new(brokers, partitions.collect(), Presence::Lost);
            add_log_dirs(&mut cluster, &directories);
            let by_id: BTreeMap<_, _> =
                topics.iter().map(|topic| (topic.id, topic.name.as_str())).collect_by_insert();
            let running = state.apply_to(&mut cluster, |id| by_id.get(&id).copied());
            let logs = directories.values().flatten().flatten().flat_map(|directory| &directory.replicas);
            let mut hidden: BTreeSet<&String> = logs.map(|log| &log.partition.topic).collect_by_insert();
            hidden.retain(|topic| !configs.contains_key(*topic));
            Ok(BalanceView {
                cluster,
                settings: Settings::resolve(&layers),
                throttle: Settings::throttle(&layers),
                state,
                running,
                hidden_topics: hidden.len(),
            })
        })
    }

    /// Whether the connected broker and the active controller both accept the requests to the balancer. It
    /// validates one that changes nothing, which Kafka rejects because it does not know the list. It needs
    /// AlterConfigs on the cluster.
    pub async fn reaches_balancer(&mut self) -> Result<bool, AdminError> {
        let change = ConfigChange::Subtract(balancer::MAINTENANCE.to_owned(), "-1".to_owned());
        match self.alter_configs(&ConfigResource::BrokerDefaults, &[change], true).await {
            Err(AdminError::Refused {
                code: ErrorCode::InvalidConfig | ErrorCode::InvalidRequest, ..
            }) => Ok(false),
            result => result.map(|()| true),
        }
    }

    /// Like [`Admin::reaches_balancer`], but changes to another broker if the connected one is the obstacle.
    pub async fn connect_to_balancer(&mut self) -> Result<bool, AdminError> {
        if self.reaches_balancer().await? {
            return Ok(true);
        }
        for broker in self.brokers().await?.into_iter().filter(|broker| !broker.is_fenced) {
            let mut config = self.config.clone();
            config.bootstrap = Vec::from_iter(broker.endpoint);
            if let Ok(mut other) =
                Admin::connect_secured(self.runtime.clone(), config, self.security.clone()).await
                && other.reaches_balancer().await == Ok(true)
            {
                self.link = other.link;
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// What the cluster tells this client for a plan of its own. Errors leave that part out.
    pub async fn plan_facts(&mut self) -> PlanFacts {
        let directories = self.describe_log_dirs(None).await.unwrap_or_default();
        PlanFacts { directories, state: self.balancer_state().await.unwrap_or_default() }
    }

    /// The operator's requests and the running moves. It needs DescribeConfigs on the cluster.
    pub async fn balancer_state(&mut self) -> Result<State, AdminError> {
        Ok(State::of(&overrides(self.describe_configs(&ConfigResource::BrokerDefaults).await?)))
    }

    /// The partitions that the balancer is moving. It starts such a move again after a cancellation.
    pub async fn balancer_moves(&mut self) -> Result<BTreeSet<TopicPartition>, AdminError> {
        let running = self.balancer_state().await?.running;
        let topics = if running.is_empty() { Vec::new() } else { self.topics().await? };
        let named = |it: &RunningMove| {
            Some(TopicPartition::new(
                &topics.iter().find(|topic| topic.id == it.partition.topic)?.name,
                it.partition.index.0,
            ))
        };
        Ok(running.iter().filter_map(named).collect_by_insert())
    }

    /// Adds brokers to one of the balancer's lists, or removes them. Concurrent calls do not undo each other.
    pub async fn set_listed(
        &mut self,
        list: &str,
        brokers: &[i32],
        is_listed: bool,
    ) -> Result<(), AdminError> {
        let ids = Vec::from_iter(brokers.iter().map(i32::to_string)).join(",");
        let change = if is_listed { ConfigChange::Append } else { ConfigChange::Subtract };
        self.alter_configs(&ConfigResource::BrokerDefaults, &[change(list.to_owned(), ids)], false).await
    }

    /// Starts or stops a single run of the balancer.
    pub fn set_run_once(&mut self, runs: bool) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async move {
            let name = balancer::RUN_ONCE.to_owned();
            let change =
                if runs { ConfigChange::Set(name, "true".to_owned()) } else { ConfigChange::Delete(name) };
            self.alter_configs(&ConfigResource::BrokerDefaults, &[change], false).await
        })
    }
}

fn overrides(entries: Vec<ConfigEntry>) -> Overrides {
    let own = entries.into_iter().filter(|entry| entry.name.starts_with(balancer::PREFIX));
    own.filter_map(|entry| Some((Arc::from(entry.name), Arc::from(entry.value?)))).collect_by_insert()
}

fn broker(described: &BrokerDescription, state: &State) -> Broker {
    let is_rebuilt = state.running.iter().any(|it| it.reason == Reason::Lost && it.from == described.id);
    let presence = match described.is_fenced {
        false => Presence::Online,
        true if is_rebuilt => Presence::Lost,
        true => Presence::Offline,
    };
    Broker::new(described.id, described.rack.clone(), presence)
}

fn partitions<'a>(
    topic: &'a TopicDescription,
    configs: Option<&BTreeMap<String, String>>,
    moves: &'a Moves,
) -> impl Iterator<Item = Partition> + use<'a> {
    let config = |name: &str| configs.and_then(|configs| configs.get(name)).map(String::as_str);
    let min_isr = config(MIN_ISR).and_then(|text| text.parse().ok()).unwrap_or(1);
    let (name, is_excluded) =
        (Arc::<str>::from(topic.name.as_str()), balancer::is_excluded(config(balancer::EXCLUDE)));
    topic.partitions.iter().map(move |at| {
        let moving = moves.of(&topic.name, at.index, &at.replicas);
        let replica = |id: &i32| {
            let role = moving.map_or(Role::Stays, |it| Role::of(id, &it.adding, &it.removing));
            Replica::new(*id, role, at.leader.is_some() && at.in_sync.contains(id))
        };
        let (topic, replicas) = (name.clone(), at.replicas.iter().map(replica).collect());
        Partition {
            topic,
            index: at.index,
            replicas,
            leader: at.leader,
            min_isr,
            is_excluded,
            has_own_move: false,
        }
    })
}

/// Adds the directories and the logs of the brokers that have responded.
pub(super) fn add_log_dirs(cluster: &mut Cluster, described: &LogDirDescriptions) {
    for (id, own) in described {
        let (Some(broker), Ok(own)) = (cluster.broker_mut(*id), own) else { continue };
        broker.directories.extend(own.iter().map(|it| {
            let size = it.total_bytes.zip(it.usable_bytes).map(|(total, usable)| DiskSize { total, usable });
            Directory::new(it.path.clone(), DirectoryState::of(it.is_offline, it.is_cordoned), size)
        }));
        for (directory, it) in own.iter().enumerate() {
            for (logs, is_future) in [(&it.replicas, false), (&it.future_replicas, true)] {
                for log in logs {
                    let (name, stored) = (
                        (&*log.partition.topic, log.partition.partition),
                        StoredLog { directory, bytes: log.bytes },
                    );
                    cluster.add_log(*id, name, stored, is_future);
                }
            }
        }
    }
}
