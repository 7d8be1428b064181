//! What a command waits for, said when it has taken a second: silence looks like a fault, and too many words are one.

use model::time::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

/// What takes so long is spoken of.
pub const SAID_AFTER: Duration = Duration::from_secs(1);

/// Something that is waited for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Wait {
    /// Any broker that answers.
    Broker,
    /// The topic.
    Topic,
    /// A leader of this partition.
    Leader(i32),
    /// A record that is yet to be written.
    News,
}

/// The waits of one command, by what it can wait for.
#[derive(Debug)]
pub struct Waits<W> {
    since: BTreeMap<W, Instant>,
    said: BTreeSet<W>,
}

impl<W: Copy + Ord> Waits<W> {
    /// None yet.
    pub fn new() -> Waits<W> {
        Waits { since: BTreeMap::new(), said: BTreeSet::new() }
    }

    /// These go on now, and no others. Those to speak of: each once.
    pub fn look(&mut self, waits: &BTreeSet<W>, now: Instant) -> Vec<W> {
        self.since.retain(|wait, _| waits.contains(wait));
        let mut due = Vec::new();
        for wait in waits {
            let since = *self.since.entry(*wait).or_insert(now);
            if now - since >= SAID_AFTER && self.said.insert(*wait) {
                due.push(*wait);
            }
        }
        due
    }
}

#[cfg(test)]
#[path = "progress_test.rs"]
mod tests;
