//! ConsumerGroupDescribe (key 69), versions 0 to 1: describes KIP-848 consumer groups and their members.
//!
//! Version 1 reports whether a member uses the classic protocol (KIP-1099).

use super::pair;
use model::Uuid;

records::message! {
    /// The ConsumerGroupDescribe request.
    pub struct ConsumerGroupDescribeRequest("0-1", flexible "0+") {
        /// Group ids.
        group_ids: Vec<String>, "0+";
        /// Whether to return the client's authorized operations on the group.
        include_authorized_operations: bool, "0+";
    }

    /// The ConsumerGroupDescribe response.
    pub struct ConsumerGroupDescribeResponse("0-1", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// The groups.
        groups: Vec<DescribedGroup>, "0+";
    }

    /// One group.
    pub struct DescribedGroup {
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// Group id.
        group_id: String, "0+";
        /// `Empty`, `Assigning`, `Reconciling`, `Stable` or `Dead`; empty where it is not known.
        group_state: String, "0+";
        /// Group epoch. It increases when the members or their subscriptions change.
        group_epoch: i32, "0+";
        /// The group epoch that the target assignment was made for.
        assignment_epoch: i32, "0+";
        /// The server-side assignor in use.
        assignor_name: String, "0+";
        /// The group's members.
        members: Vec<Member>, "0+";
        /// The client's authorized operations on the group, as a bit field; `i32::MIN` if omitted.
        authorized_operations: i32, "0+", default(-2_147_483_648);
    }

    /// One member.
    pub struct Member {
        /// Member id.
        member_id: String, "0+";
        /// Instance id of a static member, stable across restarts; otherwise null.
        instance_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Rack, if any.
        rack_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Member epoch.
        member_epoch: i32, "0+";
        /// The member's client id.
        client_id: String, "0+";
        /// The member's client address.
        client_host: String, "0+";
        /// Subscribed topic names.
        subscribed_topic_names: Vec<String>, "0+";
        /// Subscription regular expression; null for none.
        subscribed_topic_regex: Option<String>, "0+", nullable("0+"), default_null;
        /// The member's current assignment.
        assignment: Assignment, "0+";
        /// The assignment that the member will have after reconciliation.
        target_assignment: Assignment, "0+";
        /// 0 for the classic protocol, 1 for the consumer protocol, -1 if unknown.
        member_type: i8, "1+", default(-1), ignorable;
    }

    /// The partitions assigned to a member.
    pub struct Assignment {
        /// The partitions.
        topic_partitions: Vec<TopicPartitions>, "0+";
    }

    /// The partitions of one topic.
    pub struct TopicPartitions {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// Topic name.
        topic_name: String, "0+";
        /// Partition indexes.
        partitions: Vec<i32>, "0+";
    }
}

pair!(ConsumerGroupDescribe: ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse);
