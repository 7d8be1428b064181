//! Tests the checks of transaction indexes and snapshots on a log with two interleaved transactions.

use super::*;
use model::{LeaderEpoch, Offset, ProducerId, Timestamp};
use records::batch::BatchBuilder;

/// Producer 7 writes offset 0 and commits at 3. Producer 8 writes offset 1 and aborts at 2.
fn log() -> Transactions {
    let batch = |(offset, (producer, marker)): (i64, (i64, Option<u8>))| {
        let builder = BatchBuilder::new(Offset(offset), LeaderEpoch(0)).producer(ProducerId(producer), 0, 0);
        let mut builder = if marker.is_some() { builder.control() } else { builder }.transactional();
        builder.push(Timestamp(1), Some(&[0, 0, 0, marker.unwrap_or(0)]), Some(&[0; 6]));
        builder.build()
    };
    let batches: Vec<Bytes> =
        (0..).zip([(7, None), (8, None), (8, Some(0)), (7, Some(1))]).map(batch).collect();
    Transactions::read(0, batches.iter())
}

fn entry(fields: [i64; 4]) -> Vec<u8> {
    [0, 0].into_iter().chain(fields.into_iter().flat_map(i64::to_be_bytes)).collect()
}

#[test]
fn index_lists_exactly_the_aborted_transactions() {
    let valid = entry([8, 1, 2, 0]);
    assert_eq!(log().check_index(0, 4, &valid), None);
    assert_eq!(log().check_index(3, 4, &[]), None);
    for (bytes, why) in [
        (Vec::new(), "is not listed"),
        (entry([7, 1, 2, 0]), "is not listed"),
        (entry([8, 2, 2, 0]), "is not listed"),
        (entry([8, 1, 2, 3]), "a transaction is open at 0"),
        ([valid.clone(), entry([7, 0, 3, 4])].concat(), "no abort marker at offset 3"),
        (valid[..33].to_vec(), "not a multiple"),
    ] {
        assert!(log().check_index(0, 4, &bytes).is_some_and(|found| found.contains(why)), "{why}");
    }
}

#[test]
fn snapshot_has_the_first_offsets_of_open_transactions() {
    let check = |at, firsts: [i64; 2]| log().check_snapshot(at, &[7, 8].into_iter().zip(firsts).collect());
    assert_eq!([check(2, [0, 1]), check(3, [0, -1]), check(4, [-1, -1])], [None, None, None]);
    assert!(check(3, [-1, -1]).is_some());
    assert!(check(3, [0, 1]).is_some());
}
