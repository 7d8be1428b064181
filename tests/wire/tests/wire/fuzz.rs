//! Fuzzes the decoders: no frame may cause a panic, or allocate more than 64 KiB plus 32 times its length.
//!
//! In another implementation, a four-byte frame caused a 154 GB allocation before authentication. The frames
//! here are random bytes, random bytes after a valid header, and corrupted valid messages: lengths and counts
//! are overwritten, and bytes are flipped, removed, duplicated or truncated. A frame that still decodes must
//! also round-trip.
//!
//! The broker parses a produced batch only if its checksum is valid. The test therefore corrupts a batch's
//! records, compressed payload or header, and then recomputes the checksum.
//!
//! The allocator counts every byte allocated on this thread and ignores frees, which is a stricter bound than
//! peak memory.

use bytes::Bytes;
use model::Timestamp;
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use protocol::{ApiKey, Message, Request, RequestHeader};
use records::batch::{
    Attributes, BatchBuilder, BatchError, CRC_COVERS_FROM, Compression, HEADER_LEN, LENGTH_PREFIX_LEN,
    ProduceRules, ProduceValidationError, Timeline, TimestampType, check_produced, crc32c,
};
use records::codec::{ALLOCATION_FREE, Writer};
use records::compression::compress;
use records::metadata::MetadataRecord;
use tidemark_wire_tests::allocator::counted;
use tidemark_wire_tests::generate::{Rng, Style, message};
use tidemark_wire_tests::schema::{Schema, load, load_all};
use tidemark_wire_tests::subject::{self, Subject};

/// The default for `TIDEMARK_FUZZ_FRAMES`.
const FRAMES: usize = 50_000;

/// The statistics of a run.
#[derive(Debug, Default)]
struct Tally {
    frames: usize,
    decoded: usize,
    bytes: usize,
    /// The highest allocation above 64 KiB, as a percentage of the input size. It shows how close the run
    /// came to the bound.
    worst_percent: usize,
    worst: &'static str,
}

impl Tally {
    fn check(&mut self, name: &'static str, frame: &[u8], allocated: usize) {
        self.check_beyond(name, frame, allocated, 0);
    }

    /// Like `check`, with an additional allowance of `fixed` bytes.
    fn check_beyond(&mut self, name: &'static str, frame: &[u8], allocated: usize, fixed: usize) {
        let bound = fixed + 64 * 1024 + 32 * frame.len();
        assert!(
            allocated <= bound,
            "{name}: allocated {allocated} bytes for a frame of {}: {frame:02x?}",
            frame.len()
        );
        let percent = 100 * allocated.saturating_sub(fixed + 64 * 1024) / frame.len().max(1);
        if percent > self.worst_percent {
            (self.worst_percent, self.worst) = (percent, name);
        }
        self.frames += 1;
        self.bytes += frame.len();
    }
}

#[test]
fn no_frame_panics_or_allocates_beyond_its_bound() {
    let frames = frames_wanted();
    let schemas = load_all();
    let subjects = subject::all();
    let mut rng = Rng::new(4);
    let mut tally = Tally::default();
    while tally.frames < frames {
        let subject = &subjects[rng.below(subjects.len())];
        let schema = &schemas[subject.schema.name];
        let version =
            schema.versions.min + rng.below((schema.versions.max - schema.versions.min + 1) as usize) as i16;
        let frame = frame(schema, version, &mut rng);
        decode_body(subject, version, &frame, &mut tally);
        if rng.once_in(4) {
            decode_whole(schema, version, frame, &mut rng, &mut tally);
        }
    }
    println!("{tally:?}");
    assert!(
        tally.decoded > frames / 20,
        "too few frames decode, so only the first checks are exercised: {tally:?}"
    );
}

fn frames_wanted() -> usize {
    std::env::var("TIDEMARK_FUZZ_FRAMES").map_or(FRAMES, |text| text.parse().expect("a number of frames"))
}

fn decode_body(subject: &Subject, version: i16, frame: &[u8], tally: &mut Tally) {
    let input = Bytes::copy_from_slice(frame);
    // Measure with `decode_only`, because `decode` also allocates a clone and closures for the test.
    let (decoded, allocated) = counted(|| (subject.decode_only)(input.clone(), version));
    tally.check(subject.schema.name, frame, allocated);
    if decoded.is_ok() {
        tally.decoded += 1;
        let decoded = (subject.decode)(input, version).expect("it decoded before");
        let encoded = (decoded.encode)(version).expect("a decoded message can be encoded");
        let again = (subject.decode)(encoded.clone(), version).expect("an encoded message can be decoded");
        assert_eq!((again.encode)(version), Ok(encoded), "{} {version}: {frame:02x?}", subject.schema.name);
    }
}

