//! Tests for the messages between a partition leader and a transaction coordinator.

use super::*;
use protocol::messages::add_partitions_to_txn::AddPartitionsToTxnPartitionResult;

fn request() -> AddPartitions {
    let partitions =
        [("b", 1), ("a", 0), ("b", 0)].map(|(topic, index)| (topic.to_owned(), PartitionIndex(index)));
    AddPartitions {
        transactional_id: "t".to_owned(),
        producer_id: ProducerId(1),
        producer_epoch: 0,
        mode: AddPartitionsMode::Verify,
        partitions: partitions.to_vec(),
    }
}

#[test]
fn message_names_each_topic_once() {
    let message = to_message(&request());
    let topics: Vec<_> = message.topics.iter().map(|topic| (&*topic.name, topic.partitions.len())).collect();
    assert_eq!((topics, message.verify_only), (vec![("a", 1), ("b", 2)], true));
}

#[test]
fn codes_follow_request_order_and_missing_result_is_no_success() {
    let results = [(0, ErrorCode::None), (1, ErrorCode::ProducerFenced)].map(|(partition_index, code)| {
        AddPartitionsToTxnPartitionResult { partition_index, partition_error_code: code as i16 }
    });
    let topic =
        AddPartitionsToTxnTopicResult { name: "b".to_owned(), results_by_partition: results.to_vec() };
    let expected = [ErrorCode::InvalidProducerEpoch, ErrorCode::NetworkException, ErrorCode::None];
    assert_eq!(error_codes(&request(), &[topic]), expected);
}
