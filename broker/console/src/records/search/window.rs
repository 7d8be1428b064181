//! Chooses the offset and the size of each fetch from one partition.
//!
//! Fetches start small, because most pages need few records of a partition, and then grow. Kafka can only
//! read forward. So a backward search fetches a window of offsets that ends where it stands. It estimates the
//! window from the previous fetch, and repeats the fetch with a smaller window if the response ends too
//! early.

use super::{Direction, Span};
use std::ops::Range;

const FETCH_BYTES_FIRST: usize = 64 << 10;
const FETCH_BYTES_MAX: usize = 2 << 20;
/// The factor by which a fetch is larger than the previous one.
const FETCH_GROWTH: usize = 4;
/// The most by which a window grows from one fetch to the next.
const WINDOW_GROWTH_MAX: f64 = 16.0;
/// The part of a fetch that a window should fill. The rest allows for records of different sizes.
const FILL: f64 = 0.8;

pub(super) struct Window {
    offsets: i64,
    fetch_bytes: usize,
}

impl Window {
    /// The first window has one record more than a page.
    pub fn new(hits: usize) -> Window {
        Window { offsets: hits as i64 + 1, fetch_bytes: FETCH_BYTES_FIRST }
    }

    /// The offsets and the size of the next fetch. The offsets are on one side of the last stable offset.
    pub fn next_fetch(&self, direction: Direction, span: &Span) -> (Range<i64>, usize) {
        let (Range { start, end }, stable) = (span.offsets.clone(), span.last_stable_offset);
        let crosses = start < stable && stable < end;
        let offsets = match direction {
            Direction::Forward => start..if crosses { stable } else { end },
            Direction::Backward => (end - self.offsets).max(if crosses { stable } else { start })..end,
        };
        (offsets, self.fetch_bytes)
    }

    /// Learns from a response that ended before the offset `reached`, and had `bytes` for the wanted offsets.
    pub fn fetched(&mut self, wanted: &Range<i64>, reached: i64, bytes: usize) {
        self.fetch_bytes = (self.fetch_bytes * FETCH_GROWTH).min(FETCH_BYTES_MAX);
        let growth = (self.fetch_bytes as f64 * FILL / bytes.max(1) as f64).min(WINDOW_GROWTH_MAX);
        let estimate = ((reached.min(wanted.end) - wanted.start) as f64 * growth) as i64;
        // A window that was too large always shrinks, and a window of one offset is never too large.
        let limit = if reached < wanted.end { wanted.end - reached } else { wanted.end };
        self.offsets = estimate.min(limit).max(1);
    }
}
