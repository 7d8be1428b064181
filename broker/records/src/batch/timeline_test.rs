//! Tests that `Timeline` agrees with full record decoding.

use super::super::{BatchBuilder, Record, records};
use super::*;
use bytes::Bytes;
use model::LeaderEpoch;
use proptest::prelude::*;

const ALL: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

/// A batch with these timestamps and value lengths. Records with an even timestamp have a key.
fn batch(codec: Compression, records: &[(i64, usize)]) -> Bytes {
    let mut builder = BatchBuilder::new(Offset(100), LeaderEpoch(3)).compression(codec);
    for (timestamp, len) in records {
        let key = (timestamp % 2 == 0).then_some(&b"k"[..*len % 2]);
        builder.push(Timestamp(*timestamp), key, Some(&vec![7; *len]));
    }
    builder.build()
}

fn record_info(offset: i64, timestamp: i64) -> RecordInfo {
    RecordInfo { offset: Offset(offset), timestamp: Timestamp(timestamp), has_key: timestamp % 2 == 0 }
}

proptest! {
    #[test]
    fn timeline_matches_decoded_records(specs in prop::collection::vec((0..i32::MAX, 0..20_000usize), 1..20)) {
        let specs: Vec<_> = specs.into_iter().map(|(timestamp, len)| (timestamp.into(), len)).collect();
        for codec in ALL {
            let batch = batch(codec, &specs);
            let seen: Result<Vec<_>, _> = Timeline::new(&batch, 1 << 20).unwrap().collect();
            let specs = |Record { offset, timestamp, key, .. }| {
                RecordInfo { offset, timestamp, has_key: key.is_some() }
            };
            let expected: Result<Vec<_>, _> = records(&batch).map(|record| record.map(specs)).collect();
            prop_assert_eq!(seen, expected, "{}", codec.name());
        }
    }

    #[test]
    fn corrupt_batch_never_panics_and_iteration_ends(at: prop::sample::Index, byte: u8) {
        for codec in ALL {
            let mut corrupted = batch(codec, &[(5, 100), (6, 3000), (7, 0)]).to_vec();
            let at = at.index(corrupted.len());
            corrupted[at] = byte;
            let Ok(timeline) = Timeline::new(&corrupted, 4000) else { continue };
            prop_assert!(timeline.count() <= 3 || at < HEADER_LEN);
        }
    }
}

#[test]
fn decompression_stops_at_limit() {
    for codec in &ALL[1..] {
        let batch = batch(*codec, &[(1, 10), (2, 100_000), (3, 10)]);
        let mut timeline = Timeline::new(&batch, 50_000).unwrap();
        assert_eq!(timeline.next(), Some(Ok(record_info(100, 1))), "{}", codec.name());
        assert_eq!(timeline.next(), Some(Ok(record_info(101, 2))), "{}", codec.name());
        let too_large = BatchError::Compression(CompressionError::TooLarge { cap_bytes: 50_000 });
        assert_eq!(timeline.next(), Some(Err(too_large)), "{}", codec.name());
        assert_eq!((timeline.next(), timeline.read_bytes()), (None, 50_000), "{}", codec.name());
    }
}
