//! What a node can do beyond Kafka's protocol. It advertises that to other nodes in its ApiVersions response.

use controller::features;
use protocol::messages::api_versions::ApiVersionsResponse;

/// The client software name with which a node connects to another. Only it is sent the capabilities.
pub const NODE_SOFTWARE: &str = "tidemark-node";

/// A capability. Its value is its bit on the wire, which is never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Capability {
    /// A broker serves Envelope on its inter-broker listener: handovers, inspections and registry writes.
    BrokerEnvelope = 1,
    /// A leader completes a follower's waiting fetch when the next one arrives.
    OverlappingFetches = 1 << 1,
    /// A controller takes a registration without listeners for the lookup of an incarnation.
    IncarnationLookup = 1 << 2,
    /// A controller removes the mark of an incomplete replica that has caught up.
    IncompleteReplicas = 1 << 3,
    /// A controller names the history of its metadata log.
    History = 1 << 4,
    /// A controller rejects the changes that would lose a protected topic's records.
    ProtectedTopics = 1 << 5,
    /// A leader reads a follower's durable offset, so the follower may fetch during its fsync.
    DurableOffsets = 1 << 6,
}

/// The capabilities of the releases up to 0.3.0, which advertise none.
const UNADVERTISED: i64 = Capability::BrokerEnvelope as i64
    | Capability::OverlappingFetches as i64
    | Capability::IncarnationLookup as i64
    | Capability::IncompleteReplicas as i64;

/// The capabilities of this release.
pub const OWN: i64 = UNADVERTISED
    | Capability::History as i64
    | Capability::ProtectedTopics as i64
    | Capability::DurableOffsets as i64;

impl Capability {
    /// Whether the node that sent `response` has this capability.
    pub fn is_in(self, response: &ApiVersionsResponse) -> bool {
        let bits = match response.capabilities {
            0 if is_earlier_release(response) => UNADVERTISED,
            bits => bits,
        };
        bits & self as i64 != 0
    }
}

/// Whether a node that advertises nothing is Tidemark 0.3.0 or earlier. Those support no `metadata.version`
/// before 4.0, and Kafka supports every one back to 3.3.
fn is_earlier_release(response: &ApiVersionsResponse) -> bool {
    response.supported_features.iter().any(|feature| {
        feature.name == features::METADATA_VERSION && feature.min_version >= features::METADATA_VERSION_MIN
    })
}

#[cfg(test)]
#[path = "capabilities_test.rs"]
mod tests;
