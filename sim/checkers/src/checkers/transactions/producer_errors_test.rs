//! Tests of the `producer_errors` checker.

use super::super::Unsequenced;
use super::super::builder::{epoch, name, run, tp};
use super::*;
use crate::checkers::Audited;
use crate::checkers::audits::Observation;
use crate::checkers::support::history_builder::HistoryBuilder;
use crate::time::START;

fn requested(timeout_ms: u64) -> Observed {
    Observed::InitRequested { id: "id".into(), timeout_ms, names_epoch: false }
}

/// The producer gets epoch 0 with its only attempt since `before`, and begins transaction 1.
fn initialized(before: HistoryBuilder, timeout_ms: u64) -> HistoryBuilder {
    before
        .saw(requested(timeout_ms))
        .saw(Observed::InitResponded { id: "id".into(), names_epoch: false })
        .saw(Observed::Granted { id: "id".into(), producer: epoch(0), fences: true })
        .began(1, 0)
}

fn rejected(code: ErrorCode) -> Observed {
    Observed::Rejected { producer: epoch(0), api: ApiKey::Produce, code, tp: Some(tp("t")) }
}

#[test]
fn failed_commit_is_not_committed() {
    let failed = || Observed::NotCommitted(name(1), "InvalidTxnState".into());
    let sent = || run().began(1, 0).wrote(1, "t", 0).requested(1, Unsequenced::Commit);
    sent().saw(failed()).ended(1, "t", false).assert_violations(&[]);
    sent().saw(failed()).ended(1, "t", true).assert_violations(&["producer_errors"]);
    sent().ended(1, "t", true).saw(failed()).assert_violations(&["producer_errors"]);
}

#[test]
fn next_sequence_number_is_accepted_even_after_a_timeout() {
    let out_of_order = rejected(ErrorCode::OutOfOrderSequenceNumber);
    initialized(run(), 1).saw(out_of_order).assert_violations(&["producer_errors"]);
}

#[test]
fn replaced_leader_may_find_a_sequence_gap() {
    let replaced = initialized(run(), 60_000).elected("t", 1, 0).elected("t", 2, 1);
    replaced.saw(rejected(ErrorCode::OutOfOrderSequenceNumber)).assert_violations(&[]);
}

#[test]
fn fencing_needs_a_successor_a_timeout_or_an_expiry() {
    let (fenced, healthy) = (|| rejected(ErrorCode::InvalidProducerEpoch), || initialized(run(), 60_000));
    healthy().saw(fenced()).assert_violations(&["producer_errors"]);
    healthy().later(60).saw(fenced()).assert_violations(&[]);
    let successor = Audited { client: "other", began: START, what: Observation::Transactional(requested(1)) };
    healthy().seen(&Seen::Audited(&successor)).saw(fenced()).assert_violations(&[]);
    initialized(run().saw(requested(60_000)), 60_000).saw(fenced()).assert_violations(&[]);
    let expiring =
        healthy().under(|it| _ = it.configs.insert("transactional.id.expiration.ms".into(), "9".into()));
    expiring.saw(fenced()).assert_violations(&[]);
}

#[test]
fn replaced_coordinator_may_fence() {
    let moved = |to| initialized(run(), 60_000).elected(STATE_TOPIC, 1, 1).elected(STATE_TOPIC, to, 2);
    moved(2).saw(rejected(ErrorCode::ProducerFenced)).assert_violations(&[]);
    moved(1).saw(rejected(ErrorCode::ProducerFenced)).assert_violations(&["producer_errors"]);
}

#[test]
fn restarted_coordinator_may_fence_a_retried_init_producer_id() {
    let fenced = || Observed::Rejected {
        producer: epoch(0),
        api: ApiKey::InitProducerId,
        code: ErrorCode::ProducerFenced,
        tp: None,
    };
    let healthy = || initialized(run().elected(STATE_TOPIC, 1, 1), 60_000);
    healthy().saw(fenced()).assert_violations(&["producer_errors"]);
    healthy().power_lost().elected(STATE_TOPIC, 1, 2).saw(fenced()).assert_violations(&[]);
}

#[test]
fn expiry_starts_at_the_timeout_that_created_the_epoch() {
    for (idle_s, expected) in [(1, &["producer_errors"][..]), (20, &[])] {
        let code = ErrorCode::InvalidProducerIdMapping;
        initialized(run(), 10_000)
            .under(|it| _ = it.configs.insert("transactional.id.expiration.ms".into(), "9000".into()))
            .later(idle_s)
            .saw(Observed::Granted { id: "id".into(), producer: epoch(1), fences: false })
            .saw(Observed::Rejected { producer: epoch(1), api: ApiKey::Produce, code, tp: None })
            .assert_violations(expected);
    }
}
