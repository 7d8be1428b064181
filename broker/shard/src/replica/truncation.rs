//! A follower's truncation or reset of its log, as a job.
//!
//! ```text
//! write the buffer ─▶ lower the checkpoints, durably ─▶ truncate or reset ─▶ tell the replication state
//! ```
//!
//! Jobs that wait for the checkpoints together share one write. The shard reports no offset of the log
//! meanwhile, because that would raise them again. After a reset to a higher offset, a second write raises
//! the log start offset in the checkpoint.

use super::follower::Decision;
use crate::operations::Progress;
use crate::operations::jobs::{Job, Length, Steps};
use crate::{Shard, log_offsets};
use bytes::Bytes;
use log::{AppendError, Log, RemoteEnd, TruncateError};
use model::{Offset, PartitionKey};
use runtime::{DiskError, Event, OfflineReason, Runtime};
use storage::checkpoints::LogOffsets;
use tracing::{error, info};

/// What a follower removes from its log.
#[derive(Clone, Copy, Debug)]
pub(super) enum Removal {
    /// Only epochs without records, so a crash cannot restore anything.
    EpochsFrom(Offset),
    RecordsFrom(Offset),
    /// Everything. The empty log starts at the leader's log start, or where the logs diverge.
    All(Offset),
}

/// What follows a removal.
pub(super) enum Sequel {
    None,
    Append(Bytes),
    /// The empty log continues after a remote segment.
    SkipTo(Box<RemoteEnd>),
}

/// The arguments of the job.
pub(crate) struct Truncation {
    removal: Removal,
    /// The log's offsets before it.
    offsets: LogOffsets,
    decision: Decision,
    sequel: Sequel,
}

/// The step at which the job has failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TruncationError {
    #[error(transparent)]
    Buffer(#[from] AppendError),
    /// After a lack of space, the log has all of its records.
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error(transparent)]
    Truncate(#[from] TruncateError),
}

impl Truncation {
    pub(crate) fn removes_records(&self) -> bool {
        !matches!(self.removal, Removal::EpochsFrom(_))
    }

    pub async fn run<R: Runtime>(
        &self,
        log: &mut Log<R::Disk>,
        steps: &Steps<R>,
    ) -> Result<(), TruncationError> {
        steps.run(Length::Short, log.write_buffered()).await??;
        let (mut points, checkpoints) = (self.offsets.clone(), &steps.dir.checkpoints);
        match self.removal {
            Removal::EpochsFrom(to) => drop(log.truncate(to).await?),
            Removal::RecordsFrom(to) => {
                // A recovery must validate the records that are written there later.
                let end = steps.run(Length::Short, log.end_after_truncation(to)).await?;
                points.recovery_point = points.recovery_point.min(end);
                steps.watch(checkpoints.record_truncation(points, end)).await?;
                steps.run(Length::Long, log.truncate(to)).await??;
            }
            Removal::All(at) => {
                // A recovery must also not treat those records as deleted.
                points.recovery_point = points.recovery_point.min(at);
                points.log_start = points.log_start.min(at);
                steps.watch(checkpoints.record_truncation(points.clone(), at)).await?;
                steps.run(Length::Long, log.reset_to(at)).await??;
                // A start takes the offsets between the checkpoint and the first segment for remote or lost
                // ones. Raised before a reset that then fails, the checkpoint could delete later records.
                if std::mem::replace(&mut points.log_start, at) < at {
                    unless_full(steps.watch(checkpoints.record_truncation(points, at)).await)?;
                }
                if let Sequel::SkipTo(remote) = &self.sequel {
                    // On a full disk the log stays empty, and its next fetch leads here again.
                    unless_full(steps.run(Length::Long, log.skip_to(remote)).await?)?;
                }
            }
        }
        Ok(())
    }
}

/// Ignores a lack of space, because the job must succeed once it has reset the log.
fn unless_full(result: Result<(), DiskError>) -> Result<(), DiskError> {
    result.or_else(|error| if error.is_shortage() { Ok(()) } else { Err(error) })
}

