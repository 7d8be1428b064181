//! CreateTopics (key 19), versions 2 to 7: creates topics.
//!
//! Version 4 accepts -1 for the default partition count and replication factor (KIP-464). Version 5 is the
//! first flexible one and returns the topic's configs (KIP-525), and 7 returns its id (KIP-516).

use super::pair;
use model::Uuid;

records::message! {
    /// The CreateTopics request.
    pub struct CreateTopicsRequest("2-7", flexible "5+") {
        /// The topics.
        topics: Vec<CreatableTopic>, "0+";
        /// Request timeout, in milliseconds.
        timeout_ms: i32, "0+", default(60_000);
        /// Whether to validate the request without applying it.
        validate_only: bool, "1+";
    }

    /// One topic in the request.
    pub struct CreatableTopic {
        /// Topic name.
        name: String, "0+";
        /// Partition count; -1 for the broker's default or if `assignments` is set.
        num_partitions: i32, "0+";
        /// Replication factor; -1 for the broker's default or if `assignments` is set.
        replication_factor: i16, "0+";
        /// An explicit replica assignment; empty to let the controller choose.
        assignments: Vec<CreatableReplicaAssignment>, "0+";
        /// The topic's config overrides.
        configs: Vec<CreatableTopicConfig>, "0+";
    }

    /// The replicas of one partition.
    pub struct CreatableReplicaAssignment {
        /// Partition index.
        partition_index: i32, "0+";
        /// The brokers, the preferred leader first.
        broker_ids: Vec<i32>, "0+";
    }

    /// One configuration in the request.
    pub struct CreatableTopicConfig {
        /// Config name.
        name: String, "0+";
        /// Config value.
        value: Option<String>, "0+", nullable("0+");
    }

    /// The CreateTopics response.
    pub struct CreateTopicsResponse("2-7", flexible "5+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "2+", ignorable;
        /// The topics.
        topics: Vec<CreatableTopicResult>, "0+";
    }

    /// One topic in the response.
    pub struct CreatableTopicResult {
        /// Topic name.
        name: String, "0+";
        /// The id of the new topic.
        topic_id: Uuid, "7+", ignorable;
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "1+", nullable("0+"), ignorable, abridged;
        /// The error code if the configs cannot be returned.
        topic_config_error_code: i16, "5+", tag(0, "5+"), ignorable;
        /// The partition count of the new topic.
        num_partitions: i32, "5+", default(-1), ignorable;
        /// The replication factor of the new topic.
        replication_factor: i16, "5+", default(-1), ignorable;
        /// The topic's configs; null if not returned.
        configs: Option<Vec<CreatableTopicConfigs>>, "5+", nullable("5+"), ignorable;
    }

    /// One configuration in the response.
    pub struct CreatableTopicConfigs {
        /// Config name.
        name: String, "5+";
        /// Config value; null if unset or hidden.
        value: Option<String>, "5+", nullable("5+");
        /// Whether the config is read-only.
        read_only: bool, "5+";
        /// The origin of the value, as a `ConfigSource` id.
        config_source: i8, "5+", default(-1), ignorable;
        /// Whether the value is a secret.
        is_sensitive: bool, "5+";
    }
}

pair!(CreateTopics: CreateTopicsRequest, CreateTopicsResponse);
