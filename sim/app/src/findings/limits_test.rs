//! Tests what the analysis keeps, and what it discards at a limit.

use super::*;
use crate::findings::fixture::*;

#[test]
fn idempotent_producer_needs_constant_memory_and_no_log() {
    let mut run = Run::new(13);
    for sequence in 0..50 {
        run.without_invariants().produce(idempotent("a", 1, sequence), Dropped);
        run.produce(idempotent("a", 1, sequence), Delivered);
    }
    assert_eq!(run.analysis.needed_logs(), []);
    assert_eq!(run.analysis.partitions.values().map(|state| state.history.entries()).sum::<usize>(), 1);
    assert!(run.exchanges.iter().all(|(sent, frame)| sent.body.is_unique() && frame.is_unique()));
}

#[test]
fn history_limit_discards_the_largest_partition() {
    let mut run = Run::new(13);
    (0..10).for_each(|time| run.produce(plain("a", time), Delivered));
    run.partition = 1;
    run.produce(plain("a", 1), Delivered);
    run.analysis.limit_histories(&run.exchanges[0].0, 5);
    assert_eq!(run.analysis.needed_logs(), [("orders".to_string(), 1)]);
    run.assert_only("analysis_incomplete", "limit of 5 batches");
}

#[test]
fn name_limit_causes_no_false_alarm() {
    let mut run = Run::new(13);
    run.append(&plain("a", 1));
    run.fetch(true, Delivered);
    let mut sent = run.exchanges[0].0.clone();
    for _ in 0..NAMES_MAX + CHECK_INTERVAL_BYTES / MESSAGE_BYTES_MIN {
        sent.connection += 1;
        run.analysis.request(&sent);
    }
    assert!(run.analysis.pending.len() < NAMES_MAX);
    run.fetch(true, Dropped);
    run.commit(1, Delivered);
    run.assert_only("analysis_incomplete", "pending requests");
}
