//! The shard's part of a move between log directories (`cluster::log_dirs`).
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

use crate::Shard;
use crate::messages::{Message, ProducePart};
use crate::operations::queues::Resource;
use crate::operations::{Operation, Progress};
use crate::partition::Partition;
use crate::produce::sequence_gate::SequenceGate;
use log::Recovery;
use model::time::Duration;
use model::{Instant, Offset, PartitionEpoch, PartitionKey};
use protocol::ErrorCode;
use records::batch::BatchHeader;
use runtime::{Disk, DiskError, Runtime};
use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use storage::checkpoints::ClosedLog;
use sync::{Generation, Locked};
use tokio::sync::oneshot;

/// Maximum time for which appends wait while the log settles.
const SETTLE_MAX: Duration = Duration::from_millis(500);

/// Time for which a shard keeps a shared gate. It exceeds the time for which a gate keeps a rejection.
const GATE_TIME: Duration = Duration::from_secs(120);

/// The batches that either shard has rejected while the log was closed. Their successors must wait for them.
pub type SharedGate = Arc<Locked<SequenceGate>>;

/// A message about one moving replica.
pub enum MoveStep {
    /// Pause compaction while `copy` lives. The reply is dropped if the log is not open.
    Round {
        copy: Generation,
        /// A segment in which the last round has found corruption.
        suspect: Option<Offset>,
        reply: oneshot::Sender<RoundStart>,
    },
    Close(CloseRequest),
    ShareGate(SharedGate),
}

/// The state of a log before a round of its copy.
pub struct RoundStart {
    /// Whether the earlier rounds with this token are still valid.
    pub is_continued: bool,
    /// The log end, or `None` while a compaction or a repair may change the files.
    pub end: Option<Offset>,
}

/// A request to give up a log. The reply is dropped if that is not possible now.
pub struct CloseRequest {
    pub copy: Generation,
    /// The partition epoch in the metadata from which the target will get its role.
    pub partition_epoch: PartitionEpoch,
    /// False at first.
    pub has_waited: bool,
    pub reply: oneshot::Sender<Released>,
}

/// A log that its shard has given up. All of its records are fsynced.
pub struct Released {
    /// Its state if `close` fails.
    pub log: ClosedLog,
    pub gate: SharedGate,
    pub close: Pin<Box<dyn Future<Output = Result<(), DiskError>> + Send>>,
}

/// A shard's replicas that are about to move, or have just moved.
#[derive(Default)]
pub(crate) struct MovingReplicas {
    /// The logs that are settling, and until when. Size limit: one, because a directory has one switch at a
    /// time.
    settling: BTreeMap<PartitionKey, Instant>,
    /// Each gate with its expiry. Size limit: the moves within [`GATE_TIME`].
    gates: BTreeMap<PartitionKey, (SharedGate, Instant)>,
}

impl MovingReplicas {
    pub fn due(&self) -> Option<Instant> {
        self.settling.values().copied().min()
    }

    pub(crate) fn stop_waiting(&mut self) {
        self.settling.clear();
    }

    fn share(&mut self, key: PartitionKey, gate: SharedGate, now: Instant) {
        self.gates.retain(|_, (_, until)| now < *until);
        self.gates.insert(key, (gate, now + GATE_TIME));
    }
}

impl<R: Runtime> Shard<R> {
    pub(crate) fn run_move_step(&mut self, key: PartitionKey, step: MoveStep) -> Progress {
        match step {
            MoveStep::Round { copy, suspect, reply } => {
                suspect.into_iter().for_each(|offset| self.suspect_segment(key, offset));
                if let Some(start) = self.begin_round(key, copy) {
                    let _ = reply.send(start);
                }
            }
            MoveStep::Close(request) => return self.close_for_move(key, request),
            MoveStep::ShareGate(gate) => self.moving.share(key, gate, self.rt.now()),
        }
        Progress::Done
    }

    fn begin_round(&mut self, key: PartitionKey, copy: Generation) -> Option<RoundStart> {
        let is_repairing = self.needs_repair(key);
        let partition = self.partitions.get_mut(&key).filter(|_| !self.dir.failure.has_failed())?;
        let is_continued = std::mem::replace(&mut partition.copy, copy) == partition.copy;
        if !is_repairing {
            self.cleaning.cancel(key);
        }
        let end = (!is_repairing && !self.cleaning.covers(key)).then(|| partition.log.end().0);
        Some(RoundStart { is_continued, end })
    }

    fn needs_repair(&self, key: PartitionKey) -> bool {
        self.corrupt.contains_key(&key) || self.repairs.contains_key(&key)
    }

