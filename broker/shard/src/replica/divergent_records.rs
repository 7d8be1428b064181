//! Delays a follower's truncation until another task has set its records aside (`storage::set_aside`).
//!
//! ```text
//! the logs diverge ─▶ Copying ─┬─▶ Done ───▶ the follower fetches again, and truncates
//!                              └─▶ Failed ─▶ it fetches again after a backoff, and repeats the request
//! ```
//!
//! Requests that are made together complete together, so that their truncations share a checkpoint write.

use super::fetch_responses::PartId;
use super::messages::FetchContinuation;
use crate::Shard;
use crate::operations::Progress;
use crate::operations::jobs::Job;
use log::AppendError;
use log::set_aside::LogSuffix;
use model::{Instant, LeaderEpoch, PartitionKey};
use replica::DivergentRecords;
use runtime::Runtime;
use std::collections::BTreeMap;
use storage::set_aside::{CopyRequest, CopyResults, LostRecords};
use sync::{Generation, Generations};
use tokio::sync::mpsc;

/// A shard's requests. Size limit of each collection: one for each partition.
pub(crate) struct DivergentCopies {
    copies: BTreeMap<PartitionKey, DivergentCopy>,
    /// The number of jobs that are looking for the records.
    searching: usize,
    /// The requests that wait for those jobs.
    unsent: Vec<CopyRequest>,
    results: (mpsc::UnboundedSender<CopyResults>, mpsc::UnboundedReceiver<CopyResults>),
}

struct DivergentCopy {
    records: DivergentRecords,
    /// The partition's token at the request. The records are other ones once it is dropped.
    open: Generation,
    state: CopyState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CopyState {
    Copying,
    Done,
    Failed,
}

impl DivergentCopies {
    pub fn new() -> DivergentCopies {
        DivergentCopies {
            copies: BTreeMap::new(),
            searching: 0,
            unsent: Vec::new(),
            results: mpsc::unbounded_channel(),
        }
    }

    /// Whether a result may be outstanding.
    pub(crate) fn has_requests(&self) -> bool {
        !self.copies.is_empty()
    }

    /// Waits for the results of requests that were sent together. Cancel-safe.
    pub async fn next(&mut self) -> CopyResults {
        self.results.1.recv().await.expect("self has a sender")
    }

    /// Forgets the finished request of a log that is truncated or removed.
    pub(super) fn forget(&mut self, key: PartitionKey) {
        if self.copies.get(&key).is_some_and(|copy| copy.state != CopyState::Copying) {
            self.copies.remove(&key);
        }
    }

    /// Keeps a copy valid while its truncation runs, because that may find the disk full and be repeated.
    pub(super) fn token_replaced(&mut self, key: PartitionKey, old: &Generation, new: &Generations) {
        let is_valid = |copy: &&mut DivergentCopy| copy.state == CopyState::Done && copy.open == *old;
        if let Some(copy) = self.copies.get_mut(&key).filter(is_valid) {
            copy.open = new.current();
        }
    }

    /// Whether the follower may truncate these records.
    pub(super) fn is_done(&self, key: PartitionKey, records: DivergentRecords) -> bool {
        let is_current = |copy: &DivergentCopy| copy.records == records && copy.open.is_current();
        self.copies.get(&key).is_some_and(|copy| copy.state == CopyState::Done && is_current(copy))
    }
}

impl<R: Runtime> Shard<R> {
    /// Requests a copy of the records, unless one is in progress or has just failed.
    pub(super) fn set_aside(&mut self, id: PartId, key: PartitionKey, records: DivergentRecords) -> Progress {
        let state = self.divergent.copies.get(&key).map(|copy| copy.state);
        self.divergent.forget(key);
        let next = if state == Some(CopyState::Failed) {
            FetchContinuation::Again
        } else {
            FetchContinuation::Later
        };
        self.fetch_responses.record(id, next);
        if matches!(state, Some(CopyState::Copying | CopyState::Failed)) {
            return Progress::Done;
        }
        let partition = &self.partitions[&key];
        let epoch = partition.log.records_up_to(LeaderEpoch(i32::MAX)).epoch;
        let lost = LostRecords {
            partition: key,
            offsets: records.from..records.end,
            committed_to: records.committed_to,
            is_accepted: self.dir.set_aside.accepted_losses.covers(key, &partition.config, epoch),
        };
        let copy = DivergentCopy { records, open: partition.open.current(), state: CopyState::Copying };
        self.divergent.copies.insert(key, copy);
        self.divergent.searching += 1;
        self.start_job(key, Job::FindSuffix(lost))
    }

    /// Sends the requests once no job is looking for further records.
    pub(crate) fn suffix_found(
        &mut self,
        records: LostRecords,
        found: Result<LogSuffix, AppendError>,
        now: Instant,
    ) {
        let key = records.partition;
        match found {
            Ok(suffix) => {
                self.divergent.unsent.push(CopyRequest {
                    name: self.partitions[&key].name.clone(),
                    records,
                    suffix,
                });
            }
            Err(error) => {
                self.buffer_write_failed(key, &error, now);
                self.copies_finished(vec![(key, false)]);
            }
        }
        self.divergent.searching -= 1;
        if self.divergent.searching == 0 && !self.divergent.unsent.is_empty() {
            let requests = std::mem::take(&mut self.divergent.unsent);
            self.dir.set_aside.copy(requests, self.divergent.results.0.clone());
        }
    }

    /// Lets the followers fetch again.
    pub(crate) fn copies_finished(&mut self, results: CopyResults) {
        for (key, may_truncate) in results {
            let copy = self.divergent.copies.get_mut(&key).expect("a request is kept until its result");
            copy.state = if may_truncate { CopyState::Done } else { CopyState::Failed };
            if !copy.open.is_current() {
                self.divergent.forget(key);
            }
            self.update_fetcher(key);
        }
    }
}
