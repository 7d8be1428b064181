//! ReadShareGroupState (key 84), version 0: returns the state of share-partitions to their leader, and fences
//! earlier leaders (KIP-932).

use super::pair;
use model::Uuid;

records::message! {
    /// The ReadShareGroupState request.
    pub struct ReadShareGroupStateRequest("0", flexible "0+") {
        /// Group id.
        group_id: String, "0+";
        /// The topics.
        topics: Vec<ReadStateData>, "0+";
    }

    /// One topic.
    pub struct ReadStateData {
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

    /// The ReadShareGroupState response.
    pub struct ReadShareGroupStateResponse("0", flexible "0+") {
        /// The results by topic.
        results: Vec<ReadStateResult>, "0+";
    }

    /// One topic.
    pub struct ReadStateResult {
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
        /// The share-partition start offset, or -1 if it is not set.
        start_offset: i64, "0+";
        /// The states of records from the start offset on.
        state_batches: Vec<StateBatch>, "0+";
    }

    /// Consecutive offsets with one state and delivery count.
    pub struct StateBatch {
        /// The first offset.
        first_offset: i64, "0+";
        /// The last offset, inclusive.
        last_offset: i64, "0+";
        /// 0 for available, 2 for acknowledged, 4 for archived.
        delivery_state: i8, "0+";
        /// The number of deliveries so far.
        delivery_count: i16, "0+";
    }
}

pair!(ReadShareGroupState: ReadShareGroupStateRequest, ReadShareGroupStateResponse);