    fn close_for_move(&mut self, key: PartitionKey, request: CloseRequest) -> Progress {
        self.moving.settling.remove(&key);
        let is_movable = |partition: &&Partition<R::Disk>| {
            let has_known_isr = partition.leader().ok().is_none_or(|leader| {
                leader.proposal().is_none() && leader.partition_epoch() == request.partition_epoch
            });
            let has_known_start =
                partition.pending_log_start.is_none() && partition.start_before_loss().is_none();
            partition.copy == request.copy && has_known_isr && has_known_start
        };
        let is_in_use = self.dir.failure.has_failed() || self.cleaning.covers(key) || self.needs_repair(key);
        let Some(partition) =
            self.partitions.get(&key).map(Box::as_ref).filter(|_| !is_in_use).filter(is_movable)
        else {
            return Progress::Done;
        };
        if !request.has_waited {
            self.scheduler.sync_now(key);
            self.moving.settling.insert(key, self.rt.now() + SETTLE_MAX);
            let step = MoveStep::Close(CloseRequest { has_waited: true, ..request });
            let again = Operation::Message(Message::Move(key, Box::new(step)));
            return Progress::Blocked(Resource::SettledLog, again);
        }
        if self.is_settled(partition) {
            // The sender ends only with the process, and the log is durable.
            let _ = request.reply.send(self.release(key));
        }
        Progress::Done
    }

    /// Whether the segments have all records durably, no I/O uses the files, and a leader has committed
    /// what it can. Below `min.insync.replicas` it commits nothing.
    fn is_settled(&self, partition: &Partition<R::Disk>) -> bool {
        let log = &partition.log;
        let may_commit = partition.leader().is_ok_and(|leader| leader.admit(replica::Acks::All).is_ok());
        (!may_commit || partition.high_watermark() == log.end().0)
            && log.needed_journal_file().is_none()
            && log.recovery_point() == log.end().0
            && !self.changes_files(partition.key)
    }

    /// Whether a request to close the log need not wait any longer.
    pub(crate) fn has_settled(&self, key: PartitionKey) -> bool {
        self.moving.settling.get(&key).is_none_or(|until| self.rt.now() >= *until)
            || self.partitions.get(&key).is_none_or(|partition| self.is_settled(partition))
    }

    fn release(&mut self, key: PartitionKey) -> Released {
        // While the leader stays, NOT_LEADER_OR_FOLLOWER would tell a producer that nothing was appended.
        let partition = &self.partitions[&key];
        let has_uncommitted =
            partition.leader().is_ok() && partition.high_watermark() < partition.log.end().0;
        let code = if has_uncommitted { ErrorCode::RequestTimedOut } else { ErrorCode::NotLeaderOrFollower };
        // A request that waits for other partitions keeps the results of its committed parts.
        self.evict(key, code);
        let partition = self.take_partition(key).expect("checked by the caller");
        let log = closed_log(&partition);
        let Partition { log: slot, sequence_gate, .. } = *partition;
        let gate = Arc::new(Locked::new(sequence_gate));
        self.moving.share(key, gate.clone(), self.rt.now());
        let permits = self.dir.fd_permits.clone();
        let close = Box::pin(async move {
            let _permit = permits.open_or_close().await;
            slot.into_log().close().await.map(drop)
        });
        Released { log, gate, close }
    }

    /// Records `parts` as rejected if the replica is between two shards. Otherwise gives the replica the
    /// rejections from that time.
    pub(crate) fn update_gate_of_move(&mut self, key: PartitionKey, parts: &[ProducePart]) {
        let Some((gate, until)) = self.moving.gates.get(&key) else { return };
        let now = self.rt.now();
        gate.with(|gate| match self.partitions.get_mut(&key) {
            Some(partition) => partition.sequence_gate.merge(std::mem::take(gate)),
            None => {
                for header in parts.iter().filter_map(|part| BatchHeader::parse(&part.batch).ok()) {
                    gate.rejected(&header, ErrorCode::NotLeaderOrFollower, now);
                }
            }
        });
        if now >= *until {
            self.moving.gates.remove(&key);
        }
    }
}

fn closed_log<D: Disk>(partition: &Partition<D>) -> ClosedLog {
    let log = &partition.log;
    let (recovery_point, log_start, clean_to) = (log.recovery_point(), log.log_start(), log.clean_to());
    let recovery = Recovery { recovery_point, log_start, clean_to, ..Recovery::default() };
    ClosedLog { recovery, high_watermark: partition.high_watermark() }
}
