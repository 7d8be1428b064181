//! Tests that `sequences` reports duplicate batches and batches from a stale producer epoch.

use super::*;
use crate::checkers::support::history_builder::{B1, HistoryBuilder, T0};
use crate::checkers::{Checkers, Metadata, Replayed};
use model::LogEnd;

/// Checks a log of batches, each given as (producer ID, epoch, first sequence, last sequence).
#[track_caller]
fn log(batches: &[(i64, i16, i32, i32)], fires: &[&str]) {
    let sequenced: Vec<Sequenced> = (0..)
        .zip(batches)
        .map(|(base, &(id, epoch, first, last))| Sequenced {
            base: Offset(base),
            producer: ProducerId(id),
            epoch,
            first,
            last,
        })
        .collect();
    let end = LogEnd(Offset(sequenced.len() as i64));
    let logs = BTreeMap::from([(T0, Replayed { start: Offset::ZERO, end, batches: Vec::new(), sequenced })]);
    let seen = Seen::Replayed { broker: B1, logs: &logs, metadata: &Metadata::default() };
    HistoryBuilder::with(Checkers::only(Sequences)).created(true, 1).seen(&seen).assert_violations(fires);
}

#[test]
fn ascending_sequences_pass() {
    log(&[(1, 0, 0, 3), (2, 0, 0, 0), (1, 0, 4, 4), (1, 1, 0, 5), (2, 0, 1, 1)], &[]);
    log(&[(1, 0, i32::MAX - 1, i32::MAX), (1, 0, 0, 3)], &[]);
}

#[test]
fn duplicate_batch_is_reported() {
    log(&[(1, 0, 0, 3), (1, 0, 0, 3)], &["sequences"]);
    log(&[(1, 0, 0, 3), (1, 0, 4, 6), (2, 0, 0, 0), (1, 0, 0, 3)], &["sequences"]);
    log(&[(1, 0, 0, 3), (1, 0, 3, 6)], &["sequences"]);
}

#[test]
fn stale_producer_epoch_is_reported() {
    log(&[(1, 1, 0, 3), (1, 0, 4, 4)], &["sequences"]);
}
