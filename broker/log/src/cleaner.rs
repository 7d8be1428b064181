//! Compaction (`cleanup.policy=compact`): of every key the last record stays, the others go in time.
//!
//! ```text
//! Log::dirty           -> Dirty            how much there is to clean, in memory
//! Log::begin_cleaning  -> Cleaning         one at a time
//! Cleaning::run                            in a task of its own, while the log goes on
//!   Log::begin_swap    -> Swap             for each group of segments: see `swap`
//! Log::end_cleaning
//! ```
//!
//! Offsets never change, and neither does what lies at or beyond the high watermark, or in the active segment. Replicas clean by themselves,
//! at different times: of what both still have they have the same. `filter` has the rules.

mod cleaning;
mod dirty;
mod filter;
mod groups;
mod offset_map;
mod target;

pub use cleaning::{Cleaned, Cleaning, Host, How};
pub use dirty::{Dirty, Due, When};
pub use filter::Skipped;

use crate::read::ReadError;
use crate::swap::Renewed;
use model::Offset;
use runtime::DiskError;
use std::fmt;
use std::sync::Arc;

/// What a log knows of its compaction.
pub(crate) struct Compaction<F> {
    /// Below, each key has one record. Not below the log's start, whatever this says.
    clean_to: Offset,
    /// Lives while the log is being cleaned and nobody has cut it. Nothing of it is removed meanwhile.
    cleaning: Option<Arc<()>>,
    /// New segments whose files are on the way to their names: readers take them as they are open.
    pub(crate) moving: Option<Arc<Vec<Renewed<F>>>>,
    /// Lives until a name is given to another file.
    pub(crate) intact: Arc<()>,
}

impl<F> Compaction<F> {
    pub(crate) fn new(clean_to: Offset) -> Compaction<F> {
        Compaction { clean_to, cleaning: None, moving: None, intact: Arc::new(()) }
    }

    /// The log ends at `end` now. A cleaning that is under way is over.
    pub(crate) fn cut(&mut self, end: Offset) {
        assert!(self.moving.is_none(), "cut while a swap is under way");
        self.cleaning = None;
        self.clean_to = self.clean_to.min(end);
    }
}

/// What the offsets of a log's keys may take.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Memory {
    /// `log.cleaner.dedupe.buffer.size`.
    pub bytes: u64,
    /// `log.cleaner.io.buffer.load.factor`: so much of it may be used.
    pub load: f64,
}

/// A log was not cleaned, or not all of it. What was put in its place stays there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Unclean {
    /// The log was cut, or let go of.
    Over,
    /// The disk is full, or the table of open files: later it may not be.
    Full(DiskError),
    /// The log can't be read: cleaning it again would end the same way.
    Unreadable(ReadError),
    /// The disk failed: its directory must be fenced.
    Failed(DiskError),
}

impl fmt::Display for Unclean {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Unclean::Over => f.write_str("the log has changed meanwhile"),
            Unclean::Full(error) | Unclean::Failed(error) => error.fmt(f),
            Unclean::Unreadable(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for Unclean {}

#[cfg(test)]
#[path = "cleaner/golden_test.rs"]
mod golden;
#[cfg(test)]
#[path = "cleaner/cleaner_prop.rs"]
mod properties;
#[cfg(test)]
#[path = "cleaner/scene_test.rs"]
pub(crate) mod scene;
