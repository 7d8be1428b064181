//! A shard's corrupt logs, from the first report to the repair (`replication::replica_repair`).
//!
//! ```text
//! found when open ─▶ Open ─ marked as lost ─▶ Searching ─▶ Closed ─┬─ a complete replica leads ─▶ Repairing
//! found while opening, after any retries of a read ──────▶ Closed  └─ this replica is elected ──▶ Repairing
//! ```
//!
//! Nothing on disk changes before `Repairing`, so a restart finds the same corruption, and an operator can
//! still salvage the files. The state ends when the log is open again.

use super::messages::Role;
use crate::Shard;
use crate::corruption::CorruptLogStatus;
use crate::fetch::offset_messages::{Listing, OffsetQuery, OffsetRequester, Target};
use log::{Damage, ValidPrefix};
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use runtime::{Event, Runtime};
use std::collections::BTreeMap;
use std::sync::Arc;
use tracing::warn;

/// Time for which a log that cannot be read is retried, because the error may be transient.
const READ_RETRY_TIME: Duration = Duration::from_secs(3);

/// Size limit: the shard's partitions.
pub(crate) type CorruptLogs = BTreeMap<PartitionKey, CorruptLog>;

/// The state of one corrupt log.
#[derive(Clone, Debug, Default)]
pub struct CorruptLog {
    pub stage: Stage,
    /// The recovery point and the log start offset of a log that was open.
    pub closed_at: Option<(Offset, Offset)>,
    /// The end of the retries after a read error.
    pub retries_until: Option<Instant>,
    /// Whether a read error has kept the log from opening.
    is_unreadable: bool,
    /// Whether the broker has logged that the repair waits for disk space.
    pub lacks_space: bool,
}

#[derive(Clone, Debug, Default)]
pub enum Stage {
    /// A read error has kept the log from opening, and it is tried again.
    #[default]
    Retrying,
    /// The log serves everything but the corrupt records.
    Open(Damage),
    /// The log has been closed, and the next attempt to open it finds its valid prefix.
    Searching(Damage),
    /// The log waits for the controller.
    Closed(Arc<ValidPrefix>),
    /// The next attempt to open the log sets everything but this prefix aside.
    Repairing(Arc<ValidPrefix>),
}

impl CorruptLog {
    /// Records that a read error has kept the log from opening. Returns whether it is the first.
    pub(crate) fn read_failed(&mut self, now: Instant) -> bool {
        self.retries_until.get_or_insert(now + READ_RETRY_TIME);
        !std::mem::replace(&mut self.is_unreadable, true)
    }
}

impl<R: Runtime> Shard<R> {
    /// Records whether an open log has to be replicated again from the segment at `from` on.
    pub(crate) fn set_corrupt_suffix(&mut self, key: PartitionKey, from: Option<Offset>) {
        self.set_damage(key, from.map(Damage::Segment), |damage| matches!(damage, Damage::Segment(_)));
    }

    /// Records whether an open log lacks records that it cannot append, so that all of it has to be
    /// replicated again (`missing_prefix`, `outdated_logs`).
    pub(crate) fn set_lacks_records(&mut self, key: PartitionKey, lacks_records: bool) {
        self.set_damage(key, lacks_records.then_some(Damage::Start), |damage| damage == Damage::Start);
    }

    /// Records the damage of an open log that has none yet, or removes damage of the same kind.
    fn set_damage(&mut self, key: PartitionKey, damage: Option<Damage>, is_same_kind: fn(Damage) -> bool) {
        match (damage, self.corrupt.get(&key).map(|log| &log.stage)) {
            (Some(damage), None) => {
                self.corrupt.insert(key, CorruptLog { stage: Stage::Open(damage), ..CorruptLog::default() });
                self.others.corruption.wake();
            }
            (None, Some(Stage::Open(known))) if is_same_kind(*known) => drop(self.corrupt.remove(&key)),
            _ => {}
        }
    }

    /// Whether the log is open although it is corrupt.
    pub(crate) fn is_open_and_corrupt(&self, key: PartitionKey) -> bool {
        self.corrupt.get(&key).is_some_and(|log| matches!(log.stage, Stage::Open(_)))
    }

    /// The state in which to open a corrupt log again that is about to be closed.
    pub(super) fn close_corrupt(&self, key: PartitionKey) -> Option<CorruptLog> {
        let (Stage::Open(damage), log) = (&self.corrupt.get(&key)?.stage, &self.partitions.get(&key)?.log)
        else {
            return None;
        };
        let start = self.partitions[&key].start_before_loss().unwrap_or(log.log_start());
        let closed_at = Some((log.recovery_point(), start));
        Some(CorruptLog { stage: Stage::Searching(*damage), closed_at, ..CorruptLog::default() })
    }

