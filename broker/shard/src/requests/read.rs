//! Reads of a partition's records for consumers and followers.

use super::follower_reads::PlannedRead;
use super::read_validator::{EPOCHS_MAX, ReadValidator};
use super::remote_reads::read_remote;
use super::tail_cache::TailCache;
use crate::corruption::CorruptionReporter;
use crate::file_records::{FileRangeLimit, FileRecords};
use crate::messages::fetch::{ColdRead, FetchPart, LogDivergence, PartitionRead, Records, ServingReplicas};
use crate::remote_reads::RemoteReads;
use crate::replicas::{FollowerFetch, Partition};
use log::{ReadBatches, ReadError};
use model::{BrokerId, Instant, Offset};
use protocol::ErrorCode;
use runtime::Disk;
use std::sync::Arc;

/// An offset that no log reaches.
const NEVER: Offset = Offset(i64::MAX - 1);

/// What the reads need that run outside the shard.
pub struct ReadHandles {
    pub corruption: CorruptionReporter,
    /// The limit on records that responses send from files.
    pub file_ranges: FileRangeLimit,
    /// The object store, if the broker has one.
    pub remote: Option<Arc<dyn RemoteReads>>,
}

/// The read of one part of a fetch, within its limits.
pub(super) struct Reader<'a> {
    pub(super) handles: &'a ReadHandles,
    pub(super) tail: &'a TailCache,
    pub(super) plan_follower_read: &'a dyn Fn(BrokerId) -> Option<PlannedRead>,
    /// Maximum bytes, subject to `at_least_one`.
    pub(super) bytes_max: usize,
    /// Whether the first batch may exceed `bytes_max`.
    pub(super) at_least_one: bool,
    /// Whether to plan a read from disk for records that the cache lacks.
    pub(super) may_read_disk: bool,
}

