//! Batches with a correct CRC and unusual contents: which are stored as sent, corrected, rewritten or
//! rejected.

use super::*;
use crate::batch::{BatchBuilder, LENGTH_PREFIX_LEN, Record, check_crc, records};
use crate::compression::compress;
use crate::varint;
use lz4_flex::frame::{BlockMode, BlockSize, FrameEncoder, FrameInfo};
use std::io::Write;

pub(super) const NOW: i64 = 1_700_000_000_000;
pub(super) const ALL: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

pub(super) const RULES: ProduceRules = ProduceRules {
    now: Timestamp(NOW),
    batch_bytes_max: 64 << 20,
    timestamp_type: TimestampType::CreateTime,
    before_max_ms: i64::MAX,
    after_max_ms: 3_600_000,
    zstd: true,
    keys: false,
};

/// Encodes a record without headers. Its timestamp counts from [`NOW`].
pub(super) fn record(offset_delta: i32, timestamp_delta: i64, key: Option<&[u8]>, value: &[u8]) -> Vec<u8> {
    let mut body = vec![0];
    varint::write_i64(&mut body, timestamp_delta);
    varint::write_i32(&mut body, offset_delta);
    for field in [key, Some(value)] {
        varint::write_i32(&mut body, field.map_or(-1, |bytes| bytes.len() as i32));
        body.extend_from_slice(field.unwrap_or_default());
    }
    body.push(0);
    let mut record = Vec::new();
    varint::write_i32(&mut record, body.len() as i32);
    [record, body].concat()
}

/// Wraps `payload` in a header that declares `count` records and [`NOW`] as the max timestamp.
pub(super) fn batch(codec: Compression, count: usize, payload: &[u8]) -> Bytes {
    edited(codec, count, payload, |_| {})
}

fn edited(codec: Compression, count: usize, payload: &[u8], edit: impl Fn(&mut BatchHeader)) -> Bytes {
    let mut builder = BatchBuilder::produced().compression(codec);
    builder.push(Timestamp(NOW), None, None);
    let mut header = BatchHeader::parse(&builder.build()).unwrap();
    header.length = (HEADER_LEN - LENGTH_PREFIX_LEN + payload.len()) as i32;
    (header.record_count, header.last_offset_delta) = (count as i32, count as i32 - 1);
    edit(&mut header);
    header.crc = header.computed_crc(payload);
    [&header.to_bytes()[..], payload].concat().into()
}

/// The bytes that the leader stores.
pub(super) fn stored(produced: &Produced) -> Bytes {
    let stored: Bytes = [&produced.header.to_bytes()[..], &produced.batch[HEADER_LEN..]].concat().into();
    assert_eq!(check_crc(&stored), Ok(()));
    stored
}

pub(super) fn read(batch: &Bytes) -> Vec<Record> {
    records(batch).collect::<Result<_, _>>().unwrap()
}

fn three(deltas: [i32; 3]) -> Vec<u8> {
    deltas.map(|delta| record(delta, 0, Some(b"k"), &[b'v'; 100])).concat()
}

fn lz4(info: FrameInfo, input: &[u8]) -> Vec<u8> {
    let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
    encoder.write_all(input).unwrap();
    encoder.finish().unwrap()
}

fn zstd_at(level: i32, input: &[u8]) -> Vec<u8> {
    zstd::stream::encode_all(input, level).unwrap()
}

/// A frame with one raw block that declares a window of `2^window_log` bytes.
fn zstd_window(window_log: u8, input: &[u8]) -> Vec<u8> {
    let block = ((input.len() as u32) << 3 | 1).to_le_bytes();
    [&[0x28, 0xb5, 0x2f, 0xfd, 0, (window_log - 10) << 3], &block[..3], input].concat()
}

#[test]
fn max_timestamp_is_corrected_for_every_codec() {
    let body =
        [record(0, -9000, None, b"old"), record(1, 5, None, b"new"), record(2, -8000, None, b"old")].concat();
    for (codec, claimed) in
        ALL.into_iter().flat_map(|codec| [-1, NOW - 8000, i64::MAX].map(|time| (codec, time)))
    {
        let sent =
            edited(codec, 3, &compress(codec, &body), |header| header.max_timestamp = Timestamp(claimed));
        let produced = check_produced(&sent, &RULES).unwrap();
        assert_eq!(produced.header.max_timestamp, Timestamp(NOW + 5));
        assert_eq!(stored(&produced)[HEADER_LEN..], sent[HEADER_LEN..], "the payload is the producer's");
    }
}

