//! A partial network partition as data: a set of directed links, each blocked for all traffic or for one
//! listener.
//!
//! A scenario is sampled before any broker has a role. So two of the broker IDs in the links stand for roles,
//! and trade places with the brokers that have those roles when the fault is injected. The shape stays the
//! same.

use serde::{Deserialize, Serialize};
use sim_runtime::net::Traffic;
use std::fmt;

/// A set of blocked links.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Partition {
    /// The broker ID that stands for the fault's target, which an event trigger may choose at run time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<i32>,
    /// The broker ID that stands for the active controller. If that is also the target, `target` applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub controller: Option<i32>,
    /// The links.
    pub links: Vec<BlockedLink>,
}

/// One direction of a link, and the traffic that is blocked on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BlockedLink {
    /// The sender.
    pub from: Endpoint,
    /// The receiver.
    pub to: Endpoint,
    /// The blocked traffic; by default, all.
    #[serde(default)]
    pub traffic: Traffic,
}

/// The machines at one end of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Endpoint {
    /// The broker with this ID.
    Broker(i32),
    /// Clients of the workload. The names of the fault and of a client decide whether the client is included.
    Clients {
        /// The chance that a client is included.
        percent: u32,
    },
}

impl BlockedLink {
    /// The brokers at its ends.
    pub fn brokers(&self) -> impl Iterator<Item = i32> + use<> {
        [self.from, self.to].into_iter().filter_map(|end| match end {
            Endpoint::Broker(id) => Some(id),
            Endpoint::Clients { .. } => None,
        })
    }

    /// The link after the brokers `a` and `b` have traded places.
    pub(super) fn swapped(self, a: i32, b: i32) -> BlockedLink {
        let end = |end| match end {
            Endpoint::Broker(id) => Endpoint::Broker(swapped(id, a, b)),
            Endpoint::Clients { .. } => end,
        };
        BlockedLink { from: end(self.from), to: end(self.to), traffic: self.traffic }
    }
}

/// The ID that replaces `id` when `a` and `b` trade places.
pub(super) fn swapped(id: i32, a: i32, b: i32) -> i32 {
    match id {
        id if id == a => b,
        id if id == b => a,
        id => id,
    }
}

impl Partition {
    /// The partition with the actual target and active controller in the places that stand for them.
    pub fn placed(&self, target: i32, controller: Option<i32>) -> Partition {
        let mut placed = self.clone();
        if let Some((place, controller)) = placed.controller.zip(controller) {
            placed.swap(place, controller);
        }
        if let Some(place) = placed.target {
            placed.swap(place, target);
        }
        placed
    }

    fn swap(&mut self, a: i32, b: i32) {
        self.links.iter_mut().for_each(|link| *link = link.swapped(a, b));
        for id in self.target.iter_mut().chain(&mut self.controller) {
            *id = swapped(*id, a, b);
        }
    }

    /// Removes every reference to a broker that is not one of `brokers`.
    pub fn retain(&mut self, brokers: &[i32]) {
        self.links.retain(|link| link.brokers().all(|id| brokers.contains(&id)));
        self.target = self.target.filter(|id| brokers.contains(id));
        self.controller = self.controller.filter(|id| brokers.contains(id));
    }

    pub(super) fn validate(&self, brokers: &[i32]) -> Result<(), String> {
        let mut named =
            self.links.iter().flat_map(BlockedLink::brokers).chain(self.target).chain(self.controller);
        named.find(|id| !brokers.contains(id)).map_or(Ok(()), |id| Err(format!("there is no broker {id}")))
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Endpoint::Broker(id) => write!(f, "b{id}"),
            Endpoint::Clients { percent } => write!(f, "{percent}% of the clients"),
        }
    }
}

impl fmt::Display for Partition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let link = |BlockedLink { from, to, traffic }: &BlockedLink| match traffic {
            Traffic::All => format!("{from} -> {to}"),
            Traffic::Requests(port) => format!("{from} -> {to}:{port}"),
            Traffic::Responses(port) => format!("{from}:{port} -> {to}"),
        };
        let links: Vec<String> = self.links.iter().map(link).collect();
        f.write_str(&if links.is_empty() { "nothing".to_string() } else { links.join(", ") })
    }
}

#[cfg(test)]
#[path = "partition_test.rs"]
mod tests;
