//! Tests of the order of a repair's steps.

use super::*;

const NOW: Instant = Instant(0);
const DIFFERS: Outcome = Outcome::NotCopied(Copied::Differs);
const CORRUPT: Facts = Facts {
    defect: Some((Defect::InvalidBatch, Action::ReplaceBatches)),
    membership: Membership {
        has_others: true,
        is_in_sync: true,
        are_all_in_sync: true,
        are_all_running: true,
        is_denied: false,
    },
    is_compacted: false,
    high_watermark: Offset(100),
    bytes: 0,
};

/// The plan after this many copies with the same outcome.
fn after(copies: usize, outcome: Outcome, facts: Facts) -> Plan {
    let mut plan = Plan::new(false, NOW);
    for _ in 0..copies {
        if plan.step == Step::Inspect {
            plan.step_ended(Outcome::Found, facts, NOW);
        }
        plan.step_ended(outcome, facts, NOW);
    }
    plan
}

fn unavailable(offset: i64) -> Outcome {
    Outcome::NotCopied(Copied::Unavailable(Offset(offset)))
}

#[test]
fn a_log_keeps_its_later_segments_while_it_waits_for_a_copy_or_for_space() {
    for (outcome, obstacle) in [(unavailable(99), Obstacle::NoCopy), (Outcome::NoSpace, Obstacle::NoSpace)] {
        let plan = after(100, outcome, CORRUPT);
        assert_eq!((plan.obstacle, plan.replaces_suffix, plan.due), (Some(obstacle), false, NOW + BACKOFF.1));
    }
}

#[test]
fn a_log_is_replicated_again_if_waiting_cannot_help() {
    let denied = Facts { membership: Membership { is_denied: true, ..CORRUPT.membership }, ..CORRUPT };
    for (outcome, facts) in [(unavailable(100), CORRUPT), (unavailable(5), denied), (DIFFERS, CORRUPT)] {
        assert_eq!([2, 3].map(|copies| after(copies, outcome, facts).replaces_suffix), [false, true]);
    }
    let alone = after(9, unavailable(100), Facts { membership: Membership::default(), ..CORRUPT });
    assert_eq!((alone.obstacle, alone.replaces_suffix), (Some(Obstacle::OnlyReplica), false));
}

#[test]
fn a_compacted_log_that_differs_copies_a_whole_prefix() {
    assert_eq!(after(1, DIFFERS, Facts { is_compacted: true, ..CORRUPT }).step, Step::CopyPrefix);
}

#[test]
fn a_gap_is_accepted_only_after_all_replicas_were_compared() {
    let mut gap = Facts { defect: Some((Defect::Gap, Action::Compare)), ..CORRUPT };
    assert_eq!(after(1, DIFFERS, gap).step, Step::Accept);
    gap.membership.are_all_in_sync = false;
    let plan = after(9, DIFFERS, gap);
    assert_eq!((plan.step, plan.replaces_suffix), (Step::Copy(None), false));
}

#[test]
fn a_large_copy_that_fails_again_pauses_longer() {
    let large = Facts { bytes: 1_000_000_000, ..CORRUPT };
    let pauses = [1, 2].map(|copies| after(copies, unavailable(5), large).due.since(NOW).as_secs());
    assert_eq!(pauses, [0, 51]);
}

#[test]
fn an_epoch_that_no_running_replica_contradicts_is_accepted() {
    let mut facts = Facts { defect: Some((Defect::OtherEpoch, Action::Compare)), ..CORRUPT };
    for (are_all_running, step) in [(true, Step::Accept), (false, Step::Copy(None))] {
        facts.membership = Membership { are_all_in_sync: false, are_all_running, ..facts.membership };
        let mut plan = after(8, unavailable(5), facts);
        plan.step_ended(Outcome::Found, facts, NOW);
        assert_eq!(plan.step, step);
    }
}

#[test]
fn an_error_that_is_no_damage_is_retried_before_it_is_reported() {
    let plans = [2, 3].map(|attempts| after(attempts, Outcome::NoAccess, Facts { defect: None, ..CORRUPT }));
    assert_eq!(
        plans.map(|it| (it.obstacle, it.replaces_suffix)),
        [(None, false), (Some(Obstacle::NoAccess), false)]
    );
}
