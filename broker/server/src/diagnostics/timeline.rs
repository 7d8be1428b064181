//! Records a node's timeline.
//!
//! Every broker derives the changes of brokers and partitions from the metadata that it applies, so they
//! survive the loss of a node. Only one node knows the rest: a group's coordinator why it rebalanced, and a
//! controller that it was elected and why it fenced a broker.

use super::metadata_changes::{Partitions, changes};
use super::ring::Ring;
use super::truncated;
use controller::ClusterImage;
use coordinator::Rebalance;
use inspection::{Change, EventKind, FenceCause, GroupMember, RebalanceCause};
use kraft::committed_image::Timeline;
use model::{BrokerId, LeaderEpoch};
use runtime::FencingReason;
use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::sync::Arc;
use sync::Locked;

/// Maximum bytes of the events of partitions. Each class of events has its own limit, so that a group that
/// rebalances constantly does not displace a leader change. At a limit, the oldest events are dropped.
const PARTITION_BYTES_MAX: usize = 4 << 20;
/// Maximum bytes of the events of groups.
const GROUP_BYTES_MAX: usize = 2 << 20;
/// Maximum events of brokers and controllers, and maximum causes of fencing.
const NODE_EVENTS_MAX: usize = 1_000;

/// One recorded event.
#[derive(Debug)]
pub struct Entry {
    /// Its position among the events of this node.
    pub sequence: u64,
    pub time_ms: i64,
    /// The metadata records that it was derived from, or `None` if only this node knows it.
    pub offsets: Option<Range<i64>>,
    pub change: Change,
    /// Sorted by topic name and index.
    pub partitions: Partitions,
}

/// Why this node, as the active controller, fenced a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fencing {
    pub time_ms: i64,
    pub broker: i32,
    pub cause: FenceCause,
}

/// A copy of what a node has recorded.
pub struct Recorded {
    /// Newest first.
    pub entries: Vec<Arc<Entry>>,
    pub fencings: Vec<Fencing>,
    /// The metadata records from which the node has derived events.
    pub offsets: Option<Range<i64>>,
}

/// The timeline of one node.
pub struct TimelineRecorder {
    wall_ms: Box<dyn Fn() -> i64 + Send + Sync>,
    rings: Locked<Rings>,
}

struct Rings {
    next_sequence: u64,
    offsets: Option<Range<i64>>,
    nodes: Ring<Arc<Entry>>,
    partitions: Ring<Arc<Entry>>,
    groups: Ring<Arc<Entry>>,
    fencings: Ring<Fencing>,
}

impl TimelineRecorder {
    /// Creates an empty timeline, whose events get their time from `wall_ms`.
    pub fn new(wall_ms: impl Fn() -> i64 + Send + Sync + 'static) -> TimelineRecorder {
        let rings = Rings {
            next_sequence: 0,
            offsets: None,
            nodes: Ring::new(NODE_EVENTS_MAX),
            partitions: Ring::new(PARTITION_BYTES_MAX),
            groups: Ring::new(GROUP_BYTES_MAX),
            fencings: Ring::new(NODE_EVENTS_MAX),
        };
        TimelineRecorder { wall_ms: Box::new(wall_ms), rings: Locked::new(rings) }
    }

    /// Records the changes between two consecutive images.
    pub fn metadata_changed(&self, before: &ClusterImage, after: &ClusterImage) {
        let (changes, time_ms) = (changes(before, after), (self.wall_ms)());
        let offsets = before.end().0..after.end().0;
        self.rings.with(|rings| {
            rings.offsets.get_or_insert(offsets.clone()).end = offsets.end;
            for (change, partitions) in changes {
                rings.push(time_ms, Some(offsets.clone()), change, partitions);
            }
        });
    }

