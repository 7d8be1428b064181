//! A queue that drops its oldest entries to stay within a limit.

use std::collections::VecDeque;

/// The latest entries whose weights add up to at most a limit. The newest entry stays whatever its weight.
#[derive(Debug)]
pub struct Ring<T> {
    entries: VecDeque<(usize, T)>,
    /// Invariant: the sum of the weights in `entries`.
    weight: usize,
    weight_max: usize,
}

impl<T> Ring<T> {
    /// Creates an empty ring, which allocates nothing.
    pub fn new(weight_max: usize) -> Ring<T> {
        Ring { entries: VecDeque::new(), weight: 0, weight_max }
    }

    /// Adds the newest entry.
    pub fn push(&mut self, entry: T, weight: usize) {
        assert!(weight > 0, "entries without a weight would have no limit");
        while self.weight + weight > self.weight_max
            && let Some((dropped, _)) = self.entries.pop_front()
        {
            self.weight -= dropped;
        }
        self.weight += weight;
        self.entries.push_back((weight, entry));
    }

    /// The entries, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.entries.iter().map(|(_, entry)| entry)
    }
}

#[cfg(test)]
#[path = "ring_prop.rs"]
mod properties;
