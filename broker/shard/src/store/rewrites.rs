//! The store's part in the tasks that read or rewrite sealed segments: compactions, repairs and the scrub.
//!
//! ```text
//! begin ─▶ the work of a separate task ──▶ Swap      readers switch to the new segments
//!                                      ──▶ Swapped   their files are in place
//!                                      ──▶ Cleaned or Repaired
//! ```
//!
//! No file of the log is removed until a rewrite has ended. While files are being swapped, the log is neither
//! truncated nor closed. All other operations continue.

use super::io::{RepairOutcome, RewriteRequest};
use super::state::{Report, Rewrite, Store};
use log::cleaner::{CleanerError, Cleaning};
use log::{Log, RangeRepair, ScrubPosition, Verdict};
use model::{Instant, Offset, PartitionKey};
use runtime::{Disk, Event};
use std::sync::Arc;
use tokio::sync::SetOnce;

/// A rewrite's work, and the flag that cancels it.
type Begun<T> = Option<(T, Arc<SetOnce<()>>)>;

impl<D: Disk> Store<D> {
    /// Begins a compaction up to `up_to`, unless the log has changed or is being rewritten.
    pub fn begin_cleaning(&mut self, key: PartitionKey, up_to: Offset) -> Begun<Cleaning<D>> {
        self.begin_rewrite(key, |log| log.begin_cleaning(up_to))
    }

    /// Begins a step of a repair, which needs the segments up to the one at `last`.
    pub fn begin_repair(
        &mut self,
        key: PartitionKey,
        last: Offset,
        is_compacted: bool,
    ) -> Begun<RangeRepair<D>> {
        self.begin_rewrite(key, |log| log.begin_repair(last, is_compacted))
    }

    fn begin_rewrite<T>(
        &mut self,
        key: PartitionKey,
        begin: impl FnOnce(&mut Log<D>) -> Option<T>,
    ) -> Begun<T> {
        if self.is_rewriting(key) {
            return None;
        }
        let (work, rewrite) = (begin(&mut self.writable(key)?.log)?, Rewrite::default());
        Some((work, self.rewrites.entry(key).or_insert(rewrite).cancelled.clone()))
    }

    /// Whether a compaction or a repair reads or writes the partition's files.
    pub fn is_rewriting(&self, key: PartitionKey) -> bool {
        self.rewrites.contains_key(&key)
    }

    /// Makes the rewrite of a log end soon, if it has one.
    pub fn cancel_rewrite(&self, key: PartitionKey) {
        if let Some(rewrite) = self.rewrites.get(&key) {
            let _ = rewrite.cancelled.set(());
        }
    }

    /// Records the result of an inspection. Returns false if the segment has changed since.
    pub fn record_verdict(&mut self, key: PartitionKey, verdict: &Verdict) -> bool {
        self.writable(key).is_some_and(|stored| stored.log.record_verdict(verdict))
    }

    /// Records that the scrub has verified the log up to `at`.
    pub fn record_scrubbed(&mut self, key: PartitionKey, at: ScrubPosition) {
        self.logs.attached(key).into_iter().for_each(|stored| stored.log.record_scrubbed(at));
    }

    /// Ends a rewrite. `to` is the offset up to which a compaction has cleaned the log.
    pub fn end_rewrite(&mut self, key: PartitionKey, to: Option<Offset>, now: Instant) {
        let (Ok(()), Some(stored)) = (self.check(), self.logs.attached(key)) else { return };
        stored.log.end_cleaning(to);
        self.log_starts.schedule_listing(key, stored, now);
        if stored.has_deletable_segments() {
            // Delete the files that the rewrite had to keep.
            self.log_starts.delete_at(now, key, stored.first_needed());
        }
        if to.is_some() {
            // This is lower than `to` if the log was truncated meanwhile.
            let to = stored.clean_to();
            self.dir.checkpoints.record_cleaned(stored.name.clone(), to);
            self.reports.push_back(Report::Cleaned(key, to));
            self.report_event(Event::Cleaned { partition: key, to });
        }
    }

    /// Lets no rewrite begin a further swap, before the logs are closed.
    pub fn stop_rewrites(&mut self) {
        for key in self.rewrites.keys() {
            self.logs.attached(*key).into_iter().for_each(|stored| stored.log.end_cleaning(None));
        }
    }

    /// Whether files of any log are being swapped.
    pub fn is_swapping(&self) -> bool {
        self.rewrites.values().any(|rewrite| rewrite.is_swapping)
    }

    /// The log may have been removed meanwhile.
    pub(super) fn serve_rewrite(&mut self, key: PartitionKey, request: RewriteRequest<D>, now: Instant) {
        let mut rewrite = self.rewrites.remove(&key).expect("only a running rewrite sends requests");
        match request {
            RewriteRequest::Swap(replacement, reply) => {
                let swap = self.writable(key).and_then(|stored| stored.log.begin_swap(replacement));
                rewrite.is_swapping = swap.is_some();
                self.rewrites.insert(key, rewrite);
                // The task ends only with the process.
                let _ = reply.send(swap);
            }
            RewriteRequest::Swapped(swapped) => {
                self.rewrites.insert(key, Rewrite { is_swapping: false, ..rewrite });
                if let Some(stored) = self.writable(key) {
                    stored.log.finish_swap(swapped);
                }
            }
            RewriteRequest::Cleaned(Err(CleanerError::Failed(error))) => {
                self.write_failed(key, error, "log compaction failed");
            }
            RewriteRequest::Cleaned(cleaned) => self.end_rewrite(key, cleaned.ok().map(|it| it.to), now),
            RewriteRequest::Repaired(RepairOutcome { result: Err(CleanerError::Failed(error)), .. }) => {
                self.write_failed(key, error, "the repair of a segment has failed");
            }
            RewriteRequest::Repaired(outcome) => {
                self.reports.push_back(Report::Repaired(key, Box::new(outcome)))
            }
        }
    }
}
