//! DescribeTopicPartitions (key 75), version 0: lists topics and their partitions, with pagination (KIP-966).

use super::pair;
use model::Uuid;

records::message! {
    /// The DescribeTopicPartitions request.
    pub struct DescribeTopicPartitionsRequest("0", flexible "0+") {
        /// The topics; empty for all.
        topics: Vec<TopicRequest>, "0+";
        /// Maximum number of partitions in the response.
        response_partition_limit: i32, "0+", default(2000);
        /// Where the page begins; null for the first one.
        cursor: Option<RequestedCursor>, "0+", nullable("0+"), default_null;
    }

    /// One topic in the request.
    pub struct TopicRequest {
        /// Topic name.
        name: String, "0+";
    }

    /// The position at which a page starts.
    pub struct RequestedCursor {
        /// Topic name.
        topic_name: String, "0+";
        /// Partition index.
        partition_index: i32, "0+";
    }

    /// The DescribeTopicPartitions response.
    pub struct DescribeTopicPartitionsResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+", ignorable;
        /// The topics, sorted by name.
        topics: Vec<DescribeTopicPartitionsResponseTopic>, "0+";
        /// Where the next page begins; null when this is the last one.
        next_cursor: Option<AnsweredCursor>, "0+", nullable("0+"), default_null;
    }

    /// One topic in the response.
    pub struct DescribeTopicPartitionsResponseTopic {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Topic name.
        name: Option<String>, "0+", nullable("0+");
        /// Topic id.
        topic_id: Uuid, "0+", ignorable;
        /// Whether this is an internal topic, such as `__consumer_offsets`.
        is_internal: bool, "0+", ignorable;
        /// The partitions of this topic.
        partitions: Vec<DescribeTopicPartitionsResponsePartition>, "0+";
        /// The client's authorized operations on the topic, as a bit field; `i32::MIN` if omitted.
        topic_authorized_operations: i32, "0+", default(-2_147_483_648);
    }

    /// One partition.
    pub struct DescribeTopicPartitionsResponsePartition {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Partition index.
        partition_index: i32, "0+";
        /// Leader id; -1 for none.
        leader_id: i32, "0+";
        /// Leader epoch.
        leader_epoch: i32, "0+", default(-1), ignorable;
        /// The assigned replicas.
        replica_nodes: Vec<i32>, "0+";
        /// The in-sync replicas.
        isr_nodes: Vec<i32>, "0+";
        /// Replicas outside the ISR that can safely become leader (the ELR); null if not reported.
        eligible_leader_replicas: Option<Vec<i32>>, "0+", nullable("0+"), default_null;
        /// The last known members of the ELR; null if not reported.
        last_known_elr: Option<Vec<i32>>, "0+", nullable("0+"), default_null;
        /// The replicas that are offline.
        offline_replicas: Vec<i32>, "0+", ignorable;
    }

    /// The position at which a page starts.
    pub struct AnsweredCursor {
        /// Topic name.
        topic_name: String, "0+";
        /// Partition index.
        partition_index: i32, "0+";
    }
}

pair!(DescribeTopicPartitions: DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse);