/// Decodes the same bytes after a request header, and inside a metadata record frame.
fn decode_whole(schema: &Schema, version: i16, body: Vec<u8>, rng: &mut Rng, tally: &mut Tally) {
    let key = schema.api_key.unwrap_or(0) as i16;
    let mut record = vec![1, key as u8, version as u8];
    record.extend(&body);
    corrupt(&mut record, rng, 4);
    let input = Bytes::from(record.clone());
    let (_, allocated) = counted(|| MetadataRecord::decode(input));
    tally.check("MetadataRecord", &record, allocated);

    let mut request =
        [&key.to_be_bytes()[..], &version.to_be_bytes(), &[0, 0, 0, 7, 0, 2, b'm', b'e', 0]].concat();
    request.extend(body);
    corrupt(&mut request, rng, 4);
    let input = Bytes::from(request.clone());
    let (_, allocated) = counted(|| RequestHeader::decode(input));
    tally.check("RequestHeader", &request, allocated);
}

fn frame(schema: &Schema, version: i16, rng: &mut Rng) -> Vec<u8> {
    if rng.once_in(10) {
        return (0..rng.below(200)).map(|_| rng.next_u64() as u8).collect();
    }
    let style = match rng.below(40) {
        // Long enough to test the per-byte factor and not only the 64 KiB allowance.
        0 => Style::Dense(rng.below(10_000), rng.below(4)),
        _ => Style::Random,
    };
    let mut frame = message(schema, version, style, rng);
    corrupt(&mut frame, rng, 2);
    frame
}

/// Applies up to three mutations to a frame, or none with probability `1 / (spared + 1)`.
fn corrupt(frame: &mut Vec<u8>, rng: &mut Rng, spared: usize) {
    if rng.once_in(spared + 1) {
        return;
    }
    for _ in 0..1 + rng.below(3) {
        if frame.is_empty() {
            return frame.push(rng.next_u64() as u8);
        }
        let at = rng.below(frame.len());
        match rng.below(8) {
            0 => frame[at] ^= 1 << rng.below(8),
            1 => frame[at] = rng.next_u64() as u8,
            2 => overwrite(frame, at, &[0x7f, 0xff, 0xff, 0xff]),
            3 => overwrite(frame, at, &[0xff, 0xff, 0xff, 0xff, 0x0f]),
            4 => overwrite(frame, at, &(rng.below(100_000) as u32).to_be_bytes()),
            5 => frame.truncate(at),
            6 => drop(frame.drain(at..(at + 1 + rng.below(8)).min(frame.len()))),
            _ => {
                let end = (at + 1 + rng.below(16)).min(frame.len());
                let doubled = frame[at..end].to_vec();
                frame.splice(at..at, doubled);
            }
        }
    }
}

fn overwrite(frame: &mut [u8], at: usize, with: &[u8]) {
    let end = (at + with.len()).min(frame.len());
    frame[at..end].copy_from_slice(&with[..end - at]);
}

const COMPRESSIONS: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

/// The arrival time of the batches.
const NOW: Timestamp = Timestamp(1_700_000_000_000);

/// The fixed allocation of a decompressor: gzip's window, tables and output chunk, one LZ4 block of up to 4
/// MiB, or zstd's output buffer. zstd allocates its window in C, and a separate test covers it.
fn fixed(codec: Option<Compression>) -> usize {
    match codec {
        Some(Compression::Gzip) => 256 << 10,
        Some(Compression::Lz4) => 5 << 20,
        Some(Compression::Zstd) => 2 << 20,
        _ => 0,
    }
}

/// Counts how far the corrupt batches got.
#[derive(Debug, Default)]
struct Depths {
    accepted: usize,
    /// Rejected because of an invalid record.
    invalid_record: usize,
    /// Scanned to the end by the timestamp search.
    read: usize,
    /// Scanned until an invalid record.
    stopped: usize,
    /// Scanned until a decompression error.
    decompression_failed: usize,
}

