//! DeleteShareGroupState (key 86), version 0: deletes the state of share-partitions (KIP-932).

use super::pair;
use model::Uuid;

records::message! {
    /// The DeleteShareGroupState request.
    pub struct DeleteShareGroupStateRequest("0", flexible "0+") {
        /// Group id.
        group_id: String, "0+";
        /// The topics.
        topics: Vec<DeleteStateData>, "0+";
    }

    /// One topic.
    pub struct DeleteStateData {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions.
        partitions: Vec<PartitionData>, "0+";
    }

    /// One partition.
    pub struct PartitionData {
        /// Partition index.
        partition: i32, "0+";
    }

    /// The DeleteShareGroupState response.
    pub struct DeleteShareGroupStateResponse("0", flexible "0+") {
        /// The results by topic.
        results: Vec<DeleteStateResult>, "0+";
    }

    /// One topic.
    pub struct DeleteStateResult {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions.
        partitions: Vec<PartitionResult>, "0+";
    }

    /// One partition.
    pub struct PartitionResult {
        /// Partition index.
        partition: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Human-readable error details, or null.
        error_message: Option<String>, "0+", nullable("0+"), default_null, abridged;
    }
}

pair!(DeleteShareGroupState: DeleteShareGroupStateRequest, DeleteShareGroupStateResponse);
