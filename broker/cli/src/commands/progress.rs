//! Progress messages. A command reports a wait once, after a second, so that it neither appears to hang nor
//! floods the terminal.

use model::time::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

/// Time after which a wait is reported.
pub const REPORT_AFTER: Duration = Duration::from_secs(1);

/// Tracks how long a command has waited for each condition, and which waits it has reported.
#[derive(Debug)]
pub struct Waits<W> {
    since: BTreeMap<W, Instant>,
    reported: BTreeSet<W>,
}

impl<W: Copy + Ord> Waits<W> {
    /// Creates a tracker with no waits.
    pub fn new() -> Waits<W> {
        Waits { since: BTreeMap::new(), reported: BTreeSet::new() }
    }

    /// Sets the current waits, and returns those that are due to be reported. Each is returned only once.
    pub fn update(&mut self, waits: &BTreeSet<W>, now: Instant) -> Vec<W> {
        self.since.retain(|wait, _| waits.contains(wait));
        let mut due = Vec::new();
        for wait in waits {
            let since = *self.since.entry(*wait).or_insert(now);
            if now - since >= REPORT_AFTER && self.reported.insert(*wait) {
                due.push(*wait);
            }
        }
        due
    }

    /// Returns those of `waits` that were not reported yet, however short they are.
    pub fn unreported(&mut self, waits: &BTreeSet<W>) -> Vec<W> {
        waits.iter().copied().filter(|wait| self.reported.insert(*wait)).collect()
    }
}

#[cfg(test)]
#[path = "progress_test.rs"]
mod tests;
