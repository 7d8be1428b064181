//! Tests of the batch layout against bytes derived from the format's specification, and of each produce
//! validation error.

use super::*;
use bytes::{Bytes, BytesMut};
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};

fn one_record() -> Bytes {
    let mut builder = BatchBuilder::new(Offset(7), LeaderEpoch(3));
    builder.push_with_headers(Timestamp(1000), Some(b"k"), Some(b"vv"), &[("h", None)]);
    builder.build()
}

#[test]
fn a_batch_has_kafkas_layout() {
    let batch = one_record();
    let mut expected = Vec::new();
    expected.extend_from_slice(&7i64.to_be_bytes());
    expected.extend_from_slice(&(49i32 + 13).to_be_bytes());
    expected.extend_from_slice(&3i32.to_be_bytes());
    expected.push(2);
    let crc_at = expected.len();
    expected.extend_from_slice(&[0; 4]);
    expected.extend_from_slice(&0i16.to_be_bytes());
    expected.extend_from_slice(&0i32.to_be_bytes());
    expected.extend_from_slice(&1000i64.to_be_bytes());
    expected.extend_from_slice(&1000i64.to_be_bytes());
    expected.extend_from_slice(&(-1i64).to_be_bytes());
    expected.extend_from_slice(&(-1i16).to_be_bytes());
    expected.extend_from_slice(&(-1i32).to_be_bytes());
    expected.extend_from_slice(&1i32.to_be_bytes());
    // length 12, attributes, timestamp delta, offset delta, key, value, one header with a null value.
    expected.extend_from_slice(&[24, 0, 0, 0, 2, b'k', 4, b'v', b'v', 2, 2, b'h', 1]);
    let crc = crc32c(&expected[21..]);
    expected[crc_at..crc_at + 4].copy_from_slice(&crc.to_be_bytes());
    assert_eq!(batch, expected);
}

#[test]
fn crc_is_castagnoli() {
    assert_eq!(crc32c(b"123456789"), 0xe306_9283);
    assert_eq!(crc32c_append(crc32c(b"1234"), b"56789"), 0xe306_9283);
}

#[test]
fn assigning_offset_keeps_crc_valid() {
    let batch = one_record();
    let mut header = BatchHeader::parse(&batch).unwrap();
    header.assign_offset(Offset(1 << 40), LeaderEpoch(9));
    let (head, body) = header.pieces(&batch);
    let placed = [head, body].concat();
    assert_eq!(check_crc(&placed), Ok(()));
    let record = records(&Bytes::from(placed)).next().unwrap().unwrap();
    assert_eq!(record.offset, Offset(1 << 40));
}

#[test]
fn log_append_time_updates_crc() {
    let batch = one_record();
    let mut header = BatchHeader::parse(&batch).unwrap();
    header.stamp_log_append_time(Timestamp(5000), &batch[HEADER_LEN..]);
    let stamped = Bytes::from([&header.to_bytes()[..], &batch[HEADER_LEN..]].concat());
    assert_eq!(check_crc(&stamped), Ok(()));
    assert_eq!(header.timestamp_type(), TimestampType::LogAppendTime);
    assert_eq!(records(&stamped).next().unwrap().unwrap().timestamp, Timestamp(5000));
}

#[test]
fn split_yields_whole_batches_then_one_error() {
    let batch = one_record();
    let mut bytes = BytesMut::from(&batch[..]);
    bytes.extend_from_slice(&batch);
    bytes.extend_from_slice(&batch[..30]);
    let items: Vec<_> = split(bytes.freeze()).collect();
    let needed = batch.len();
    assert_eq!(items, [Ok(batch.clone()), Ok(batch), Err(BatchError::Truncated { needed, have: 30 })]);
}

#[test]
fn old_magic_is_reported_before_length_is_checked() {
    let mut bytes = vec![0u8; 26];
    bytes[11] = 14;
    bytes[16] = 1;
    assert_eq!(frame(&bytes), Err(BatchError::UnsupportedMagic(1)));
    assert_eq!(BatchHeader::parse(&bytes), Err(BatchError::UnsupportedMagic(1)));
}

#[test]
fn sequence_numbers_wrap_to_zero() {
    let mut header = BatchHeader::parse(&one_record()).unwrap();
    assert_eq!(header.last_sequence(), -1);
    header.base_sequence = i32::MAX - 1;
    header.last_offset_delta = 1;
    assert_eq!(header.last_sequence(), i32::MAX);
    header.last_offset_delta = 3;
    assert_eq!(header.last_sequence(), 1);
}

