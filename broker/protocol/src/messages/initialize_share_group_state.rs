//! InitializeShareGroupState (key 83), version 0: creates or resets the state of share-partitions (KIP-932).

use super::pair;
use model::Uuid;

records::message! {
    /// The InitializeShareGroupState request.
    pub struct InitializeShareGroupStateRequest("0", flexible "0+") {
        /// Group id.
        group_id: String, "0+";
        /// The topics.
        topics: Vec<InitializeStateData>, "0+";
    }

    /// One topic.
    pub struct InitializeStateData {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions.
        partitions: Vec<PartitionData>, "0+";
    }

    /// One partition.
    pub struct PartitionData {
        /// Partition index.
        partition: i32, "0+";
        /// The state epoch, which changes when the state is initialized.
        state_epoch: i32, "0+";
        /// The share-partition start offset, or -1 if it is not set.
        start_offset: i64, "0+";
    }

    /// The InitializeShareGroupState response.
    pub struct InitializeShareGroupStateResponse("0", flexible "0+") {
        /// The results by topic.
        results: Vec<InitializeStateResult>, "0+";
    }

    /// One topic.
    pub struct InitializeStateResult {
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

pair!(InitializeShareGroupState: InitializeShareGroupStateRequest, InitializeShareGroupStateResponse);
