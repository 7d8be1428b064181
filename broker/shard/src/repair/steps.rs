//! Begins and ends the steps of a repair. A step runs in another task, in the place of the log's compaction.

use super::plan::{Facts, Membership, Obstacle, Outcome, Step};
use crate::Shard;
use crate::cleanup::compaction::CompactionRequest;
use crate::cleanup::io_throttler::IoRateLimit;
use crate::corruption::suspected_segment;
use crate::operations::Operation;
use bytes::Bytes;
use log::cleaner::CleanerError;
use log::{Copied, Defect, RangeRepair, ReadError, Replicas, Verdict};
use model::{Offset, PartitionKey};
use runtime::{Disk, DiskErrorKind, OfflineReason, Runtime};
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::{SetOnce, oneshot};
use tracing::{debug, error, warn};

/// A request to begin the next step for one segment.
pub struct BeginStep {
    pub partition: PartitionKey,
    pub base: Offset,
    /// The kind of step for which the sender has room.
    pub is_copy: bool,
    pub membership: Membership,
    pub replicas: Box<dyn Replicas>,
    /// Channel for the step. It is dropped if the step cannot begin now.
    pub reply: oneshot::Sender<StepWork>,
}

/// A step, which runs in the task that awaits it. It returns the fetched bytes if it has repaired the
/// segment.
pub type StepWork = Pin<Box<dyn Future<Output = Option<u64>> + Send>>;

/// The end of a step.
pub(crate) struct StepEnd {
    base: Offset,
    step: Step,
    membership: Membership,
    bytes: u64,
    result: Result<StepResult, CleanerError>,
}

enum StepResult {
    Inspected(Box<Verdict>),
    Copied(Copied),
}

/// Ends a fetch early, because the removal of a log waits for its step.
struct Cancellable {
    replicas: Box<dyn Replicas>,
    cancelled: Arc<SetOnce<()>>,
}

impl Replicas for Cancellable {
    fn count(&self) -> usize {
        self.replicas.count()
    }

    fn is_in_sync(&self, replica: usize) -> bool {
        self.replicas.is_in_sync(replica)
    }

    fn fetch(&mut self, replica: usize, from: Offset) -> Pin<Box<dyn Future<Output = Bytes> + Send + '_>> {
        Box::pin(async move {
            tokio::select! { biased;
                _ = self.cancelled.wait() => Bytes::new(),
                batches = self.replicas.fetch(replica, from) => batches,
            }
        })
    }
}

/// Whether any of the replicas serves `offset`.
pub async fn is_served(replicas: &mut dyn Replicas, offset: Offset) -> bool {
    for replica in 0..replicas.count() {
        if !replicas.fetch(replica, offset).await.is_empty() {
            return true;
        }
    }
    false
}

