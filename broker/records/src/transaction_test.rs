//! Compares the records with those of Apache Kafka 4.4's `TransactionLog`.

use super::*;

const KEY: &str = "000000027478";
const EMPTY_V0: &str = "0000000000000000000700000000ea6000ffffffff00000000000007d0ffffffffffffffff";
const PREPARE_V1: &str = "000100000000000000077fff0000ea600202027402000000030000000000000007d000000000000003e8\
                          03000800000000000000060108000000000000000802020002";

fn bytes(hex: &str) -> Bytes {
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

fn record(value: TransactionValue) -> TransactionRecord {
    TransactionRecord { transactional_id: "tx".to_owned(), value: Some(value) }
}

fn prepared() -> TransactionValue {
    TransactionValue {
        producer_id: ProducerId(7),
        producer_epoch: i16::MAX,
        previous_producer_id: Some(ProducerId(6)),
        next_producer_id: Some(ProducerId(8)),
        last_producer_epoch: None,
        timeout_ms: 60_000,
        state: TransactionState::PrepareCommit,
        partitions: [("t".to_owned(), [3].into())].into(),
        started: Timestamp(1000),
        updated: Timestamp(2000),
        client_version: 2,
    }
}

fn assert_encoding(record: &TransactionRecord, level: i16, value: Option<&str>) {
    assert_eq!(record.encode(level), Ok((bytes(KEY), value.map(bytes))));
    assert_eq!(TransactionRecord::decode(bytes(KEY), value.map(bytes)).as_ref(), Ok(record));
}

#[test]
fn both_versions_and_tombstones_match_kafka() {
    assert_encoding(&record(prepared()), 1, Some(PREPARE_V1));
    assert_encoding(&TransactionRecord { value: None, ..record(prepared()) }, 2, None);
    let empty = TransactionValue {
        producer_epoch: 0,
        previous_producer_id: None,
        next_producer_id: None,
        state: TransactionState::Empty,
        partitions: [].into(),
        started: Timestamp::NONE,
        client_version: 0,
        ..prepared()
    };
    assert_encoding(&record(empty.clone()), 0, Some(EMPTY_V0));
    let tagged = TransactionValue { last_producer_epoch: Some(1), ..empty };
    assert_eq!(record(tagged).encode(0).unwrap().1, Some(bytes(EMPTY_V0)), "version 0 has no tagged fields");
}

#[test]
fn transaction_that_ended_with_an_epoch_bump_keeps_its_tagged_fields_at_level_0() {
    assert_encoding(&record(prepared()), 0, Some(PREPARE_V1));
}

#[test]
fn last_epoch_is_one_more_tagged_field() {
    let value = PREPARE_V1.replace("03e803", "03e804") + "64027ffe";
    assert_encoding(
        &record(TransactionValue { last_producer_epoch: Some(32766), ..prepared() }),
        2,
        Some(&value),
    );
}

#[test]
fn unknown_types_versions_and_states_are_errors() {
    let decode = |key: &str, value: &str| TransactionRecord::decode(bytes(key), Some(bytes(value)));
    assert_eq!(decode("0001", EMPTY_V0), Err(TransactionRecordError::Type(1)));
    assert_eq!(decode(KEY, &EMPTY_V0.replace("ea6000", "ea6008")), Err(TransactionRecordError::State(8)));
    for value in ["", &PREPARE_V1.replacen("0001", "0002", 1), &PREPARE_V1[..40]] {
        assert!(matches!(decode(KEY, value), Err(TransactionRecordError::Body(_))), "{value}");
    }
}
