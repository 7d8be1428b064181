//! The controller: each request has its specified effect, and the images match the log and its snapshots
//! through commits, resignations and restarts.
//!
//! The model does not predict elections with incomplete logs, elections while `min.insync.replicas` or the
//! ELR feature changes, or requests with two defects.

#[cfg(test)]
#[path = "additions_test.rs"]
mod additions;
mod balancing;
mod brokers;
mod directories;
mod elections;
mod features;
mod heartbeats;
mod images;
mod node;
#[cfg(test)]
#[path = "outages_test.rs"]
mod outages;
mod partitions;
mod rejections;
#[cfg(test)]
#[path = "rollbacks_test.rs"]
mod rollbacks;
mod security;

use crate::check::Checked;
use crate::driver::{Kinds, Machine};
use crate::log::LogEvent;
pub(crate) use balancing::BalancedCluster;
use brokers::heartbeat;
use controller::{BrokerHeartbeat, ClusterImage, ReplicaAssignment, Settings, UpdateFeatures};
use model::time::Duration;
use model::{BrokerId, Offset};
pub(crate) use node::Node;
use partitions::{Stale, alter, configure, create, lose, new_topic, reassign};
use proptest::prelude::*;
use proptest::{bool::weighted, collection::vec, option, sample::select};

/// One step of a test case.
#[derive(Clone, Debug)]
pub(crate) enum Step {
    Register {
        id: i32,
        lossless: bool,
        rack: Option<u8>,
    },
    Unfence(i32),
    Fence(i32),
    ShutDown(i32),
    /// A broker shuts down while the log grows, so the other brokers never report its end.
    ShutDownUnderLoad(i32),
    SendHeartbeat {
        id: i32,
        applied: u8,
        want_fence: bool,
        want_shutdown: bool,
    },
    /// A broker reports one of its additional directories as offline.
    Offline {
        id: i32,
        disk: usize,
        want_shutdown: bool,
    },
    /// The same incarnation registers again, with these of its additional directories.
    Amend {
        id: i32,
        online: [bool; directories::ADDITIONAL],
    },
    /// A broker reports all its replicas of a topic in one of its additional directories.
    Place {
        name: usize,
        id: i32,
        disk: usize,
    },
    Contact(i32),
    FoundDead(i32),
    AdvanceTime(u64),
    Create {
        name: usize,
        partitions: i32,
        factor: i16,
        start: u64,
        config: (&'static str, &'static str),
    },
    Assign {
        name: usize,
        brokers: Vec<i32>,
    },
    Remove(usize),
    Grow {
        name: usize,
        count: i32,
        start: u64,
    },
    Unregister(i32),
    ProducerIds(i32),
    Elect {
        unclean: bool,
    },
    Alter {
        name: usize,
        isr: ByBroker<bool>,
        stale: Option<Stale>,
        checks_errors: bool,
    },
    /// A broker loses its replica of a topic's first partition. The brokers in `open` respond from
    /// an open log, or for `id` from a closed one. The broker `restarts` registers again between its response
    /// and the decision.
    Lose {
        name: usize,
        id: i32,
        open: ByBroker<bool>,
        restarts: Option<i32>,
    },
    /// Reassigns a topic's first partition, or cancels its reassignment for `None`.
    Reassign {
        name: usize,
        brokers: Option<Vec<i32>>,
    },
    /// Alters the configs of one topic, or the cluster defaults for `None`.
    Configure {
        name: Option<usize>,
        min_isr: u8,
        unclean: bool,
    },
    /// The due log comparisons time out.
    Recover,
    /// The replicas respond to the due log comparisons.
    CompareLogs(ByBroker<&'static [i32]>),
    Features(UpdateFeatures),
    /// Sends a request with `validate_only`, and then without it.
    Validated(Box<Step>),
    Security(&'static str, security::Change),
    Log(LogEvent),
}

/// A value for each broker ID, from 0.
type ByBroker<T> = [T; BROKERS.end as usize];

const BROKERS: std::ops::Range<i32> = 1..5;
const NAMES: [&str; 6] = ["a", "b.c", "b_c", "d", "e.f", "__consumer_offsets"];

fn steps() -> Kinds<Step> {
    let (name, flag, start) = (|| 0..NAMES.len(), any::<bool>(), any::<u64>());
    let validated = |step: BoxedStrategy<Step>| {
        (step, weighted(0.2)).prop_map(|(step, is)| if is { Step::Validated(step.into()) } else { step })
    };
    let min_isr = (Just("min.insync.replicas"), select(&["1", "2", "3"][..]));
    let config = prop_oneof![min_isr, Just(("unclean.leader.election.enable", "true"))];
    let create = fields!(Step::Create { name: name(), partitions: -1..5, factor: -1..4i16, start, config });
    let configure =
        fields!(Step::Configure { name: option::of(name()), min_isr: 1..4u8, unclean: weighted(0.2) });
    let (want_fence, want_shutdown) = (weighted(0.1), weighted(0.2));
    let (isr, stale) = (any::<ByBroker<bool>>(), option::weighted(0.2, select(Stale::ALL)));
    let open = prop_oneof![Just([true; BROKERS.end as usize]), any::<ByBroker<bool>>()];
    kinds![
        3 => fields!(Step::Register { id: BROKERS, lossless: flag, rack: select(&[None, Some(0), Some(1)]) }),
        12 => BROKERS.prop_map(Step::Unfence),
        2 => BROKERS.prop_map(Step::Fence),
        1 => BROKERS.prop_map(Step::ShutDown),
        1 => BROKERS.prop_map(Step::ShutDownUnderLoad),
        6 => fields!(Step::SendHeartbeat { id: BROKERS, applied: any::<u8>(), want_fence, want_shutdown }),
        2 => fields!(Step::Offline { id: BROKERS, disk: 0..directories::ADDITIONAL, want_shutdown: weighted(0.1) }),
        3 => fields!(Step::Amend { id: BROKERS, online: prop::array::uniform(weighted(0.8)) }),
        3 => fields!(Step::Place { name: name(), id: BROKERS, disk: 0..directories::ADDITIONAL }),
        1 => BROKERS.prop_map(Step::Contact),
        1 => BROKERS.prop_map(Step::FoundDead),
        2 => (0..12u64).prop_map(Step::AdvanceTime),
        4 => validated(create.boxed()),
        1 => fields!(Step::Assign { name: name(), brokers: vec(1..6, 0..4) }),
        1 => name().prop_map(Step::Remove),
        1 => validated(fields!(Step::Grow { name: name(), count: 0..8, start }).boxed()),
        1 => BROKERS.prop_map(Step::Unregister),
        1 => BROKERS.prop_map(Step::ProducerIds),
        1 => fields!(Step::Elect { unclean: flag }),
        10 => fields!(Step::Alter { name: name(), isr, stale, checks_errors: weighted(0.125) }),
        3 => fields!(Step::Lose { name: name(), id: BROKERS, open, restarts: option::weighted(0.2, BROKERS) }),
        2 => fields!(Step::Reassign { name: name(), brokers: option::weighted(0.8, vec(1..6, 1..4)) }),
        2 => validated(configure.boxed()),
        3 => Just(Step::Recover),
        3 => prop::array::uniform(select(&elections::LOGS[..])).prop_map(Step::CompareLogs),
    ]
}

/// Applies a step if it is possible. The request may be rejected, but an accepted one must have its specified
/// effect.
fn apply(node: &mut Node, step: &Step) -> Checked {
    match *step {
        _ if sender(step).is_some_and(|id| !is_registered(node, id)) => Ok(()),
        Step::Log(event) => node.change_log(event),
        Step::Features(ref request) => features::apply(node, request),
        Step::Validated(ref step) => {
            node.validates_first = true;
            apply(node, step)?;
            node.validates_first = false;
            Ok(())
        }
        Step::Security(user, change) => security::apply(node, user, change),
        Step::Register { id, lossless, rack } => brokers::register(node, id, lossless, rack),
        Step::Unfence(id) => heartbeat(node, node.heartbeat_of(id)),
        Step::Fence(id) => heartbeat(node, BrokerHeartbeat { want_fence: true, ..node.heartbeat_of(id) }),
        Step::ShutDown(id) => {
            heartbeat(node, BrokerHeartbeat { want_shutdown: true, ..node.heartbeat_of(id) })
        }
        Step::SendHeartbeat { id, applied, want_fence, want_shutdown } => {
            let metadata_offset = Offset(node.controller.committed().end().0 * i64::from(applied) / 255 - 1);
            heartbeat(
                node,
                BrokerHeartbeat { metadata_offset, want_fence, want_shutdown, ..node.heartbeat_of(id) },
            )
        }
        Step::ShutDownUnderLoad(id) => brokers::shut_down_under_load(node, id),
        Step::Offline { id, disk, want_shutdown } => directories::take_offline(node, id, disk, want_shutdown),
        Step::Amend { id, online } => directories::amend(node, id, online),
        Step::Place { name, id, disk } => directories::place(node, NAMES[name], id, disk),
        Step::Contact(id) => brokers::contact(node, id),
        Step::FoundDead(id) => brokers::fence_dead(node, id),
        Step::Unregister(id) => brokers::unregister(node, id),
        Step::ProducerIds(id) => brokers::allocate_producer_ids(node, id),
        Step::AdvanceTime(seconds) => {
            node.advance(Duration::from_secs(seconds))?;
            ensure!(node.controller.next_deadline().is_none_or(|deadline| deadline > node.now));
            Ok(())
        }
        Step::Create { name, partitions, factor, start, config: (key, value) } => {
            let mut topic = new_topic(node, NAMES[name]);
            (topic.partitions, topic.replication_factor, topic.draws.start) = (partitions, factor, start);
            topic.configs = vec![(key.into(), Some(value.into()))];
            create(node, topic)
        }
        Step::Assign { name, ref brokers } => {
            let mut topic = new_topic(node, NAMES[name]);
            topic.assignments = vec![ReplicaAssignment { partition: 0, brokers: brokers.clone() }];
            create(node, topic)
        }
        Step::Remove(name) => partitions::delete(node, NAMES[name]),
        Step::Grow { name, count, start } => partitions::grow(node, NAMES[name], count, start),
        Step::Elect { unclean } => elections::elect_leaders(node, unclean),
        Step::CompareLogs(logs) => elections::compare_logs(node, logs),
        Step::Recover => elections::time_out_comparisons(node),
        Step::Alter { name, isr, stale, checks_errors } => {
            alter(node, NAMES[name], isr, stale, checks_errors)
        }
        Step::Lose { name, id, open, restarts } => {
            lose(node, NAMES[name], id, open, restarts.filter(|it| *it != id && is_registered(node, *it)))
        }
        Step::Reassign { name, ref brokers } => reassign(node, NAMES[name], brokers),
        Step::Configure { name, min_isr, unclean } => configure(node, name, min_isr, unclean),
    }
}

/// The broker that must be registered for a step.
fn sender(step: &Step) -> Option<i32> {
    match *step {
        Step::Unfence(id)
        | Step::Fence(id)
        | Step::ShutDown(id)
        | Step::ShutDownUnderLoad(id)
        | Step::SendHeartbeat { id, .. }
        | Step::Offline { id, .. }
        | Step::Amend { id, .. }
        | Step::Place { id, .. }
        | Step::Contact(id)
        | Step::FoundDead(id)
        | Step::Lose { id, .. }
        | Step::Unregister(id)
        | Step::ProducerIds(id) => Some(id),
        _ => None,
    }
}

fn is_registered(node: &Node, id: i32) -> bool {
    node.image().broker(BrokerId(id)).is_some()
}

fn led_by(node: &Node, id: i32) -> usize {
    let partitions = node.image().topics().flat_map(|topic| topic.partitions.values());
    partitions.filter(|partition| partition.leader == Some(BrokerId(id))).count()
}

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    settings: Settings,
    brokers: i32,
    batch_max: usize,
}

impl Machine for Node {
    type Setup = Setup;
    type Operation = Step;

