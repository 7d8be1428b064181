//! Metadata (key 3), versions 0 to 13: lists brokers, and topics with their partitions and leaders.
//!
//! Version 4 lets clients disable topic auto-creation, 8 to 10 can return the cluster's authorized operations
//! (KIP-430), and 9 is the first flexible one. Version 10 adds topic ids, but lookup by id needs 12
//! (KIP-516). Version 13 adds a top-level error (KIP-1102).

use super::pair;
use model::Uuid;

records::message! {
    /// The request. See [`MetadataRequest::requested_topics`] for how it selects topics.
    pub struct MetadataRequest("0-13", flexible "9+") {
        /// The topics.
        topics: Option<Vec<MetadataRequestTopic>>, "0+", nullable("1+");
        /// Whether missing topics may be created, if the broker enables auto-creation.
        allow_auto_topic_creation: bool, "4+", default_true;
        /// Whether to return the client's authorized operations on the cluster.
        include_cluster_authorized_operations: bool, "8-10";
        /// Whether to return the client's authorized operations on the topic.
        include_topic_authorized_operations: bool, "8+";
    }

    /// One topic in the request.
    pub struct MetadataRequestTopic {
        /// Topic id; zero to look up by name. Supported from version 12 on.
        topic_id: Uuid, "10+", ignorable;
        /// Topic name; null to look up by id.
        name: Option<String>, "0+", nullable("10+");
    }

    /// The Metadata response.
    pub struct MetadataResponse("0-13", flexible "9+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "3+", ignorable;
        /// The live brokers.
        brokers: Vec<MetadataResponseBroker>, "0+";
        /// The cluster's id.
        cluster_id: Option<String>, "2+", nullable("2+"), default_null, ignorable;
        /// The broker to which clients send controller requests; -1 for none.
        controller_id: i32, "1+", default(-1), ignorable;
        /// The topics.
        topics: Vec<MetadataResponseTopic>, "0+";
        /// The client's authorized operations on the cluster, as a bit field; `i32::MIN` if omitted.
        cluster_authorized_operations: i32, "8-10", default(-2_147_483_648);
        /// Top-level error code; 0 on success.
        error_code: i16, "13+", ignorable;
    }

    /// A broker.
    pub struct MetadataResponseBroker {
        /// Node id.
        node_id: i32, "0+";
        /// Host name.
        host: String, "0+";
        /// Port number.
        port: i32, "0+";
        /// Rack, if any.
        rack: Option<String>, "1+", nullable("1+"), default_null, ignorable;
    }

    /// One topic in the response.
    pub struct MetadataResponseTopic {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Topic name; null if the request gave an unknown topic id.
        name: Option<String>, "0+", nullable("12+");
        /// Topic id; zero if the request gave an unknown topic name.
        topic_id: Uuid, "10+", ignorable;
        /// Whether this is an internal topic, such as `__consumer_offsets`.
        is_internal: bool, "1+", ignorable;
        /// The partitions of this topic.
        partitions: Vec<MetadataResponsePartition>, "0+";
        /// The client's authorized operations on the topic, as a bit field; `i32::MIN` if omitted.
        topic_authorized_operations: i32, "8+", default(-2_147_483_648);
    }

    /// A partition.
    pub struct MetadataResponsePartition {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Partition index.
        partition_index: i32, "0+";
        /// Leader id; -1 for none.
        leader_id: i32, "0+";
        /// The leader's epoch.
        leader_epoch: i32, "7+", default(-1), ignorable;
        /// The assigned replicas.
        replica_nodes: Vec<i32>, "0+";
        /// The in-sync replicas.
        isr_nodes: Vec<i32>, "0+";
        /// The replicas that are offline.
        offline_replicas: Vec<i32>, "5+", ignorable;
    }
}

pair!(Metadata: MetadataRequest, MetadataResponse);

impl MetadataRequest {
    /// The requested topics, or `None` for all. In version 0, an empty list means all. In later versions,
    /// null means all and an empty list means none.
    pub fn requested_topics(&self, version: i16) -> Option<&[MetadataRequestTopic]> {
        match &self.topics {
            Some(topics) if topics.is_empty() && version == 0 => None,
            topics => topics.as_deref(),
        }
    }
}

#[cfg(test)]
#[path = "metadata_test.rs"]
mod tests;