impl<R: Runtime> Shard<R> {
    /// What a truncation to `to` has to remove. Compaction may have removed a record in favor of a later one
    /// that is now truncated. Kafka leaves such a replica with neither, and this one fetches the log again.
    pub(super) fn removal_from(&self, key: PartitionKey, to: Offset, leader_start: Offset) -> Removal {
        let partition = &self.partitions[&key];
        // Committed records outside the active segment may be under compaction right now.
        let compacted = partition.high_watermark().min(partition.log.active_base());
        if partition.config.cleanup.compact && to < partition.log.clean_to().max(compacted) {
            Removal::All(leader_start)
        } else if to < partition.log.end().0 {
            Removal::RecordsFrom(to)
        } else {
            Removal::EpochsFrom(to)
        }
    }

    /// Starts the job. No other I/O may be changing the log's files.
    pub(super) fn begin_truncation(
        &mut self,
        removal: Removal,
        decision: Decision,
        sequel: Sequel,
    ) -> Progress {
        let key = decision.key;
        self.log_starts.cancel(key);
        let partition = self.partitions.get_mut(&key).expect("checked by the caller");
        let end = partition.log.end();
        match (removal, &sequel) {
            (_, Sequel::SkipTo(remote)) => {
                info!(partition = %key, at = %remote.offset(), %end, "continuing the log after its remote segments");
            }
            (Removal::EpochsFrom(_), _) => {}
            (Removal::RecordsFrom(to), _) => {
                info!(partition = %key, %to, %end, "truncating the log where it diverges from the leader's");
            }
            (Removal::All(at), _) => {
                info!(partition = %key, %at, %end, "discarding the whole log and replicating it again from the leader");
            }
        }
        let truncation = Truncation { removal, offsets: log_offsets(partition), decision, sequel };
        if truncation.removes_records() {
            let before = partition.invalidate_reads();
            self.divergent.token_replaced(key, &before, &partition.open);
        }
        self.start_job(key, Job::Truncate(truncation))
    }

    /// Passes the log's new offsets to the replication state.
    pub(crate) fn apply_truncation(&mut self, truncation: &Truncation, has_succeeded: bool) {
        let key = truncation.decision.key;
        let partition = self.partitions.get_mut(&key).expect("a removal waits for the job");
        partition.notify_watchers();
        if !has_succeeded {
            return;
        }
        let ends = partition.ends();
        let follower = partition.follower_mut().expect("a new role waits for the job");
        if let Removal::All(_) = truncation.removal {
            follower.started_over(ends);
            self.dir.checkpoints.record(log_offsets(partition));
            self.high_watermarks.report(&mut self.partitions, &self.dir.checkpoints, self.rt.now());
        } else if follower.truncated(ends).is_some() {
            self.high_watermarks.report(&mut self.partitions, &self.dir.checkpoints, self.rt.now());
        }
        self.rt.report(Event::Truncated { partition: key, end: ends.log });
        if truncation.removes_records() {
            self.divergent.forget(key);
            self.restart_repair(key);
            self.rt.report(Event::Synced { partition: key, end: ends.durable });
        }
    }

    /// Continues with the leader's response.
    pub(crate) fn truncation_ended(
        &mut self,
        truncation: Truncation,
        result: Result<(), TruncationError>,
    ) -> Progress {
        let Truncation { decision, sequel, .. } = truncation;
        let key = decision.key;
        let applied = match (result, sequel) {
            (Ok(()), Sequel::Append(batches)) => return self.append_replicated(decision, &batches),
            (Ok(()), Sequel::SkipTo(_)) => {
                self.update_fetcher(key);
                Ok(true)
            }
            (Ok(()), Sequel::None) => Ok(true),
            (Err(TruncationError::Buffer(error)), _) => {
                self.buffer_write_failed(key, &error, self.rt.now());
                Ok(false)
            }
            (Err(TruncationError::Disk(error)), _) if error.is_shortage() => {
                self.no_space(key, &error);
                Ok(false)
            }
            (Err(error), _) => {
                error!(partition = %key, %error, "cannot truncate a log");
                // The next start recovers the log from that offset and finds the same corruption.
                let is_corrupt = matches!(error, TruncationError::Truncate(TruncateError::Corrupt { .. }));
                Err(if is_corrupt { OfflineReason::Damaged } else { OfflineReason::WriteFailed })
            }
        };
        self.part_applied(&decision, applied);
        Progress::Done
    }
}
