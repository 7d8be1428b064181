//! DeleteRecords (key 21), versions 0 to 2: advances the log start offset of partitions (KIP-107).
//!
//! Version 2 is the first flexible one.

use super::pair;

records::message! {
    /// The DeleteRecords request.
    pub struct DeleteRecordsRequest("0-2", flexible "2+") {
        /// The topics.
        topics: Vec<DeleteRecordsTopic>, "0+";
        /// Time to wait for all replicas to advance their log start offset, in milliseconds.
        timeout_ms: i32, "0+";
    }

    /// One topic in the request.
    pub struct DeleteRecordsTopic {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<DeleteRecordsPartition>, "0+";
    }

    /// One partition in the request.
    pub struct DeleteRecordsPartition {
        /// Partition index.
        partition_index: i32, "0+";
        /// The first offset to keep; -1 for the high watermark, which deletes all readable records.
        offset: i64, "0+";
    }

    /// The DeleteRecords response.
    pub struct DeleteRecordsResponse("0-2", flexible "2+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// The topics.
        topics: Vec<DeleteRecordsTopicResult>, "0+";
    }

    /// One topic in the response.
    pub struct DeleteRecordsTopicResult {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<DeleteRecordsPartitionResult>, "0+";
    }

    /// One partition in the response.
    pub struct DeleteRecordsPartitionResult {
        /// Partition index.
        partition_index: i32, "0+";
        /// The lowest log start offset among the live replicas; -1 on error.
        low_watermark: i64, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
    }
}

pair!(DeleteRecords: DeleteRecordsRequest, DeleteRecordsResponse);
