//! ShareGroupDescribe (key 77), version 1: describes share groups and their members (KIP-932).

use super::pair;
use model::Uuid;

records::message! {
    /// The ShareGroupDescribe request.
    pub struct ShareGroupDescribeRequest("1", flexible "0+") {
        /// Group ids.
        group_ids: Vec<String>, "0+";
        /// Whether to return the client's authorized operations on the group.
        include_authorized_operations: bool, "0+";
    }

    /// The ShareGroupDescribe response.
    pub struct ShareGroupDescribeResponse("1", flexible "0+") {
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
        /// `Empty` or `Stable`.
        group_state: String, "0+";
        /// Group epoch.
        group_epoch: i32, "0+";
        /// The group epoch that the target assignment was made for.
        assignment_epoch: i32, "0+";
        /// The assignor in use.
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
        /// The member's assignment.
        assignment: Assignment, "0+";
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
        /// Topic name.
        topic_name: String, "0+";
        /// The partitions.
        partitions: Vec<i32>, "0+";
    }
}

pair!(ShareGroupDescribe: ShareGroupDescribeRequest, ShareGroupDescribeResponse);