impl<R: Runtime> Shard<R> {
    pub(crate) fn begin_repair_step(&mut self, begin: BeginStep) {
        let BeginStep { partition: key, base, is_copy, membership, replicas, reply } = begin;
        let Some((step, mut repair)) = self.prepare_step(key, (base, is_copy), membership) else { return };
        let (name, start) = (self.partitions[&key].name.clone(), self.partitions[&key].log.start());
        let (dir, mut host) = (self.dir.clone(), self.begin_compaction_job(key, IoRateLimit::new(|| 0.0)));
        let mut replicas = Cancellable { replicas, cancelled: host.cancelled() };
        // Other bytes may only have been appended to the file.
        let may_have_all_batches = self.partitions[&key].log.damaged_segments().any(|it| {
            it.offsets.start == base
                && it.defect == Defect::OtherContent
                && it.size <= dir.space.usable_bytes()
        });
        if step == Step::Accept {
            repair.accept_differences();
        }
        // The task ends only with the process.
        let _ = reply.send(Box::pin(async move {
            let work = Box::pin(async {
                Ok(StepResult::Copied(match step {
                    Step::Confirm | Step::Inspect | Step::Accept => {
                        return Ok(StepResult::Inspected(Box::new(repair.inspect(&mut host).await?)));
                    }
                    _ if replicas.count() == 0 && !may_have_all_batches => {
                        Copied::Unavailable(base.max(start))
                    }
                    Step::Copy(Some(at)) if !is_served(&mut replicas, at.max(start)).await => {
                        Copied::Unavailable(at)
                    }
                    Step::Copy(_) => repair.copy_segment(&mut replicas, &mut host).await?,
                    Step::CopyPrefix => {
                        dir.checkpoints.forget_cleaned(name).await.map_err(CleanerError::of_write)?;
                        repair.copy_prefix(&mut replicas, &mut host).await?
                    }
                }))
            });
            let result = dir.disk.in_background(work).await;
            let fetched = match &result {
                Ok(StepResult::Copied(Copied::Replaced(bytes))) => Some(*bytes),
                Ok(StepResult::Inspected(verdict)) => verdict.is_repaired.then_some(0),
                _ => None,
            };
            let end = StepEnd { base, step, membership, bytes: host.bytes(), result };
            host.send(CompactionRequest::RepairEnded(Box::new(end))).await;
            fetched
        }));
    }

    /// Takes the log's sealed segments for the step, or starts what the step has to wait for.
    fn prepare_step(
        &mut self,
        key: PartitionKey,
        (base, is_copy): (Offset, bool),
        membership: Membership,
    ) -> Option<(Step, RangeRepair<R::Disk>)> {
        let (plan, now) = (self.repairs.get_mut(&key)?.plans.get_mut(&base)?, self.rt.now());
        if now < plan.due || plan.step.is_copy() != is_copy {
            return None;
        }
        // If the step cannot begin, those of the log's other segments go first.
        plan.due = now;
        plan.prefix_to.take_if(|_| !membership.is_in_sync);
        if self.dir.failure.has_failed() || self.cleaning.covers(key) {
            self.cleaning.cancel(key);
            return None;
        }
        let partition = self.partitions.get_mut(&key)?;
        let (high_watermark, log) = (partition.high_watermark(), partition.log.attached());
        // The last segment that the step needs, and the space for its copy.
        let (last, bytes) = match plan.step {
            Step::CopyPrefix if !membership.is_in_sync => return None,
            Step::CopyPrefix => {
                let to = *plan.prefix_to.get_or_insert(log.end().0);
                (log.segment_bases().take_while(|base| *base < to).last()?, log.size_bytes())
            }
            Step::Copy(_) if membership.has_others => {
                (base, log.damaged_segments().find(|it| it.offsets.start == base).map_or(0, |it| it.size))
            }
            _ => (base, 0),
        };
        let (step, end) = (plan.step, log.segment_bases().find(|base| *base > last));
        match end {
            _ if bytes > self.dir.space.usable_bytes()
                || (end.is_none() && self.dir.space.rejects_records()) =>
            {
                self.plan_next_step(key, base, Outcome::NoSpace, (membership, 0))
            }
            None => self.operations.push(key, Operation::SealAll),
            Some(end) if log.recovery_point() < end => self.scheduler.sync_now(key),
            Some(end) if step == Step::CopyPrefix && high_watermark < end => {}
            Some(end) => {
                // The cache must not serve aborted records whose index entries the step removes.
                self.tail.remove_below(key, end);
                return Some((step, log.begin_repair(last, partition.config.cleanup.compact)?));
            }
        }
        None
    }

