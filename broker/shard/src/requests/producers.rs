//! The requests about the producer state of a shard's partitions: verification guards and DescribeProducers.

use super::state::Requests;
use crate::messages::producers::{ActiveProducer, DescribeProducers, Described};
use crate::messages::{VerificationResult, VerificationStart};
use crate::replicas::Replicas;
use crate::store::{Operation, PendingVerification, Store};
use log::producers::Producers;
use model::{Instant, PartitionKey};
use protocol::ErrorCode;
use runtime::Disk;

impl Requests {
    /// Issues a verification guard for each batch that would begin a transaction. A part waits for its
    /// partition's earlier operations, or its guard could outlast a marker that is being written. `has_turn`
    /// is the partition in whose queue the request has waited.
    pub fn verify<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        replicas: &Replicas,
        (mut pending, has_turn): (PendingVerification, Option<PartitionKey>),
        now: Instant,
    ) {
        while let Some(start) = pending.request.parts.get(pending.results.len()) {
            if Some(start.partition) != has_turn && store.has_operations(start.partition) {
                return store.push(start.partition, Operation::Verify(Box::new(pending)));
            }
            pending.results.push(self.issue_guard(store, replicas, start, now));
        }
        // The connection may have closed.
        let _ = pending.request.reply.send(pending.results);
    }

    fn issue_guard<D: Disk>(
        &mut self,
        store: &Store<D>,
        replicas: &Replicas,
        start: &VerificationStart,
        now: Instant,
    ) -> VerificationResult {
        let partition = replicas.online(store, start.partition)?;
        let (epoch, producer) =
            (partition.leader()?.epoch(), partition.log.producers().get(start.producer_id));
        let clients = self.clients.get_mut(&start.partition).ok_or(ErrorCode::NotLeaderOrFollower)?;
        clients.verifications.start(start, producer, epoch, now)
    }

    /// Reports the local producer state, in any role.
    pub fn describe_producers<D: Disk>(store: &Store<D>, replicas: &Replicas, describe: DescribeProducers) {
        let DescribeProducers { parts, producers_max: mut left, reply } = describe;
        let mut results = Vec::with_capacity(parts.len());
        for (slot, key) in parts {
            let result = replicas.online(store, key).and_then(|it| active(it.log.producers(), left));
            left -= result.as_ref().map_or(0, Vec::len);
            results.push(Described { slot, result });
        }
        // The caller may have stopped waiting.
        let _ = reply.send(results);
    }
}

/// All producers in `known`, unless there are more than `max`.
fn active(known: &Producers, max: usize) -> Result<Vec<ActiveProducer>, ErrorCode> {
    if known.len() > max {
        return Err(ErrorCode::InvalidRequest);
    }
    Ok(known.iter().map(|(id, producer)| ActiveProducer::of(id, producer)).collect())
}
