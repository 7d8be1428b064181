//! ConsumerGroupDescribe (key 69), versions 0 to 1: groups whose coordinator assigns, and their members (KIP-848).
//!
//! Version 1 tells members that speak the classic protocol from others (KIP-1099).

use super::pair;
use model::Uuid;

records::message! {
    /// Which groups.
    pub struct ConsumerGroupDescribeRequest("0-1", flexible "0+") {
        /// Their ids.
        group_ids: Vec<String>, "0+";
        /// Tell what the sender may do to them.
        include_authorized_operations: bool, "0+";
    }

    /// The groups.
    pub struct ConsumerGroupDescribeResponse("0-1", flexible "0+") {
        /// Milliseconds for which a quota held the answer back.
        throttle_time_ms: i32, "0+";
        /// The groups.
        groups: Vec<DescribedGroup>, "0+";
    }

    /// One group.
    pub struct DescribedGroup {
        /// Zero, or why there is nothing to tell.
        error_code: i16, "0+";
        /// What went wrong, in words; null when nothing did.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// Its id.
        group_id: String, "0+";
        /// `Empty`, `Assigning`, `Reconciling`, `Stable` or `Dead`; empty where it is not known.
        group_state: String, "0+";
        /// Grows when its members change, or what they want to read.
        group_epoch: i32, "0+";
        /// The group epoch that the target assignment was made for.
        assignment_epoch: i32, "0+";
        /// The coordinator's assignor that it uses.
        assignor_name: String, "0+";
        /// Its members.
        members: Vec<Member>, "0+";
        /// What the sender may do to it, as a bit field; the least number when that is not told.
        authorized_operations: i32, "0+", default(-2_147_483_648);
    }

    /// One member.
    pub struct Member {
        /// Its id.
        member_id: String, "0+";
        /// The name that a static member keeps across restarts; null for others.
        instance_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Its rack, if it has one.
        rack_id: Option<String>, "0+", nullable("0+"), default_null;
        /// The epoch that it is in.
        member_epoch: i32, "0+";
        /// Its client's id.
        client_id: String, "0+";
        /// Its client's address.
        client_host: String, "0+";
        /// The topics that it reads, by name.
        subscribed_topic_names: Vec<String>, "0+";
        /// The topics that it reads, as a regular expression; null for none.
        subscribed_topic_regex: Option<String>, "0+", nullable("0+"), default_null;
        /// What it reads.
        assignment: Assignment, "0+";
        /// What it is to read when all have given up what they are to give up.
        target_assignment: Assignment, "0+";
        /// 0 for one that speaks the classic protocol, 1 for one that speaks this one, -1 when it is not known.
        member_type: i8, "1+", default(-1), ignorable;
    }

    /// What a member reads.
    pub struct Assignment {
        /// The partitions.
        topic_partitions: Vec<TopicPartitions>, "0+";
    }

    /// The partitions of one topic.
    pub struct TopicPartitions {
        /// Its id.
        topic_id: Uuid, "0+";
        /// Its name.
        topic_name: String, "0+";
        /// Their numbers.
        partitions: Vec<i32>, "0+";
    }
}

pair!(ConsumerGroupDescribe: ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse);
