//! Tests of decoding metadata batches, including the detection of corruption.

use super::*;
use model::{LeaderEpoch, Timestamp};
use records::batch::BatchBuilder;
use records::metadata::FeatureLevelRecord;

fn stored() -> Bytes {
    let record = FeatureLevelRecord { name: "metadata.version".into(), feature_level: 29 };
    let mut batch = BatchBuilder::new(Offset(5), LeaderEpoch(2));
    let value = MetadataRecord::FeatureLevel(record).encode().expect("a valid record");
    batch.push(Timestamp(1), None, Some(&value));
    batch.build()
}

#[test]
fn batch_decodes_to_its_records() {
    let batch = decode(Offset(5), &stored()).expect("a whole batch");
    assert_eq!((batch.base, batch.end, batch.records.len()), (Offset(5), Offset(6), 1));
}

#[test]
fn flipped_bit_is_detected() {
    let stored = stored();
    // The checksum covers all bytes after it: attributes, counts and records.
    for at in 21..stored.len() {
        let mut corrupt = stored.to_vec();
        corrupt[at] ^= 1;
        assert!(decode(Offset(5), &Bytes::from(corrupt)).is_err(), "byte {at}");
    }
}
