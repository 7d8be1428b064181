//! The goal of a plan, its result, and the order of its stages.
//!
//! | stage | moves | module |
//! |---|---|---|
//! | lost replicas | each replica of a lost broker or directory | `replace` |
//! | racks | a replica that shares its rack, to a rack without one | `replace` |
//! | drains | each replica of a broker that is decommissioned | `replace` |
//! | disk limits | replicas out of a directory that is too full | `disks` |
//! | bytes, then replica counts | replicas from brokers with more to brokers with fewer | `spread` |
//! | directories | replicas between the directories of one broker | `disks` |
//! | leaders | the preferred leader, among a partition's replicas | `leaders` |
//!
//! Each move is valid after those before it. A move in progress counts as complete, and its partition gets no
//! further move.

use crate::cluster::{Cluster, Intent, Presence};
use crate::layout::Layout;
use crate::{disks, leaders, replace, spread};
use std::collections::BTreeMap;
use std::fmt;

/// The stages that a plan has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Only the drains.
    Drains,
    /// All stages up to the disk limits.
    Repairs,
    /// All stages.
    All,
    /// For an operator's reassignment: the drains, whatever the partitions' state and the free space. Only
    /// partitions that move get another preferred leader.
    ManualDrain,
    /// For an operator's reassignment: bytes and replica counts. If the list is not empty, replicas move
    /// only from other brokers to these.
    ManualSpread(Vec<i32>),
}

/// What a plan is to reach.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Goal {
    pub scope: Scope,
    /// The deviation from the mean at which balancing begins. It continues to half of that.
    pub tolerance_percent: u64,
    /// A deviation of up to this many bytes is always tolerated.
    pub tolerance_bytes: u64,
    /// Whether balancing has begun.
    pub is_balancing: bool,
    /// The usage of a disk above which replicas leave it.
    pub disk_limit_percent: u64,
    /// The share of the brokers that may be offline while replicas are rebuilt. One always may.
    pub offline_percent_max: u64,
}

/// Why a replica or a leadership moves, in the order of priority.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    Lost,
    Rack,
    Drain,
    DiskLimit,
    Bytes,
    Replicas,
    Directories,
    Leaders,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Move {
    /// A position in [`Cluster::partitions`].
    pub partition: usize,
    pub reason: Reason,
    /// The broker that loses the replica or the leadership, or whose replica changes its directory.
    pub from: i32,
    pub action: Action,
}

/// A directory is a position in [`crate::Broker::directories`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// A new replica replaces the old one, at its position in the list of replicas.
    Reassign { to: i32, directory: usize },
    /// The replica moves to another directory of its broker.
    ChangeDirectory { directory: usize },
    /// This replica becomes the preferred leader, and the leader.
    Lead { to: i32 },
}

/// A replica that must leave its broker, and has no move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Blocked {
    /// A position in [`Cluster::partitions`].
    pub partition: usize,
    pub broker: i32,
    pub reason: Reason,
    pub cause: Cause,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    TooFewBrokers,
    NoSpace,
    /// A broker without the replica is online, but has no open directory.
    NoOpenDirectory,
    NoLeader,
    /// The reassignment could not complete.
    BelowMinIsr,
    UnknownSize,
    OperatorMove,
}

/// Why a plan leaves out a stage, or does not reach its goal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    TooManyOffline {
        offline: usize,
        limit: usize,
    },
    Offline(i32),
    Maintenance(i32),
    NotDescribed(i32),
    OverDiskLimit {
        broker: i32,
        path: String,
    },
    NearDiskLimit {
        broker: i32,
        percent: u64,
    },
    /// The directories of a broker stay uneven, because this replica cannot move between them.
    KeepsDirectory {
        broker: i32,
        partition: String,
    },
    /// The first topic that has a lost replica, and that the balancer may not move.
    Excluded(String),
}

