//! A follower's append of its leader's batches, before and after its write.

use crate::shard::Shard;
use crate::shard::pending_appends::Append;
use bytes::Bytes;
use controller::INTERNAL_TOPICS;
use log::{AppendBatch, AppendError, SPAN_MAX};
use model::{Offset, PartitionKey, Timestamp};
use records::batch::{ExpectedRange, check_replicated};
use runtime::internal::Event;
use runtime::{OfflineReason, Runtime};
use tracing::{error, warn};

/// A log's end offset and the base offset of its active segment, before an append.
#[derive(Clone, Copy)]
pub(super) struct LogBefore {
    end: Offset,
    segment: Offset,
}

impl<R: Runtime> Shard<R> {
    /// Validates a leader's batches, which may be none. Returns `None` if they do not continue the log.
    pub(super) fn plan_replicated(&self, key: PartitionKey, bytes: &Bytes) -> Option<(Append, LogBefore)> {
        let partition = &self.partitions[&key];
        let from = partition.log.end().0;
        let latest = partition.log.latest_epoch().unwrap_or(model::LeaderEpoch(0));
        let place = ExpectedRange { from, epochs: latest..=partition.epoch(), holes: true };
        let batches = match check_replicated(bytes, place) {
            Ok(batches) => batches,
            Err(invalid) => {
                warn!(partition = %key, %invalid, "the fetched batches do not continue the log; fetching again");
                return None;
            }
        };
        let whole = |(header, batch)| AppendBatch::whole(header, batch);
        let mut batches: Vec<AppendBatch> = batches.into_iter().map(whole).collect();
        // A few bytes can span many offsets, after compaction or through a producer's header. The rest is
        // fetched again.
        let first = batches.first().map_or(from, |first| first.header.base_offset);
        batches.truncate(batches.partition_point(|batch| batch.header.next_offset().0 - first.0 <= SPAN_MAX));
        let append = Append { key, batches, wall: Timestamp(self.rt.wall_ms()) };
        Some((append, LogBefore { end: from, segment: partition.log.active_base() }))
    }

    /// Whether the append must wait because the disk is full. What coordinators write, and transaction
    /// markers, may use the reserve.
    pub(super) fn rejects_replicated(&self, Append { key, batches, .. }: &Append) -> bool {
        let is_internal = |topic: &str| INTERNAL_TOPICS.contains(&topic) || topic == registry::TOPIC;
        self.others.space.rejects_records()
            && !is_internal(&self.partitions[key].name.topic)
            && !batches.iter().all(|batch| batch.header.is_control())
    }

    /// Applies the result of the append. Returns false if the disk is full.
    pub(super) fn replicated(
        &mut self,
        Append { key, batches, .. }: Append,
        before: LogBefore,
        result: Result<(), AppendError>,
    ) -> Result<bool, OfflineReason> {
        match result {
            Ok(()) => {}
            Err(AppendError::NoSpace(error)) => {
                self.no_space(key, &error);
                return Ok(false);
            }
            Err(error) => {
                error!(partition = %key, %error, "append failed");
                return Err(OfflineReason::WriteFailed);
            }
        }
        let partition = self.partitions.get_mut(&key).expect("no log is removed during a write");
        let last = batches.last().expect("an append has batches").header;
        let (epoch, crc) = (last.leader_epoch, last.crc);
        partition.traffic.replicated(&batches);
        let end = partition.log.end();
        partition.follower_mut().expect("a role does not change during a write").appended(end);
        self.rt.report(Event::Appended { partition: key, epoch, base: before.end, end, crc });
        let rolled = partition.log.active_base() != before.segment;
        if rolled {
            self.rt.report(Event::Rolled { partition: key, base: partition.log.active_base() });
        }
        self.schedule_sync(key, rolled);
        Ok(true)
    }
}
