//! How a member of the streams group restores its warm-up tasks, and the task offsets that it reports.

use super::super::Client;
use super::streams::WARMUP;
use protocol::messages::streams_group_heartbeat::TaskOffset;
use sim_checkers::checkers::membership::{Partition, Partitions};
use std::collections::BTreeMap;

/// The length of each changelog. It is well above the default acceptable lag.
const END_OFFSET: i64 = 90_000;
/// The records that a member restores between two heartbeats.
const RECORDS_PER_HEARTBEAT: i64 = 30_000;
/// With a longer interval between reports, a stalled warm-up would outlast the run.
const INTERVAL_MS_MAX: u64 = 1_000;

/// The kind of client that a member models.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Restorer {
    /// Kafka Streams before 4.4, which reports no offsets.
    Older,
    CatchesUp,
    Stalls,
    /// It never learns the end offset, as with an empty changelog.
    LacksEndOffset,
}

impl Restorer {
    /// The kind depends on the member ID, and through the interval on the run.
    pub(super) fn of(client: &Client, member: &str) -> Restorer {
        let interval =
            client.recorder().conditions(|run| run.config("group.streams.task.offset.interval.ms", 60_000));
        match (interval + member.bytes().map(u64::from).sum::<u64>()) % 6 {
            _ if interval > INTERVAL_MS_MAX => Restorer::Older,
            0 => Restorer::Older,
            2 => Restorer::Stalls,
            4 => Restorer::LacksEndOffset,
            _ => Restorer::CatchesUp,
        }
    }
}

/// For each warm-up task of a member, the number of heartbeats since the member got it.
#[derive(Default)]
pub(super) struct Warmups(BTreeMap<Partition, i64>);

impl Warmups {
    /// Call it before each heartbeat.
    pub(super) fn advance(&mut self, owned: &Partitions) {
        self.0.retain(|task, _| owned.contains(task));
        for task in owned.iter().filter(|task| task.0.starts_with(WARMUP)) {
            *self.0.entry(task.clone()).or_default() += 1;
        }
    }

    /// The task offsets and the end offsets of a heartbeat.
    pub(super) fn offsets(&self, restorer: Restorer) -> Option<(Vec<TaskOffset>, Vec<TaskOffset>)> {
        let (offset_max, end) = match restorer {
            Restorer::Older => return None,
            Restorer::CatchesUp => (END_OFFSET, END_OFFSET),
            Restorer::Stalls => (RECORDS_PER_HEARTBEAT, END_OFFSET),
            Restorer::LacksEndOffset => (0, i64::MAX),
        };
        let entries = self.0.iter().map(|((name, partition), heartbeats)| {
            let at = |offset| TaskOffset {
                subtopology_id: name[WARMUP.len()..].into(),
                partition: *partition,
                offset,
            };
            (at(offset_max.min(heartbeats * RECORDS_PER_HEARTBEAT)), at(end))
        });
        Some(entries.unzip())
    }
}
