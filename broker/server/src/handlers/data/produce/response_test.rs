//! Tests the messages for a rejected batch.

use super::*;

#[test]
fn invalid_timestamp_has_the_message_of_kafka_and_is_named_for_its_record() {
    let why = ProduceValidationError::Timestamp { timestamp: 5, index: Some(2) };
    assert_eq!(batch_message(why), "One or more records have been rejected due to invalid timestamp");
    let record = record_error(why).unwrap();
    assert_eq!(record.batch_index_error_message.as_deref(), Some("timestamp 5 is out of range"));
}
