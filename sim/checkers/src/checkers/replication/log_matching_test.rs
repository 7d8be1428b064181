//! Tests that `log_matching` reports replicas that diverge.

use super::LogMatching;
use crate::checkers::support::history_builder::{HistoryBuilder, T0, in_sync};
use crate::checkers::{Batch, Checkers, Metadata, Replayed, Seen};
use model::{BrokerId, LeaderEpoch, LogEnd, Offset};
use std::collections::BTreeMap;

/// Replays one log per broker, each a list of single-record batches (base offset, epoch, checksum). Broker 1,
/// the only ISR member, loses power after each replay.
#[track_caller]
fn logs(durable: bool, replicas: i16, logs: &[&[(i64, i32, u32)]], fires: &[&str]) {
    let mut builder = HistoryBuilder::with(Checkers::only(LogMatching::default())).created(durable, replicas);
    builder = builder.event(in_sync(0, &[1]));
    for (broker, log) in (1..).zip(logs) {
        let batches: Vec<Batch> = log
            .iter()
            .map(|(base, epoch, crc)| Batch {
                base: Offset(*base),
                end: Offset(base + 1),
                epoch: LeaderEpoch(*epoch),
                crc: *crc,
            })
            .collect();
        let start = batches.first().map_or(Offset::ZERO, |batch| batch.base);
        let end = LogEnd(batches.last().map_or(Offset::ZERO, |batch| batch.end));
        let logs = BTreeMap::from([(T0, Replayed { start, end, batches, sequenced: Vec::new() })]);
        let metadata = Metadata::default();
        builder = builder
            .seen(&Seen::Replayed { broker: BrokerId(broker), logs: &logs, metadata: &metadata })
            .power_lost();
    }
    builder.assert_violations(fires);
}

#[test]
fn different_batch_in_same_epoch_is_reported() {
    let fires = &["log_matching"];
    logs(true, 3, &[&[(0, 0, 1), (1, 0, 2)], &[(0, 0, 1), (1, 0, 3)]], fires);
    logs(true, 1, &[&[(0, 0, 1), (1, 0, 2)], &[(0, 0, 1), (1, 0, 3)]], &[]);
    logs(true, 3, &[&[(0, 0, 1), (1, 0, 2)], &[(0, 0, 1), (1, 1, 3)]], &[]);
    logs(true, 3, &[&[(0, 0, 1), (1, 0, 2)], &[(0, 0, 1)]], &[]);
}

#[test]
fn same_batch_with_different_prefix_is_reported() {
    logs(true, 3, &[&[(0, 0, 1), (1, 2, 2)], &[(0, 1, 9), (1, 2, 2)]], &["log_matching"]);
}

#[test]
fn log_with_later_start_is_compared_batch_by_batch() {
    logs(true, 3, &[&[(0, 0, 1), (1, 0, 2)], &[(1, 0, 2)]], &[]);
    logs(true, 3, &[&[(0, 0, 1), (1, 0, 2)], &[(1, 0, 3)]], &["log_matching"]);
}

#[test]
fn page_cache_topic_may_diverge_after_power_loss() {
    logs(false, 3, &[&[(0, 0, 1)], &[(0, 0, 2)]], &[]);
}