#[test]
fn batch_emptied_by_compaction_has_no_records() {
    let mut header = BatchHeader::parse(&one_record()).unwrap();
    header.length = 49;
    header.record_count = 0;
    header.attributes = header.attributes.with_compression(Compression::Zstd);
    header.crc = header.computed_crc(&[]);
    let batch = Bytes::copy_from_slice(&header.to_bytes());
    assert_eq!(check_crc(&batch), Ok(()));
    assert_eq!(records(&batch).count(), 0);
}

fn rules() -> ProduceRules {
    ProduceRules {
        now: Timestamp(10_000),
        batch_bytes_max: 1 << 20,
        timestamp_type: TimestampType::CreateTime,
        before_max_ms: i64::MAX,
        after_max_ms: 3_600_000,
        zstd: true,
        keys: false,
    }
}

fn produced(count: usize) -> Bytes {
    let mut builder = BatchBuilder::produced();
    for index in 0..count {
        builder.push(Timestamp(1000 + index as i64), None, Some(b"value"));
    }
    builder.build()
}

/// A produced batch of two records with a modified header and a recomputed CRC.
fn changed(change: impl FnOnce(&mut BatchHeader)) -> Bytes {
    let batch = produced(2);
    let mut header = BatchHeader::parse(&batch).unwrap();
    change(&mut header);
    header.crc = header.computed_crc(&batch[HEADER_LEN..]);
    Bytes::from([&header.to_bytes()[..], &batch[HEADER_LEN..]].concat())
}

#[test]
fn valid_produced_batch_is_accepted_unchanged() {
    let batch = produced(3);
    let accepted = check_produced(&batch, &rules()).unwrap();
    assert_eq!(accepted.header, BatchHeader::parse(&batch).unwrap());
    assert_eq!(accepted.batch, batch);
}

#[test]
fn a_wrong_max_timestamp_is_corrected() {
    for wrong in [-1, 0, 900_000, 9_000_000] {
        let accepted = check_produced(&changed(|h| h.max_timestamp = Timestamp(wrong)), &rules()).unwrap();
        assert_eq!(accepted.header.max_timestamp, Timestamp(1001));
        let (head, body) = accepted.header.pieces(&accepted.batch);
        assert_eq!(check_crc(&[head, body].concat()), Ok(()));
    }
}

#[test]
fn each_invalid_header_has_its_own_error() {
    let error_of = |bytes: Bytes| check_produced(&bytes, &rules()).unwrap_err();
    assert_eq!(error_of(Bytes::new()), ProduceValidationError::NoBatch);
    let two = Bytes::from([produced(1), produced(1)].concat());
    assert_eq!(error_of(two), ProduceValidationError::MoreThanOneBatch);
    let trailing = Bytes::from([&produced(1)[..], &[0; 12]].concat());
    assert_eq!(error_of(trailing), ProduceValidationError::Corrupt(BatchError::TrailingBytes { extra: 12 }));
    let padded = Bytes::from([&produced(1)[..], &[0; 11]].concat());
    assert_eq!(check_produced(&padded, &rules()).unwrap().batch, produced(1));

    let mismatch = ProduceValidationError::CountMismatch { count: 2, last_offset_delta: 7 };
    assert_eq!(error_of(changed(|h| h.last_offset_delta = 7)), mismatch);
    let mismatch = ProduceValidationError::CountMismatch { count: 3, last_offset_delta: 1 };
    assert_eq!(error_of(changed(|h| h.record_count = 3)), mismatch);
    assert_eq!(error_of(changed(|h| h.record_count = 0)), ProduceValidationError::NoRecords);
    let claim = changed(|h| (h.record_count, h.last_offset_delta) = (i32::MAX, i32::MAX - 1));
    assert_eq!(error_of(claim), ProduceValidationError::TooManyRecords { count: i32::MAX });
    assert_eq!(error_of(changed(|h| h.base_offset = Offset(4))), ProduceValidationError::BaseOffset(4));

    let control = changed(|h| h.attributes = h.attributes.with_control(true));
    assert_eq!(error_of(control), ProduceValidationError::ControlBatch);
    let transaction = changed(|h| h.attributes = h.attributes.with_transactional(true));
    assert_eq!(error_of(transaction), ProduceValidationError::TransactionWithoutProducer);
    let unsigned = changed(|h| h.producer_id = ProducerId(5));
    assert_eq!(error_of(unsigned), ProduceValidationError::Sequence { epoch: -1, base_sequence: -1 });
}

