//! StreamsGroupDescribe (key 89), versions 0 to 1: describes streams groups with their topologies, members
//! and tasks (KIP-1071).
//!
//! Version 1 is from Kafka 4.4. It adds the processors of the topology (KIP-1331) and the assignor's name.

use super::pair;
pub use super::streams_group_heartbeat::{Endpoint, KeyValue, TaskIds, TaskOffset, TopicInfo};

records::message! {
    /// The StreamsGroupDescribe request.
    pub struct StreamsGroupDescribeRequest("0-1", flexible "0+") {
        /// Group ids.
        group_ids: Vec<String>, "0+";
        /// Whether to return the client's authorized operations on the group.
        include_authorized_operations: bool, "0+";
        /// Whether to return the processors of the topology.
        include_topology_description: bool, "1+";
    }

    /// The StreamsGroupDescribe response.
    pub struct StreamsGroupDescribeResponse("0-1", flexible "0+") {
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
        /// `Empty`, `NotReady`, `Assigning`, `Reconciling`, `Stable` or `Dead`; empty where it is not known.
        group_state: String, "0+";
        /// Group epoch. It increases when the members or the topics change.
        group_epoch: i32, "0+";
        /// The group epoch that the target assignment was made for.
        assignment_epoch: i32, "0+";
        /// The topology; null after an error.
        topology: Option<Topology>, "0+", nullable("0+"), default_null;
        /// The group's members.
        members: Vec<Member>, "0+";
        /// The client's authorized operations on the group, as a bit field; `i32::MIN` if omitted.
        authorized_operations: i32, "0+", default(-2_147_483_648);
        /// The processors of the topology, if they were requested and are stored.
        topology_description: Option<TopologyDescription>, "1+", nullable("1+"), default_null;
        /// Why `topology_description` is null or not; 0 if it was not requested.
        topology_description_status: i8, "1+";
        /// The assignor in use.
        assignor_name: Option<String>, "1+", nullable("1+"), default_null, ignorable;
    }

    /// The topics that an application reads and writes.
    pub struct Topology {
        /// Topology epoch.
        epoch: i32, "0+";
        /// The subtopologies; null if they are not known.
        subtopologies: Option<Vec<Subtopology>>, "0+", nullable("0+"), default_null;
    }

    /// A part of a topology that has one task for each input partition.
    pub struct Subtopology {
        /// Subtopology id.
        subtopology_id: String, "0+";
        /// The user's topics that it reads.
        source_topics: Vec<String>, "0+";
        /// The repartition topics that it writes.
        repartition_sink_topics: Vec<String>, "0+";
        /// The changelog topics of its state stores.
        state_changelog_topics: Vec<TopicInfo>, "0+";
        /// The repartition topics that it reads.
        repartition_source_topics: Vec<TopicInfo>, "0+";
    }

    /// One member.
    pub struct Member {
        /// Member id.
        member_id: String, "0+";
        /// Member epoch.
        member_epoch: i32, "0+";
        /// Instance id of a static member; otherwise null.
        instance_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Rack, if any.
        rack_id: Option<String>, "0+", nullable("0+"), default_null;
        /// The member's client id.
        client_id: String, "0+";
        /// The member's client address.
        client_host: String, "0+";
        /// The epoch of the member's topology.
        topology_epoch: i32, "0+";
        /// The id of the member's process.
        process_id: String, "0+";
        /// The process's `application.server`, if any.
        user_endpoint: Option<Endpoint>, "0+", nullable("0+"), default_null;
        /// The process's `client.tag.` settings.
        client_tags: Vec<KeyValue>, "0+";
        /// For each task, the sum of its changelog offsets.
        task_offsets: Vec<TaskOffset>, "0+";
        /// For each task, the sum of its changelogs' end offsets.
        task_end_offsets: Vec<TaskOffset>, "0+";
        /// The member's current assignment.
        assignment: Assignment, "0+";
        /// The assignment that the member will have after reconciliation.
        target_assignment: Assignment, "0+";
        /// Whether the member uses the classic protocol.
        is_classic: bool, "0+";
    }

    /// The tasks assigned to a member.
    pub struct Assignment {
        /// The tasks that process records.
        active_tasks: Vec<TaskIds>, "0+";
        /// The tasks that keep a copy of an active task's state.
        standby_tasks: Vec<TaskIds>, "0+";
        /// The tasks that restore state before they become active.
        warmup_tasks: Vec<TaskIds>, "0+";
    }

    /// The processors of a topology.
    pub struct TopologyDescription {
        /// The subtopologies.
        subtopologies: Vec<TopologyDescriptionSubtopology>, "1+";
        /// The global stores.
        global_stores: Vec<TopologyDescriptionGlobalStore>, "1+";
    }

    /// The processors of a subtopology.
    pub struct TopologyDescriptionSubtopology {
        /// Subtopology id.
        subtopology_id: String, "1+";
        /// Its sources, processors and sinks.
        nodes: Vec<TopologyDescriptionNode>, "1+";
    }

    /// A source, processor or sink.
    pub struct TopologyDescriptionNode {
        /// Its name.
        name: String, "1+";
        /// Whether it is a source, a processor or a sink.
        node_type: i8, "1+";
        /// The topics that a source reads.
        source_topics: Vec<String>, "1+";
        /// The topic that a sink writes.
        sink_topic: Option<String>, "1+", nullable("1+"), default_null;
        /// The state stores of a processor.
        stores: Vec<String>, "1+";
        /// The names of the nodes that get its records.
        successors: Vec<String>, "1+";
    }

    /// A global store.
    pub struct TopologyDescriptionGlobalStore {
        /// The node that reads its topic.
        source: TopologyDescriptionNode, "1+";
        /// The node that updates it.
        processor: TopologyDescriptionNode, "1+";
    }
}

pair!(StreamsGroupDescribe: StreamsGroupDescribeRequest, StreamsGroupDescribeResponse);