#[test]
fn wrong_record_count_is_rejected() {
    for (codec, count) in ALL.into_iter().flat_map(|codec| [(codec, 2), (codec, 5)]) {
        let result = check_produced(&batch(codec, count, &compress(codec, &three([0, 1, 2]))), &RULES);
        let expected = match count {
            2 => BatchError::BytesAfterRecords { extra: three([0, 1, 2]).len() / 3 },
            _ => BatchError::Record { index: 3, problem: RecordProblem::Truncated },
        };
        assert_eq!(result, Err(ProduceValidationError::Corrupt(expected)), "{}", codec.name());
    }
}

#[test]
fn wrong_offset_deltas_are_rejected_only_in_a_compressed_batch_that_keeps_its_codec() {
    let expected = read(&batch(Compression::None, 3, &three([0, 1, 2])));
    let limits = DecodeLimits::up_to(1 << 20);
    for (from, to) in ALL.into_iter().flat_map(|from| ALL.map(|to| (from, to))) {
        let sent = check_envelope(&batch(from, 3, &compress(from, &three([0, 700, 0]))), &RULES).unwrap();
        let validated = Validation::new(&sent, &RULES, limits, 0).unwrap().step(usize::MAX).unwrap().unwrap();
        let rewrite = validated.rewrite(to, None);
        if from == to && from != Compression::None {
            assert_eq!(rewrite, Err(BatchError::Record { index: 1, problem: RecordProblem::Offset }.into()));
            continue;
        }
        let mut rewriting =
            Recompression::with(validated.header, &sent.batch, rewrite.unwrap().unwrap(), limits).unwrap();
        while !rewriting.step(7).unwrap() {}
        assert_eq!(read(&rewriting.finish()), expected, "{} to {}", from.name(), to.name());
    }
}

#[test]
fn framing_that_both_clients_read_is_stored_as_sent() {
    let body = three([0, 1, 2]);
    let (front, back) = body.split_at(150);
    let checked =
        FrameInfo::new().content_checksum(true).block_checksums(true).content_size(Some(body.len() as u64));
    let skippable = [0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 7, 7];
    for (codec, payload) in [
        (Compression::Gzip, [compress(Compression::Gzip, &body), vec![0; 8]].concat()),
        (Compression::Snappy, snap::raw::Encoder::new().compress_vec(&body).unwrap()),
        (Compression::Lz4, lz4(checked.block_size(BlockSize::Max4MB), &body)),
        (Compression::Zstd, [zstd_at(1, front), skippable.to_vec(), zstd_at(-5, back)].concat()),
        (Compression::Zstd, zstd::bulk::compress(&body, 22).unwrap()),
        (Compression::Zstd, zstd_window(27, &body)),
    ] {
        let sent = batch(codec, 3, &payload);
        assert_eq!(stored(&check_produced(&sent, &RULES).unwrap()), sent, "{}", codec.name());
        assert_eq!(read(&sent).len(), 3);
    }
}

#[test]
fn framing_that_only_java_reads_is_rewritten() {
    let body = three([0, 1, 2]);
    let (front, back) = body.split_at(150);
    let mut wrong_checksum = lz4(FrameInfo::new().content_checksum(true), &body);
    *wrong_checksum.last_mut().unwrap() ^= 1;
    let halves = |codec| (codec, [compress(codec, front), compress(codec, back)].concat());
    let padded = |codec| (codec, [compress(codec, &body), vec![0; 3]].concat());
    for (codec, payload) in [
        halves(Compression::Gzip),
        halves(Compression::Snappy),
        padded(Compression::Snappy),
        padded(Compression::Lz4),
        (Compression::Lz4, wrong_checksum),
    ] {
        let produced = check_produced(&batch(codec, 3, &payload), &RULES).unwrap();
        assert_eq!(stored(&produced), batch(codec, 3, &compress(codec, &body)), "{}", codec.name());
    }
}

#[test]
fn framing_that_java_cannot_read_is_rejected() {
    let body = three([0, 1, 2]);
    let mut version_0 = compress(Compression::Snappy, &body);
    version_0[11] = 0;
    let mut payloads = vec![
        (Compression::Lz4, lz4(FrameInfo::new().block_mode(BlockMode::Linked), &body)),
        (Compression::Snappy, version_0),
        (Compression::Zstd, zstd_window(28, &body)),
        (Compression::Zstd, [compress(Compression::Zstd, &body), vec![0; 8]].concat()),
    ];
    for codec in &ALL[1..] {
        let whole = compress(*codec, &body);
        payloads.extend([(*codec, body.clone()), (*codec, whole[..whole.len() - 1].to_vec())]);
    }
    for (codec, payload) in payloads {
        let malformed =
            ProduceValidationError::Corrupt(BatchError::Compression(CompressionError::Malformed(codec)));
        assert_eq!(check_produced(&batch(codec, 3, &payload), &RULES), Err(malformed), "{payload:02x?}");
    }
}