    fn setup() -> BoxedStrategy<Setup> {
        let settings = (1..3u32, 1..4i16, 3..40u64, 0..60u64).prop_map(
            |(num_partitions, factor, session_s, balance_s)| Settings {
                node: BrokerId(1),
                num_partitions,
                default_replication_factor: Some(factor),
                fixed: [("min.insync.replicas".into(), "1".into())].into(),
                session_timeout: Duration::from_secs(session_s),
                delete_topics: true,
                leader_balance: (balance_s > 10).then(|| Duration::from_secs(balance_s)),
            },
        );
        fields!(Setup { settings, brokers: 0..BROKERS.end, batch_max: 1..12usize }).boxed()
    }

    fn operations() -> Kinds<Step> {
        LogEvent::added_to([steps(), security::changes(), features::updates()].concat(), 10, Step::Log)
    }

    fn create(setup: Setup) -> Checked<Node> {
        let mut node = Node::new(setup.settings, setup.batch_max)?;
        for id in 1..=setup.brokers {
            node.register(id, false, None)?;
            node.heartbeat(node.heartbeat_of(id))?;
        }
        Ok(node)
    }

    fn apply(&mut self, step: Step) -> Checked {
        self.partial_images.clear();
        apply(self, &step)
    }

    fn audit(&mut self) -> Checked {
        self.partial_images.iter().for_each(ClusterImage::assert_invariants);
        self.image().assert_invariants();
        images::restore(self.image())?;
        self.check_published()
    }

    fn finish(&mut self) -> Checked {
        for id in BROKERS {
            apply(self, &Step::Unfence(id))?;
        }
        for partition in self.image().topics().flat_map(|topic| topic.partitions.values()) {
            let is_active = |id: &BrokerId| elections::is_available(self.image(), partition, *id);
            let has_candidate = partition.isr.iter().chain(partition.elr.iter()).any(is_active);
            ensure_eq!(partition.leader.as_ref().is_some_and(is_active), has_candidate, "{partition:?}");
        }
        self.snapshot = ClusterImage::new(node::cluster_id());
        ensure_eq!(self.standby()?.committed(), self.image(), "the log gives another image");
        Ok(())
    }

    fn effects(&self) -> String {
        format!("{} {:?}", self.log.effects(), (self.snapshot.end(), &self.contacts))
    }
}
