//! The source's part of a move between log directories (`cluster::log_dirs`).
//!
//! ```text
//! source:  Round ─▶ Round ─▶ ... ─▶ Close: waits until the log is settled, and gives it up
//! target:                           ShareGate ─▶ AssignReplica, as for any replica
//! ```
//!
//! The leader epoch stays, and the target builds the replication state from the metadata. So a leader closes
//! its log only while its ISR is that of the metadata and it has no proposal in flight. Its records
//! must be committed, so that no producer has to repeat an appended batch. Below `min.insync.replicas` they
//! cannot be, and the requests that wait for them time out early.

use super::partition::Partition;
use super::state::{Change, Replicas};
use crate::messages::Message;
use crate::messages::moves::{CloseRequest, MoveStep, RoundStart};
use crate::messages::replica::FetchAssignment;
use crate::store::{Operation, Progress, Resource, Store};
use model::time::Duration;
use model::{Instant, PartitionKey};
use protocol::ErrorCode;
use runtime::Disk;
use storage::checkpoints::ClosedLog;
use sync::Generation;

/// Maximum time for which appends wait while the log settles.
const SETTLE_MAX: Duration = Duration::from_millis(500);

impl Replicas {
    /// Pauses compaction while `copy` is current. `None` if the log is not open.
    pub fn begin_round<D: Disk>(
        &mut self,
        store: &Store<D>,
        key: PartitionKey,
        copy: Generation,
    ) -> Option<RoundStart> {
        store.check().ok()?;
        let (open, log) = (self.map.open_mut(key)?, store.log(key)?);
        let is_continued = std::mem::replace(&mut open.copy, copy) == open.copy;
        let needs_repair = open.is_corrupt() || open.is_under_repair();
        if !needs_repair {
            store.cancel_rewrite(key);
        }
        Some(RoundStart {
            is_continued,
            end: (!needs_repair && !store.is_rewriting(key)).then(|| log.end().0),
        })
    }

    /// Makes the rounds of a copy invalid, because the log's sealed segments are about to change.
    pub fn invalidate_copy(&mut self, key: PartitionKey) {
        self.map.open_mut(key).into_iter().for_each(|open| open.copy = Generation::default());
    }

    /// Gives a log up once it has settled, or drops the request.
    pub fn close_for_move<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        request: CloseRequest,
        now: Instant,
    ) -> Progress {
        let partition =
            self.online(store, key).ok().filter(|it| is_movable(it, &request) && !store.is_rewriting(key));
        let is_settled = partition.map(|partition| is_settled(store, &partition));
        let must_wait = is_settled.is_some() && !request.has_waited;
        self.settling.remove(&key);
        if let Some(open) = self.map.open_mut(key) {
            open.settles_until = must_wait.then_some(now + SETTLE_MAX);
        }
        if must_wait {
            store.sync_now(key);
            self.settling.insert(key);
            let step = MoveStep::Close(CloseRequest { has_waited: true, ..request });
            return Progress::Blocked(
                Resource::SettledLog,
                Operation::Message(Message::Move(key, Box::new(step))),
            );
        }
        if is_settled == Some(true) {
            self.release(store, key, request);
        }
        Progress::Done
    }

    /// Whether a request to close the log need not wait any longer.
    pub fn has_settled<D: Disk>(&self, store: &Store<D>, key: PartitionKey, now: Instant) -> bool {
        let Ok(partition) = self.online(store, key) else { return true };
        self.is_stopping || partition.settles_until <= Some(now) || is_settled(store, &partition)
    }

    /// Lets no request to close a log wait, because the shard stops.
    pub fn stop_settling(&mut self) {
        self.is_stopping = true;
    }

    fn release<D: Disk>(&mut self, store: &mut Store<D>, key: PartitionKey, request: CloseRequest) {
        let Some(partition) = self.get(store, key) else { return };
        // While the leader stays, NOT_LEADER_OR_FOLLOWER would tell a producer that nothing was appended.
        let high_watermark = partition.high_watermark();
        let has_uncommitted = partition.leader().is_ok() && high_watermark < partition.log.end().0;
        let code = if has_uncommitted { ErrorCode::RequestTimedOut } else { ErrorCode::NotLeaderOrFollower };
        let Some((recovery, close)) = store.release(key) else { return };
        self.map.0.remove(&key);
        self.changes.extend([
            Change::Fetch(FetchAssignment { partition: key, from: None }),
            Change::Resigned(key, code, high_watermark),
            Change::Released(key, Box::new((ClosedLog { recovery, high_watermark }, close, request.reply))),
        ]);
    }
}

fn is_movable<D: Disk>(partition: &Partition<'_, D>, request: &CloseRequest) -> bool {
    let has_known_isr = partition.leader().ok().is_none_or(|leader| {
        leader.proposal().is_none() && leader.partition_epoch() == request.partition_epoch
    });
    let is_intact = !partition.is_corrupt() && !partition.is_under_repair();
    partition.copy == request.copy && has_known_isr && partition.log.has_known_start() && is_intact
}

/// Whether the segments have all records durably, no I/O uses the files, and a leader has committed what it
/// can. Below `min.insync.replicas` it commits nothing.
fn is_settled<D: Disk>(store: &Store<D>, partition: &Partition<'_, D>) -> bool {
    let log = partition.log;
    let may_commit = partition.leader().is_ok() && partition.admit().is_ok();
    (!may_commit || partition.high_watermark() == log.end().0)
        && log.needed_journal_file().is_none()
        && log.recovery_point() == log.end().0
        && !store.changes_files(partition.key)
}
