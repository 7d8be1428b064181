//! Tests for validating InitProducerId requests.

use super::*;

fn request(transactional_id: Option<&str>, producer_id: i64, producer_epoch: i16) -> InitProducerIdRequest {
    let transactional_id = transactional_id.map(str::to_owned);
    InitProducerIdRequest {
        transactional_id,
        producer_id,
        producer_epoch,
        ..InitProducerIdRequest::default()
    }
}

#[test]
fn request_without_transactional_id_needs_both_or_neither_of_id_and_epoch() {
    assert_eq!(check(&request(None, -1, -1)), Ok(()));
    assert_eq!(check(&request(None, 7, 3)), Ok(()), "an existing ID and epoch are ignored");
    assert_eq!(check(&request(None, 7, -1)), Err(ErrorCode::InvalidRequest));
    assert_eq!(check(&request(None, -1, 0)), Err(ErrorCode::InvalidRequest));
}

#[test]
fn transactional_id_is_rejected() {
    assert_eq!(check(&request(Some("t"), -1, -1)), Err(ErrorCode::UnsupportedVersion));
    assert_eq!(check(&request(Some(""), -1, -1)), Err(ErrorCode::InvalidRequest));
    assert_eq!(check(&request(Some("t"), 1, -1)), Err(ErrorCode::InvalidRequest), "Kafka checks this first");
    let response = error_response(ErrorCode::UnsupportedVersion);
    assert_eq!((response.producer_id, response.producer_epoch), (-1, -1));
}
