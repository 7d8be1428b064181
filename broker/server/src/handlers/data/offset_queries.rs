//! Batches offset lookups by shard, and maps each result to its position in the response.

use crate::context::Context;
use model::{LeaderEpoch, PartitionKey};
use protocol::ErrorCode;
use shard::messages::Message;
use shard::messages::offsets::{ListOffsets, Listed, Listing, OffsetQuery, OffsetRequester, Target};
use tokio::sync::oneshot;

/// The offset lookups of one request. `P` is a position in the response.
pub(crate) struct OffsetQueries<P> {
    requester: OffsetRequester,
    /// The response position of each query, indexed by slot.
    positions: Vec<P>,
    by_shard: Vec<Vec<OffsetQuery>>,
}

impl<P: Copy> OffsetQueries<P> {
    pub(crate) fn new(context: &Context, requester: OffsetRequester) -> OffsetQueries<P> {
        let by_shard = (0..context.shards.count()).map(|_| Vec::new()).collect();
        OffsetQueries { requester, positions: Vec::new(), by_shard }
    }

    /// Adds a lookup of `target`, for the leader in `epoch`.
    pub(crate) fn push(
        &mut self,
        context: &Context,
        position: P,
        partition: PartitionKey,
        epoch: LeaderEpoch,
        target: Target,
    ) {
        let (slot, requester) = (self.positions.len(), self.requester);
        self.positions.push(position);
        let query = OffsetQuery { slot, partition, epoch, target, requester };
        self.by_shard[context.shards.shard_of(partition)].push(query);
    }

    /// Runs the lookups. Those of a stopped shard have no result.
    pub(crate) async fn run(self, context: &Context) -> Vec<(P, Result<Listing, ErrorCode>)> {
        let mut awaited = Vec::new();
        for (shard, parts) in self.by_shard.into_iter().enumerate().filter(|(_, parts)| !parts.is_empty()) {
            let (reply, receiver) = oneshot::channel();
            context.shards.send(shard, Message::ListOffsets(ListOffsets { parts, reply })).await;
            awaited.push(receiver);
        }
        let mut results = Vec::with_capacity(self.positions.len());
        for receiver in awaited {
            let listed = receiver.await.unwrap_or_default();
            results.extend(listed.into_iter().map(|Listed { slot, result }| (self.positions[slot], result)));
        }
        results
    }
}
