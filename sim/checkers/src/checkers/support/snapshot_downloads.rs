//! Tracks the nodes whose metadata log ends below the quorum leader's log start offset.
//!
//! Such a node serves stale metadata until it has downloaded a snapshot. With a few bytes per FetchSnapshot
//! response, that takes longer than the recovery from a fault, so the download counts as a fault of its own.

use super::faults::{FaultKind, Faults};
use crate::checkers::quorum::committed::METADATA;
use model::{BrokerId, Instant, Offset};
use runtime::Event;
use std::collections::BTreeMap;
use std::ops::Range;

/// The offsets in each node's metadata log, and the quorum's latest leader.
#[derive(Clone, Debug, Default)]
pub(crate) struct SnapshotDownloads {
    logs: BTreeMap<BrokerId, Range<Offset>>,
    leader: Option<BrokerId>,
}

impl SnapshotDownloads {
    pub(super) fn observe(&mut self, now: Instant, node: BrokerId, event: &Event, faults: &mut Faults) {
        let log = self.logs.entry(node).or_default();
        match *event {
            Event::Recovered { partition: METADATA, end, .. }
            | Event::Appended { partition: METADATA, end, .. }
            | Event::Truncated { partition: METADATA, end } => log.end = end.0,
            Event::Trimmed { partition: METADATA, start } => log.start = start,
            Event::SnapshotInstalled { partition: METADATA, end, .. } => *log = end..end,
            Event::BecameLeader { partition: METADATA, .. } => self.leader = Some(node),
            _ => return,
        }
        let Some(leader) = self.leader else { return };
        for (id, log) in &self.logs {
            let name = format!("b{id} needs a snapshot");
            match log.end < self.logs[&leader].start {
                true => faults.begin(&name, FaultKind::Delay, Some(*id), now),
                false => faults.heal(&name, now),
            }
        }
    }
}
