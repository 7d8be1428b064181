//! StreamsGroupHeartbeat (key 88), versions 0 to 1: a thread of a Kafka Streams application joins its group,
//! sends its topology, and receives and revokes tasks (KIP-1071).
//!
//! Version 1 is from Kafka 4.4. It lets the coordinator request a description of the topology (KIP-1331).

use super::pair;

records::message! {
    /// The StreamsGroupHeartbeat request. A nullable field is null if it has not changed.
    pub struct StreamsGroupHeartbeatRequest("0-1", flexible "0+") {
        /// Group id, which is the application id.
        group_id: String, "0+";
        /// Member id, which the client generates.
        member_id: String, "0+";
        /// Member epoch; 0 to join, -1 to leave, -2 to leave as a static member.
        member_epoch: i32, "0+";
        /// The epoch of the endpoint information that the member has.
        endpoint_information_epoch: i32, "0+";
        /// Instance id of a static member.
        instance_id: Option<String>, "0+", nullable("0+"), default_null;
        /// The member's rack.
        rack_id: Option<String>, "0+", nullable("0+"), default_null;
        /// Time that the member has to revoke tasks, in milliseconds; -1 if it has not changed.
        rebalance_timeout_ms: i32, "0+", default(-1);
        /// The application's topology. Only a join has it.
        topology: Option<Topology>, "0+", nullable("0+"), default_null;
        /// The active tasks that the member owns.
        active_tasks: Option<Vec<TaskIds>>, "0+", nullable("0+"), default_null;
        /// The standby tasks that it owns.
        standby_tasks: Option<Vec<TaskIds>>, "0+", nullable("0+"), default_null;
        /// The warm-up tasks that it owns.
        warmup_tasks: Option<Vec<TaskIds>>, "0+", nullable("0+"), default_null;
        /// The id of the member's process. The members of a process share their state directory.
        process_id: Option<String>, "0+", nullable("0+"), default_null;
        /// The process's `application.server`.
        user_endpoint: Option<Endpoint>, "0+", nullable("0+"), default_null;
        /// The process's `client.tag.` settings.
        client_tags: Option<Vec<KeyValue>>, "0+", nullable("0+"), default_null;
        /// For each task, the sum of its changelog offsets.
        task_offsets: Option<Vec<TaskOffset>>, "0+", nullable("0+"), default_null;
        /// For each task, the sum of its changelogs' end offsets.
        task_end_offsets: Option<Vec<TaskOffset>>, "0+", nullable("0+"), default_null;
        /// Whether all members must shut down.
        shutdown_application: bool, "0+";
    }

    /// The topics that an application reads and writes.
    pub struct Topology {
        /// Topology epoch.
        epoch: i32, "0+";
        /// The subtopologies.
        subtopologies: Vec<Subtopology>, "0+";
    }

    /// A part of a topology that has one task for each input partition.
    pub struct Subtopology {
        /// Subtopology id.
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
        /// Topic name.
        name: String, "0+";
        /// Number of partitions; 0 lets the coordinator compute it.
        partitions: i32, "0+";
        /// Replication factor; 0 for the cluster's default.
        replication_factor: i16, "0+";
        /// The topic's configs.
        topic_configs: Vec<KeyValue>, "0+";
    }

    /// A config or a client tag.
    pub struct KeyValue {
        /// Its name.
        key: String, "0+";
        /// Its value.
        value: String, "0+";
    }

    /// The address at which a process serves interactive queries.
    pub struct Endpoint {
        /// Host name.
        host: String, "0+";
        /// Port.
        port: u16, "0+";
    }

    /// A sum of changelog offsets of one task.
    pub struct TaskOffset {
        /// Subtopology id.
        subtopology_id: String, "0+";
        /// The task's partition.
        partition: i32, "0+";
        /// The sum.
        offset: i64, "0+";
    }

    /// Tasks of one subtopology.
    pub struct TaskIds {
        /// Subtopology id.
        subtopology_id: String, "0+";
        /// The tasks' partitions.
        partitions: Vec<i32>, "0+";
    }

    /// The StreamsGroupHeartbeat response.
    pub struct StreamsGroupHeartbeatResponse("0-1", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
        /// Member id.
        member_id: String, "0+";
        /// Member epoch.
        member_epoch: i32, "0+";
        /// Time until the next heartbeat, in milliseconds.
        heartbeat_interval_ms: i32, "0+";
        /// Unused; version 1 replaces it with `acceptable_recovery_lag`.
        acceptable_recovery_lag_legacy: i32, "0";
        /// Time between two reports of task offsets, in milliseconds.
        task_offset_interval_ms: i32, "0+";
        /// The lag at which a warm-up task counts as caught up, in records.
        acceptable_recovery_lag: i64, "1+", default(-1), ignorable;
        /// The conditions that apply to the group or the member.
        status: Option<Vec<Status>>, "0+", nullable("0+");
        /// The member's active tasks; null if its assignment has not changed.
        active_tasks: Option<Vec<TaskIds>>, "0+", nullable("0+"), default_null;
        /// Its standby tasks; null if its assignment has not changed.
        standby_tasks: Option<Vec<TaskIds>>, "0+", nullable("0+"), default_null;
        /// Its warm-up tasks; null if its assignment has not changed.
        warmup_tasks: Option<Vec<TaskIds>>, "0+", nullable("0+"), default_null;
        /// Whether the member must send a description of its topology.
        topology_description_required: bool, "1+";
        /// The epoch of the endpoint information.
        endpoint_information_epoch: i32, "0+";
        /// The partitions of each member that has an endpoint; null if they have not changed.
        partitions_by_user_endpoint: Option<Vec<EndpointToPartitions>>, "0+", nullable("0+"), default_null;
    }

    /// A condition that the application must know about.
    pub struct Status {
        /// 0: stale topology. 1: missing source topics. 2: incorrectly partitioned topics. 3: missing
        /// internal topics. 4: shut down. 5: assignment delayed. 6: missing client tags.
        status_code: i8, "0+";
        /// Human-readable details.
        status_detail: String, "0+";
    }

    /// The input partitions of one member's tasks.
    pub struct EndpointToPartitions {
        /// The member's endpoint.
        user_endpoint: Endpoint, "0+";
        /// The partitions of its active tasks.
        active_partitions: Vec<TopicPartition>, "0+";
        /// The partitions of its standby tasks.
        standby_partitions: Vec<TopicPartition>, "0+";
    }

    /// The partitions of one topic.
    pub struct TopicPartition {
        /// Topic name.
        topic: String, "0+";
        /// Partition indexes.
        partitions: Vec<i32>, "0+";
    }
}

pair!(StreamsGroupHeartbeat: StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse);