/// What a broker holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Load {
    pub bytes: u64,
    pub replicas: u64,
    pub leaders: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Plan {
    pub moves: Vec<Move>,
    pub blocked: Vec<Blocked>,
    pub notices: Vec<Notice>,
    /// The replicas after all moves, of each partition in which they differ from now.
    pub assignment: BTreeMap<usize, Vec<i32>>,
    /// The load of each broker after all moves, in the order of [`Cluster::brokers`].
    pub loads: Vec<Load>,
}

/// Plans the moves that bring `cluster` as near to `goal` as the planner can.
pub fn plan(cluster: &Cluster, goal: &Goal) -> Plan {
    let mut layout = Layout::new(cluster, goal);
    let repairs = matches!(goal.scope, Scope::Repairs | Scope::All);
    if repairs {
        replace::rebuild_lost(&mut layout);
        replace::separate_racks(&mut layout);
    }
    replace::drain(&mut layout);
    if repairs {
        disks::enforce_limits(&mut layout);
    }
    match &goal.scope {
        Scope::Drains | Scope::Repairs => {}
        Scope::All => match reason_to_pause(&layout) {
            Some(notice) => layout.plan.notices.push(notice),
            None => {
                spread::spread(&mut layout, &[]);
                disks::balance_directories(&mut layout);
                leaders::balance_all(&mut layout);
            }
        },
        Scope::ManualDrain => leaders::balance_moved(&mut layout),
        Scope::ManualSpread(targets) => {
            spread::spread(&mut layout, targets);
            leaders::balance_moved(&mut layout);
        }
    }
    layout.finish()
}

/// A broker that is only absent for a while would change the mean, and cause moves that its return undoes.
fn reason_to_pause(layout: &Layout<'_>) -> Option<Notice> {
    layout.cluster.brokers.iter().zip(&layout.nodes).find_map(|(broker, node)| {
        match (broker.intent, broker.presence) {
            (Intent::Decommission, _) | (_, Presence::Lost) => None,
            (Intent::Maintenance, _) => Some(Notice::Maintenance(broker.id)),
            (_, Presence::Offline) => (node.load.replicas > 0).then_some(Notice::Offline(broker.id)),
            (_, Presence::Online) => broker.directories.is_empty().then_some(Notice::NotDescribed(broker.id)),
        }
    })
}

impl Plan {
    /// Whether the plan has no moves for balancing only because a broker is absent.
    pub fn is_paused(&self) -> bool {
        self.notices
            .iter()
            .any(|it| matches!(it, Notice::Offline(_) | Notice::Maintenance(_) | Notice::NotDescribed(_)))
    }
}

impl Cluster {
    /// What each broker holds now, in the order of `brokers`. These are the leaders, not the preferred ones.
    pub fn loads(&self) -> Vec<Load> {
        let mut loads = vec![Load::default(); self.brokers.len()];
        for partition in &self.partitions {
            for replica in &partition.replicas {
                let load = &mut loads[self.position_of(replica.broker).expect("a replica has a broker")];
                load.bytes += replica.log.map_or(0, |log| log.bytes);
                load.replicas += 1;
                load.leaders += u64::from(partition.leader == Some(replica.broker));
            }
        }
        loads
    }
}

impl Goal {
    pub(crate) fn is_manual(&self) -> bool {
        matches!(self.scope, Scope::ManualDrain | Scope::ManualSpread(_))
    }
}

impl Move {
    /// The broker that gets the replica or the leadership.
    pub fn to(&self) -> i32 {
        match self.action {
            Action::Reassign { to, .. } | Action::Lead { to } => to,
            Action::ChangeDirectory { .. } => self.from,
        }
    }

    /// The bytes that the move copies.
    pub fn bytes(&self, cluster: &Cluster) -> u64 {
        match self.action {
            Action::Lead { .. } => 0,
            _ => cluster.partitions[self.partition].bytes(),
        }
    }
}

