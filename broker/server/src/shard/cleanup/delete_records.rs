//! DeleteRecords (KIP-107). The leader advances its log start offset, and the followers do so when they see
//! it. The response waits for all replicas on live brokers.

use super::messages::{DeletePart, DeleteRecords, Deleted};
use crate::shard::partition::Partition;
use crate::shard::purgatory::{Line, Until, Wait};
use crate::shard::{Parked, Shard};
use model::{Offset, PartitionKey};
use protocol::ErrorCode;
use runtime::{Disk, Runtime};
use tokio::sync::oneshot;

/// A DeleteRecords request that waits for the replicas.
pub(crate) struct Deleting {
    parts: Vec<(PartitionKey, Deleted)>,
    done: oneshot::Sender<Vec<Deleted>>,
}

impl Deleting {
    /// Fails all parts of this partition with `code`.
    pub(crate) fn refuse(&mut self, partition: PartitionKey, code: ErrorCode) {
        self.parts
            .iter_mut()
            .filter(|(of, _)| *of == partition)
            .for_each(|(_, part)| part.result = Err(code));
    }

    /// Fails the parts of the `open` waits with `code`, and sends the response.
    pub(crate) fn failed(mut self, open: &[Wait], code: ErrorCode) {
        open.iter().for_each(|wait| self.refuse(wait.partition, code));
        self.answer();
    }

    fn answer(self) {
        // The connection may have closed.
        let _ = self.done.send(self.parts.into_iter().map(|(_, deleted)| deleted).collect());
    }
}

impl<R: Runtime> Shard<R> {
    pub(crate) fn delete_records(&mut self, delete: DeleteRecords) {
        let DeleteRecords { parts, deadline, done } = delete;
        let (mut answers, mut waits) = (Vec::with_capacity(parts.len()), Vec::new());
        for part in parts {
            let key = part.partition;
            let to = match self.partitions.get(&key) {
                _ if self.fences.is_fenced() => Err(ErrorCode::KafkaStorageError),
                None => Err(ErrorCode::NotLeaderOrFollower),
                Some(partition) => partition.deletable(&part),
            };
            if let Ok(to) = to {
                if to > self.partitions[&key].log.start() {
                    self.trims.want(key, to);
                }
                waits.push(Wait { partition: key, line: Line::Deleted, at: to });
            }
            answers.push((key, Deleted { slot: part.slot, result: to }));
        }
        let deleting = Deleting { parts: answers, done };
        waits.retain(|wait| self.low_watermark(wait.partition) < Some(wait.at));
        if waits.is_empty() {
            return self.deleted(deleting);
        }
        self.deleting_until = self.deleting_until.max(Some(deadline));
        self.make_room();
        let open = waits.clone();
        if let Err(Parked::Delete(deleting)) =
            self.waiters.park(Parked::Delete(deleting), Until::All, waits, deadline)
        {
            deleting.failed(&open, ErrorCode::RequestTimedOut);
        }
    }

    /// Completes the request with each partition's current low watermark.
    pub(crate) fn deleted(&self, mut deleting: Deleting) {
        for (key, Deleted { result, .. }) in &mut deleting.parts {
            if let Ok(to) = result {
                *to = self.low_watermark(*key).unwrap_or(*to);
            }
        }
        deleting.answer();
    }

    /// The lowest log start offset of the live replicas, if known.
    pub(crate) fn low_watermark(&self, key: PartitionKey) -> Option<Offset> {
        let leader = self.partitions.get(&key)?.leader().ok()?;
        leader.low_watermark(|broker| self.brokers.contains_key(&broker))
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
