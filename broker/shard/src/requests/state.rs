//! The state of a shard's requests, and what it keeps for each open replica.

use super::delayed::DelayedRequests;
use super::fetch_responses::FetchResponses;
use super::follower_reads::FollowerReads;
use super::open_requests::ProduceRequests;
use super::read::ReadHandles;
use super::tail_cache::TailCache;
use super::verification::Verifications;
use crate::messages::Produce;
use crate::messages::moves::{CloseLog, Released, SharedGate};
use crate::messages::replica::{ContinuationSender, FetchContinuation};
use crate::pauses::Pauses;
use crate::sequence_gate::SequenceGate;
use crate::store::PartId;
use crate::watchers::Watchers;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use std::collections::BTreeMap;
use std::sync::Arc;
use storage::checkpoints::ClosedLog;
use sync::Locked;
use tokio::sync::oneshot;

/// Time for which a shard keeps a shared gate. It exceeds the time for which a gate keeps a rejection.
const GATE_TIME: Duration = Duration::from_secs(120);

pub struct Requests {
    pub(super) clients: BTreeMap<PartitionKey, Box<Clients>>,
    pub(super) produce: ProduceRequests,
    /// The produce requests that wait for a handover, and until when. Size limit: one for each connection.
    pub(super) held: Vec<(Instant, Produce)>,
    /// The appended requests whose time counts for a quota, each with its start. Empty between two turns.
    pub(super) charged: Vec<(oneshot::Sender<Duration>, Instant)>,
    pub(super) delayed: DelayedRequests,
    fetch_responses: FetchResponses,
    pub(super) tail: TailCache,
    /// The gates of replicas that have just moved, each with its expiry. Size limit: the moves within
    /// [`GATE_TIME`].
    pub(super) shared_gates: BTreeMap<PartitionKey, (SharedGate, Instant)>,
    pub(super) reads: ReadHandles,
    pub(super) pauses: Pauses,
    /// Whether the broker has other log directories.
    pub(super) has_other_dirs: bool,
}

/// What a shard knows about the clients of an open replica.
#[derive(Debug, Default)]
pub(super) struct Clients {
    /// Batches rejected by this replica that the producers will retry.
    pub(super) sequence_gate: SequenceGate,
    /// The verification guards that this leader has issued.
    pub(super) verifications: Verifications,
    /// The sessions of followers, which watch the log end.
    pub(super) end_watchers: Watchers,
    /// The sessions of consumers, which watch the high watermark. The last stable offset moves only with it
    /// or with the log start offset.
    pub(super) committed_watchers: Watchers,
    /// The followers' latest reads from the segments.
    pub(super) follower_reads: FollowerReads,
}

impl Requests {
    pub fn new(tail: TailCache, reads: ReadHandles, pauses: Pauses, has_other_dirs: bool) -> Requests {
        Requests {
            clients: BTreeMap::new(),
            produce: ProduceRequests::default(),
            held: Vec::new(),
            charged: Vec::new(),
            delayed: DelayedRequests::new(),
            fetch_responses: FetchResponses::default(),
            tail,
            shared_gates: BTreeMap::new(),
            reads,
            pauses,
            has_other_dirs,
        }
    }

    pub fn opened(&mut self, key: PartitionKey) {
        assert!(self.clients.insert(key, Box::default()).is_none(), "{key} is opened twice");
    }

    /// Makes every fetch session read the partition again.
    pub fn notify_watchers(&mut self, key: PartitionKey) {
        if let Some(clients) = self.clients.get_mut(&key) {
            clients.end_watchers.notify();
            clients.committed_watchers.notify();
        }
    }

    /// Drops what only a leader may use.
    pub fn following(&mut self, key: PartitionKey) {
        self.clients.get_mut(&key).into_iter().for_each(|it| it.verifications = Verifications::default());
        self.tail.remove(key);
    }

    /// Drops the cached batches below `offset`, because they are deleted or rewritten.
    pub fn uncache_below(&mut self, key: PartitionKey, offset: Offset) {
        self.tail.remove_below(key, offset);
    }

    /// Forgets a partition, and returns its sequence gate.
    pub fn removed(&mut self, key: PartitionKey) -> SequenceGate {
        self.tail.remove(key);
        self.clients.remove(&key).map(|clients| clients.sequence_gate).unwrap_or_default()
    }

    /// Passes a log that moves to its mover, with a gate that both shards then use.
    pub fn released(
        &mut self,
        key: PartitionKey,
        (log, close, reply): (ClosedLog, CloseLog, oneshot::Sender<Released>),
        now: Instant,
    ) {
        let gate = Arc::new(Locked::new(self.removed(key)));
        self.share_gate(key, gate.clone(), now);
        // The mover ends only with the process, and the log is durable.
        let _ = reply.send(Released { log, gate, close });
    }

    pub fn share_gate(&mut self, key: PartitionKey, gate: SharedGate, now: Instant) {
        self.shared_gates.retain(|_, (_, until)| now < *until);
        self.shared_gates.insert(key, (gate, now + GATE_TIME));
    }

    /// Drops the rejections and the verification guards that have expired.
    pub fn expire_producers(&mut self, now: Instant) {
        for clients in self.clients.values_mut() {
            clients.sequence_gate.expire(now);
            clients.verifications.expire(now);
        }
    }

    /// Adds a leader's response, and returns the ids of its parts.
    pub fn add_response(
        &mut self,
        reply: ContinuationSender,
        parts: usize,
    ) -> impl Iterator<Item = PartId> + use<> {
        self.fetch_responses.add(reply, parts)
    }

    /// Records the fetcher's next step for a part of a leader's response.
    pub fn part_applied(&mut self, id: PartId, next: FetchContinuation) {
        self.fetch_responses.record(id, next);
    }

    /// Sends the fetchers their recorded steps.
    pub fn reply_to_fetchers(&mut self) {
        self.fetch_responses.send();
    }

    /// Tells the connections with a request quota how long their requests have taken until `now`.
    pub fn charge(&mut self, now: impl Fn() -> Instant) {
        self.charged.drain(..).for_each(|(applied, from)| _ = applied.send(now().since(from)));
    }

    /// Whether any request is in the purgatory.
    pub fn has_delayed(&self) -> bool {
        self.delayed.purgatory.delayed() > 0
    }

    /// Whether a DeleteRecords request may be waiting.
    pub fn is_deleting(&self) -> bool {
        self.delayed.is_deleting()
    }

    /// When a request or a cached batch expires.
    pub fn due(&self) -> Option<Instant> {
        let held = self.held.iter().map(|(until, _)| *until);
        held.chain(self.delayed.purgatory.next_deadline()).chain(self.tail.due()).min()
    }
}
