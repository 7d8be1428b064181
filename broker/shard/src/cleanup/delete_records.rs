//! DeleteRecords (KIP-107). The leader advances its log start offset, and the followers do so when they see
//! it. The response waits for all replicas on live brokers.

use super::messages::{DeletePart, DeleteRecords, Deleted};
use crate::partition::Partition;
use crate::purgatory::{Wait, WatchedOffset};
use crate::{DelayedRequest, Shard};
use model::{Offset, PartitionKey};
use protocol::ErrorCode;
use runtime::{Disk, Runtime};
use tokio::sync::oneshot;

/// A DeleteRecords request that waits for the replicas.
pub(crate) struct DelayedDeleteRecords {
    parts: Vec<(PartitionKey, Deleted)>,
    done: oneshot::Sender<Vec<Deleted>>,
}

impl DelayedDeleteRecords {
    /// Fails all parts of this partition with `code`.
    pub(crate) fn fail_partition(&mut self, partition: PartitionKey, code: ErrorCode) {
        self.parts
            .iter_mut()
            .filter(|(key, _)| *key == partition)
            .for_each(|(_, part)| part.result = Err(code));
    }

    /// Fails the parts of the `open` waits with `code`, and sends the response.
    pub fn failed(mut self, open: &[Wait], code: ErrorCode) {
        open.iter().for_each(|wait| self.fail_partition(wait.partition, code));
        self.respond();
    }

    fn respond(self) {
        // The connection may have closed.
        let _ = self.done.send(self.parts.into_iter().map(|(_, deleted)| deleted).collect());
    }
}

impl<R: Runtime> Shard<R> {
    pub fn delete_records(&mut self, delete: DeleteRecords) {
        let DeleteRecords { parts, deadline, done } = delete;
        let (mut results, mut waits) = (Vec::with_capacity(parts.len()), Vec::new());
        for part in parts {
            let key = part.partition;
            let to = match self.partitions.get(&key) {
                _ if self.dir.failure.has_failed() => Err(ErrorCode::KafkaStorageError),
                None => Err(ErrorCode::NotLeaderOrFollower),
                Some(partition) => partition.deletable(&part),
            };
            if let Ok(to) = to {
                let partition = self.partitions.get_mut(&key).expect("checked above");
                partition.missing_prefix.iter_mut().for_each(|lost| lost.delete_below(to));
                if to > partition.log.log_start() {
                    self.log_starts.request(key, to);
                }
                waits.push(Wait { partition: key, watched: WatchedOffset::Deleted, threshold: to });
            }
            results.push((key, Deleted { slot: part.slot, result: to }));
        }
        let deleting = DelayedDeleteRecords { parts: results, done };
        waits.retain(|wait| self.low_watermark(wait.partition) < Some(wait.threshold));
        if waits.is_empty() {
            return self.deleted(deleting);
        }
        self.delayed.delay(DelayedRequest::Delete(deleting), waits, deadline);
    }

    /// Completes the request with each partition's current low watermark.
    pub(crate) fn deleted(&self, mut deleting: DelayedDeleteRecords) {
        for (key, Deleted { result, .. }) in &mut deleting.parts {
            if let Ok(to) = result {
                *to = self.low_watermark(*key).unwrap_or(*to);
            }
        }
        deleting.respond();
    }

    /// The lowest log start offset of the live replicas, if known.
    pub fn low_watermark(&self, key: PartitionKey) -> Option<Offset> {
        let leader = self.partitions.get(&key)?.leader().ok()?;
        leader.low_watermark(|broker| self.isr_checks.is_eligible(broker, None))
    }
}

impl<D: Disk> Partition<D> {
    /// Validates the request by Kafka's rules and returns the new log start offset.
    fn deletable(&self, part: &DeletePart) -> Result<Offset, ErrorCode> {
        let committed = self.leader()?.high_watermark();
        let cleanup = self.config.cleanup;
        if cleanup.compact && !cleanup.delete {
            return Err(ErrorCode::PolicyViolation);
        }
        let to = part.to.unwrap_or(committed);
        if to < Offset::ZERO || to > committed { Err(ErrorCode::OffsetOutOfRange) } else { Ok(to) }
    }
}
