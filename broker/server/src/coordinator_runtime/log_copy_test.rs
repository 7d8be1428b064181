//! Tests the compaction of a log's copy.

use super::*;
use model::ProducerId;

/// Builds a log from words: `a=1` is a record, `a=` a tombstone, and `7:` puts a record, `commit` or `abort`
/// into a transaction of producer 7.
fn log(text: &str) -> LogCopy {
    let mut log = LogCopy::default();
    for word in text.split(' ') {
        let (producer, word) = word.split_once(':').unwrap_or(("-1", word));
        let producer_id = ProducerId(producer.parse().unwrap());
        let Some((key, value)) = word.split_once('=') else {
            let committed = word == "commit";
            let marker =
                TransactionMarker { producer_id, producer_epoch: 0, coordinator_epoch: 0, committed };
            log.push_batch(&marker.batch(Timestamp(0)));
            continue;
        };
        let mut batch = BatchBuilder::produced();
        if producer_id.0 >= 0 {
            batch = batch.transactional().producer(producer_id, 0, 0);
        }
        batch.push(Timestamp(0), Some(key.as_bytes()), (!value.is_empty()).then_some(value.as_bytes()));
        log.push_batch(&batch.build());
    }
    log
}

#[test]
fn compaction_keeps_the_last_committed_record_of_each_key_and_all_unstable_records() {
    let bytes = |log: LogCopy| log.batches.iter().map(|batch| batch.bytes.clone()).collect::<Vec<_>>();
    for (before, tombstones, after) in [
        ("a=1 b=1 a=2 b=", Tombstones::Keep, "a=2 b="),
        ("a=1 b=1 a=2 b=", Tombstones::Remove, "a=2"),
        ("a=1 7:a=2 7:commit 7:a=3 7:abort", Tombstones::Keep, "7:a=2 7:commit"),
        ("7:a=1 a=2 7:commit", Tombstones::Keep, "a=2"),
        ("a=1 a=2 7:a=3 a=4 a=", Tombstones::Remove, "a=2 7:a=3 a=4 a="),
    ] {
        assert_eq!(bytes(log(before).compacted(tombstones)), bytes(log(after)), "{before}");
    }
}
