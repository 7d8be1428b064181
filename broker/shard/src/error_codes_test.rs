//! Tests for the error codes of rejected batches, which determine whether producers retry.

use super::*;

#[test]
fn corrupt_batch_is_retriable_and_malformed_batch_is_not() {
    let code = |why| produce(why).code;
    for magic in [0, 1] {
        assert_eq!(code(ProduceValidationError::Magic(magic)), ErrorCode::InvalidRecord);
    }
    for magic in [-1, 3, i8::MAX] {
        assert_eq!(code(ProduceValidationError::Magic(magic)), ErrorCode::CorruptMessage);
    }
    let malformed = [
        BatchError::Truncated { needed: 61, have: 20 },
        BatchError::NegativeLastOffsetDelta(-1),
        BatchError::Record { index: 0, problem: RecordProblem::Length },
        BatchError::BytesAfterRecords { extra: 1 },
    ];
    for error in malformed {
        assert_eq!(code(ProduceValidationError::Corrupt(error)), ErrorCode::InvalidRecord, "{error}");
    }
    let corrupt = [
        BatchError::CrcMismatch { stored: 1, computed: 2 },
        BatchError::LengthTooSmall(13),
        BatchError::TrailingBytes { extra: 3 },
    ];
    for error in corrupt {
        assert_eq!(code(ProduceValidationError::Corrupt(error)), ErrorCode::CorruptMessage, "{error}");
    }
}

#[test]
fn negative_or_log_append_timestamp_is_invalid_timestamp() {
    let negative = ProduceValidationError::Timestamp { timestamp: -2, index: None };
    for why in [negative, ProduceValidationError::LogAppendTime] {
        assert_eq!(produce(why).code, ErrorCode::InvalidTimestamp);
    }
}

#[test]
fn rejection_keeps_its_reason_and_its_records() {
    let faults = vec![ProduceValidationError::NoKey { index: 1 }];
    let why = ProduceValidationError::Timestamp { timestamp: -2, index: Some(3) };
    let error = rejected(Rejection { why, faults: faults.clone() });
    assert_eq!((error.code, error.reason, error.faults), (ErrorCode::InvalidTimestamp, Some(why), faults));
}

#[test]
fn record_index_is_reported_only_for_single_record_errors() {
    assert_eq!(record(ProduceValidationError::NoKey { index: 7 }), Some(7));
    assert_eq!(record(ProduceValidationError::Timestamp { timestamp: -2, index: Some(7) }), Some(7));
    assert_eq!(record(ProduceValidationError::Timestamp { timestamp: -2, index: None }), None);
    let offset = BatchError::Record { index: 2, problem: RecordProblem::Offset };
    assert_eq!(record(ProduceValidationError::Corrupt(offset)), Some(2));
    let length = BatchError::Record { index: 2, problem: RecordProblem::Length };
    assert_eq!(record(ProduceValidationError::Corrupt(length)), None);
    assert_eq!(record(ProduceValidationError::NoBatch), None);
}
