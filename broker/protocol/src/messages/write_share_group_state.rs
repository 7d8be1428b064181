//! WriteShareGroupState (key 85), versions 0 to 1: stores changes to the state of share-partitions (KIP-932).

use super::pair;
use model::Uuid;

records::message! {
    /// The WriteShareGroupState request.
    pub struct WriteShareGroupStateRequest("0-1", flexible "0+") {
        /// Group id.
        group_id: String, "0+";
        /// The topics.
        topics: Vec<WriteStateData>, "0+";
    }

    /// One topic.
    pub struct WriteStateData {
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
        /// The partition's leader epoch.
        leader_epoch: i32, "0+";
        /// The share-partition start offset, or -1 if it is not set.
        start_offset: i64, "0+";
        /// Acknowledged and archived records from the start offset on, or -1 if unknown.
        delivery_complete_count: i32, "1+", default(-1), ignorable;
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

    /// The WriteShareGroupState response.
    pub struct WriteShareGroupStateResponse("0-1", flexible "0+") {
        /// The results by topic.
        results: Vec<WriteStateResult>, "0+";
    }

    /// One topic.
    pub struct WriteStateResult {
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

pair!(WriteShareGroupState: WriteShareGroupStateRequest, WriteShareGroupStateResponse);
