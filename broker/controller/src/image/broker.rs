//! Broker and controller registrations, as stored in the metadata log.

use model::{BrokerEpoch, BrokerId, DirectoryId, Uuid};
use std::collections::BTreeMap;

/// The address of one of a node's listeners.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct NodeEndpoint {
    /// The listener's name.
    pub name: String,
    /// The host to connect to.
    pub host: String,
    /// The port.
    pub port: u16,
    /// Kafka's ID of the security protocol. 0 is PLAINTEXT.
    pub security_protocol: i16,
}

/// The levels of a feature that a node supports (KIP-584).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeatureRange {
    /// The lowest supported level.
    pub min: i16,
    /// The highest supported level.
    pub max: i16,
}

impl FeatureRange {
    /// Whether `level` is in the range.
    pub fn contains(self, level: i16) -> bool {
        (self.min..=self.max).contains(&level)
    }
}

/// A registered broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broker {
    /// The broker's `node.id`.
    pub id: BrokerId,
    /// The broker epoch: the next offset of the metadata log when the registration was accepted.
    pub epoch: BrokerEpoch,
    /// The random ID that the process generated at startup.
    pub incarnation: Uuid,
    /// The listeners for clients and other brokers.
    pub endpoints: Vec<NodeEndpoint>,
    /// The supported range of each feature.
    pub features: BTreeMap<String, FeatureRange>,
    /// The broker's rack.
    pub rack: Option<String>,
    /// Whether the broker is fenced. A fenced broker leads no partition, joins no ISR and is hidden from
    /// clients.
    pub fenced: bool,
    /// Whether the broker is in controlled shutdown, during which it gets no new leaderships.
    pub in_controlled_shutdown: bool,
    /// The log directories that are online.
    pub directories: Vec<DirectoryId>,
    /// The directories that accept no new replicas, or `None` until the broker has reported them (KIP-1066).
    pub cordoned: Option<Vec<DirectoryId>>,
    /// Whether the broker is migrating from ZooKeeper. Only logs of migrated clusters contain such brokers.
    pub migrating_zk: bool,
}

/// A registered controller (KIP-919).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ControllerNode {
    /// The controller's `node.id`.
    pub id: BrokerId,
    /// The random ID that the process generated at startup.
    pub incarnation: Uuid,
    /// The controller's listeners.
    pub endpoints: Vec<NodeEndpoint>,
    /// The supported range of each feature.
    pub features: BTreeMap<String, FeatureRange>,
}

impl Broker {
    /// Whether the broker may be a leader or an ISR member.
    pub fn is_active(&self) -> bool {
        !self.fenced && !self.in_controlled_shutdown
    }

    /// Whether a replica's directory is online. Unassigned directories and those that predate directory IDs
    /// count as online.
    pub fn has_online(&self, directory: Option<DirectoryId>) -> bool {
        match directory {
            None | Some(DirectoryId::LOST) => false,
            Some(DirectoryId::UNASSIGNED | DirectoryId::MIGRATING) => true,
            Some(directory) => self.directories.is_empty() || self.directories.contains(&directory),
        }
    }

    /// Whether one of `directories` is online. Only one process at a time can lock a directory.
    pub fn has_any_of(&self, directories: &[DirectoryId]) -> bool {
        self.directories.iter().any(|directory| directories.contains(directory))
    }

    /// Whether the broker is in controlled shutdown and not fenced yet.
    pub(crate) fn is_shutting_down(&self) -> bool {
        self.in_controlled_shutdown && !self.fenced
    }

    /// The endpoint with this listener name.
    pub fn endpoint(&self, listener: &str) -> Option<&NodeEndpoint> {
        self.endpoints.iter().find(|endpoint| endpoint.name == listener)
    }

    /// Whether a new replica may be placed on the broker.
    pub(crate) fn takes_replicas(&self) -> bool {
        match &self.cordoned {
            Some(cordoned) if !self.directories.is_empty() => {
                self.directories.iter().any(|directory| !cordoned.contains(directory))
            }
            _ => true,
        }
    }

    /// The directory for a new replica: the broker's only one, or a placeholder that lets the broker choose.
    pub(crate) fn default_directory(&self) -> DirectoryId {
        match self.directories.as_slice() {
            [] => DirectoryId::MIGRATING,
            [only] => *only,
            _ => DirectoryId::UNASSIGNED,
        }
    }
}
