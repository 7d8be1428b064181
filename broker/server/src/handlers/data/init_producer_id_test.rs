//! Tests for validating InitProducerId requests.

use super::*;

fn request(transactional_id: Option<&str>, producer_id: i64, producer_epoch: i16) -> InitProducerIdRequest {
    let transactional_id = transactional_id.map(str::to_owned);
    InitProducerIdRequest {
        transactional_id,
        transaction_timeout_ms: 1000,
        producer_id,
        producer_epoch,
        ..InitProducerIdRequest::default()
    }
}

#[test]
fn request_needs_both_or_neither_of_id_and_epoch() {
    for id in [None, Some("t")] {
        assert_eq!(check(&request(id, -1, -1), 1000), Ok(None));
        assert_eq!(check(&request(id, 7, 3), 1000), Ok(Some(Producer { id: ProducerId(7), epoch: 3 })));
        assert_eq!(check(&request(id, 7, -1), 1000), Err(ErrorCode::InvalidRequest));
        assert_eq!(check(&request(id, -1, 0), 1000), Err(ErrorCode::InvalidRequest));
    }
}

#[test]
fn only_transactional_producer_needs_valid_id_and_timeout() {
    assert_eq!(check(&request(None, -1, -1), 999), Ok(None));
    assert_eq!(check(&request(Some("t"), -1, -1), 999), Err(ErrorCode::InvalidTransactionTimeout));
    assert_eq!(check(&request(Some(""), -1, -1), 999), Err(ErrorCode::InvalidRequest));
}

#[test]
fn old_versions_report_fencing_as_invalid_epoch() {
    let [old, new] = [3, 4].map(|version| response(Err(ErrorCode::ProducerFenced), version));
    assert_eq!(old.error_code, ErrorCode::InvalidProducerEpoch as i16);
    assert_eq!(
        (new.error_code, new.producer_id, new.producer_epoch),
        (ErrorCode::ProducerFenced as i16, -1, -1)
    );
}
