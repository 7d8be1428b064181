//! Loads cold data into the page cache within the budget of background I/O.
//!
//! The kernel's read-ahead would queue megabytes ahead of the journal, even for a read that does not wait. So
//! it is turned off, and consecutive misses of a descriptor load growing ranges instead.

use std::ops::Range;

/// The least and the most that a miss loads, unless its read is larger.
const WINDOW: (u64, u64) = (16 << 10, 1 << 20);
/// The factor by which the range grows with each consecutive miss.
const GROWTH: u64 = 8;
/// A miss is consecutive up to this far after the previous range. A scan of batch headers skips the records.
const GAP_MAX: u64 = 128 << 10;
const PAGE: u64 = 4096;

/// The range that a descriptor's last miss has loaded.
#[derive(Debug, Default)]
pub(crate) struct ReadAhead(Range<u64>);

impl ReadAhead {
    /// The range to load for a read that has missed the page cache.
    pub(crate) fn plan(&mut self, read: Range<u64>) -> Range<u64> {
        let (last, start) = (&self.0, read.start / PAGE * PAGE);
        let is_consecutive = (last.start..=last.end + GAP_MAX).contains(&start);
        let window = if is_consecutive { (last.end - last.start) * GROWTH } else { 0 };
        self.0 = start..read.end.next_multiple_of(PAGE).max(start + window.clamp(WINDOW.0, WINDOW.1));
        self.0.clone()
    }
}
