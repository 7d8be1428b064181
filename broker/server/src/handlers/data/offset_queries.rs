//! Batches offset lookups by shard, and maps each result to its position in the response.

use crate::context::Context;
use crate::shard::fetch::offset_messages::{Asker, ListOffsets, Listed, Listing, OffsetQuery, Target};
use crate::shard::messages::Message;
use model::{LeaderEpoch, PartitionKey};
use protocol::ErrorCode;
use tokio::sync::oneshot;

/// The offset lookups of one request. `P` is a position in the response.
pub(crate) struct OffsetQueries<P> {
    asker: Asker,
    /// The response position of each query, indexed by slot.
    places: Vec<P>,
    by_shard: Vec<Vec<OffsetQuery>>,
}

impl<P: Copy> OffsetQueries<P> {
    pub(crate) fn new(context: &Context, asker: Asker) -> OffsetQueries<P> {
        let by_shard = (0..context.shards.count()).map(|_| Vec::new()).collect();
        OffsetQueries { asker, places: Vec::new(), by_shard }
    }

    /// Adds a lookup of `target`, for the leader in `epoch`.
    pub(crate) fn push(
        &mut self,
        context: &Context,
        place: P,
        partition: PartitionKey,
        epoch: LeaderEpoch,
        target: Target,
    ) {
        let (slot, asker) = (self.places.len(), self.asker);
        self.places.push(place);
        let query = OffsetQuery { slot, partition, epoch, target, asker };
        self.by_shard[context.shards.of(partition)].push(query);
    }

    /// Runs the lookups. Those of a stopped shard have no result.
    pub(crate) async fn ask(self, context: &Context) -> Vec<(P, Result<Listing, ErrorCode>)> {
        let mut awaited = Vec::new();
        for (shard, parts) in self.by_shard.into_iter().enumerate().filter(|(_, parts)| !parts.is_empty()) {
            let (reply, answer) = oneshot::channel();
            context.shards.send(shard, Message::ListOffsets(ListOffsets { parts, reply })).await;
            awaited.push(answer);
        }
        let mut answers = Vec::with_capacity(self.places.len());
        for answer in awaited {
            let listed = answer.await.unwrap_or_default();
            answers.extend(listed.into_iter().map(|Listed { slot, result }| (self.places[slot], result)));
        }
        answers
    }
}