impl Reason {
    pub const ALL: [Reason; 8] = [
        Reason::Lost,
        Reason::Rack,
        Reason::Drain,
        Reason::DiskLimit,
        Reason::Bytes,
        Reason::Replicas,
        Reason::Directories,
        Reason::Leaders,
    ];

    /// Its name in configs, metrics and JSON.
    pub fn name(self) -> &'static str {
        match self {
            Reason::Lost => "lost",
            Reason::Rack => "rack",
            Reason::Drain => "drain",
            Reason::DiskLimit => "disk_limit",
            Reason::Bytes => "bytes",
            Reason::Replicas => "replicas",
            Reason::Directories => "directories",
            Reason::Leaders => "leaders",
        }
    }

    pub fn named(name: &str) -> Option<Reason> {
        Reason::ALL.into_iter().find(|reason| reason.name() == name)
    }

    /// What the move does, for a person.
    pub fn description(self) -> &'static str {
        match self {
            Reason::Lost => "rebuild a lost replica",
            Reason::Rack => "use another rack",
            Reason::Drain => "decommission a broker",
            Reason::DiskLimit => "free a disk that is over its limit",
            Reason::Bytes => "even out the bytes of brokers",
            Reason::Replicas => "even out the replicas of brokers",
            Reason::Directories => "even out a broker's directories",
            Reason::Leaders => "even out the leaders of brokers",
        }
    }
}

impl Blocked {
    /// A sentence that names the partition and the cause.
    pub fn describe(&self, cluster: &Cluster) -> String {
        let partition = &cluster.partitions[self.partition];
        let cause = match self.cause {
            Cause::TooFewBrokers => {
                let replicas = partition.replicas.len();
                format!("it has {replicas} replicas, and no other available broker is without one")
            }
            Cause::NoSpace => "no other broker has the disk space for it".to_owned(),
            Cause::NoOpenDirectory => {
                "the other brokers' log directories are full, cordoned or offline".to_owned()
            }
            Cause::NoLeader => "it has no leader to copy from".to_owned(),
            Cause::BelowMinIsr => {
                let needed = partition.needed();
                format!("fewer than {needed} replicas would be in sync, which min.insync.replicas requires")
            }
            Cause::UnknownSize => "no replica in its ISR has reported its size".to_owned(),
            Cause::OperatorMove => "an operator's move of it is in progress".to_owned(),
        };
        format!("{partition} cannot leave broker {}: {cause}", self.broker)
    }
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::TooManyOffline { offline, limit } => {
                write!(
                    f,
                    "no replica is rebuilt while {offline} brokers are offline; \
                     tidemark.balancer.rebuild.max.offline.percent allows {limit}"
                )
            }
            Notice::Offline(id) => write!(f, "balancing waits while broker {id} is offline"),
            Notice::Maintenance(id) => write!(f, "balancing waits while broker {id} is in maintenance"),
            Notice::NotDescribed(id) => {
                write!(f, "balancing waits until broker {id} describes its log directories")
            }
            Notice::OverDiskLimit { broker, path } => {
                write!(
                    f,
                    "{path} on broker {broker} stays over the disk limit: no move frees enough \
                     and keeps the partitions' racks and the other disks' limits"
                )
            }
            Notice::NearDiskLimit { broker, percent } => write!(
                f,
                "broker {broker} gets no further replicas, because its disks are near or over \
                 tidemark.balancer.disk.limit.percent={percent}; reserved blocks count as used"
            ),
            Notice::KeepsDirectory { broker, partition } => write!(
                f,
                "the log directories of broker {broker} stay uneven: the broker refuses to move {partition} \
                 between them"
            ),
            Notice::Excluded(topic) => write!(
                f,
                "the lost replicas of {topic} are not rebuilt, because it has {}=true",
                crate::EXCLUDE
            ),
        }
    }
}

#[cfg(test)]
#[path = "plan_test.rs"]
mod tests;

#[cfg(test)]
#[path = "plan_prop.rs"]
mod properties;
