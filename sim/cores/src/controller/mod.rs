//! The controller: each request has its specified effect, and the images match the log and its snapshots
//! through commits, resignations and restarts.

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
mod security;

use crate::check::{Checked, Required};
use crate::driver::{Kinds, Machine};
use crate::log::LogEvent;
use controller::*;
use model::time::Duration;
use model::{BrokerId, Offset, PartitionIndex, TopicId};
pub(crate) use node::Node;
use partitions::{Stale, alter, configure, create, lose, new_topic, reassign};
use proptest::prelude::*;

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
    Heartbeat {
        id: i32,
        applied: u8,
        want_fence: bool,
        want_shutdown: bool,
    },
    Contact(i32),
    FoundDead(i32),
    AdvanceTime(u64),
    Create {
        name: usize,
        partitions: i32,
        factor: i16,
        start: u64,
        unclean: bool,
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
        mask: u8,
        stale: Option<Stale>,
    },
    /// A broker loses its replica of a topic's first partition. The brokers in the mask `open` respond from
    /// an open log, or for `id` from a closed one. The broker `restarts` registers again between its response
    /// and the decision.
    Lose {
        name: usize,
        id: i32,
        open: u8,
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
    CompareLogs(u32),
    Features(UpdateFeatures),
    /// Sends a request with `validate_only`, and then without it.
    Validated(Box<Step>),
    Security(&'static str, security::Change),
    Log(LogEvent),
}

const BROKERS: std::ops::Range<i32> = 1..5;
const NAMES: [&str; 6] = ["a", "b.c", "b_c", "d", "e.f", "__consumer_offsets"];

fn steps() -> Kinds<Step> {
    let broker = BROKERS;
    let name = 0..NAMES.len();
    let validated = |step: BoxedStrategy<Step>| {
        (step, prop::bool::weighted(0.2))
            .prop_map(|(step, is)| if is { Step::Validated(step.into()) } else { step })
    };
    kinds![
        3 => (broker.clone(), any::<bool>(), 0..3u8)
            .prop_map(|(id, lossless, rack)| Step::Register { id, lossless, rack: rack.checked_sub(1) }),
        12 => broker.clone().prop_map(Step::Unfence),
        2 => broker.clone().prop_map(Step::Fence),
        1 => broker.clone().prop_map(Step::ShutDown),
        1 => broker.clone().prop_map(Step::ShutDownUnderLoad),
        6 => (broker.clone(), any::<u8>(), prop::bool::weighted(0.1), prop::bool::weighted(0.2))
            .prop_map(|(id, applied, want_fence, want_shutdown)| {
                Step::Heartbeat { id, applied, want_fence, want_shutdown }
            }),
        1 => broker.clone().prop_map(Step::Contact),
        1 => broker.clone().prop_map(Step::FoundDead),
        2 => (0..12u64).prop_map(Step::AdvanceTime),
        4 => validated((name.clone(), -1..5i32, -1..4i16, any::<u64>(), any::<bool>())
            .prop_map(|(name, partitions, factor, start, unclean)| {
                Step::Create { name, partitions, factor, start, unclean }
            }).boxed()),
        1 => (name.clone(), prop::collection::vec(1..6i32, 0..4)).prop_map(|(name, brokers)| {
            Step::Assign { name, brokers }
        }),
        1 => name.clone().prop_map(Step::Remove),
        1 => validated((name, 0..8i32, any::<u64>())
            .prop_map(|(name, count, start)| Step::Grow { name, count, start }).boxed()),
        1 => broker.clone().prop_map(Step::Unregister),
        1 => broker.prop_map(Step::ProducerIds),
        1 => any::<bool>().prop_map(|unclean| Step::Elect { unclean }),
        10 => (0..NAMES.len(), any::<u8>(), prop::option::weighted(0.2, prop::sample::select(Stale::ALL)))
            .prop_map(|(name, mask, stale)| Step::Alter { name, mask, stale }),
        3 => (0..NAMES.len(), 1..5i32, prop_oneof![Just(u8::MAX), any::<u8>()], prop::option::weighted(0.2, 1..5i32))
            .prop_map(|(name, id, open, restarts)| Step::Lose { name, id, open, restarts }),
        2 => (0..NAMES.len(), prop::option::weighted(0.8, prop::collection::vec(1..6i32, 1..4)))
            .prop_map(|(name, brokers)| Step::Reassign { name, brokers }),
        2 => validated((prop::option::of(0..NAMES.len()), 1..4u8, prop::bool::weighted(0.2))
            .prop_map(|(name, min_isr, unclean)| Step::Configure { name, min_isr, unclean }).boxed()),
        3 => Just(Step::Recover),
        3 => any::<u32>().prop_map(Step::CompareLogs),
    ]
}

/// Applies a step if it is possible. The request may be rejected, but an accepted one must have its specified
/// effect.
fn apply(node: &mut Node, step: &Step) -> Checked {
    let registered = |node: &Node, id: &i32| node.image().broker(BrokerId(*id)).is_some();
    match step {
        Step::Log(event) => node.change_log(*event)?,
        Step::Features(request) => features::apply(node, request)?,
        Step::Validated(step) => {
            node.validates_first = true;
            apply(node, step)?;
            node.validates_first = false;
        }
        Step::Security(user, change) => security::apply(node, user, *change)?,
        Step::Register { id, lossless, rack } => {
            let restarts = *lossless && registered(node, id);
            let was_eligible = node.image().partitions_eligible_on(BrokerId(*id)).count();
            let epoch = node.register(*id, restarts, *rack)?;
            let eligible = node.image().partitions_eligible_on(BrokerId(*id)).count();
            ensure!(restarts || eligible == 0, "a broker that may have lost records is in no ELR");
            ensure!(!restarts || eligible >= was_eligible, "a clean restart removes a broker from an ELR");
            for it in node.image().topics().flat_map(|topic| topic.partitions.values()) {
                let may_stay = it.leader.is_none() && !features::has_elr(node.image());
                ensure!(may_stay || !it.isr.contains(&BrokerId(*id)), "a new incarnation is in {it:?}");
            }
            let broker = node.image().broker(BrokerId(*id)).required()?;
            ensure!(broker.fenced && broker.epoch == epoch);
            ensure_eq!(led_by(node, *id), 0, "a new incarnation leads nothing");
        }
        Step::Unfence(id) if registered(node, id) => {
            let reply = node.heartbeat(node.heartbeat_of(*id))?;
            check_heartbeat(node, *id, reply)?;
        }
        Step::Fence(id) if registered(node, id) => {
            node.heartbeat(Heartbeat { want_fence: true, ..node.heartbeat_of(*id) })?;
            ensure_eq!(led_by(node, *id), 0, "a fenced broker leads nothing");
        }
        Step::ShutDown(id) if registered(node, id) => {
            node.heartbeat(Heartbeat { want_shutdown: true, ..node.heartbeat_of(*id) })?;
            ensure_eq!(led_by(node, *id), 0, "a broker in controlled shutdown leads nothing");
        }
        Step::Heartbeat { id, applied, want_fence, want_shutdown } if registered(node, id) => {
            let end = node.controller.committed().end().0;
            let reply = node.heartbeat(Heartbeat {
                metadata_offset: Offset(end * i64::from(*applied) / 255 - 1),
                want_fence: *want_fence,
                want_shutdown: *want_shutdown,
                ..node.heartbeat_of(*id)
            })?;
            check_heartbeat(node, *id, reply)?;
        }
        Step::ShutDownUnderLoad(id) if registered(node, id) => shut_down_under_load(node, *id)?,
        Step::Contact(id) if registered(node, id) => {
            node.contacts.insert(*id, node.now);
            node.controller.record_contact(node.now, BrokerId(*id), node.epoch_of(*id));
            ensure!(node.controller.in_session(node.now, BrokerId(*id)));
        }
        Step::FoundDead(id) if registered(node, id) => {
            let decision = node.controller.fence_dead_broker(BrokerId(*id), node.epoch_of(*id)).required()?;
            node.append(decision)?;
            ensure!(node.image().broker(BrokerId(*id)).required()?.fenced);
            ensure!(!node.controller.in_session(node.now, BrokerId(*id)));
            ensure_eq!(led_by(node, *id), 0, "a fenced broker leads nothing");
        }
        Step::AdvanceTime(seconds) => {
            node.advance(Duration::from_secs(*seconds))?;
            ensure!(node.controller.next_deadline().is_none_or(|deadline| deadline > node.now));
        }
        Step::Create { name, partitions, factor, start, unclean } => {
            let mut topic = new_topic(node, NAMES[*name]);
            (topic.partitions, topic.replication_factor, topic.draws.start) = (*partitions, *factor, *start);
            if *unclean {
                topic.configs = vec![("unclean.leader.election.enable".to_owned(), Some("true".to_owned()))];
            } else {
                let min_isr = start % 3 + 1;
                topic.configs = vec![("min.insync.replicas".to_owned(), Some(min_isr.to_string()))];
            }
            create(node, topic)?;
        }
        Step::Assign { name, brokers } => {
            let mut topic = new_topic(node, NAMES[*name]);
            topic.assignments = vec![ReplicaAssignment { partition: 0, brokers: brokers.clone() }];
            create(node, topic)?;
        }
        Step::Remove(name) => {
            let topic = TopicToDelete { name: Some(NAMES[*name].to_owned()), id: TopicId::default() };
            let existed = node.image().topic_named(NAMES[*name]).is_some();
            let decision = node.controller.delete_topics(&[topic], &mut Permits::unlimited()).required()?;
            ensure_eq!(decision.records.len(), usize::from(existed));
            ensure_eq!(node.append(decision)?[0].outcome.is_ok(), existed);
            ensure!(node.image().topic_named(NAMES[*name]).is_none());
            ensure!(node.image().overrides(&ConfigResource::topic(NAMES[*name])).is_empty());
        }
        Step::Grow { name, count, start } => {
            let more = MorePartitions {
                name: NAMES[*name].to_owned(),
                count: *count,
                assignments: None,
                start: *start,
            };
            let before = node.image().clone();
            let decision = node.decide(|controller, validate_only| {
                let request = CreatePartitions { topics: vec![more.clone()], validate_only };
                controller.create_partitions(&request, &mut Permits::unlimited())
            })?;
            match node.append(decision)?.remove(0).1 {
                Ok(()) => {
                    let topic = node.image().topic_named(NAMES[*name]).required()?;
                    ensure_eq!(topic.partitions.len() as i32, *count);
                }
                Err(_) => ensure_eq!(node.image(), &before, "a rejected request changes nothing"),
            }
        }
        Step::Elect { unclean } => {
            let kind = if *unclean { ElectionKind::Unclean } else { ElectionKind::Preferred };
            let before = node.image().clone();
            let request = ElectLeaders { kind, partitions: None };
            let decision = node
                .controller
                .elect_leaders(&request, &node.controller.recoveries_for(&request))
                .required()?;
            let results = if *unclean { node.append_unclean(decision)? } else { node.append(decision)? };
            if !*unclean {
                images::check_preferred_leaders(node.image())?;
            }
            for (name, outcomes) in results {
                let (before, after) =
                    (before.topic_named(&name).required()?, node.image().topic_named(&name).required()?);
                for (index, outcome) in outcomes {
                    let index = PartitionIndex(index);
                    let (before, after) =
                        (before.partition(index).required()?, after.partition(index).required()?);
                    ensure_eq!(outcome.is_ok(), before.leader != after.leader);
                    ensure!(outcome.is_err() || after.leader.is_some());
                    ensure!(
                        *unclean || after.recovery == before.recovery || before.last_known_elr.len() == 1
                    );
                }
            }
        }
        Step::CompareLogs(logs) => elections::compare_logs(node, *logs)?,
        Step::Recover => {
            node.append_unclean(node.controller.recover(&node.controller.recoveries()).required()?)?;
            let due = node.controller.recoveries();
            ensure!(due.iter().all(|it| !it.can_elect()), "a due recovery has elected no leader: {due:?}");
        }
        Step::Alter { name, mask, stale } => alter(node, NAMES[*name], *mask, *stale)?,
        Step::Lose { name, id, open, restarts } if registered(node, id) => {
            let restarts = restarts.filter(|other| other != id && registered(node, other));
            lose(node, NAMES[*name], *id, *open, restarts)?;
        }
        Step::Reassign { name, brokers } => reassign(node, NAMES[*name], brokers)?,
        Step::Configure { name, min_isr, unclean } => configure(node, *name, *min_isr, *unclean)?,
        Step::Unregister(id) if registered(node, id) => {
            let decision = node.controller.unregister_broker(BrokerId(*id)).required()?;
            node.append(decision)?;
            ensure!(!registered(node, id));
            ensure_eq!(led_by(node, *id), 0, "an unregistered broker leads nothing");
        }
        Step::ProducerIds(id) if registered(node, id) => {
            let next = node.image().next_producer_id();
            let epoch = node.epoch_of(*id);
            let decision = node.controller.allocate_producer_ids(BrokerId(*id), epoch).required()?;
            ensure_eq!(node.append(decision)?.first, next);
            ensure_eq!(node.image().next_producer_id().0, next.0 + 1000);
        }
        Step::Unfence(_)
        | Step::Fence(_)
        | Step::ShutDown(_)
        | Step::ShutDownUnderLoad(_)
        | Step::Heartbeat { .. }
        | Step::Contact(_)
        | Step::FoundDead(_)
        | Step::Lose { .. }
        | Step::Unregister(_)
        | Step::ProducerIds(_) => {}
    }
    Ok(())
}

fn shut_down_under_load(node: &mut Node, id: i32) -> Checked {
    apply(node, &Step::ShutDown(id))?;
    let metadata_offset = Offset(node.end().0 - 1);
    apply(node, &Step::ProducerIds(id))?;
    apply(node, &Step::ShutDown(id))?;
    for other in BROKERS {
        if node.image().broker(BrokerId(other)).is_some_and(|broker| broker.is_active()) {
            node.heartbeat(Heartbeat { metadata_offset, ..node.heartbeat_of(other) })?;
        }
    }
    apply(node, &Step::ShutDown(id))
}

/// Checks that the reply matches the image, and that a broker allowed to shut down is fenced and leads
/// nothing.
fn check_heartbeat(node: &Node, id: i32, reply: HeartbeatReply) -> Checked {
    let broker = node.image().broker(BrokerId(id)).required()?;
    ensure_eq!(reply.fenced, broker.fenced);
    ensure!(!reply.should_shut_down || broker.fenced);
    ensure!(broker.fenced || node.controller.in_session(node.now, BrokerId(id)));
    ensure!(broker.is_active() || led_by(node, id) == 0);
    ensure!(
        broker.fenced || node.controller.next_deadline().is_some(),
        "an unfenced broker has a session deadline"
    );
    Ok(())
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
            |(num_partitions, default_replication_factor, session_s, balance_s)| Settings {
                node: BrokerId(1),
                num_partitions,
                default_replication_factor,
                fixed: Default::default(),
                session_timeout: Duration::from_secs(session_s),
                delete_topics: true,
                leader_balance: (balance_s > 10).then(|| Duration::from_secs(balance_s)),
            },
        );
        (settings, 0..BROKERS.end, 1..12usize)
            .prop_map(|(settings, brokers, batch_max)| Setup { settings, brokers, batch_max })
            .boxed()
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
