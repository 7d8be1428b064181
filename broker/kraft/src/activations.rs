//! The latest activations of controllers in a metadata log.
//!
//! An old copy of the only controller elects itself in the epochs that the original has used, so epochs and
//! offsets do not tell their logs apart. Each controller that becomes active therefore draws a random value.

use model::{LeaderEpoch, Offset};
use std::sync::Arc;

/// Maximum length of the list. At this limit a new activation replaces the oldest.
const ACTIVATIONS_MAX: usize = 100;

/// A controller's time as the active one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Activation {
    pub epoch: LeaderEpoch,
    /// The first offset of that epoch.
    pub start: Offset,
    pub random: u32,
}

/// Activations, oldest first, as `EPOCH:START:RANDOM` with commas between them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Activations(pub Arc<str>);

/// Where the committed records of a node end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LastCommitted {
    /// The epoch of the last of them.
    pub epoch: LeaderEpoch,
    /// The last activation among them. It is of an earlier epoch if the leader has recorded none.
    pub activation: Option<Activation>,
}

impl Activations {
    pub fn last(&self) -> Option<Activation> {
        self.iter().next_back()
    }

    /// The list with one more activation.
    pub fn with(&self, next: Activation) -> Activations {
        let all = Vec::from_iter(self.iter().chain([next]));
        let kept = all[all.len().saturating_sub(ACTIVATIONS_MAX)..].iter();
        let entries = kept.map(|it| format!("{}:{}:{:x}", it.epoch.0, it.start.0, it.random));
        Activations(Vec::from_iter(entries).join(",").into())
    }

    /// Whether the log with this list lacks some of a node's committed records, which end at `end`. An
    /// activation that is older than the whole list proves nothing.
    pub(crate) fn contradict(&self, own: LastCommitted, end: Offset) -> bool {
        let ends_earlier = self.iter().any(|it| it.epoch > own.epoch && it.start < end);
        let is_missing =
            |own: Activation| self.iter().rfind(|it| it.epoch <= own.epoch).is_some_and(|it| it != own);
        ends_earlier || own.activation.is_some_and(is_missing)
    }

    fn iter(&self) -> impl DoubleEndedIterator<Item = Activation> {
        self.0.split(',').filter_map(|entry| {
            let mut parts = entry.split(':');
            Some(Activation {
                epoch: LeaderEpoch(parts.next()?.parse().ok()?),
                start: Offset(parts.next()?.parse().ok()?),
                random: u32::from_str_radix(parts.next()?, 16).ok()?,
            })
        })
    }
}

#[cfg(test)]
#[path = "activations_test.rs"]
mod tests;
