//! Passes fetched data to the shards. The fetcher does not wait for them, so a slow shard delays only its own
//! partitions, until the data in its inbox reaches `Limits::fetcher_pending_kib`.
//!
//! A shard replies only if a partition does not continue in the usual way: without records it keeps its
//! position, and after a small append the position arrives as an assignment.

use super::session::FollowerSession;
use model::PartitionKey;
use model::limits::limits;
use shard::handle::Shards;
use shard::messages::Message;
use shard::messages::replica::{
    ContinuationSender, Continuations, FetchContinuation, FetchPosition, ReplicatedData, ReplicatedPart,
    ReplicatedPayload,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::{Semaphore, mpsc};

/// What a partition of a response counts towards that limit, beside its records.
const PART_BYTES: usize = 256;

/// What the leader sent for a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Content {
    /// Only its offsets. The partition stays in the session.
    Offsets,
    /// Records that fit into the journal, so that their fsync ends soon.
    SmallRecords,
    /// More records, or the need for a truncation.
    Other,
}

/// A partition of a response that a shard has received.
#[derive(Clone, Copy, Debug)]
pub(super) struct HandedPart {
    pub(super) partition: PartitionKey,
    pub(super) requested: FetchPosition,
    /// The number of the response's request.
    number: u64,
    content: Content,
}

/// The parts for which a shard has an unexpected next step.
type Reply = Vec<(HandedPart, FetchContinuation)>;

/// One fetcher's connection to the shards.
pub(super) struct HandOver {
    shards: Shards,
    /// The unused part of `Limits::fetcher_pending_kib`.
    budget: Arc<Semaphore>,
    /// Size limit: one for each part of a pending response.
    replies: (mpsc::UnboundedSender<Reply>, mpsc::UnboundedReceiver<Reply>),
}

impl HandOver {
    pub(super) fn new(shards: Shards) -> HandOver {
        let budget = Arc::new(Semaphore::new(limits().fetcher_pending_kib));
        HandOver { shards, budget, replies: mpsc::unbounded_channel() }
    }

    /// Sends the parts of the response to request `number`, each with its requested position.
    pub(super) async fn send(
        &self,
        session: &mut FollowerSession,
        number: u64,
        parts: Vec<(ReplicatedPart, FetchPosition)>,
    ) {
        let mut by_shard: BTreeMap<usize, (Vec<ReplicatedPart>, Vec<HandedPart>)> = BTreeMap::new();
        let mut bytes = PART_BYTES * parts.len();
        for (part, requested) in parts {
            let content = match &part.found {
                ReplicatedPayload::Records(records) if records.is_empty() => Content::Offsets,
                ReplicatedPayload::Records(records) => {
                    bytes += records.len();
                    if records.len() <= limits().ticket_bytes {
                        Content::SmallRecords
                    } else {
                        Content::Other
                    }
                }
                ReplicatedPayload::Diverges(_)
                | ReplicatedPayload::OutOfRange
                | ReplicatedPayload::Tiered(_) => Content::Other,
            };
            let partition = part.partition;
            let position = (requested.epoch, requested.from);
            assert_eq!((part.epoch, part.from), position, "{partition} gets the response to another fetch");
            if content != Content::Offsets {
                session.processing(partition, number);
            }
            let (parts, handed) = by_shard.entry(self.shards.shard_of(partition)).or_default();
            parts.push(part);
            handed.push(HandedPart { partition, requested, number, content });
        }
        // Each part keeps the whole response allocated.
        let kib = bytes.div_ceil(1024).min(limits().fetcher_pending_kib) as u32;
        let permit = self.budget.clone().acquire_many_owned(kib).await;
        let permit = Arc::new(permit.expect("the semaphore is never closed"));
        for (shard, (parts, handed)) in by_shard {
            let (replies, permit) = (self.replies.0.clone(), permit.clone());
            let reply = ContinuationSender(Box::new(move |next| {
                let _permit = &permit;
                let reply = unexpected(&handed, next);
                if !reply.is_empty() {
                    let _ = replies.send(reply);
                }
            }));
            self.shards.send(shard, Message::ReplicatedData(ReplicatedData { parts, reply })).await;
        }
    }

    /// Waits for a shard's reply. Cancel-safe.
    pub(super) async fn next_reply(&mut self) -> Reply {
        self.replies.1.recv().await.expect("self has a sender")
    }
}

fn unexpected(handed: &[HandedPart], next: Continuations) -> Reply {
    let all = next.into_iter().filter_map(|(index, next)| {
        let part = handed[index];
        let is_expected = matches!(
            (part.content, next),
            (Content::Offsets, FetchContinuation::Same) | (Content::SmallRecords, FetchContinuation::Later)
        );
        (!is_expected).then_some((part, next))
    });
    all.collect()
}

impl HandedPart {
    /// Applies a shard's next step, unless an assignment has arrived meanwhile. Returns whether the caller
    /// must back off from the requested position.
    pub(super) fn resume(&self, session: &mut FollowerSession, next: FetchContinuation) -> bool {
        let is_current = match self.content {
            // The same position may have been assigned again after a `Stop`. The shard unassigns the
            // partition itself.
            Content::Offsets => {
                next != FetchContinuation::Stop && session.position(self.partition) == Some(self.requested)
            }
            Content::SmallRecords | Content::Other => session.is_processing_of(self.partition, self.number),
        };
        match next {
            _ if !is_current => {}
            FetchContinuation::From(position) => session.assign(self.partition, position),
            FetchContinuation::Same => session.assign(self.partition, self.requested),
            FetchContinuation::Again => return true,
            // The fsync of a large append runs while the other partitions are fetched.
            FetchContinuation::Later => session.stop_awaiting(self.partition),
            FetchContinuation::Stop => session.remove(self.partition),
        }
        false
    }
}

#[cfg(test)]
#[path = "hand_over_test.rs"]
mod tests;
