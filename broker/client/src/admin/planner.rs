//! Plans an operator's reassignment, which fills new brokers, drains brokers or balances them. It is pure.
//!
//! The crate `balancer` has the rules. A drain moves only the replicas of the drained brokers. The other
//! goals even out the bytes, if they are known, and then the numbers of replicas. Only the partitions that
//! move get another preferred leader. Fenced brokers never receive a replica, and lose one only if they
//! are drained.

use super::balancing::add_log_dirs;
use super::{BrokerDescription, LogDirDescriptions, TopicDescription, TopicPartition};
use balancer::{
    Broker, Cluster, Directory, DirectoryState, Goal, Intent, Partition, Presence, Replica, Role, Scope,
    State,
};
use model::CollectByInsert;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The replicas of each partition, with the preferred leader first.
pub type Assignment = BTreeMap<TopicPartition, Vec<i32>>;

/// The purpose of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlanGoal {
    /// Moves replicas to these brokers until they have their share.
    Add(Vec<i32>),
    /// Moves all replicas off these brokers.
    Drain(Vec<i32>),
    /// Evens out all live brokers.
    Balance,
}

/// The reason that no plan reaches a goal.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PlanError {
    /// The broker is not registered and has no replicas.
    #[error("broker {0} does not exist")]
    UnknownBroker(i32),
    /// The broker cannot receive replicas.
    #[error("broker {0} is offline")]
    OfflineBroker(i32),
    /// Each live broker that stays already has a replica of the partition.
    #[error("{partition} has {replicas} replicas, and too few live brokers would remain for them")]
    TooFewBrokers {
        /// The partition.
        partition: TopicPartition,
        /// Its replication factor.
        replicas: usize,
    },
}

/// The current replicas of the partitions of `topics`.
pub fn assignment_of(topics: &[TopicDescription]) -> Assignment {
    let partitions = topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|at| (TopicPartition::new(&topic.name, at.index), at.replicas.clone()))
    });
    partitions.collect_by_insert()
}

/// What a plan considers beside the replicas and the brokers. Each part may be missing.
#[derive(Clone, Debug, Default)]
pub struct PlanFacts {
    /// The brokers' log directories, with the sizes of the replicas and the disks.
    pub directories: LogDirDescriptions,
    /// A broker that is decommissioned or in maintenance gets no replica.
    pub state: State,
}

/// Returns the new replicas of the partitions that must change to reach `goal`.
pub fn plan_reassignment(
    current: &Assignment,
    brokers: &[BrokerDescription],
    facts: &PlanFacts,
    goal: &PlanGoal,
) -> Result<Assignment, PlanError> {
    let mut cluster = cluster_of(current, brokers, facts);
    let (scope, named) = match goal {
        PlanGoal::Add(ids) if ids.is_empty() => return Ok(Assignment::new()),
        PlanGoal::Add(ids) => (Scope::ManualSpread(ids.clone()), &ids[..]),
        PlanGoal::Drain(ids) => (Scope::ManualDrain, &ids[..]),
        PlanGoal::Balance => (Scope::ManualSpread(Vec::new()), &[][..]),
    };
    if let Some(id) = named.iter().filter(|id| cluster.broker(**id).is_none()).min() {
        return Err(PlanError::UnknownBroker(*id));
    }
    for broker in cluster.brokers.iter_mut().filter(|broker| named.contains(&broker.id)) {
        match (&scope, broker.presence) {
            (Scope::ManualDrain, _) => broker.intent = Intent::Decommission,
            (_, Presence::Online) => {}
            _ => return Err(PlanError::OfflineBroker(broker.id)),
        }
    }
    let plan = balancer::plan(&cluster, &Goal::new(scope));
    let name = |at: usize| TopicPartition::new(&*cluster.partitions[at].topic, cluster.partitions[at].index);
    if let Some(at) = plan.blocked.iter().map(|blocked| blocked.partition).min() {
        let replicas = cluster.partitions[at].replicas.len();
        return Err(PlanError::TooFewBrokers { partition: name(at), replicas });
    }
    let copies = |(at, after): &(usize, Vec<i32>)| {
        after.iter().any(|id| cluster.partitions[*at].replica(*id).is_none())
    };
    Ok(plan.assignment.into_iter().filter(copies).map(|(at, after)| (name(at), after)).collect_by_insert())
}

fn cluster_of(current: &Assignment, brokers: &[BrokerDescription], facts: &PlanFacts) -> Cluster {
    let broker = |it: &BrokerDescription| {
        let presence = if it.is_fenced { Presence::Offline } else { Presence::Online };
        // Neither kind of request makes this plan move the broker's replicas.
        let intent =
            if facts.state.intent(it.id) == Intent::Serve { Intent::Serve } else { Intent::Maintenance };
        Broker { intent, ..Broker::new(it.id, it.rack.clone(), presence) }
    };
    let partition = |(at, ids): (&TopicPartition, &Vec<i32>)| Partition {
        topic: Arc::from(at.topic.as_str()),
        index: at.partition,
        replicas: ids.iter().map(|id| Replica::new(*id, Role::Stays, true)).collect(),
        leader: ids.first().copied(),
        min_isr: 1,
        is_excluded: false,
        has_own_move: false,
    };
    let partitions = current.iter().map(partition).collect();
    let mut cluster = Cluster::new(brokers.iter().map(broker).collect(), partitions, Presence::Offline);
    add_log_dirs(&mut cluster, &facts.directories);
    for broker in cluster.brokers.iter_mut().filter(|broker| broker.directories.is_empty()) {
        broker.directories.push(Directory::new(String::new(), DirectoryState::Open, None));
    }
    cluster
}

#[cfg(test)]
#[path = "planner_prop.rs"]
mod properties;
