//! The operators' requests and the balancer's running moves.
//!
//! They are stored as dynamic defaults of all brokers. Thus they survive a controller failover, Kafka's tools
//! can read and set them, and the metadata log needs no record type that a Kafka node could not replay.

use crate::cluster::{Cluster, Intent};
use crate::plan::Scope;
use crate::running::RunningMove;
use model::TopicId;
use model::config::Overrides;
use std::collections::BTreeSet;

/// The brokers whose replicas move to others.
pub const DECOMMISSIONED: &str = "tidemark.balancer.decommissioned.brokers";
/// The brokers that lead no partition.
pub const MAINTENANCE: &str = "tidemark.balancer.maintenance.brokers";
/// Whether the balancer runs until it has nothing to do, although it is not enabled.
pub const RUN_ONCE: &str = "tidemark.balancer.run.once";
/// The moves that the balancer has started. Only the controller writes it.
pub const RUNNING_MOVES: &str = "tidemark.balancer.running.moves";

/// What a client reports if nothing would carry out its request.
pub const NO_BALANCER: &str = "the active controller has no balancer: move replicas with `tidemark reassign`";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    pub decommissioned: BTreeSet<i32>,
    pub maintenance: BTreeSet<i32>,
    pub runs_once: bool,
    /// A move stays here until the balancer's next round after its end.
    pub running: Vec<RunningMove>,
}

impl State {
    /// Reads the dynamic defaults of all brokers. It skips invalid entries, which only Kafka would store.
    pub fn of(defaults: &Overrides) -> State {
        State {
            decommissioned: broker_ids(defaults, DECOMMISSIONED).collect(),
            maintenance: broker_ids(defaults, MAINTENANCE).collect(),
            runs_once: items(defaults, RUN_ONCE).any(|text| text.eq_ignore_ascii_case("true")),
            running: State::running_moves(defaults).collect(),
        }
    }

    /// Reads only [`State::running`].
    pub fn running_moves(defaults: &Overrides) -> impl Iterator<Item = RunningMove> + '_ {
        items(defaults, RUNNING_MOVES).filter_map(|text| text.parse().ok())
    }

    /// A decommission takes precedence over maintenance.
    pub fn intent(&self, broker: i32) -> Intent {
        match (self.decommissioned.contains(&broker), self.maintenance.contains(&broker)) {
            (true, _) => Intent::Decommission,
            (_, true) => Intent::Maintenance,
            _ => Intent::Serve,
        }
    }

    /// The stages that the balancer runs. A decommission needs no enabled balancer.
    pub fn scope(&self, is_enabled: bool) -> Scope {
        if is_enabled || self.runs_once { Scope::All } else { Scope::Drains }
    }

    /// Sets the brokers' intents and marks the balancer's own moves. Returns each of those that is in
    /// progress, with its partition's position.
    pub fn apply_to<'a>(
        &self,
        cluster: &mut Cluster,
        topic_name: impl Fn(TopicId) -> Option<&'a str>,
    ) -> Vec<(usize, RunningMove)> {
        cluster.brokers.iter_mut().for_each(|broker| broker.intent = self.intent(broker.id));
        let in_progress = |running: &RunningMove| {
            let at = cluster.find(topic_name(running.partition.topic)?, running.partition.index.0)?;
            let is_in_progress = running.is_in_progress(&cluster.partitions[at]);
            cluster.partitions[at].has_own_move |= is_in_progress;
            is_in_progress.then_some((at, *running))
        };
        self.running.iter().filter_map(in_progress).collect()
    }
}

/// The IDs in the list config `name`.
pub fn broker_ids<'a>(defaults: &'a Overrides, name: &str) -> impl Iterator<Item = i32> + use<'a> {
    items(defaults, name).filter_map(|text| text.parse().ok())
}

fn items<'a>(defaults: &'a Overrides, name: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    defaults.get(name).into_iter().flat_map(|list| list.split(',')).map(str::trim)
}
