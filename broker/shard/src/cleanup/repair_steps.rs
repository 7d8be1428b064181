//! Begins and ends the steps of a repair. A step runs in another task, in the place of the log's compaction.

use super::rewrite_host::{Rewrite, RewriteHost};
use super::state::Cleanup;
use crate::corruption::suspected_segment;
use crate::io_throttler::IoRateLimit;
use crate::messages::repair::{BeginStep, Membership, Obstacle, StepWork, is_served};
use crate::replicas::{Facts, LogRepair, RepairStep as Step, Replicas, StepOutcome as Outcome};
use crate::requests::Requests;
use crate::store::{LogOperation, Operation, RepairOutcome, RepairResult, RewriteRequest, Store};
use bytes::Bytes;
use log::cleaner::CleanerError;
use log::{Copied, Defect, PartitionName, RangeRepair, ReadError};
use model::{Instant, Offset, PartitionKey};
use runtime::{Disk, DiskErrorKind, Runtime};
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::SetOnce;
use tracing::{debug, error, warn};

/// A step that has begun.
pub struct RepairJob<D: Disk> {
    rewrite: Rewrite<D>,
    repair: RangeRepair<D>,
    step: Step,
    name: PartitionName,
    /// The segment's base offset, and the log's local start offset.
    offsets: (Offset, Offset),
    /// Whether other bytes may only have been appended to the file.
    may_have_all_batches: bool,
}

/// Ends a fetch early, because the removal of a log waits for its step.
struct Cancellable {
    replicas: Box<dyn log::Replicas>,
    cancelled: Arc<SetOnce<()>>,
}

