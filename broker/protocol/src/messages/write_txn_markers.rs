//! WriteTxnMarkers (key 27), versions 1 to 2: a transaction coordinator has commit or abort markers written
//! to partitions (KIP-98).
//!
//! Only brokers send it. All versions are flexible. Version 2 adds the transaction version, which selects the
//! epoch validation rules (KIP-1228).

use super::pair;

records::message! {
    /// The WriteTxnMarkers request.
    pub struct WriteTxnMarkersRequest("1-2", flexible "1+") {
        /// One marker per transaction.
        markers: Vec<WritableTxnMarker>, "0+";
    }

    /// The commit or abort marker of one transaction.
    pub struct WritableTxnMarker {
        /// Producer id.
        producer_id: i64, "0+";
        /// Producer epoch.
        producer_epoch: i16, "0+";
        /// True for a commit, false for an abort.
        transaction_result: bool, "0+";
        /// The topics in the transaction.
        topics: Vec<WritableTxnMarkerTopic>, "0+";
        /// The coordinator epoch. A partition rejects an epoch older than the latest that it has seen.
        coordinator_epoch: i32, "0+";
        /// The `transaction.version` of the transaction. From 2 on, the marker's producer epoch is higher
        /// than that of the records.
        transaction_version: i8, "2+", ignorable;
    }

    /// One topic of a marker.
    pub struct WritableTxnMarkerTopic {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partition_indexes: Vec<i32>, "0+";
    }

    /// The WriteTxnMarkers response.
    pub struct WriteTxnMarkersResponse("1-2", flexible "1+") {
        /// The markers.
        markers: Vec<WritableTxnMarkerResult>, "0+";
    }

    /// The result for one marker.
    pub struct WritableTxnMarkerResult {
        /// Producer id.
        producer_id: i64, "0+";
        /// The topics.
        topics: Vec<WritableTxnMarkerTopicResult>, "0+";
    }

    /// One topic in the response.
    pub struct WritableTxnMarkerTopicResult {
        /// Topic name.
        name: String, "0+";
        /// The partitions of this topic.
        partitions: Vec<WritableTxnMarkerPartitionResult>, "0+";
    }

    /// One partition in the response.
    pub struct WritableTxnMarkerPartitionResult {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
    }
}

pair!(WriteTxnMarkers: WriteTxnMarkersRequest, WriteTxnMarkersResponse);
