//! Rebuilding metadata batches with one timestamp.

use super::*;
use model::{LeaderEpoch, Timestamp};
use proptest::prelude::*;

fn batch(base: i64, timestamps: &[i64]) -> Bytes {
    let mut builder = BatchBuilder::new(Offset(base), LeaderEpoch(3));
    for (index, timestamp) in timestamps.iter().enumerate() {
        builder.push(Timestamp(*timestamp), None, Some(format!("record {index}").as_bytes()));
    }
    builder.build()
}

proptest! {
    #[test]
    fn every_batch_gets_its_maximum_timestamp_and_keeps_everything_else(
        batches in prop::collection::vec(prop::collection::vec(1000..1003i64, 1..4), 0..5),
    ) {
        let (mut given, mut expected, mut base) = (Vec::new(), Vec::new(), 0);
        for timestamps in &batches {
            let max = *timestamps.iter().max().unwrap();
            given.extend(batch(base, timestamps));
            expected.extend(batch(base, &vec![max; timestamps.len()]));
            base += timestamps.len() as i64;
        }
        prop_assert_eq!(uniform(given.into()), expected);
    }
}

#[test]
fn negative_delta_is_found_though_the_header_shows_one_timestamp() {
    let batch = batch(0, &[1000, 999]);
    let header = BatchHeader::parse(&batch).unwrap();
    assert_eq!(header.base_timestamp, header.max_timestamp);
    assert!(has_deltas(&header, &batch));
}

#[test]
fn corrupt_batch_does_not_get_a_valid_checksum() {
    let mut corrupt = batch(0, &[1000, 1001]).to_vec();
    let in_value = corrupt.len() - 3;
    corrupt[in_value] ^= 1;
    assert_eq!(uniform(corrupt.clone().into()), corrupt);
}
