//! Questions for offsets in partitions' logs, put to their shards, each answer with the place that it goes to.

use crate::context::Context;
use crate::shard::fetch::offset_messages::{Asker, ListOffsets, Listed, Listing, OffsetQuery, Target};
use crate::shard::messages::Message;
use model::{LeaderEpoch, PartitionKey};
use protocol::ErrorCode;
use tokio::sync::oneshot;

/// What is to be asked. `P`: a place in an answer.
pub(crate) struct OffsetQueries<P> {
    asker: Asker,
    /// By the queries' slots.
    places: Vec<P>,
    by_shard: Vec<Vec<OffsetQuery>>,
}

impl<P: Copy> OffsetQueries<P> {
    pub(crate) fn new(context: &Context, asker: Asker) -> OffsetQueries<P> {
        let by_shard = (0..context.shards.count()).map(|_| Vec::new()).collect();
        OffsetQueries { asker, places: Vec::new(), by_shard }
    }

    /// Asks for `target`, of the leader in `epoch`.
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

    /// The answers. What a shard that is gone was asked has none.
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