#[test]
fn timestamp_error_reports_record_index() {
    let batch = |compression: Compression, timestamps: [i64; 2]| {
        let mut builder = BatchBuilder::produced().compression(compression);
        timestamps.into_iter().for_each(|at| builder.push(Timestamp(at), None, Some(b"value")));
        builder.build()
    };
    let timestamp_error = |timestamp, index| Err(ProduceValidationError::Timestamp { timestamp, index });
    let future = batch(Compression::None, [1000, 3_610_001]);
    assert_eq!(check_produced(&future, &rules()), timestamp_error(3_610_001, Some(1)));
    let hidden = batch(Compression::Lz4, [1000, 3_610_001]);
    assert_eq!(check_produced(&hidden, &rules()), timestamp_error(3_610_001, Some(1)));
    let negative = changed(|h| h.base_timestamp = Timestamp(-2));
    let old = ProduceRules { before_max_ms: 10, ..rules() };
    assert_eq!(check_produced(&negative, &old), timestamp_error(-2, Some(0)));
    assert_eq!(check_produced(&produced(1), &old), timestamp_error(1000, Some(0)));
    let broker_clock = ProduceRules { timestamp_type: TimestampType::LogAppendTime, ..rules() };
    for batch in [future, hidden, negative] {
        assert!(check_produced(&batch, &broker_clock).is_ok());
    }
}

#[test]
fn faults_lists_invalid_records_up_to_limit() {
    let batch = |compression: Compression| {
        let mut builder = BatchBuilder::produced().compression(compression);
        for index in 0..6 {
            let at = if index == 3 { 9_000_000 } else { 1000 };
            let key = (index % 2 == 1).then_some(&b"key"[..]);
            builder.push(Timestamp(at), key, Some(b"value"));
        }
        builder.build()
    };
    let plain = batch(Compression::None);
    let keys = ProduceRules { keys: true, ..rules() };
    let no_key = |index| ProduceValidationError::NoKey { index };
    let future = ProduceValidationError::Timestamp { timestamp: 9_000_000, index: Some(3) };
    let all = [no_key(0), no_key(2), future, no_key(4)];
    let faults = |batch: &Bytes, rules: &ProduceRules, max| validate(batch, rules, max).unwrap_err().faults;
    assert_eq!(faults(&plain, &keys, 10), all);
    assert_eq!(faults(&plain, &keys, 2), all[..2]);
    assert_eq!(faults(&plain, &rules(), 10), [future]);
    assert_eq!(faults(&batch(Compression::Lz4), &keys, 10), all);
    assert!(faults(&Bytes::new(), &keys, 10).is_empty());
}

#[test]
fn validation_applies_request_version_and_topic_config() {
    let batch = produced(2);
    let small = ProduceRules { batch_bytes_max: batch.len() - 1, ..rules() };
    let too_large = ProduceValidationError::TooLarge { bytes: batch.len(), max: batch.len() - 1 };
    assert_eq!(check_produced(&batch, &small), Err(too_large));
    let keys = ProduceRules { keys: true, ..rules() };
    assert_eq!(check_produced(&batch, &keys), Err(ProduceValidationError::NoKey { index: 0 }));

    let mut builder = BatchBuilder::produced().compression(Compression::Zstd);
    builder.push(Timestamp(1), None, None);
    let zstd = builder.build();
    assert!(check_produced(&zstd, &rules()).is_ok());
    let early = ProduceRules { zstd: false, ..rules() };
    assert_eq!(check_produced(&zstd, &early), Err(ProduceValidationError::ZstdTooEarly));
}

#[test]
fn malformed_uncompressed_record_is_rejected() {
    let batch = produced(2);
    let header = BatchHeader::parse(&batch).unwrap();
    let corrupt = |at: usize, byte: u8| {
        let mut body = batch[HEADER_LEN..].to_vec();
        body[at] = byte;
        let mut header = header;
        header.crc = header.computed_crc(&body);
        let bytes = Bytes::from([&header.to_bytes()[..], &body].concat());
        match check_produced(&bytes, &rules()) {
            Err(ProduceValidationError::Corrupt(BatchError::Record { index, problem })) => (index, problem),
            other => panic!("{other:?}"),
        }
    };
    // Byte 0 is the first record's length (11), byte 3 its offset delta, 10 its header count; 12 begins the
    // second.
    assert_eq!(batch[HEADER_LEN], 22);
    assert_eq!(corrupt(0, 0x7f), (0, RecordProblem::Length));
    assert_eq!(corrupt(0, 0x7e), (0, RecordProblem::Length));
    assert_eq!(corrupt(11, 2), (0, RecordProblem::Headers));
    assert_eq!(corrupt(12, 20), (1, RecordProblem::Length));
}
