//! ReadShareGroupStateSummary (key 87), versions 0 to 1: returns the start offsets of share-partitions
//! (KIP-932).

use super::pair;
use model::Uuid;

records::message! {
    /// The ReadShareGroupStateSummary request.
    pub struct ReadShareGroupStateSummaryRequest("0-1", flexible "0+") {
        /// Group id.
        group_id: String, "0+";
        /// The topics.
        topics: Vec<ReadStateSummaryData>, "0+";
    }

    /// One topic.
    pub struct ReadStateSummaryData {
        /// Topic id.
        topic_id: Uuid, "0+";
        /// The partitions.
        partitions: Vec<PartitionData>, "0+";
    }

    /// One partition.
    pub struct PartitionData {
        /// Partition index.
        partition: i32, "0+";
        /// The partition's leader epoch.
        leader_epoch: i32, "0+";
    }

    /// The ReadShareGroupStateSummary response.
    pub struct ReadShareGroupStateSummaryResponse("0-1", flexible "0+") {
        /// The results by topic.
        results: Vec<ReadStateSummaryResult>, "0+";
    }

    /// One topic.
    pub struct ReadStateSummaryResult {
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
        /// The state epoch, which changes when the state is initialized.
        state_epoch: i32, "0+";
        /// The partition's leader epoch.
        leader_epoch: i32, "0+";
        /// The share-partition start offset, or -1 if it is not set.
        start_offset: i64, "0+";
        /// Acknowledged and archived records from the start offset on, or -1 if unknown.
        delivery_complete_count: i32, "1+", default(-1), ignorable;
    }
}

pair!(ReadShareGroupStateSummary: ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse);