#[test]
fn stored_batch_with_linked_lz4_blocks_stays_readable() {
    let body: Vec<u8> = (0..3000).flat_map(|index| record(index, 0, None, &[b'v'; 100])).collect();
    let linked = FrameInfo::new().block_mode(BlockMode::Linked).block_size(BlockSize::Max64KB);
    assert_eq!(read(&batch(Compression::Lz4, 3000, &lz4(linked, &body))).len(), 3000);
}

#[test]
fn every_invalid_record_is_listed_and_a_timestamp_outranks_a_key() {
    let late = 4_000_000;
    let body =
        [record(0, 0, None, b""), record(1, 0, Some(b""), b""), record(2, late, Some(b""), b"")].concat();
    let rules = ProduceRules { keys: true, ..RULES };
    let why = ProduceValidationError::Timestamp { timestamp: NOW + late, index: Some(2) };
    let no_key = ProduceValidationError::NoKey { index: 0 };
    for codec in ALL {
        let sent = batch(codec, 3, &compress(codec, &body));
        assert_eq!(validate(&sent, &rules, 9), Err(Rejection { why, faults: vec![no_key, why] }));
        assert_eq!(validate(&sent, &rules, 1), Err(Rejection { why, faults: vec![no_key] }));
    }
}

#[test]
fn missing_key_is_found_after_80_megabytes() {
    let body = [record(0, 0, Some(b"k"), &vec![0; 80 << 20]), record(1, 0, None, b"v")].concat();
    let sent = batch(Compression::Zstd, 2, &zstd_at(1, &body));
    let rules = ProduceRules { keys: true, ..RULES };
    assert_eq!(check_produced(&sent, &rules), Err(ProduceValidationError::NoKey { index: 1 }));
}

#[test]
fn batch_over_the_limit_is_rejected_and_one_at_the_limit_is_accepted() {
    let body: Vec<u8> = (0..40).flat_map(|index| record(index, 0, None, &[0; 100_000])).collect();
    for codec in &ALL[1..] {
        let sent = check_envelope(&batch(*codec, 40, &compress(*codec, &body)), &RULES).unwrap();
        let run = |limit| Validation::new(&sent, &RULES, DecodeLimits::up_to(limit), 0)?.step(usize::MAX);
        assert!(run(body.len()).is_ok_and(|validated| validated.is_some()));
        let too_large = CompressionError::TooLarge { cap_bytes: body.len() - 1 };
        assert_eq!(run(body.len() - 1), Err(BatchError::Compression(too_large).into()));
    }
}

#[test]
fn record_that_declares_more_than_the_limit_is_rejected_before_it_is_read() {
    let mut body = Vec::new();
    varint::write_i32(&mut body, i32::MAX);
    let sent = batch(Compression::Gzip, 1, &compress(Compression::Gzip, &body));
    let too_large = CompressionError::TooLarge { cap_bytes: DECOMPRESSED_BYTES_MAX };
    assert_eq!(
        check_produced(&sent, &RULES),
        Err(ProduceValidationError::Corrupt(BatchError::Compression(too_large)))
    );
}

#[test]
fn short_zstd_frame_with_a_large_window_needs_little_memory() {
    let sent =
        check_envelope(&batch(Compression::Zstd, 3, &zstd_window(27, &three([0, 1, 2]))), &RULES).unwrap();
    let limits = DecodeLimits { memory_bytes: 1 << 20, decompressed_bytes: usize::MAX };
    assert!(Validation::new(&sent, &RULES, limits, 0).unwrap().step(usize::MAX).unwrap().is_some());
}

#[test]
fn null_length_below_minus_one_is_rejected_but_stays_readable() {
    let mut body = record(0, 0, None, b"v");
    body[4] = 3;
    let sent = batch(Compression::None, 1, &body);
    let malformed = BatchError::Record { index: 0, problem: RecordProblem::Length };
    assert_eq!(check_produced(&sent, &RULES), Err(ProduceValidationError::Corrupt(malformed)));
    assert_eq!(read(&sent)[0].key, None);
}

