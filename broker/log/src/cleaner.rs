//! Log compaction (`cleanup.policy=compact`), which keeps the last record of each key and eventually removes
//! the others.
//!
//! ```text
//! Log::dirty           -> Dirty            how much there is to clean; no I/O
//! Log::begin_cleaning  -> Cleaning         one at a time
//! Cleaning::run                            in its own task, while the log stays in use
//!   Log::begin_swap    -> Swap             for each group of segments: see `swap`
//! Log::end_cleaning
//! ```
//!
//! Compaction never changes an offset, the active segment, or records at or above the last stable offset.
//! Replicas compact independently and at different times, and the records that two replicas both retain are
//! identical. `filter` has the rules.

mod cleaning;
mod dirty;
mod filter;
mod groups;
mod offset_map;
mod target;
mod transactions;

pub use cleaning::{Cleaned, CleanerParams, Cleaning, Host};
pub use dirty::{CleanerThresholds, Dirty, Due};
pub use filter::Skipped;
pub(crate) use transactions::TransactionChanges;

use crate::read::ReadError;
use crate::swap::NewSegment;
use model::Offset;
use runtime::DiskError;
use std::sync::Arc;
use sync::{Generation, Generations};

/// The compaction state of a log.
pub(crate) struct Compaction<F> {
    /// The offset below which each key has one record. The log start offset applies instead if it is higher.
    pub(crate) clean_to: Offset,
    /// The running cleaning or repair. No segment is deleted meanwhile, and a truncation ends it.
    cleaning: Option<Generation>,
    cleanings: Generations,
    /// New segments whose files are being renamed. Readers use these open handles.
    pub(crate) swapping: Option<Arc<Vec<NewSegment<F>>>>,
    /// Current until a swap gives a segment's name to another file, or the log is closed.
    pub(crate) names: Generation,
    swaps: Generations,
}

impl<F> Compaction<F> {
    pub(crate) fn new(clean_to: Offset) -> Compaction<F> {
        let (cleanings, swaps) = (Generations::default(), Generations::default());
        Compaction { clean_to, cleaning: None, cleanings, swapping: None, names: swaps.current(), swaps }
    }

    /// Begins a cleaning or a repair.
    pub(crate) fn begin(&mut self) -> Generation {
        self.end();
        self.cleaning.insert(self.cleanings.current()).clone()
    }

    /// Ends the cleaning or the repair, and returns whether one was running.
    fn end(&mut self) -> bool {
        self.cleanings.advance();
        self.cleaning.take().is_some()
    }

    /// Records that these segments are about to get the names of others.
    pub(crate) fn swap_began(&mut self, new: Vec<NewSegment<F>>) {
        self.swaps.advance();
        (self.swapping, self.names) = (Some(Arc::new(new)), self.swaps.current());
    }

    /// A copy without a cleaning.
    pub(crate) fn for_reads(&self) -> Compaction<F> {
        let (swapping, names) = (self.swapping.clone(), self.names.clone());
        Compaction { swapping, names, ..Compaction::new(self.clean_to) }
    }

    /// Records a truncation to `end`, which cancels a running cleaning.
    pub(crate) fn truncated(&mut self, end: Offset) {
        assert!(self.swapping.is_none(), "truncated during a swap");
        self.end();
        self.clean_to = self.clean_to.min(end);
    }
}

/// The memory limit of the offset map.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct DedupeBuffer {
    /// `log.cleaner.dedupe.buffer.size`.
    pub bytes: u64,
    /// `log.cleaner.io.buffer.load.factor`: the fraction of the buffer that may be filled.
    pub load: f64,
}

/// The reason why a cleaning did not finish. Segments that it already replaced stay replaced.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CleanerError {
    /// The cleaning was cancelled, because the log was truncated or closed.
    #[error("the log changed during the cleaning")]
    Over,
    /// The disk is full, or too many files are open. A later attempt may succeed.
    #[error(transparent)]
    Full(DiskError),
    /// The log cannot be read. A retry would fail in the same way.
    #[error(transparent)]
    Unreadable(ReadError),
    /// The disk failed. The caller must take the log directory offline.
    #[error(transparent)]
    Failed(DiskError),
}

impl CleanerError {
    /// Classifies a failed write.
    pub fn of_write(error: DiskError) -> CleanerError {
        if error.is_shortage() { CleanerError::Full(error) } else { CleanerError::Failed(error) }
    }
}

#[cfg(test)]
#[path = "cleaner/fixture_test.rs"]
pub(crate) mod fixture;
#[cfg(test)]
#[path = "cleaner/golden_test.rs"]
mod golden;
