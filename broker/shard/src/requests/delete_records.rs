//! DeleteRecords (KIP-107). The leader advances its log start offset, and the followers do so when they see
//! it. The response waits for all replicas on live brokers.

use super::delayed::{DelayedDeleteRecords, DelayedRequest};
use super::purgatory::Wait;
use super::state::Requests;
use crate::messages::cleanup::{DeletePart, DeleteRecords, Deleted};
use crate::messages::fetch::WatchedOffset;
use crate::replicas::{Partition, Replicas};
use crate::store::Store;
use model::Offset;
use protocol::ErrorCode;
use runtime::Disk;

impl Requests {
    pub fn delete_records<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        replicas: &Replicas,
        delete: DeleteRecords,
    ) {
        let DeleteRecords { parts, deadline, done } = delete;
        let (mut results, mut waits) = (Vec::with_capacity(parts.len()), Vec::new());
        for part in parts {
            let key = part.partition;
            let to = replicas.online(store, key).and_then(|partition| deletable(&partition, &part));
            if let (Ok(to), Some(log)) = (to, store.log_mut(key)) {
                log.missing_prefix().iter_mut().for_each(|missing| missing.delete_below(to));
                if to > log.log_start() {
                    store.request_start(key, to);
                }
                waits.push(Wait { partition: key, watched: WatchedOffset::Deleted, threshold: to });
            }
            results.push((key, Deleted { slot: part.slot, result: to }));
        }
        let request = DelayedRequest::Delete(DelayedDeleteRecords { parts: results, done });
        waits.retain(|wait| replicas.low_watermark(wait.partition) < Some(wait.threshold));
        if waits.is_empty() {
            request.complete(replicas)
        } else {
            self.delayed.delay(request, waits, deadline)
        }
    }
}

/// Validates the request by Kafka's rules and returns the new log start offset.
fn deletable<D: Disk>(partition: &Partition<'_, D>, part: &DeletePart) -> Result<Offset, ErrorCode> {
    let committed = partition.leader()?.high_watermark();
    let cleanup = partition.config.cleanup;
    if cleanup.compact && !cleanup.delete {
        return Err(ErrorCode::PolicyViolation);
    }
    let to = part.to.unwrap_or(committed);
    if to < Offset::ZERO || to > committed { Err(ErrorCode::OffsetOutOfRange) } else { Ok(to) }
}
