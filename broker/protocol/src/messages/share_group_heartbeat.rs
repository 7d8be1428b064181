//! ShareGroupHeartbeat (key 76), version 1: joins or leaves a share group, and returns the assignment
//! (KIP-932).

use super::pair;
use model::Uuid;

records::message! {
    /// The ShareGroupHeartbeat request.
    pub struct ShareGroupHeartbeatRequest("1", flexible "0+") {
        /// Group id.
        group_id: String, "0+";
        /// Member id.
        member_id: String, "0+";
        /// Member epoch. 0 joins the group and -1 leaves it.
        member_epoch: i32, "0+";
        /// Rack, or null if unchanged.
        rack_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Subscribed topic names, or null if unchanged.
        subscribed_topic_names: Option<Vec<String>>, "0+", nullable("0+"), default_null;
    }

    /// The ShareGroupHeartbeat response.
    pub struct ShareGroupHeartbeatResponse("1", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// Member id.
        member_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Member epoch.
        member_epoch: i32, "0+";
        /// The time until the next heartbeat, in milliseconds.
        heartbeat_interval_ms: i32, "0+";
        /// The member's assignment, or null if unchanged.
        assignment: Option<Assignment>, "0+", nullable("0+"), default_null;
    }

    /// The partitions assigned to a member.
    pub struct Assignment {
        /// The partitions by topic.
        topic_partitions: Vec<TopicPartitions>, "0+";
    }

    /// One topic.
    pub struct TopicPartitions {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions.
        partitions: Vec<i32>, "0+";
    }
}

pair!(ShareGroupHeartbeat: ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse);