impl log::Replicas for Cancellable {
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

impl<D: Disk> RepairJob<D> {
    /// The work, which runs in the task that awaits it.
    pub fn work<R: Runtime<Disk = D>>(self, rt: R, replicas: Box<dyn log::Replicas>) -> StepWork {
        let RepairJob { rewrite, repair, step, name, offsets: (base, start), may_have_all_batches } = self;
        let (dir, has_none) = (rewrite.dir.clone(), replicas.count() == 0);
        let mut replicas = Cancellable { replicas, cancelled: rewrite.cancelled.clone() };
        let mut host = RewriteHost::new(rt, rewrite, IoRateLimit::new(|| 0.0));
        Box::pin(async move {
            let work = Box::pin(async {
                Ok(RepairResult::Copied(match step {
                    Step::Confirm | Step::Inspect | Step::Accept => {
                        return Ok(RepairResult::Inspected(Box::new(repair.inspect(&mut host).await?)));
                    }
                    _ if has_none && !may_have_all_batches => Copied::Unavailable(base.max(start)),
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
                Ok(RepairResult::Copied(Copied::Replaced(bytes))) => Some(*bytes),
                Ok(RepairResult::Inspected(verdict)) => verdict.is_repaired.then_some(0),
                _ => None,
            };
            host.send(RewriteRequest::Repaired(RepairOutcome { bytes: host.bytes, result }));
            fetched
        })
    }
}

impl<D: Disk> Cleanup<D> {
    /// Takes the log's sealed segments for the next step, or starts what the step has to wait for.
    pub fn begin_repair_step(
        &mut self,
        (store, replicas, requests): (&mut Store<D>, &mut Replicas, &mut Requests),
        begin: &BeginStep,
        now: Instant,
    ) -> Option<RepairJob<D>> {
        let BeginStep { partition: key, base, membership, .. } = *begin;
        let (step, last, end) = prepare_step(store, replicas, begin, now)?;
        // The cache must not serve aborted records whose index entries the step removes.
        requests.uncache_below(key, end);
        let (log, usable_bytes) = (store.log(key)?, store.space().usable_bytes());
        let may_have_all_batches = log.damaged_segments().any(|it| {
            it.offsets.start == base && it.defect == Defect::OtherContent && it.size <= usable_bytes
        });
        let (name, offsets, is_compacted) =
            (log.name().clone(), (base, log.start()), log.topic_config().cleanup.compact);
        let (mut repair, cancelled) = store.begin_repair(key, last, is_compacted)?;
        replicas.invalidate_copy(key);
        if step == Step::Accept {
            repair.accept_differences();
        }
        self.repair_steps.insert(key, (base, step, membership));
        let rewrite = Rewrite { key, dir: self.dir.clone(), cancelled, shard: self.outcomes.clone() };
        Some(RepairJob { rewrite, repair, step, name, offsets, may_have_all_batches })
    }

    /// Applies the result of a step. The partition may have been removed.
    pub fn repair_step_ended(
        &mut self,
        store: &mut Store<D>,
        replicas: &mut Replicas,
        (key, RepairOutcome { bytes, result }): (PartitionKey, RepairOutcome),
        now: Instant,
    ) {
        let (base, step, membership) = self.repair_steps.remove(&key).expect("only a running step ends");
        // A copy can need an earlier segment, whose damage no other read has found.
        if let Err(CleanerError::Unreadable(error)) = &result
            && let Some(earlier) = suspected_segment(error).filter(|it| *it < base)
        {
            replicas.suspect(store, key, earlier, now);
        }
        let Ok(name) = replicas.online(store, key).map(|partition| partition.log.name().clone()) else {
            return;
        };
        // The segment's plan can have ended meanwhile, and the repair with it.
        let mut ended = LogRepair::default();
        let repair = replicas.repair_mut(key).unwrap_or(&mut ended);
        let outcome = match &result {
            Ok(RepairResult::Inspected(verdict)) if !store.record_verdict(key, verdict) => {
                Some(Outcome::Interrupted)
            }
            _ => step_outcome(repair, &name, base, &result),
        };
        if step == Step::CopyPrefix && matches!(result, Ok(RepairResult::Copied(Copied::Replaced(_)))) {
            repair.restart(now);
            store.push(key, Operation::Log(LogOperation::SealAll));
        }
        match outcome {
            Some(outcome) => plan_next_step(store, replicas, (key, base), (outcome, membership, bytes), now),
            None => drop(repair.plans.remove(&base)),
        }
        store.end_rewrite(key, None, now);
    }
}

/// The step that can begin now, the last segment that it needs, and that segment's end.
fn prepare_step<D: Disk>(
    store: &mut Store<D>,
    replicas: &mut Replicas,
    begin: &BeginStep,
    now: Instant,
) -> Option<(Step, Offset, Offset)> {
    let BeginStep { partition: key, base, is_copy, membership, .. } = *begin;
    let high_watermark = replicas.state(key)?.high_watermark();
    let plan = replicas.repair_mut(key)?.plans.get_mut(&base)?;
    if now < plan.due || plan.step.is_copy() != is_copy {
        return None;
    }
    // If the step cannot begin, those of the log's other segments go first.
    plan.due = now;
    plan.prefix_to.take_if(|_| !membership.is_in_sync);
    store.cancel_rewrite(key);
    let log = store.log(key).filter(|_| store.check().is_ok() && !store.is_rewriting(key))?;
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
        _ if bytes > store.space().usable_bytes() || (end.is_none() && store.space().rejects_records()) => {
            plan_next_step(store, replicas, (key, base), (Outcome::NoSpace, membership, 0), now);
        }
        None => store.push(key, Operation::Log(LogOperation::SealAll)),
        Some(end) if log.recovery_point() < end => store.sync_now(key),
        Some(end) if step == Step::CopyPrefix && high_watermark < end => {}
        Some(end) => return Some((step, last, end)),
    }
    None
}

/// Logs the result of a step for the segment at `base`. Returns `None` if that needs no further step.
fn step_outcome(
    repair: &mut LogRepair,
    dir: &PartitionName,
    base: Offset,
    result: &Result<RepairResult, CleanerError>,
) -> Option<Outcome> {
    let is_known = repair.plans.get(&base).is_some_and(|plan| plan.found_at.is_some());
    match result {
        Ok(RepairResult::Inspected(verdict)) => {
            let cause = verdict.evidence.as_ref()?;
            if verdict.is_repaired {
                warn!(%dir, segment = %base, %cause, "rebuilt the indexes of a segment");
                return None;
            }
            repair.plans.entry(base).and_modify(|plan| plan.found_at = Some(cause.offset));
            if !is_known {
                error!(%dir, segment = %base, defect = cause.defect.name(), %cause, "a segment is corrupt");
            }
            Some(Outcome::Found)
        }
        Ok(RepairResult::Copied(Copied::Replaced(fetched_bytes))) => {
            warn!(%dir, segment = %base, fetched_bytes, "repaired a segment from other replicas");
            None
        }
        Ok(RepairResult::Copied(copied)) => Some(Outcome::NotCopied(*copied)),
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
    }
}

fn plan_next_step<D: Disk>(
    store: &Store<D>,
    replicas: &mut Replicas,
    (key, base): (PartitionKey, Offset),
    (outcome, membership, bytes): (Outcome, Membership, u64),
    now: Instant,
) {
    let (Some(log), Some(open)) = (store.log(key), replicas.state(key)) else { return };
    let defect = log.damaged_segments().find(|it| it.offsets.start == base).map(|it| (it.defect, it.action));
    let (is_compacted, high_watermark) = (log.topic_config().cleanup.compact, open.high_watermark());
    let Some(plan) = replicas.repair_mut(key).and_then(|repair| repair.plans.get_mut(&base)) else { return };
    let before = plan.obstacle;
    plan.step_ended(outcome, Facts { defect, membership, is_compacted, high_watermark, bytes }, now);
    let reason = match plan.obstacle.filter(|obstacle| Some(*obstacle) != before) {
        None => return,
        Some(Obstacle::NoSpace) => "the disk has no space for the new files",
        Some(Obstacle::NoAccess) => "reads keep failing. Check the permissions of the files, and the mount",
        Some(Obstacle::NoCopy) => "no running replica has a usable copy",
        Some(Obstacle::OnlyReplica) => "it is the only replica. Stop the node and run `tidemark log salvage`",
    };
    warn!(dir = %log.name(), segment = %base, "postponing the repair of a corrupt log: {reason}");
}
