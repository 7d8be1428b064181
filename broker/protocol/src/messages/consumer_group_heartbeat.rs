//! ConsumerGroupHeartbeat (key 68), versions 0 to 1: all that members of a group say whose coordinator assigns (KIP-848).
//!
//! To join, to leave, to change what is read and to give partitions up are one request, which tells what has changed
//! since the last one. Version 1 selects topics by a pattern, and has members bring an id of their own (KIP-1082).

use super::pair;
use model::Uuid;

records::message! {
    /// Who lives, and what is new. Null is for what has not changed.
    pub struct ConsumerGroupHeartbeatRequest("0-1", flexible "0+") {
        /// The group.
        group_id: String, "0+";
        /// The member, from its first request to its last.
        member_id: String, "0+";
        /// The epoch that it is in; 0 to join, -1 to leave, -2 for a static member that leaves and will be back.
        member_epoch: i32, "0+";
        /// The name that a static member keeps across restarts.
        instance_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Its rack.
        rack_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Milliseconds that it may take to give partitions up; -1 when that has not changed.
        rebalance_timeout_ms: i32, "0+", default(-1);
        /// The topics that it reads, by name.
        subscribed_topic_names: Option<Vec<String>>, "0+", nullable("0+"), default_null;
        /// The topics that it reads, as a regular expression.
        subscribed_topic_regex: Option<String>, "1+", nullable("1+"), default_null;
        /// The coordinator's assignor that it would like.
        server_assignor: Option<String>, "0+", nullable("0+"), default_null;
        /// The partitions that it has.
        topic_partitions: Option<Vec<TopicPartitions>>, "0+", nullable("0+"), default_null;
    }

    /// The partitions of one topic.
    pub struct TopicPartitions {
        /// Its id.
        topic_id: Uuid, "0+";
        /// Their numbers.
        partitions: Vec<i32>, "0+";
    }

    /// How the member goes on.
    pub struct ConsumerGroupHeartbeatResponse("0-1", flexible "0+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// Zero, or what went wrong.
        error_code: i16, "0+";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// The member's id, which version 0 may have from the coordinator.
        member_id: Option<String>, "0+", nullable("0+"), default_null;
        /// The epoch that it is in.
        member_epoch: i32, "0+";
        /// Milliseconds until its next heartbeat.
        heartbeat_interval_ms: i32, "0+";
        /// What it may read from now on; null when that has not changed.
        assignment: Option<Assignment>, "0+", nullable("0+"), default_null;
    }

    /// What a member may read.
    pub struct Assignment {
        /// The partitions. None of them has another reader any more.
        topic_partitions: Vec<TopicPartitions>, "0+";
    }
}

pair!(ConsumerGroupHeartbeat: ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse);
