//! StreamsGroupTopologyDescriptionUpdate (key 93), version 0: a member sends the processors of its topology
//! (KIP-1331). StreamsGroupDescribe has the same structures, but only from version 1.

use super::pair;

records::message! {
    /// The StreamsGroupTopologyDescriptionUpdate request.
    pub struct StreamsGroupTopologyDescriptionUpdateRequest("0", flexible "0+") {
        /// Group id.
        group_id: String, "0+";
        /// Member id.
        member_id: String, "0+";
        /// The epoch of the topology.
        topology_epoch: i32, "0+";
        /// Its processors.
        topology_description: TopologyDescription, "0+";
    }

    /// The StreamsGroupTopologyDescriptionUpdate response.
    pub struct StreamsGroupTopologyDescriptionUpdateResponse("0", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
    }

    /// The processors of a topology.
    pub struct TopologyDescription {
        /// The subtopologies.
        subtopologies: Vec<TopologyDescriptionSubtopology>, "0+";
        /// The global stores.
        global_stores: Vec<TopologyDescriptionGlobalStore>, "0+";
    }

    /// The processors of a subtopology.
    pub struct TopologyDescriptionSubtopology {
        /// Subtopology id.
        subtopology_id: String, "0+";
        /// Its sources, processors and sinks.
        nodes: Vec<TopologyDescriptionNode>, "0+";
    }

    /// A source, processor or sink.
    pub struct TopologyDescriptionNode {
        /// Its name.
        name: String, "0+";
        /// Whether it is a source, a processor or a sink.
        node_type: i8, "0+";
        /// The topics that a source reads.
        source_topics: Vec<String>, "0+";
        /// The topic that a sink writes.
        sink_topic: Option<String>, "0+", nullable("0+"), default_null;
        /// The state stores of a processor.
        stores: Vec<String>, "0+";
        /// The names of the nodes that get its records.
        successors: Vec<String>, "0+";
    }

    /// A global store.
    pub struct TopologyDescriptionGlobalStore {
        /// The node that reads its topic.
        source: TopologyDescriptionNode, "0+";
        /// The node that updates it.
        processor: TopologyDescriptionNode, "0+";
    }
}

pair!(
    StreamsGroupTopologyDescriptionUpdate: StreamsGroupTopologyDescriptionUpdateRequest,
    StreamsGroupTopologyDescriptionUpdateResponse
);
