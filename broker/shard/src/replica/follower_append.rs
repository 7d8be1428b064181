//! A follower's append of its leader's batches, before and after its write.

use super::follower::Decision;
use crate::Shard;
use crate::operations::Progress;
use crate::operations::appends::{Append, Source};
use bytes::Bytes;
use log::{AppendBatch, AppendError, SPAN_MAX};
use model::{INTERNAL_TOPICS, Offset, PartitionKey, REMOTE_LOG_METADATA_TOPIC, Timestamp};
use records::batch::{ExpectedRange, check_replicated};
use runtime::{Event, OfflineReason, Runtime};
use tracing::{error, warn};

impl<R: Runtime> Shard<R> {
    /// Begins the append of a leader's batches.
    pub(super) fn append_replicated(&mut self, decision: Decision, bytes: &Bytes) -> Progress {
        let key = decision.key;
        self.unmark_if_current(key, None);
        let is_applied = match self.plan_replicated(key, bytes) {
            None => false,
            Some(batches) if batches.is_empty() => true,
            Some(batches) if self.is_outdated(key, batches.iter().map(|batch| batch.header)) => false,
            Some(batches) if self.rejects_replicated(key, &batches) => {
                // The leader's log start offset may free space.
                self.adopt_leader_offsets(key, &decision.response);
                false
            }
            Some(batches) => {
                let source = Source::Leader(decision, self.partitions[&key].log.end().0);
                return self.begin_append(Append {
                    key,
                    batches,
                    wall: Timestamp(self.rt.wall_ms()),
                    source,
                    has_rolled: false,
                });
            }
        };
        self.part_applied(&decision, Ok(is_applied));
        Progress::Done
    }

    /// Validates a leader's batches, which may be none. Returns `None` if they do not continue the log.
    fn plan_replicated(&self, key: PartitionKey, bytes: &Bytes) -> Option<Vec<AppendBatch>> {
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
        Some(batches)
    }

    /// Whether the append must wait because the disk is full. What coordinators write, the list of the remote
    /// segments, and transaction markers may use the reserve.
    fn rejects_replicated(&self, key: PartitionKey, batches: &[AppendBatch]) -> bool {
        let is_internal = |topic: &str| {
            INTERNAL_TOPICS.contains(&topic)
                || [model::SCHEMAS_TOPIC, REMOTE_LOG_METADATA_TOPIC].contains(&topic)
        };
        self.dir.space.rejects_records()
            && !is_internal(&self.partitions[&key].name.topic)
            && !batches.iter().all(|batch| batch.header.is_control())
    }

    /// Applies the result of a follower's append at `base`.
    pub(crate) fn follower_append_ended(
        &mut self,
        batches: &[AppendBatch],
        decision: &Decision,
        base: Offset,
        result: Result<(), AppendError>,
    ) {
        let key = decision.key;
        let applied = match result {
            Ok(()) => {
                let partition = self.partitions.get_mut(&key).expect("a removal waits for the append");
                let (last, end) =
                    (batches.last().expect("an append has batches").header, partition.log.end());
                partition.traffic.replicated(batches);
                partition.follower_mut().expect("a new role waits for the append").appended(end);
                self.rt.report(Event::Appended {
                    partition: key,
                    epoch: last.leader_epoch,
                    base,
                    end,
                    crc: last.crc,
                });
                Ok(true)
            }
            Err(AppendError::NoSpace(error)) => {
                self.no_space(key, &error);
                Ok(false)
            }
            Err(error) => {
                error!(partition = %key, %error, "append failed");
                Err(OfflineReason::WriteFailed)
            }
        };
        self.part_applied(decision, applied);
    }
}
