//! The records of share groups in `__consumer_offsets` (KIP-932), framed like the other [`crate::group`]
//! records.

use crate::codec::EncodeError;
pub use crate::consumer_group::TopicPartition;
use crate::group::{GroupRecord, GroupRecordError};
use model::Uuid;

crate::message! {
    /// The key of a member's subscription (type 10).
    pub struct ShareGroupMemberMetadataKey("0") {
        /// Group id.
        group_id: String, "0";
        /// Member id.
        member_id: String, "0";
    }

    /// A member's subscription.
    pub struct ShareGroupMemberMetadataValue("0", flexible "0+") {
        /// Rack, if any.
        rack_id: Option<String>, "0+", nullable("0+");
        /// The member's client id.
        client_id: String, "0+";
        /// The member's client address.
        client_host: String, "0+";
        /// Subscribed topic names.
        subscribed_topic_names: Vec<String>, "0+";
    }

    /// The key of a share group's epoch (type 11).
    pub struct ShareGroupMetadataKey("0") {
        /// Group id.
        group_id: String, "0";
    }

    /// A share group's epoch.
    pub struct ShareGroupMetadataValue("0", flexible "0+") {
        /// Group epoch.
        epoch: i32, "0+";
        /// A hash of the subscribed topics.
        metadata_hash: i64, "0+";
    }

    /// The key of the target assignment's epoch (type 12).
    pub struct ShareGroupTargetAssignmentMetadataKey("0") {
        /// Group id.
        group_id: String, "0";
    }

    /// The target assignment's epoch.
    pub struct ShareGroupTargetAssignmentMetadataValue("0", flexible "0+") {
        /// The group epoch that the target assignment was made for.
        assignment_epoch: i32, "0+";
        /// The time of the assignment, or 0 if unknown.
        assignment_timestamp: i64, "0+", tag(0, "0+"), ignorable;
    }

    /// The key of a member's target assignment (type 13).
    pub struct ShareGroupTargetAssignmentMemberKey("0") {
        /// Group id.
        group_id: String, "0";
        /// Member id.
        member_id: String, "0";
    }

    /// A member's target assignment.
    pub struct ShareGroupTargetAssignmentMemberValue("0", flexible "0+") {
        /// The partitions by topic.
        topic_partitions: Vec<TopicPartition>, "0+";
    }

    /// One topic.
    pub struct TopicPartitions {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions.
        partitions: Vec<i32>, "0+";
    }

    /// The key of a member's epoch and assignment (type 14).
    pub struct ShareGroupCurrentMemberAssignmentKey("0") {
        /// Group id.
        group_id: String, "0";
        /// Member id.
        member_id: String, "0";
    }

    /// A member's epoch and assignment.
    pub struct ShareGroupCurrentMemberAssignmentValue("0", flexible "0+") {
        /// Member epoch.
        member_epoch: i32, "0+";
        /// The member epoch before the last change.
        previous_member_epoch: i32, "0+";
        /// 0 for stable, which a member of a share group always is.
        state: i8, "0+";
        /// The partitions by topic.
        assigned_partitions: Vec<TopicPartitions>, "0+";
    }

    /// The key of the partitions for which a group has state (type 15).
    pub struct ShareGroupStatePartitionMetadataKey("0") {
        /// Group id.
        group_id: String, "0";
    }

    /// The partitions for which a group has state.
    pub struct ShareGroupStatePartitionMetadataValue("0", flexible "0+") {
        /// Partitions whose state the share coordinator may not have yet.
        initializing_topics: Vec<TopicPartitionsInfo>, "0+";
        /// Partitions whose state the share coordinator has.
        initialized_topics: Vec<TopicPartitionsInfo>, "0+";
        /// Topics whose state the share coordinator may still have.
        deleting_topics: Vec<TopicInfo>, "0+";
    }

    /// One topic.
    pub struct TopicPartitionsInfo {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// Topic name.
        topic_name: String, "0+";
        /// The partitions.
        partitions: Vec<i32>, "0+";
    }

    /// One topic.
    pub struct TopicInfo {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// Topic name.
        topic_name: String, "0+";
    }
}

/// A record of a share group. One without a value is a tombstone.
#[derive(Clone, Debug, PartialEq)]
pub enum ShareRecord {
    /// Type 10.
    Member(ShareGroupMemberMetadataKey, Option<ShareGroupMemberMetadataValue>),
    /// Type 11.
    Epoch(ShareGroupMetadataKey, Option<ShareGroupMetadataValue>),
    /// Type 12.
    TargetEpoch(ShareGroupTargetAssignmentMetadataKey, Option<ShareGroupTargetAssignmentMetadataValue>),
    /// Type 13.
    Target(ShareGroupTargetAssignmentMemberKey, Option<ShareGroupTargetAssignmentMemberValue>),
    /// Type 14.
    Current(ShareGroupCurrentMemberAssignmentKey, Option<ShareGroupCurrentMemberAssignmentValue>),
    /// Type 15.
    StatePartitions(ShareGroupStatePartitionMetadataKey, Option<ShareGroupStatePartitionMetadataValue>),
}

impl ShareRecord {
    /// Decodes a record. Returns `None` for one of another type.
    pub fn decode(record: &GroupRecord) -> Result<Option<ShareRecord>, GroupRecordError> {
        let GroupRecord::Other { kind, key, value } = record else { return Ok(None) };
        let value = value.as_ref();
        Ok(Some(match kind {
            10 => GroupRecord::decode_other(key, value).map(|(k, v)| ShareRecord::Member(k, v))?,
            11 => GroupRecord::decode_other(key, value).map(|(k, v)| ShareRecord::Epoch(k, v))?,
            12 => GroupRecord::decode_other(key, value).map(|(k, v)| ShareRecord::TargetEpoch(k, v))?,
            13 => GroupRecord::decode_other(key, value).map(|(k, v)| ShareRecord::Target(k, v))?,
            14 => GroupRecord::decode_other(key, value).map(|(k, v)| ShareRecord::Current(k, v))?,
            15 => GroupRecord::decode_other(key, value).map(|(k, v)| ShareRecord::StatePartitions(k, v))?,
            _ => return Ok(None),
        }))
    }

    /// Encodes the record. Fails only if a string of the key exceeds 32767 bytes.
    pub fn encode(&self) -> Result<GroupRecord, EncodeError> {
        match self {
            ShareRecord::Member(key, value) => GroupRecord::other(10, key, value.as_ref()),
            ShareRecord::Epoch(key, value) => GroupRecord::other(11, key, value.as_ref()),
            ShareRecord::TargetEpoch(key, value) => GroupRecord::other(12, key, value.as_ref()),
            ShareRecord::Target(key, value) => GroupRecord::other(13, key, value.as_ref()),
            ShareRecord::Current(key, value) => GroupRecord::other(14, key, value.as_ref()),
            ShareRecord::StatePartitions(key, value) => GroupRecord::other(15, key, value.as_ref()),
        }
    }
}