#[test]
fn no_corrupt_batch_panics_or_allocates_beyond_its_bound() {
    let batches = frames_wanted() / 5;
    let mut rng = Rng::new(6);
    let (mut tally, mut depths) = (Tally::default(), Depths::default());
    for _ in 0..batches {
        let codec = COMPRESSIONS[rng.below(COMPRESSIONS.len())];
        let batch = corrupt_batch(codec, &mut rng);
        produce(&batch, &mut rng, &mut tally, &mut depths);
        search(&batch, &mut tally, &mut depths);
    }
    println!("{tally:?} {depths:?}");
    let Depths { accepted, invalid_record, read, stopped, decompression_failed } = depths;
    for depth in [accepted, invalid_record, read, stopped, decompression_failed] {
        assert!(depth > batches / 50, "too few batches reach a stage: {depths:?} of {batches}");
    }
}

/// Validates a batch as the leader does. Only decompression and rewriting may allocate.
fn produce(batch: &[u8], rng: &mut Rng, tally: &mut Tally, depths: &mut Depths) {
    let rules = ProduceRules {
        now: NOW,
        batch_bytes_max: 1 << 20,
        timestamp_type: TimestampType::CreateTime,
        before_max_ms: i64::MAX,
        after_max_ms: 3_600_000,
        zstd: !rng.once_in(10),
        keys: rng.once_in(10),
    };
    let input = Bytes::copy_from_slice(batch);
    // The first clone of a `Bytes` allocates, so make it before counting.
    let second = input.clone();
    let (checked, allocated) = counted(|| check_produced(&input, &rules));
    drop(second);
    let codec = batch.get(CRC_COVERS_FROM + 1).and_then(|bits| Compression::from_id(bits & 7));
    match &checked {
        Ok(produced) if !batch.starts_with(&produced.batch) => {}
        _ if codec == Some(Compression::None) => assert_eq!(allocated, 0, "check_produced: {batch:02x?}"),
        _ => tally.check_beyond("check_produced", batch, allocated, fixed(codec)),
    }
    match checked {
        Ok(produced) => {
            depths.accepted += 1;
            let stored = [&produced.header.to_bytes()[..], &produced.batch[HEADER_LEN..]].concat();
            let timestamps = Timeline::new(&stored, u64::MAX)
                .expect("it was validated")
                .map(|record| record.expect("it was validated").timestamp);
            let latest = timestamps.fold(Timestamp::NONE, Timestamp::max);
            assert_eq!(latest, produced.header.max_timestamp, "{batch:02x?}");
        }
        Err(ProduceValidationError::Corrupt(
            BatchError::Record { .. } | BatchError::BytesAfterRecords { .. },
        )) => {
            depths.invalid_record += 1;
        }
        Err(_) => {}
    }
}

/// Scans a stored batch as a timestamp search does.
fn search(batch: &[u8], tally: &mut Tally, depths: &mut Depths) {
    let (last, allocated) =
        counted(|| Timeline::new(batch, 1 << 20).map(|timeline| timeline.last().transpose()));
    let codec = batch.get(CRC_COVERS_FROM + 1).and_then(|bits| Compression::from_id(bits & 7));
    tally.check_beyond("Timeline", batch, allocated, fixed(codec));
    match last {
        Ok(Ok(_)) => depths.read += 1,
        Ok(Err(BatchError::Record { .. })) => depths.stopped += 1,
        Ok(Err(BatchError::Compression(_))) => depths.decompression_failed += 1,
        Ok(Err(_)) | Err(_) => {}
    }
}

