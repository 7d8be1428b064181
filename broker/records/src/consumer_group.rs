//! The records of consumer groups (KIP-848) in `__consumer_offsets`: types 3 to 8 and 16.
//!
//! All keys and values have version 0. [`GroupRecord`] carries them as raw bytes.

use bytes::Bytes;
use model::Uuid;

use crate::codec::EncodeError;
use crate::group::{GroupRecord, GroupRecordError};
use crate::group_records::group_records;
use crate::message::{Message, Schema};

crate::message! {
    /// The key of a group's epoch.
    pub struct ConsumerGroupMetadataKey("0") {
        /// The group ID.
        group_id: String, "0";
    }
    /// A group's epoch.
    pub struct ConsumerGroupMetadataValue("0", flexible "0+") {
        /// The group epoch, which grows whenever the group needs a new assignment.
        epoch: i32, "0+";
        /// A hash of the subscribed topics' metadata.
        metadata_hash: i64, "0+", tag(0, "0+");
    }

    /// The key of the subscribed topics' metadata, which only Kafka 4.0 writes.
    pub struct ConsumerGroupPartitionMetadataKey("0") {
        /// The group ID.
        group_id: String, "0";
    }
    /// The subscribed topics' metadata.
    pub struct ConsumerGroupPartitionMetadataValue("0", flexible "0+") {
        /// The topics.
        topics: Vec<TopicMetadata>, "0+";
    }
    /// A subscribed topic.
    pub struct TopicMetadata {
        /// The topic ID.
        topic_id: Uuid, "0+";
        /// The topic's name.
        topic_name: String, "0+";
        /// Number of partitions.
        num_partitions: i32, "0+";
        /// The racks of the partitions.
        partition_metadata: Vec<PartitionMetadata>, "0+";
    }
    /// The racks of a partition.
    pub struct PartitionMetadata {
        /// The partition.
        partition: i32, "0+";
        /// The racks of its replicas.
        racks: Vec<String>, "0+";
    }

    /// The key of a member's subscription.
    pub struct ConsumerGroupMemberMetadataKey("0") {
        /// The group ID.
        group_id: String, "0";
        /// The member ID.
        member_id: String, "0";
    }
    /// A member's identity and subscription.
    pub struct ConsumerGroupMemberMetadataValue("0", flexible "0+") {
        /// The instance ID of a static member.
        instance_id: Option<String>, "0+", nullable("0+");
        /// Its `client.rack`.
        rack_id: Option<String>, "0+", nullable("0+");
        /// Its `client.id`.
        client_id: String, "0+";
        /// Its address.
        client_host: String, "0+";
        /// The topics that it subscribes to by name.
        subscribed_topic_names: Vec<String>, "0+";
        /// The regular expression that it subscribes to. Null or empty if there is none.
        subscribed_topic_regex: Option<String>, "0+", nullable("0+");
        /// Time that it has to revoke partitions, in milliseconds.
        rebalance_timeout_ms: i32, "0+", default(-1);
        /// The assignor that it prefers.
        server_assignor: Option<String>, "0+", nullable("0+");
        /// Null unless it uses the classic protocol. The default is not null, so a null is always written.
        classic_member_metadata: Option<ClassicMemberMetadata>, "0+", nullable("0+"), tag(0, "0+");
    }
    /// What a member of the classic protocol sent in JoinGroup.
    pub struct ClassicMemberMetadata {
        /// The session timeout in milliseconds.
        session_timeout_ms: i32, "0+";
        /// Its assignors, in order of preference.
        supported_protocols: Vec<ClassicProtocol>, "0+";
    }
    /// An assignor of the classic protocol.
    pub struct ClassicProtocol {
        /// The assignor's name.
        name: String, "0+";
        /// The member's encoded subscription.
        metadata: Bytes, "0+";
    }

    /// The key of the target assignment's epoch.
    pub struct ConsumerGroupTargetAssignmentMetadataKey("0") {
        /// The group ID.
        group_id: String, "0";
    }
    /// The target assignment's epoch.
    pub struct ConsumerGroupTargetAssignmentMetadataValue("0", flexible "0+") {
        /// The group epoch for which the assignment was computed.
        assignment_epoch: i32, "0+";
        /// When it was computed, or 0 if that is unknown.
        assignment_timestamp: i64, "0+", tag(0, "0+"), ignorable;
    }

    /// The key of a member's target assignment.
    pub struct ConsumerGroupTargetAssignmentMemberKey("0") {
        /// The group ID.
        group_id: String, "0";
        /// The member ID.
        member_id: String, "0";
    }
    /// A member's target assignment.
    pub struct ConsumerGroupTargetAssignmentMemberValue("0", flexible "0+") {
        /// The partitions that the member will own.
        topic_partitions: Vec<TopicPartition>, "0+";
    }
    /// Partitions of one topic in a target assignment.
    pub struct TopicPartition {
        /// The topic ID.
        topic_id: Uuid, "0+";
        /// The partition indexes.
        partitions: Vec<i32>, "0+";
    }

    /// The key of a member's current assignment.
    pub struct ConsumerGroupCurrentMemberAssignmentKey("0") {
        /// The group ID.
        group_id: String, "0";
        /// The member ID.
        member_id: String, "0";
    }
    /// A member's epoch and the partitions that it owns.
    pub struct ConsumerGroupCurrentMemberAssignmentValue("0", flexible "0+") {
        /// The member epoch, or -2 for a static member that has left.
        member_epoch: i32, "0+";
        /// The member epoch before the last change.
        previous_member_epoch: i32, "0+";
        /// 0 is stable, 1 has partitions to revoke, and 2 waits for other members to revoke partitions.
        state: i8, "0+";
        /// The partitions that the member may use.
        assigned_partitions: Vec<TopicPartitions>, "0+";
        /// The partitions that it must give up.
        partitions_pending_revocation: Vec<TopicPartitions>, "0+";
    }
    /// Partitions of one topic in a current assignment.
    pub struct TopicPartitions {
        /// The topic ID.
        topic_id: Uuid, "0+";
        /// The partition indexes.
        partitions: Vec<i32>, "0+";
        /// For each partition, the member epoch at which it was assigned (KIP-1251). Empty before Kafka 4.3.
        assignment_epochs: Option<Vec<i32>>, "0+", nullable("0+"), tag(0, "0+");
    }

    /// The key of a resolved regular expression.
    pub struct ConsumerGroupRegularExpressionKey("0") {
        /// The group ID.
        group_id: String, "0";
        /// The regular expression.
        regular_expression: String, "0";
    }
    /// The topics that match a regular expression.
    pub struct ConsumerGroupRegularExpressionValue("0", flexible "0+") {
        /// The topics' names.
        topics: Vec<String>, "0+";
        /// The offset in the metadata log at which they were matched.
        version: i64, "0+";
        /// When they were matched.
        timestamp: i64, "0+";
    }
}

group_records! {
    /// A record of a consumer group; without a value it is a tombstone.
    ConsumerRecord;
    /// Type 3: the group epoch. Its tombstone deletes the group.
    3 => Group(ConsumerGroupMetadataKey, ConsumerGroupMetadataValue),
    /// Type 4: the subscribed topics' metadata.
    4 => PartitionMetadata(ConsumerGroupPartitionMetadataKey, ConsumerGroupPartitionMetadataValue),
    /// Type 5: a member's subscription. Its tombstone removes the member.
    5 => Member(ConsumerGroupMemberMetadataKey, ConsumerGroupMemberMetadataValue),
    /// Type 6: the epoch of the target assignment.
    6 => TargetEpoch(ConsumerGroupTargetAssignmentMetadataKey, ConsumerGroupTargetAssignmentMetadataValue),
    /// Type 7: a member's target assignment.
    7 => Target(ConsumerGroupTargetAssignmentMemberKey, ConsumerGroupTargetAssignmentMemberValue),
    /// Type 8: a member's current assignment.
    8 => Current(ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue),
    /// Type 16: the topics that match a regular expression.
    16 => Regex(ConsumerGroupRegularExpressionKey, ConsumerGroupRegularExpressionValue),
}
