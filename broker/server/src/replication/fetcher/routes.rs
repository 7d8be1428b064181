//! Divides the partitions that are followed here among the fetchers of their leaders.
//!
//! A partition goes to the fetcher that has the fewest. Kafka uses the partition's number modulo the number
//! of fetchers, which leaves fetchers unused: a broker often leads every third partition.

use model::{BrokerId, PartitionKey};
use std::collections::BTreeMap;

/// One of a leader's fetchers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FetcherId {
    pub(super) leader: BrokerId,
    index: usize,
}

/// The fetcher of each partition.
pub(super) struct Routes {
    fetchers: usize,
    /// Size limit: the followed partitions.
    routes: BTreeMap<PartitionKey, FetcherId>,
    /// The number of partitions of each fetcher.
    loads: BTreeMap<FetcherId, usize>,
}

impl Routes {
    /// Creates routes to at most `fetchers` fetchers for each leader.
    pub(super) fn new(fetchers: usize) -> Routes {
        Routes { fetchers, routes: BTreeMap::new(), loads: BTreeMap::new() }
    }

    /// The number of fetchers for each leader.
    pub(super) fn fetchers(&self) -> usize {
        self.fetchers
    }

    /// Records the leader to fetch a partition from, if any. Returns the fetcher that the partition leaves,
    /// and the one that has it now.
    pub(super) fn update(
        &mut self,
        partition: PartitionKey,
        leader: Option<BrokerId>,
    ) -> (Option<FetcherId>, Option<FetcherId>) {
        let before = self.routes.get(&partition).copied();
        if before.map(|fetcher| fetcher.leader) == leader {
            return (None, before);
        }
        if let Some(before) = self.routes.remove(&partition) {
            self.loads.entry(before).and_modify(|load| *load -= 1);
        }
        let current = leader.and_then(|leader| {
            let all = (0..self.fetchers).map(|index| FetcherId { leader, index });
            all.min_by_key(|fetcher| self.loads.get(fetcher).copied().unwrap_or(0))
        });
        if let Some(current) = current {
            self.routes.insert(partition, current);
            *self.loads.entry(current).or_default() += 1;
        }
        (before, current)
    }
}

#[cfg(test)]
#[path = "routes_test.rs"]
mod tests;
