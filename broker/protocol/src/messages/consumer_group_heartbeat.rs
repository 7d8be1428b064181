//! ConsumerGroupHeartbeat (key 68), versions 0 to 1: the membership request of KIP-848 consumer groups.
//!
//! A member uses it to join, leave, change its subscription and release partitions. Each request carries only
//! the changes since the previous one. Version 1 adds regular expression subscriptions and client-generated
//! member ids (KIP-1082).

use super::pair;
use model::Uuid;

records::message! {
    /// The request. A null field means that the value is unchanged.
    pub struct ConsumerGroupHeartbeatRequest("0-1", flexible "0+") {
        /// Group id.
        group_id: String, "0+";
        /// Member id. It stays the same for the member's lifetime.
        member_id: String, "0+";
        /// Member epoch; 0 to join, -1 to leave, -2 for a static member that leaves temporarily.
        member_epoch: i32, "0+";
        /// Instance id of a static member.
        instance_id: Option<String>, "0+", nullable("0+"), default_null;
        /// The member's rack.
        rack_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Time allowed for revoking partitions, in milliseconds; -1 if unchanged.
        rebalance_timeout_ms: i32, "0+", default(-1);
        /// Subscribed topic names.
        subscribed_topic_names: Option<Vec<String>>, "0+", nullable("0+"), default_null;
        /// Subscription regular expression.
        subscribed_topic_regex: Option<String>, "1+", nullable("1+"), default_null;
        /// The preferred server-side assignor.
        server_assignor: Option<String>, "0+", nullable("0+"), default_null;
        /// The partitions that the member currently owns.
        topic_partitions: Option<Vec<TopicPartitions>>, "0+", nullable("0+"), default_null;
    }

    /// The partitions of one topic.
    pub struct TopicPartitions {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// Partition indexes.
        partitions: Vec<i32>, "0+";
    }

    /// The ConsumerGroupHeartbeat response.
    pub struct ConsumerGroupHeartbeatResponse("0-1", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// Member id. In version 0, the coordinator may generate it.
        member_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Member epoch.
        member_epoch: i32, "0+";
        /// Time until the next heartbeat, in milliseconds.
        heartbeat_interval_ms: i32, "0+";
        /// The member's new assignment; null if unchanged.
        assignment: Option<Assignment>, "0+", nullable("0+"), default_null;
    }

    /// The partitions assigned to a member.
    pub struct Assignment {
        /// The assigned partitions. Their previous owners have released them.
        topic_partitions: Vec<TopicPartitions>, "0+";
    }
}

pair!(ConsumerGroupHeartbeat: ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse);
