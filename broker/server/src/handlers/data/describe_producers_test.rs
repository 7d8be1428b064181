//! Tests for converting producer state and errors into responses.

use super::*;
use model::{Offset, ProducerId, Timestamp};

fn response_for(result: Result<Vec<ActiveProducer>, ErrorCode>) -> PartitionResponse {
    let before = ErrorCode::KafkaStorageError as i16;
    let mut response =
        PartitionResponse { partition_index: 3, error_code: before, ..PartitionResponse::default() };
    set_result(&mut response, result);
    response
}

#[test]
fn response_contains_producer_state() {
    let idempotent = ActiveProducer {
        id: ProducerId(7),
        epoch: 2,
        last_sequence: 41,
        timestamp: Timestamp(1000),
        coordinator_epoch: -1,
        transaction: None,
    };
    let (id, transaction) = (ProducerId(8), Some(Offset(90)));
    let transactional = ActiveProducer { id, coordinator_epoch: 5, transaction, ..idempotent };
    let response = response_for(Ok(vec![idempotent, transactional]));
    assert_eq!((response.partition_index, response.error_code, response.error_message), (3, 0, None));
    let state = ProducerState {
        producer_id: 7,
        producer_epoch: 2,
        last_sequence: 41,
        last_timestamp: 1000,
        coordinator_epoch: -1,
        current_txn_start_offset: -1,
    };
    let other =
        ProducerState { producer_id: 8, coordinator_epoch: 5, current_txn_start_offset: 90, ..state.clone() };
    assert_eq!(response.active_producers, [state, other]);
}

#[test]
fn error_has_a_message_only_for_too_many_producers() {
    let elsewhere = response_for(Err(ErrorCode::NotLeaderOrFollower));
    assert_eq!((elsewhere.error_code, elsewhere.error_message), (6, None));
    let too_many = response_for(Err(ErrorCode::InvalidRequest));
    assert_eq!((too_many.error_code, too_many.error_message.as_deref()), (42, Some(TOO_MANY_PRODUCERS)));
    assert!(too_many.active_producers.is_empty());
}
