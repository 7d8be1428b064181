//! Tests of `offset_writes`. The steps are a second apart.

use super::WriteKind::{Expiring, Plain, Transactional};
use super::*;
use crate::checkers::membership::CommitResult::{Acknowledged, Rejected, Unknown};
use crate::checkers::support::history_builder::HistoryBuilder;

fn ended(offset: i64, kind: WriteKind, result: CommitResult) -> Step {
    Step::Wrote(Write { partition: None, offset, kind, result })
}

fn wrote(offset: i64, kind: WriteKind) -> Step {
    ended(offset, kind, Acknowledged)
}

/// Checks that a stable fetch may return exactly these offsets.
#[track_caller]
fn allows(steps: &[Step], allowed: &[i64]) {
    for offset in NO_OFFSET..4 {
        let fetched = Step::Fetched { partition: ("t".into(), 0), offset, is_stable: true };
        let history =
            steps.iter().cloned().chain([fetched]).fold(HistoryBuilder::topic(true), |history, step| {
                history.later(1).audited(1, Observation::Admin(Observed::Offsets("g".into(), step)))
            });
        history.assert_violations(if allowed.contains(&offset) { &[] } else { &["offset_writes"] });
    }
}

#[test]
fn unknown_write_may_arrive_late_and_rejected_write_never() {
    allows(&[ended(1, Plain, Unknown), wrote(2, Plain), ended(3, Plain, Rejected)], &[1, 2]);
}

#[test]
fn transactional_offset_takes_effect_with_its_commit_at_its_own_position() {
    let (pending, commit) = (|| wrote(2, Transactional(9)), |result| Step::Committed(9, result));
    allows(&[wrote(1, Plain), pending()], &[1]);
    allows(&[wrote(1, Plain), pending(), commit(Unknown)], &[1, 2]);
    allows(&[wrote(1, Plain), pending(), commit(Acknowledged)], &[2]);
    allows(&[pending(), wrote(NO_OFFSET, Plain), commit(Acknowledged)], &[NO_OFFSET]);
}

#[test]
fn only_the_latest_offset_expires_after_its_retention_time() {
    allows(&[wrote(1, Expiring(5_000))], &[1]);
    allows(&[wrote(1, Expiring(500))], &[NO_OFFSET, 1]);
    allows(&[wrote(1, Expiring(500)), wrote(2, Plain)], &[2]);
}
