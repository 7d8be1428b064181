//! Tests that the cache changes neither the records returned nor the errors detected.

use super::*;
use model::Timestamp;
use records::batch::BatchBuilder;

/// A batch of the values 1/0, 1/1 and 1/2.
fn three() -> Vec<u8> {
    let mut batch = BatchBuilder::produced();
    for value in ["1/0", "1/1 filler", "1/2"] {
        batch.push(Timestamp(0), None, Some(value.as_bytes()));
    }
    batch.build().to_vec()
}

fn read(batches: &Batches, from: i64, bytes: &[u8]) -> Result<(Vec<Record>, i64), String> {
    let records = Bytes::copy_from_slice(bytes).into();
    batches.read_from(from, &PartitionData { records, ..PartitionData::default() })
}

#[test]
fn cached_batch_can_be_read_from_any_offset() {
    let (batches, bytes) = (Batches::default(), three());
    let record = |n: u64| (n as i64, Value { client: 1, counter: n });
    for _ in 0..2 {
        assert_eq!(read(&batches, 2, &bytes), Ok((vec![record(2)], 3)));
        assert_eq!(read(&batches, 0, &bytes), Ok((vec![record(0), record(1), record(2)], 3)));
    }
}

#[test]
fn corrupted_copy_of_cached_batch_is_detected() {
    let (batches, mut bytes) = (Batches::default(), three());
    assert!(read(&batches, 0, &bytes).is_ok());
    *bytes.last_mut().unwrap() ^= 1;
    assert!(read(&batches, 0, &bytes).is_err());
}