    /// Applies the result of a step. The partition may have been removed.
    pub(crate) fn repair_step_ended(&mut self, key: PartitionKey, end: StepEnd) {
        let StepEnd { base, step, membership, bytes, result } = end;
        if let Err(CleanerError::Failed(error)) = &result {
            error!(partition = %key, %error, "the repair of a segment has failed");
            return self.fail_dir(OfflineReason::WriteFailed);
        }
        // A copy can need an earlier segment, whose damage no other read has found.
        if let Err(CleanerError::Unreadable(error)) = &result
            && let Some(earlier) = suspected_segment(error).filter(|it| *it < base)
        {
            self.suspect_segment(key, earlier);
        }
        let Some(partition) = self.partitions.get_mut(&key).filter(|_| !self.dir.failure.has_failed()) else {
            return;
        };
        let (dir, repair) = (&partition.name, self.repairs.entry(key).or_default());
        let is_known = repair.plans.get(&base).is_some_and(|plan| plan.found_at.is_some());
        let outcome = match result {
            Ok(StepResult::Inspected(verdict)) if !partition.log.attached().record_verdict(&verdict) => {
                Some(Outcome::Interrupted)
            }
            Ok(StepResult::Inspected(verdict)) => match verdict.evidence {
                None => None,
                Some(cause) if verdict.is_repaired => {
                    warn!(%dir, segment = %base, %cause, "rebuilt the indexes of a segment");
                    None
                }
                Some(cause) => {
                    repair.plans.entry(base).and_modify(|plan| plan.found_at = Some(cause.offset));
                    if !is_known {
                        error!(%dir, segment = %base, defect = cause.defect.name(), %cause, "a segment is corrupt");
                    }
                    Some(Outcome::Found)
                }
            },
            Ok(StepResult::Copied(Copied::Replaced(fetched_bytes))) => {
                warn!(%dir, segment = %base, fetched_bytes, "repaired a segment from other replicas");
                if step == Step::CopyPrefix {
                    repair.restart(self.rt.now());
                    self.operations.push(key, Operation::SealAll);
                }
                None
            }
            Ok(StepResult::Copied(copied)) => Some(Outcome::NotCopied(copied)),
            Err(CleanerError::Full(_)) => Some(Outcome::NoSpace),
            // No replica can read an old message format.
            Err(CleanerError::Unreadable(ReadError::Corrupt { .. })) if !is_known => None,
            Err(CleanerError::Unreadable(ReadError::Disk(error))) if error.kind == DiskErrorKind::Io => {
                Some(Outcome::NoAccess)
            }
            Err(error) => {
                debug!(%dir, segment = %base, %error, "a step of a repair has ended without a result");
                Some(Outcome::Interrupted)
            }
        };
        match outcome {
            Some(outcome) => self.plan_next_step(key, base, outcome, (membership, bytes)),
            None => drop(repair.plans.remove(&base)),
        }
        self.finish_compaction(key, None);
    }

    fn plan_next_step(
        &mut self,
        key: PartitionKey,
        base: Offset,
        outcome: Outcome,
        (membership, bytes): (Membership, u64),
    ) {
        let Some(plan) = self.repairs.get_mut(&key).and_then(|repair| repair.plans.get_mut(&base)) else {
            return;
        };
        let (partition, before) = (&self.partitions[&key], plan.obstacle);
        let damaged = partition.log.damaged_segments().find(|it| it.offsets.start == base);
        let facts = Facts {
            defect: damaged.map(|it| (it.defect, it.action)),
            membership,
            is_compacted: partition.config.cleanup.compact,
            high_watermark: partition.high_watermark(),
            bytes,
        };
        plan.step_ended(outcome, facts, self.rt.now());
        let reason = match plan.obstacle.filter(|obstacle| Some(*obstacle) != before) {
            None => return,
            Some(Obstacle::NoSpace) => "the disk has no space for the new files",
            Some(Obstacle::NoAccess) => {
                "reads keep failing. Check the permissions of the files, and the mount"
            }
            Some(Obstacle::NoCopy) => "no running replica has a usable copy",
            Some(Obstacle::OnlyReplica) => {
                "it is the only replica. Stop the node and run `tidemark log salvage`"
            }
        };
        warn!(dir = %partition.name, segment = %base, "postponing the repair of a corrupt log: {reason}");
    }
}