    /// The logs that the repair task has to report or to count.
    pub(crate) fn list_corrupt(&self) -> Vec<CorruptLogStatus> {
        let status = |(key, log): (&PartitionKey, &CorruptLog)| {
            let (is_open, refetched_bytes) = match &log.stage {
                Stage::Open(damage) => {
                    let partition = &self.partitions[key];
                    let from = match damage {
                        Damage::Segment(at) if keeps_prefix(*damage, partition.config.cleanup.compact) => *at,
                        _ => Offset::ZERO,
                    };
                    (true, Some(partition.log.size_bytes_from(from)))
                }
                Stage::Closed(prefix) => {
                    (false, self.follower_prefix(*key, prefix).map(|it| it.rest_bytes()))
                }
                Stage::Retrying | Stage::Searching(_) | Stage::Repairing(_) => (false, None),
            };
            CorruptLogStatus { partition: *key, is_open, is_unreadable: log.is_unreadable, refetched_bytes }
        };
        self.corrupt.iter().map(status).collect()
    }

    /// The part of `prefix` that the replica keeps if it fetches the rest.
    fn follower_prefix(&self, key: PartitionKey, prefix: &ValidPrefix) -> Option<ValidPrefix> {
        let is_compacted = self.open_queue.get(key)?.config.cleanup.compact;
        Some(if keeps_prefix(prefix.damage(), is_compacted) && !prefix.is_only_remote() {
            prefix.clone()
        } else {
            prefix.clone().into_nothing()
        })
    }

    /// Repairs a closed log, after the controller has found a complete leader. The replica must have seen its
    /// mark, or it could open the shorter log in an epoch in which it counts as complete.
    pub(crate) fn repair_as_follower(&mut self, key: PartitionKey) {
        let follows = |role: &Role| matches!(role, Role::Follower { leader: Some(_), .. });
        if let Some(Stage::Closed(prefix)) = self.corrupt.get(&key).map(|log| &log.stage)
            && self.open_queue.get(key).is_some_and(|pending| pending.is_lost && follows(&pending.role))
            && let Some(prefix) = self.follower_prefix(key, prefix)
        {
            self.start_repair(key, Arc::new(prefix));
        }
    }

    /// Repairs a closed log that the controller has elected although it was marked as lost.
    pub(super) fn repair_as_leader(&mut self, key: PartitionKey) {
        if let Some(Stage::Closed(prefix)) = self.corrupt.get(&key).map(|log| log.stage.clone()) {
            let topic = self.open_queue.get(key).map_or("", |pending| &pending.topic);
            warn!(topic, partition = %key.index, end = %prefix.end(), "elected with the valid prefix of a corrupt log, which is the most complete replica");
            self.start_repair(key, prefix);
        }
    }

    fn start_repair(&mut self, key: PartitionKey, prefix: Arc<ValidPrefix>) {
        self.corrupt.get_mut(&key).expect("checked by the caller").stage = Stage::Repairing(prefix);
        self.rt.report(Event::Left { partition: key });
        self.open_queue.resume(key);
    }

    /// The response to the controller's query about a log that is not open.
    pub(crate) fn closed_offset(&self, query: &OffsetQuery) -> Result<Listing, ErrorCode> {
        let is_current =
            self.open_queue.get(query.partition).is_some_and(|it| it.role.epoch() == query.epoch);
        match (self.corrupt.get(&query.partition).map(|log| &log.stage), query.requester, query.target) {
            (Some(Stage::Closed(prefix)), _, Target::RecordsUpTo(epoch)) if is_current => {
                Ok(Listing::Incomplete(prefix.records_up_to(epoch)))
            }
            (Some(Stage::Closed(_)), OffsetRequester::Debugger, _) if is_current => {
                Err(ErrorCode::CorruptMessage)
            }
            _ => Err(ErrorCode::NotLeaderOrFollower),
        }
    }
}

/// Whether a follower continues from the valid prefix. In a compacted log, the leader may have removed a
/// tombstone or a transaction marker that follows the prefix and applies to a record in it.
fn keeps_prefix(damage: Damage, is_compacted: bool) -> bool {
    damage == Damage::End || (damage != Damage::Start && !is_compacted)
}