#[test]
fn flags_that_only_a_broker_may_set_are_cleared() {
    let body = record(0, 7, None, b"v");
    let sent = edited(Compression::None, 1, &body, |header| {
        header.attributes =
            header.attributes.with_delete_horizon(true).with_timestamp_type(TimestampType::LogAppendTime);
    });
    let produced = check_produced(&sent, &RULES).unwrap();
    assert_eq!((produced.header.attributes.bits(), produced.header.max_timestamp), (0, Timestamp(NOW + 7)));
    assert_eq!(read(&stored(&produced))[0].timestamp, Timestamp(NOW + 7));
    let stamping = ProduceRules { timestamp_type: TimestampType::LogAppendTime, ..RULES };
    assert_eq!(check_produced(&sent, &stamping), Err(ProduceValidationError::LogAppendTime));
}

#[test]
fn timestamp_before_1970_is_accepted() {
    let produced =
        check_produced(&batch(Compression::None, 1, &record(0, -NOW - 5, None, b"")), &RULES).unwrap();
    assert_eq!(produced.header.max_timestamp, Timestamp::NONE);
    assert_eq!(read(&stored(&produced))[0].timestamp, Timestamp(-5));
}

#[test]
fn higher_compression_level_gives_a_smaller_batch() {
    let mut state = 1u32;
    let words = (0..30_000).flat_map(|_| {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        format!("{:06x} ", (state >> 22).wrapping_mul(2_654_435_761) >> 8).into_bytes()
    });
    let sent = batch(Compression::None, 1, &record(0, 0, None, &words.collect::<Vec<u8>>()));
    for (to, levels) in
        [(Compression::Gzip, [1, 9]), (Compression::Lz4, [1, 17]), (Compression::Zstd, [-7, 22])]
    {
        let [low, high] = levels.map(|level| {
            let rewrite = Rewrite { to, level: Some(level), renumber: false, decompressed_bytes: sent.len() };
            let header = BatchHeader::parse(&sent).unwrap();
            let mut rewriting = Recompression::with(header, &sent, rewrite, DecodeLimits::up_to(0)).unwrap();
            while !rewriting.step(10_000).unwrap() {}
            let rewritten = rewriting.finish();
            assert_eq!(read(&rewritten), read(&sent));
            assert_eq!(check_produced(&rewritten, &RULES).unwrap().batch, rewritten, "standard framing");
            rewritten.len()
        });
        assert!(high * 103 < low * 100, "{}: {low} and {high} bytes", to.name());
    }
}

#[test]
fn gzip_payload_has_at_most_4096_members() {
    let (first, empty) = (compress(Compression::Gzip, &three([0, 1, 2])), compress(Compression::Gzip, b""));
    let check = |members: usize| {
        check_produced(
            &batch(Compression::Gzip, 3, &[first.clone(), empty.repeat(members - 1)].concat()),
            &RULES,
        )
    };
    assert!(check(4096).is_ok());
    assert!(check(4097).is_err());
}

#[test]
fn record_is_accepted_only_with_as_many_headers_as_the_cleaner_can_read() {
    for (codec, count) in ALL.into_iter().flat_map(|codec| [(codec, 65_536), (codec, 65_537)]) {
        let mut builder = BatchBuilder::produced().compression(codec);
        builder.push_with_headers(Timestamp(NOW), None, None, &vec![("", None); count]);
        let sent = builder.build();
        let is_readable = records(&sent).all(|record| record.is_ok());
        assert_eq!((check_produced(&sent, &RULES).is_ok(), is_readable), (count == 65_536, count == 65_536));
    }
}

#[test]
fn longest_record_is_measured_within_and_across_chunks() {
    for (codec, len) in ALL.into_iter().flat_map(|codec| [(codec, 20), (codec, 900_000)]) {
        let long = record(1, 0, None, &vec![b'x'; len]);
        let mut builder = BatchBuilder::produced().compression(codec);
        for len in [1, len, 2] {
            builder.push(Timestamp(NOW), None, Some(&vec![b'x'; len]));
        }
        let produced = check_envelope(&builder.build(), &RULES).unwrap();
        let mut validation = Validation::new(&produced, &RULES, DecodeLimits::up_to(64 << 20), 0).unwrap();
        validation.step(usize::MAX).unwrap();
        assert_eq!(Ok(validation.longest_record() as i32), varint::read_i32(&mut &long[..]), "{codec:?}");
    }
}
