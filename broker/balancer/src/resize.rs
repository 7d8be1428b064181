//! Changes the number of a partition's replicas. The replicas that stay keep their order, so growth changes
//! no leader.

use std::collections::BTreeMap;

/// A broker, as a change of the replication factor sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Host {
    pub rack: Option<String>,
    /// Whether it may get new replicas.
    pub is_open: bool,
    /// The number of its replicas, of all topics.
    pub replicas: usize,
}

/// The brokers by ID. It counts the replicas that it adds and removes, so that successive partitions spread.
#[derive(Clone, Debug, Default)]
pub struct Resizer(pub BTreeMap<i32, Host>);

impl Resizer {
    /// Adds replicas until there are `factor`, or until every open broker has one. Each goes to the rack with
    /// the fewest replicas of the partition, and there to the broker with the fewest replicas.
    pub fn grow(&mut self, replicas: &mut Vec<i32>, factor: usize) {
        while replicas.len() < factor {
            let open = self.0.iter().filter(|(id, host)| host.is_open && !replicas.contains(id));
            let best = open.min_by_key(|(id, host)| (self.in_rack_of(**id, replicas), host.replicas));
            let Some(id) = best.map(|(id, _)| *id) else { return };
            self.0.entry(id).or_default().replicas += 1;
            replicas.push(id);
        }
    }

    /// Removes replicas until there are `factor`. Those that are out of sync go first, then those on brokers
    /// that are not open, then those that share a rack. Among equals, the preferred leader stays.
    pub fn shrink(&mut self, replicas: &mut Vec<i32>, factor: usize, in_sync: &[i32]) {
        while replicas.len() > factor {
            let rank = |at: &usize| {
                let id = replicas[*at];
                let (is_open, load) = self.0.get(&id).map_or((false, 0), |it| (it.is_open, it.replicas));
                (!in_sync.contains(&id), !is_open, self.in_rack_of(id, replicas), *at > 0, load)
            };
            let worst = (0..replicas.len()).max_by_key(rank).expect("there is a replica");
            if let Some(host) = self.0.get_mut(&replicas.remove(worst)) {
                host.replicas = host.replicas.saturating_sub(1);
            }
        }
    }

    /// The number of `replicas` in the rack of `broker`. Brokers without a rack share one, as in placement.
    fn in_rack_of(&self, broker: i32, replicas: &[i32]) -> usize {
        let rack = |id: i32| self.0.get(&id).and_then(|host| host.rack.as_deref());
        replicas.iter().filter(|id| rack(**id) == rack(broker)).count()
    }
}

#[cfg(test)]
#[path = "resize_prop.rs"]
mod properties;
