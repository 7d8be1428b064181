//! Delays a follower's truncation until another task has set its records aside (`storage::set_aside`).
//!
//! ```text
//! the logs diverge ─▶ Copying ─┬─▶ Done ───▶ the follower fetches again, and truncates
//!                              └─▶ Failed ─▶ it fetches again after a backoff, and repeats the request
//! ```
//!
//! The requests of one response complete together, so that their truncations still share a checkpoint write.

use super::messages::FetchContinuation;
use crate::shard::Shard;
use crate::storage::set_aside::{CopyRequest, CopyResults, LostRecords};
use model::{LeaderEpoch, PartitionKey};
use replica::DivergentRecords;
use runtime::Runtime;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use tokio::sync::mpsc;

/// A shard's requests. Size limit of each collection: one for each partition.
pub(crate) struct DivergentCopies {
    copies: BTreeMap<PartitionKey, DivergentCopy>,
    /// The requests of the response that is being applied.
    unsent: Vec<CopyRequest>,
    results: (mpsc::UnboundedSender<CopyResults>, mpsc::UnboundedReceiver<CopyResults>),
}

struct DivergentCopy {
    records: DivergentRecords,
    /// The partition's token at the request. The records are other ones once it is dropped.
    open: Weak<()>,
    state: CopyState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CopyState {
    Copying,
    Done,
    Failed,
}

impl DivergentCopies {
    pub(crate) fn new() -> DivergentCopies {
        DivergentCopies { copies: BTreeMap::new(), unsent: Vec::new(), results: mpsc::unbounded_channel() }
    }

    /// Whether a result may be outstanding.
    pub(crate) fn has_requests(&self) -> bool {
        !self.copies.is_empty()
    }

    /// Waits for the results of one response's requests. Cancel-safe.
    pub(crate) async fn next(&mut self) -> CopyResults {
        self.results.1.recv().await.expect("self has a sender")
    }

    /// Forgets the finished request of a log that is truncated or removed.
    pub(super) fn forget(&mut self, key: PartitionKey) {
        if self.copies.get(&key).is_some_and(|copy| copy.state != CopyState::Copying) {
            self.copies.remove(&key);
        }
    }

    /// Whether the follower may truncate these records.
    pub(super) fn is_done(&self, key: PartitionKey, records: DivergentRecords) -> bool {
        let is_current = |copy: &DivergentCopy| copy.records == records && copy.open.strong_count() > 0;
        self.copies.get(&key).is_some_and(|copy| copy.state == CopyState::Done && is_current(copy))
    }
}

impl<R: Runtime> Shard<R> {
    /// Requests a copy of the records, unless one is in progress or has just failed. The write buffer must be
    /// empty.
    pub(super) async fn set_aside(
        &mut self,
        key: PartitionKey,
        records: DivergentRecords,
    ) -> FetchContinuation {
        let state = self.divergent.copies.get(&key).map(|copy| copy.state);
        self.divergent.forget(key);
        match state {
            Some(CopyState::Copying) => return FetchContinuation::Later,
            Some(CopyState::Failed) => return FetchContinuation::Again,
            Some(CopyState::Done) | None => {}
        }
        let partition = &self.partitions[&key];
        let epoch = partition.log.records_up_to(LeaderEpoch(i32::MAX)).epoch;
        let lost = LostRecords {
            partition: key,
            offsets: records.from..records.end,
            committed_to: records.committed_to,
            is_accepted: self.others.set_aside.accepted_losses.covers(key, &partition.config, epoch),
        };
        let suffix = partition.log.suffix(records.from).await;
        self.divergent.unsent.push(CopyRequest { name: partition.name.clone(), records: lost, suffix });
        let copy =
            DivergentCopy { records, open: Arc::downgrade(&partition.open), state: CopyState::Copying };
        self.divergent.copies.insert(key, copy);
        FetchContinuation::Later
    }

    /// Sends the requests of the response that has been applied.
    pub(super) fn send_copy_requests(&mut self) {
        if !self.divergent.unsent.is_empty() {
            let requests = std::mem::take(&mut self.divergent.unsent);
            self.others.set_aside.copy(requests, self.divergent.results.0.clone());
        }
    }

    /// Lets the followers fetch again.
    pub(crate) fn copies_finished(&mut self, results: CopyResults) {
        for (key, may_truncate) in results {
            let copy = self.divergent.copies.get_mut(&key).expect("a request is kept until its result");
            copy.state = if may_truncate { CopyState::Done } else { CopyState::Failed };
            if copy.open.strong_count() == 0 {
                self.divergent.forget(key);
            }
            self.update_fetcher(key);
        }
    }
}