/// Returns a batch with a valid checksum, after corrupting its records, compressed payload, header, all of
/// it, or nothing.
fn corrupt_batch(codec: Compression, rng: &mut Rng) -> Vec<u8> {
    let mut builder = BatchBuilder::produced();
    for _ in 0..1 + rng.below(30) {
        let value = vec![rng.next_u64() as u8; rng.below(400)];
        let key = (!rng.once_in(20)).then_some(&b"key"[..]);
        let timestamp = Timestamp(NOW.0 - rng.below(1000) as i64);
        builder.push_with_headers(timestamp, key, Some(&value), &[("header", Some(b"of it"))]);
    }
    let plain = builder.build();
    let (mut header, mut records) = (plain[..HEADER_LEN].to_vec(), plain[HEADER_LEN..].to_vec());
    let bits = Attributes::default().with_compression(codec).bits();
    header[CRC_COVERS_FROM..CRC_COVERS_FROM + 2].copy_from_slice(&bits.to_be_bytes());
    let target = rng.below(5);
    if target == 0 {
        corrupt(&mut records, rng, 10);
    }
    let mut body = compress(codec, &records);
    if target == 1 {
        corrupt(&mut body, rng, 10);
    }
    if target == 2 {
        let mut fields = header.split_off(CRC_COVERS_FROM);
        corrupt(&mut fields, rng, 10);
        fields.resize(HEADER_LEN - CRC_COVERS_FROM, 0);
        header.extend(fields);
    }
    let mut batch = [header, body].concat();
    let length = (batch.len() - LENGTH_PREFIX_LEN) as i32;
    batch[8..LENGTH_PREFIX_LEN].copy_from_slice(&length.to_be_bytes());
    if target == 3 {
        corrupt(&mut batch, rng, 10);
    }
    if batch.len() > CRC_COVERS_FROM {
        let crc = crc32c(&batch[CRC_COVERS_FROM..]);
        batch[CRC_COVERS_FROM - 4..CRC_COVERS_FROM].copy_from_slice(&crc.to_be_bytes());
    }
    batch
}

/// The broker reserves memory for a request in proportion to its length before decoding it. Even the densest
/// request must fit in that reservation.
#[test]
fn request_allocates_no_more_than_its_reservation() {
    let schemas = load("clients");
    let mut rng = Rng::new(5);
    for request in subject::requests() {
        let schema = schemas.get(request.schema.name).unwrap();
        for version in schema.versions.min..=schema.versions.max {
            for (elements, depth) in [(20_000, 0), (20_000, 1), (20_000, 2), (20_000, 3)] {
                let body = Bytes::from(message(schema, version, Style::Dense(elements, depth), &mut rng));
                let charge = request.key.decoding_bytes_max(body.len());
                let (decoded, allocated) = counted(|| (request.decode_only)(body.clone(), version));
                let name = request.schema.name;
                assert!(allocated <= ALLOCATION_FREE + charge, "{name} {version}: {allocated} of {charge}");
                // Produce requests with partitions that have no batch are rejected instead.
                if request.key != ApiKey::Produce {
                    assert_eq!(decoded, Ok(()), "{name} {version}, {elements} at {depth}");
                }
            }
        }
    }
}

/// The densest valid Produce request: many one-letter topics, each with the shortest batch.
#[test]
fn produce_request_of_tiny_batches_decodes_within_its_reservation() {
    let mut builder = BatchBuilder::produced();
    builder.push(Timestamp(1), None, None);
    let batch = builder.build();
    for version in 3..=13 {
        let partition =
            PartitionProduceData { records: Some(batch.clone()), ..PartitionProduceData::default() };
        let topic = TopicProduceData {
            name: if version < 13 { "t".into() } else { String::new() },
            partition_data: vec![partition],
            ..TopicProduceData::default()
        };
        let request = ProduceRequest { topic_data: vec![topic; 20_000], ..ProduceRequest::default() };
        let mut writer = Writer::new();
        request.encode(&mut writer, version).unwrap();
        let body = writer.into_bytes();
        let charge = ApiKey::Produce.decoding_bytes_max(body.len());
        let (decoded, allocated) = counted(|| ProduceRequest::decode_body(body.clone(), version).map(drop));
        assert_eq!(decoded, Ok(()), "{version}");
        assert!(
            allocated <= ALLOCATION_FREE + charge && allocated > charge / 2,
            "{version}: {allocated} of {charge}"
        );
        assert!(
            charge <= 2 * body.len(),
            "the reservation for a large Produce request must be close to its size"
        );
    }
}

/// The frame that caused a 154 GB allocation in another implementation: Metadata version 1 with only an array
/// count.
#[test]
fn array_count_without_elements_allocates_little() {
    let metadata =
        subject::messages().into_iter().find(|subject| subject.schema.name == "MetadataRequest").unwrap();
    let input = Bytes::from_static(&[0x7f, 0xff, 0xff, 0xff]);
    let (decoded, allocated) = counted(|| (metadata.decode_only)(input, 1));
    assert_eq!(decoded, Err(records::codec::DecodeError::ArrayTooLong));
    assert!(allocated < 256, "{allocated} bytes");
}
