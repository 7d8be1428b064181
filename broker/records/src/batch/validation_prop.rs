//! Validation does not depend on the codec, on chunk boundaries or on where it pauses, and it accepts only
//! batches that a consumer can read.

use super::tests::{ALL, NOW, RULES, batch, read, stored};
use super::*;
use crate::batch::BatchBuilder;
use crate::compression::compress;
use proptest::prelude::*;
use proptest::sample::Index;

type Field = Option<Vec<u8>>;

/// A record count, and that many encoded records in which a few bytes may be overwritten.
fn payloads() -> impl Strategy<Value = (usize, Vec<u8>)> {
    let field = || prop::option::of(prop::collection::vec(any::<u8>(), 0..200));
    let record = (-5000..5000i64, field(), field(), prop::collection::vec(("[a-z]{0,3}", field()), 0..3));
    let overwrites = prop::collection::vec((any::<Index>(), any::<u8>()), 0..3);
    (prop::collection::vec(record, 1..8), overwrites).prop_map(|(records, overwrites)| {
        let mut builder = BatchBuilder::produced();
        for (time, key, value, headers) in &records {
            let headers: Vec<_> = headers
                .iter()
                .map(|(key, value): &(String, Field)| (key.as_str(), value.as_deref()))
                .collect();
            builder.push_with_headers(Timestamp(NOW + time), key.as_deref(), value.as_deref(), &headers);
        }
        let mut payload = builder.build()[HEADER_LEN..].to_vec();
        for (at, byte) in overwrites {
            *at.get_mut(&mut payload) = byte;
        }
        (records.len(), payload)
    })
}

/// The max timestamp and the first misnumbered record, or the invalid records of a rejected batch.
fn outcome(
    sent: &Bytes,
    keys: bool,
    step: usize,
) -> Result<(Timestamp, Option<u32>), Vec<ProduceValidationError>> {
    let rules = ProduceRules { keys, ..RULES };
    let produced = check_envelope(sent, &rules).unwrap();
    let mut validation = Validation::new(&produced, &rules, DecodeLimits::up_to(1 << 20), 100).unwrap();
    loop {
        if let Some(validated) = validation.step(step).map_err(|rejection| rejection.faults)? {
            return Ok((validated.header.max_timestamp, validated.misnumbered));
        }
    }
}

proptest! {
    #[test]
    fn outcome_is_the_same_for_every_codec_and_chunk_size(
        (count, payload) in payloads(),
        keys: bool,
        chunk in 1..300usize,
        step in 1..500usize,
    ) {
        let expected = outcome(&batch(Compression::None, count, &payload), keys, usize::MAX);
        for codec in ALL {
            prop_assert_eq!(&outcome(&batch(codec, count, &compress(codec, &payload)), keys, step), &expected);
        }
        // Each snappy block is one chunk.
        let blocks: Vec<u8> = payload.chunks(chunk).flat_map(|part| compress(Compression::Snappy, part)).collect();
        prop_assert_eq!(outcome(&batch(Compression::Snappy, count, &blocks), keys, step), expected);
    }

    #[test]
    fn accepted_batch_is_readable_and_its_header_is_true(
        (count, payload) in payloads(),
        codec in prop::sample::select(&ALL[..]),
        flip in prop::option::of((any::<Index>(), 0..8u8)),
    ) {
        let mut compressed = compress(codec, &payload);
        if let Some((at, bit)) = flip {
            *at.get_mut(&mut compressed) ^= 1 << bit;
        }
        if let Ok(produced) = check_produced(&batch(codec, count, &compressed), &RULES) {
            let records = read(&stored(&produced));
            prop_assert!(records.iter().map(|record| record.offset.0).eq(0..count as i64));
            let latest = records.iter().map(|record| record.timestamp).fold(Timestamp::NONE, Timestamp::max);
            prop_assert_eq!(produced.header.max_timestamp, latest);
        }
    }
}