impl Reader<'_> {
    /// Reads for a consumer: whole batches from `part.from` up to the high watermark or, with
    /// `read_committed`, the last stable offset.
    ///
    /// A follower whose high watermark lags returns no records. The leader suggests only followers that have
    /// fetched since `heard_since`.
    pub(super) fn read_for_consumer<D: Disk>(
        &self,
        partition: &Partition<'_, D>,
        part: &FetchPart,
        heard_since: impl FnOnce() -> Instant,
    ) -> Result<PartitionRead, ErrorCode> {
        partition.check_epoch(part.epoch)?;
        if matches!(part.served_by, ServingReplicas::Leader | ServingReplicas::LocalSharePartition) {
            // Check leadership before the range. A consumer resets its offset on a range error, and this log
            // may be shorter than the leader's.
            partition.leader()?;
        }
        let (log, divergence) = (partition.log, partition.divergence(part)?);
        // The leader may have records that this follower has not fetched yet. A consumer with a rack returns
        // to the leader through its preferred read replica, and any other through new metadata.
        if divergence.is_some() && part.served_by != ServingReplicas::Nearest {
            partition.leader()?;
        }
        let (high_watermark, followers) = match (partition.leader(), part.served_by) {
            (Ok(leader), ServingReplicas::Nearest) => {
                (leader.high_watermark(), leader.followers_with_offset(part.from, heard_since()).collect())
            }
            (Ok(leader), _) => (leader.high_watermark(), Vec::new()),
            (Err(code), ServingReplicas::Leader | ServingReplicas::LocalCoordinator) => return Err(code),
            (Err(_), _) => (partition.high_watermark(), Vec::new()),
        };
        let last_stable = partition.last_stable_offset();
        let read_limit = if part.served_by == ServingReplicas::LocalCoordinator {
            log.end().0
        } else if part.read_committed {
            last_stable
        } else {
            high_watermark
        };
        let mut found = PartitionRead {
            divergence,
            is_led: partition.leader().is_ok(),
            is_idle: part.from >= read_limit && divergence.is_none(),
            followers,
            aborted: if part.read_committed { log.aborted_transactions() } else { Default::default() },
            ..without_records(high_watermark, last_stable, log.log_start(), read_limit)
        };
        if divergence.is_none() {
            if let Some(base) = part.read_committed.then(|| log.unknown_aborts_from(part.from)).flatten() {
                let validator = ReadValidator::new(partition, &self.handles.corruption);
                return Err(validator.report_corruption(base, ErrorCode::KafkaStorageError));
            }
            self.fill(partition, part, &mut found);
        }
        Ok(found)
    }

    /// Reads for a follower: whole batches up to the log end, or the divergence.
    pub(super) fn read_for_follower<D: Disk>(
        &self,
        fetched: &FollowerFetch<'_, D>,
        part: &FetchPart,
    ) -> PartitionRead {
        let FollowerFetch { ref partition, divergence, start, is_in_sync, gets_no_records } = *fetched;
        let (high_watermark, end) = (partition.high_watermark(), partition.log.end().0);
        // Such a fetch waits only for its deadline, or for the next one.
        let read_limit = if gets_no_records { NEVER } else { end };
        let mut found = PartitionRead {
            divergence: divergence.map(LogDivergence::At),
            // The high watermark can advance without a notification, and a follower joins the ISR by a fetch.
            is_idle: part.from >= read_limit && divergence.is_none() && high_watermark == end && is_in_sync,
            ..without_records(high_watermark, partition.last_stable_offset(), start, read_limit)
        };
        if divergence.is_none() && !gets_no_records {
            self.fill(partition, part, &mut found);
        }
        found
    }

    /// Adds the records from `part.from` up to the read limit.
    fn fill<D: Disk>(&self, partition: &Partition<'_, D>, part: &FetchPart, found: &mut PartitionRead) {
        let Reader { bytes_max, at_least_one, may_read_disk, .. } = *self;
        let (from, below, local_start) = (part.from, found.read_limit, partition.log.start());
        if from >= below || (bytes_max == 0 && !at_least_one) {
            return;
        }
        if from < local_start {
            if let Some(until) = self.handles.remote.as_ref().and_then(|remote| remote.throttled_until()) {
                found.records = Records::Throttled(until);
            } else if may_read_disk {
                self.fill(partition, &FetchPart { from: local_start, ..*part }, found);
                read_remote(partition, &self.handles.remote, (part, bytes_max), found);
            }
            return;
        }
        found.traffic = Some(partition.traffic().clone());
        let is_compared = part.served_by == ServingReplicas::AnyAsStored;
        if !is_compared
            && let Some(slice) = self.tail.slice(partition.key, from, below, bytes_max, at_least_one)
        {
            if slice.bytes > 0 {
                found.records = Records::Memory { pieces: slice.pieces, bytes: slice.bytes, to: slice.to };
            }
        } else if may_read_disk {
            found.records = Records::Disk { bytes_max, read: self.read_disk(partition, part, below) };
        }
    }

    /// Plans a read of the segments.
    fn read_disk<D: Disk>(&self, partition: &Partition<'_, D>, part: &FetchPart, below: Offset) -> ColdRead {
        let (log, from, epoch) = (partition.log, part.from, partition.epoch());
        let validator = ReadValidator::new(partition, &self.handles.corruption);
        // No checksum covers a batch's epoch.
        let all = log.epochs_from(from);
        let epochs = all[..all.len().min(EPOCHS_MAX + 1)].to_vec();
        let slice = log.slice(from, below, self.bytes_max, self.at_least_one);
        // `follower_reads` has the reasons for a follower. Any other client may not check the bytes, so the
        // validator must read them.
        let follower_read = part.replica.and_then(|replica| (self.plan_follower_read)(replica.id));
        let may_send_file = part.replica.is_some() && part.last == epoch && part.epoch == epoch;
        let file_ranges = may_send_file.then(|| self.handles.file_ranges.clone());
        let must_verify = log.must_verify(from);
        // A follower has to catch up before the replicas can find a gap harmless.
        let is_client = part.replica.is_none() && part.served_by != ServingReplicas::AnyAsStored;
        let gap_end = log.gap_end(from).filter(|_| is_client);
        Box::pin(async move {
            let verifies = follower_read.is_none_or(PlannedRead::begin) || must_verify;
            let permit = file_ranges.filter(|_| !verifies).and_then(|limit| limit.try_acquire());
            let read = match slice.read_batches(permit.is_some()).await {
                Err(ReadError::Replaced) => return validator.read(Ok(Records::Replaced)),
                read => read,
            };
            Ok(match validator.read(read)? {
                ReadBatches::Bytes(batches) => {
                    validator.check_gap(&batches, from, gap_end)?;
                    let (len, to) = validator.valid_prefix(&batches, from, verifies, &epochs)?;
                    Records::from_bytes(batches.slice(..len), to)
                }
                ReadBatches::Range(range, to) => {
                    let _permit = permit.expect("a range is returned only on request");
                    Records::File { records: FileRecords { range, log: validator.generation, _permit }, to }
                }
            })
        })
    }
}

/// A leader's read with these offsets.
fn without_records(
    high_watermark: Offset,
    last_stable: Offset,
    log_start: Offset,
    read_limit: Offset,
) -> PartitionRead {
    PartitionRead {
        high_watermark,
        last_stable,
        log_start,
        read_limit,
        divergence: None,
        is_led: true,
        is_isolated: false,
        followed_since: None,
        is_idle: false,
        followers: Vec::new(),
        traffic: None,
        aborted: Default::default(),
        records: Records::None,
    }
}
