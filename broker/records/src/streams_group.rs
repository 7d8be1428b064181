//! The records of streams groups (KIP-1071) in `__consumer_offsets`: types 17 and 19 to 23.
//!
//! All keys and values have version 0. [`GroupRecord`] carries them as raw bytes.

use crate::codec::EncodeError;
use crate::group::{GroupRecord, GroupRecordError};
use crate::group_records::group_records;
use crate::message::{Message, Schema};

crate::message! {
    /// The key of a group's epoch.
    pub struct StreamsGroupMetadataKey("0") {
        /// The group ID.
        group_id: String, "0";
    }
    /// A group's epoch, and the inputs of the assignment for it.
    pub struct StreamsGroupMetadataValue("0", flexible "0+") {
        /// The group epoch.
        epoch: i32, "0+";
        /// A hash of the metadata of the topology's topics.
        metadata_hash: i64, "0+";
        /// The topology epoch if all topics exist with the right partition counts, and otherwise -1.
        validated_topology_epoch: i32, "0+", tag(0, "0+"), default(-1);
        /// The assignor's configs.
        last_assignment_configs: Option<Vec<LastAssignmentConfig>>, "0+", nullable("0+"), tag(1, "0+");
        /// The topology epoch whose description a plugin of Kafka 4.4 has stored (KIP-1331).
        stored_description_topology_epoch: i32, "0+", tag(2, "0+"), default(-1);
        /// The topology epoch whose description that plugin has rejected.
        failed_description_topology_epoch: i32, "0+", tag(3, "0+"), default(-1);
    }
    /// A config of the assignor.
    pub struct LastAssignmentConfig {
        /// Its name.
        key: String, "0+";
        /// Its value.
        value: String, "0+";
    }

    /// The key of a member's identity.
    pub struct StreamsGroupMemberMetadataKey("0") {
        /// The group ID.
        group_id: String, "0";
        /// The member ID.
        member_id: String, "0";
    }
    /// A member's identity.
    pub struct StreamsGroupMemberMetadataValue("0", flexible "0+") {
        /// The instance ID of a static member.
        instance_id: Option<String>, "0+", nullable("0+");
        /// Its `client.rack`.
        rack_id: Option<String>, "0+", nullable("0+");
        /// Its `client.id`.
        client_id: String, "0+";
        /// Its address.
        client_host: String, "0+";
        /// Time that it has to revoke tasks, in milliseconds.
        rebalance_timeout_ms: i32, "0+", default(-1);
        /// The epoch of its topology.
        topology_epoch: i32, "0+";
        /// The ID of its process. The members of a process share their state directory.
        process_id: String, "0+";
        /// Its `application.server`.
        user_endpoint: Option<Endpoint>, "0+", nullable("0+"), default_null;
        /// Its `client.tag.` settings.
        client_tags: Vec<KeyValue>, "0+";
    }
    /// The address at which a process serves interactive queries.
    pub struct Endpoint {
        /// The host name.
        host: String, "0+";
        /// The port.
        port: u16, "0+";
    }
    /// A client tag.
    pub struct KeyValue {
        /// Its name.
        key: String, "0+";
        /// Its value.
        value: String, "0+";
    }

    /// The key of the target assignment's epoch.
    pub struct StreamsGroupTargetAssignmentMetadataKey("0") {
        /// The group ID.
        group_id: String, "0";
    }
    /// The target assignment's epoch.
    pub struct StreamsGroupTargetAssignmentMetadataValue("0", flexible "0+") {
        /// The group epoch for which the assignment was computed.
        assignment_epoch: i32, "0+";
        /// When it was computed, or 0 if that is unknown.
        assignment_timestamp: i64, "0+", tag(0, "0+"), ignorable;
    }

    /// The key of a member's target assignment.
    pub struct StreamsGroupTargetAssignmentMemberKey("0") {
        /// The group ID.
        group_id: String, "0";
        /// The member ID.
        member_id: String, "0";
    }
    /// A member's target assignment.
    pub struct StreamsGroupTargetAssignmentMemberValue("0", flexible "0+") {
        /// The active tasks that the member will own.
        active_tasks: Vec<TaskIds>, "0+";
        /// The standby tasks that the member will own.
        standby_tasks: Vec<TaskIds>, "0+";
        /// The warm-up tasks that the member will own.
        warmup_tasks: Vec<TaskIds>, "0+";
    }
    /// Tasks of one subtopology in a target assignment.
    pub struct TaskIds {
        /// The subtopology ID.
        subtopology_id: String, "0+";
        /// The tasks' partitions.
        partitions: Vec<i32>, "0+";
    }

    /// The key of a member's current assignment.
    pub struct StreamsGroupCurrentMemberAssignmentKey("0") {
        /// The group ID.
        group_id: String, "0";
        /// The member ID.
        member_id: String, "0";
    }
    /// A member's epoch and the tasks that it owns.
    pub struct StreamsGroupCurrentMemberAssignmentValue("0", flexible "0+") {
        /// The member epoch, or -2 for a static member that has left.
        member_epoch: i32, "0+";
        /// The member epoch before the last change.
        previous_member_epoch: i32, "0+";
        /// 1 is stable, 2 has tasks to revoke, and 3 waits for other members to revoke tasks.
        state: i8, "0+";
        /// The active tasks that the member may run.
        active_tasks: Vec<OwnedTaskIds>, "0+";
        /// The standby tasks that the member may run.
        standby_tasks: Vec<OwnedTaskIds>, "0+";
        /// The warm-up tasks that the member may run.
        warmup_tasks: Vec<OwnedTaskIds>, "0+";
        /// The active tasks that it must give up.
        active_tasks_pending_revocation: Vec<OwnedTaskIds>, "0+";
        /// The standby tasks that it must give up.
        standby_tasks_pending_revocation: Vec<OwnedTaskIds>, "0+";
        /// The warm-up tasks that it must give up.
        warmup_tasks_pending_revocation: Vec<OwnedTaskIds>, "0+";
    }
    /// Tasks of one subtopology in a current assignment.
    pub struct OwnedTaskIds {
        /// The subtopology ID.
        subtopology_id: String, "0+";
        /// The tasks' partitions.
        partitions: Vec<i32>, "0+";
        /// For each active task, the member epoch at which it was assigned.
        assignment_epochs: Option<Vec<i32>>, "0+", nullable("0+"), tag(0, "0+");
    }

    /// The key of a group's topology.
    pub struct StreamsGroupTopologyKey("0") {
        /// The group ID.
        group_id: String, "0";
    }
    /// The topics that an application reads and writes.
    pub struct StreamsGroupTopologyValue("0", flexible "0+") {
        /// The topology epoch.
        epoch: i32, "0+";
        /// The subtopologies.
        subtopologies: Vec<Subtopology>, "0+";
    }
    /// A part of a topology that has one task for each input partition.
    pub struct Subtopology {
        /// The subtopology ID.
        subtopology_id: String, "0+";
        /// The user's topics that it reads.
        source_topics: Vec<String>, "0+";
        /// Regular expressions for more topics that it reads.
        source_topic_regex: Vec<String>, "0+";
        /// The changelog topics of its state stores.
        state_changelog_topics: Vec<TopicInfo>, "0+";
        /// The repartition topics that it writes.
        repartition_sink_topics: Vec<String>, "0+";
        /// The repartition topics that it reads.
        repartition_source_topics: Vec<TopicInfo>, "0+";
        /// The sets of input topics that need equal partition counts.
        copartition_groups: Vec<CopartitionGroup>, "0+";
    }
    /// Topics that need equal partition counts, as indexes into the subtopology's lists.
    pub struct CopartitionGroup {
        /// Indexes of source topics.
        source_topics: Vec<i16>, "0+";
        /// Indexes of regular expressions.
        source_topic_regex: Vec<i16>, "0+";
        /// Indexes of repartition source topics.
        repartition_source_topics: Vec<i16>, "0+";
    }
    /// An internal topic.
    pub struct TopicInfo {
        /// The topic's name.
        name: String, "0+";
        /// Number of partitions, or 0 if the coordinator computes it.
        partitions: i32, "0+";
        /// The replication factor, or 0 for the cluster's default.
        replication_factor: i16, "0+";
        /// The topic's configs.
        topic_configs: Vec<TopicConfig>, "0+";
    }
    /// A config of an internal topic.
    pub struct TopicConfig {
        /// Its name.
        key: String, "0+";
        /// Its value.
        value: String, "0+";
    }
}

group_records! {
    /// A record of a streams group; without a value it is a tombstone.
    StreamsRecord;
    /// Type 17: the group epoch. Its tombstone deletes the group.
    17 => Group(StreamsGroupMetadataKey, StreamsGroupMetadataValue),
    /// Type 19: a member's identity. Its tombstone removes the member.
    19 => Member(StreamsGroupMemberMetadataKey, StreamsGroupMemberMetadataValue),
    /// Type 20: the epoch of the target assignment.
    20 => TargetEpoch(StreamsGroupTargetAssignmentMetadataKey, StreamsGroupTargetAssignmentMetadataValue),
    /// Type 21: a member's target assignment.
    21 => Target(StreamsGroupTargetAssignmentMemberKey, StreamsGroupTargetAssignmentMemberValue),
    /// Type 22: a member's current assignment.
    22 => Current(StreamsGroupCurrentMemberAssignmentKey, StreamsGroupCurrentMemberAssignmentValue),
    /// Type 23: the topology.
    23 => Topology(StreamsGroupTopologyKey, StreamsGroupTopologyValue),
}
