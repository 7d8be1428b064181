//! Adds the current leader to an error response, so that the client can retry without a Metadata request
//! (KIP-951).

use crate::handlers::common::metadata_view;
use controller::ClusterImage;
use model::{BrokerId, LeaderEpoch, PartitionKey};
use std::collections::BTreeMap;

/// The leaders that one response refers to.
pub(crate) struct LeaderHints<'a> {
    image: &'a ClusterImage,
    /// The listener whose endpoints are reported.
    listener: &'a str,
    /// The leaders' endpoints. Each is listed once, however many partitions it leads.
    nodes: BTreeMap<BrokerId, LeaderEndpoint>,
}

/// A leader's endpoint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LeaderEndpoint {
    pub(crate) id: BrokerId,
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) rack: Option<String>,
}

impl<'a> LeaderHints<'a> {
    pub(crate) fn new(image: &'a ClusterImage, listener: &'a str) -> LeaderHints<'a> {
        LeaderHints { image, listener, nodes: BTreeMap::new() }
    }

    /// The leader of a partition and its epoch, if there is a leader that the client can reach.
    pub(crate) fn leader(&mut self, key: PartitionKey) -> Option<(BrokerId, LeaderEpoch)> {
        let partition = self.image.topic(key.topic)?.partitions.get(&key.index)?;
        let leader = metadata_view::leader(self.image, partition)?;
        let broker = self.image.broker(leader)?;
        let endpoint = broker.endpoint(self.listener)?;
        self.nodes.entry(leader).or_insert_with(|| LeaderEndpoint {
            id: leader,
            host: endpoint.host.clone(),
            port: endpoint.port,
            rack: broker.rack.clone(),
        });
        Some((leader, partition.leader_epoch))
    }

    /// The endpoints of the leaders that `leader` has returned.
    pub(crate) fn nodes(self) -> impl Iterator<Item = LeaderEndpoint> {
        self.nodes.into_values()
    }
}

#[cfg(test)]
#[path = "leader_hints_test.rs"]
mod tests;
