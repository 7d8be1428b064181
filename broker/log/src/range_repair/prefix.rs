//! Replaces the sealed segments of a compacted log with one other replica's batches.
//!
//! Replicas compact at different times. A part of one log, spliced into another, could have a value without
//! its tombstone, or aborted records without their marker. A whole prefix of one log cannot, unless that log
//! is compacted during the copy. Compaction removes such records before their tombstone or marker, so the
//! copy counts only if a second read returns the same batches.

use super::output::Output;
use super::{Copied, RangeRepair, Replicas, valid_batches};
use crate::cleaner::{CleanerError, Host};
use crate::segment_list::format::Digest;
use crate::swap::Origin;
use crate::temp_segment::empty_batch;
use bytes::Bytes;
use model::{LeaderEpoch, Offset, Timestamp};
use records::batch::BatchHeader;
use runtime::Disk;
use std::ops::Range;

/// One read of a replica's batches.
struct Pass {
    replica: usize,
    /// The offsets that remain.
    offsets: Range<Offset>,
    /// The log start offset. The first batch may begin below it.
    start: Offset,
    /// The leader epoch and the max timestamp of the last batch.
    last: (LeaderEpoch, Timestamp),
    digest: Digest,
}

impl Pass {
    /// The batches of the next response.
    async fn next(&mut self, replicas: &mut dyn Replicas) -> Result<Vec<(BatchHeader, Bytes)>, Copied> {
        let (from, mut batches) = (self.offsets.start.max(self.start), Vec::new());
        for (header, batch) in valid_batches(replicas.fetch(self.replica, from).await) {
            if header.base_offset >= self.offsets.end {
                self.offsets.start = self.offsets.end;
                return Ok(batches);
            }
            if header.base_offset < self.offsets.start
                || header.next_offset() > self.offsets.end
                || header.leader_epoch < self.last.0
            {
                return Err(Copied::Differs);
            }
            (self.offsets.start, self.last) =
                (header.next_offset(), (header.leader_epoch, header.max_timestamp));
            self.digest.add(&header);
            batches.push((header, batch));
        }
        if batches.is_empty() { Err(Copied::Unavailable(from)) } else { Ok(batches) }
    }
}

impl<D: Disk> RangeRepair<D> {
    /// Replaces the segment and all earlier ones. They must be committed, and include every record that the
    /// log had when it was last compacted or had joined the ISR. The caller must have durably removed the
    /// log's cleaner offset, and must call [`crate::Log::seal_all`] afterwards.
    pub async fn copy_prefix(
        &self,
        replicas: &mut dyn Replicas,
        host: &mut impl Host<D>,
    ) -> Result<Copied, CleanerError> {
        let sealed = &self.scrub.view.sealed;
        let old = &sealed[..sealed.partition_point(|segment| segment.base < self.scrub.next_base)];
        let mut failure = Copied::Unavailable(self.start);
        for replica in 0..replicas.count() {
            if !replicas.is_in_sync(replica) {
                continue;
            }
            let mut output = Output::new(self, old, Default::default());
            let copied = self.copy_from(replica, replicas, &mut output, host).await;
            let origin = Origin::Prefix { aborted: output.aborted() };
            match output.finish(copied, origin, host).await? {
                copied @ Copied::Replaced(_) => return Ok(copied),
                _ if failure == Copied::Differs => {}
                other => failure = other,
            }
        }
        Ok(failure)
    }

    async fn copy_from(
        &self,
        replica: usize,
        replicas: &mut dyn Replicas,
        output: &mut Output<'_, D>,
        host: &mut impl Host<D>,
    ) -> Result<Copied, CleanerError> {
        let (start, end, last) = (self.start, self.scrub.next_base, (LeaderEpoch::UNKNOWN, Timestamp::NONE));
        let mut passes = [(); 2].map(|()| Pass {
            replica,
            offsets: output.end..end,
            start,
            last,
            digest: Digest::default(),
        });
        for (pass, is_stored) in passes.iter_mut().zip([true, false]) {
            while !pass.offsets.is_empty() {
                let batches = match pass.next(replicas).await {
                    Ok(batches) => batches,
                    Err(failure) => return Ok(failure),
                };
                for (header, batch) in batches {
                    if is_stored {
                        output.push(&header, &batch).await?;
                    }
                    self.moved(batch.len() as u64, host).await?;
                }
            }
        }
        let ([first, second], fetched_bytes) = (passes, output.size);
        let epoch = self.scrub.epochs.at(end.plus(-1)).unwrap_or(first.last.0);
        if first.digest != second.digest || first.last.0 > epoch {
            return Ok(Copied::Differs);
        }
        if output.end < end {
            // As after a cleaning, the last segment ends at the next one's base offset.
            let batch = Bytes::from(empty_batch(end.plus(-1)..end, epoch, first.last.1));
            output.push(&BatchHeader::parse(&batch).expect("just built"), &batch).await?;
        }
        Ok(Copied::Replaced(fetched_bytes))
    }
}