    /// Records a rebalance of a group that this node coordinates, with the reason that the client gave.
    pub fn rebalanced(
        &self,
        Rebalance { group, generation, cause, member }: Rebalance,
        reason: Option<&str>,
    ) {
        let member = member.map(|(id, client)| GroupMember {
            id: truncated(&id).to_owned(),
            client_id: truncated(&client.id).to_owned(),
            host: client.host.trim_start_matches('/').to_owned(),
            reason: truncated(reason.unwrap_or_default()).to_owned(),
        });
        self.record(Change::Rebalance { group, generation, cause: rebalance_cause(cause), member });
    }

    fn record(&self, change: Change) {
        let time_ms = (self.wall_ms)();
        self.rings.with(|rings| rings.push(time_ms, None, change, Vec::new()));
    }

    /// Copies the records, so that a query does not hold the lock.
    pub fn recorded(&self) -> Recorded {
        let mut recorded = self.rings.with(|rings| Recorded {
            entries: rings
                .nodes
                .iter()
                .chain(rings.partitions.iter())
                .chain(rings.groups.iter())
                .cloned()
                .collect(),
            fencings: rings.fencings.iter().copied().collect(),
            offsets: rings.offsets.clone(),
        });
        recorded.entries.sort_by_key(|entry| std::cmp::Reverse(entry.sequence));
        recorded
    }
}

impl Timeline for TimelineRecorder {
    fn fenced(&self, broker: BrokerId, reason: FencingReason) {
        let cause = match reason {
            FencingReason::Refused => FenceCause::ConnectionRefused,
            FencingReason::Unanswered => FenceCause::ProbeTimeout,
            FencingReason::Silent => FenceCause::SessionTimeout,
        };
        let fencing = Fencing { time_ms: (self.wall_ms)(), broker: broker.0, cause };
        self.rings.with(|rings| rings.fencings.push(fencing, 1));
    }

    fn elected(&self, me: BrokerId, epoch: LeaderEpoch) {
        self.record(Change::ControllerElected { node: me.0, epoch: epoch.0 });
    }
}

impl Rings {
    fn push(&mut self, time_ms: i64, offsets: Option<Range<i64>>, change: Change, partitions: Partitions) {
        let entry = Entry { sequence: self.next_sequence, time_ms, offsets, change, partitions };
        self.next_sequence += 1;
        let (ring, weight) = match entry.change.kind() {
            EventKind::Broker | EventKind::Controller => (&mut self.nodes, 1),
            EventKind::Leader | EventKind::Isr => (&mut self.partitions, entry.bytes()),
            EventKind::Rebalance => (&mut self.groups, entry.bytes()),
        };
        ring.push(Arc::new(entry), weight);
    }
}

impl Entry {
    /// Estimated bytes in memory. Topic names are shared with the metadata image.
    fn bytes(&self) -> usize {
        let names = match &self.change {
            Change::Rebalance { group, member, .. } => {
                group.len()
                    + member
                        .as_ref()
                        .map_or(0, |it| it.id.len() + it.client_id.len() + it.host.len() + it.reason.len())
            }
            _ => 0,
        };
        size_of::<Entry>() + size_of_val(&self.partitions[..]) + names
    }
}

fn rebalance_cause(cause: coordinator::RebalanceCause) -> RebalanceCause {
    use coordinator::RebalanceCause as Core;
    match cause {
        Core::Joined => RebalanceCause::Joined,
        Core::Left => RebalanceCause::Left,
        Core::Removed => RebalanceCause::Removed,
        Core::MetadataChanged => RebalanceCause::MetadataChanged,
        Core::LeaderRejoined => RebalanceCause::LeaderRejoined,
        Core::Replaced => RebalanceCause::Replaced,
        Core::SessionTimeout => RebalanceCause::SessionTimeout,
        Core::RebalanceTimeout => RebalanceCause::RebalanceTimeout,
        Core::SyncTimeout => RebalanceCause::SyncTimeout,
        Core::AssignmentRejected => RebalanceCause::AssignmentRejected,
        Core::TooLarge => RebalanceCause::TooLarge,
        Core::TopicsChanged => RebalanceCause::TopicsChanged,
    }
}
