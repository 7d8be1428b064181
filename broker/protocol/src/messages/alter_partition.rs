//! AlterPartition (key 56), versions 2 to 3: a leader proposes an ISR change to the controller (KIP-497).
//!
//! Version 2 identifies topics by id (KIP-841), and 3 adds the broker epochs of the ISR members (KIP-903).

use super::pair;
use model::Uuid;

records::message! {
    /// The AlterPartition request.
    pub struct AlterPartitionRequest("2-3", flexible "0+") {
        /// Broker id.
        broker_id: i32, "0+";
        /// The broker epoch assigned at registration; -1 for none.
        broker_epoch: i64, "0+", default(-1);
        /// The topics.
        topics: Vec<RequestedTopicData>, "0+";
    }

    /// One topic.
    pub struct RequestedTopicData {
        /// Topic id.
        topic_id: Uuid, "2+", ignorable;
        /// The partitions of this topic.
        partitions: Vec<RequestedPartitionData>, "0+";
    }

    /// One partition.
    pub struct RequestedPartitionData {
        /// Partition index.
        partition_index: i32, "0+";
        /// The sender's leader epoch.
        leader_epoch: i32, "0+";
        /// The proposed ISR, before version 3.
        new_isr: Vec<i32>, "0-2";
        /// The proposed ISR, with broker epochs.
        new_isr_with_epochs: Vec<BrokerState>, "3+";
        /// 1 while the partition recovers from an unclean election.
        leader_recovery_state: i8, "1+";
        /// The partition epoch that the proposal is based on. It must still be current.
        partition_epoch: i32, "0+";
    }

    /// One member of the proposed ISR.
    pub struct BrokerState {
        /// Broker id.
        broker_id: i32, "3+";
        /// Broker epoch; -1 if unknown.
        broker_epoch: i64, "3+", default(-1);
    }

    /// The AlterPartition response.
    pub struct AlterPartitionResponse("2-3", flexible "0+") {
        /// Quota throttle time, in milliseconds.
        throttle_time_ms: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// The topics.
        topics: Vec<AnsweredTopicData>, "0+";
    }

    /// One topic.
    pub struct AnsweredTopicData {
        /// Topic id.
        topic_id: Uuid, "2+", ignorable;
        /// The partitions of this topic.
        partitions: Vec<AnsweredPartitionData>, "0+";
    }

    /// One partition.
    pub struct AnsweredPartitionData {
        /// Partition index.
        partition_index: i32, "0+";
        /// Error code; 0 on success.
        error_code: i16, "0+";
        /// Leader id; -1 for none.
        leader_id: i32, "0+";
        /// Leader epoch.
        leader_epoch: i32, "0+";
        /// The ISR after the request.
        isr: Vec<i32>, "0+";
        /// 1 while the partition recovers from an unclean election.
        leader_recovery_state: i8, "1+", ignorable;
        /// The epoch of the partition.
        partition_epoch: i32, "0+";
    }
}

pair!(AlterPartition: AlterPartitionRequest, AlterPartitionResponse);
