//! Tests of the checkers of share groups. Each observation takes a second, and a lock lasts 30 s.

use super::AcknowledgeResult::{Rejected, Succeeded, Unknown};
use super::AcknowledgeType::{Accept, Reject, Release, Renew};
use super::*;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::support::history_builder::{B1, HistoryBuilder};

type Steps = Vec<Observed>;

const DELIVERIES: [&str; 1] = ["share_deliveries"];
const LOCKS: [&str; 1] = ["share_locks"];
const VALUE: u64 = 7;

fn partition() -> Partition {
    ("t".into(), 0)
}

fn holder(member: &str) -> Holder {
    (member.into(), B1)
}

fn deliver(member: &str, offset: i64, count: i16) -> Steps {
    vec![Observed::Delivered(
        holder(member),
        partition(),
        vec![Delivery { offset, count, value: Some(VALUE) }],
    )]
}

/// Member `a` acknowledges offset 0.
fn acknowledge(kind: AcknowledgeType, result: AcknowledgeResult) -> Steps {
    vec![
        Observed::Acknowledging(holder("a"), partition(), [(0, kind)].into()),
        Observed::Acknowledged(holder("a"), partition(), [(0, kind)].into(), result),
    ]
}

fn wait(seconds: usize) -> Steps {
    vec![Observed::Responded(holder("idle")); seconds]
}

fn drained(log: &[(i64, u64)]) -> Steps {
    vec![Observed::Drained { partition: partition(), log: log.iter().copied().collect(), end: 2 }]
}

/// The history of steps that follow the first delivery of offset 0 to member `a`.
fn after(history: HistoryBuilder, steps: &[Steps]) -> HistoryBuilder {
    let steps = deliver("a", 0, 1).into_iter().chain(steps.concat());
    steps.fold(history, |history, observed| history.later(1).audited(1, Observation::Share(observed)))
}

fn healthy(steps: &[Steps]) -> HistoryBuilder {
    after(HistoryBuilder::topic(true), steps)
}

/// The partition has lost its leader.
fn faulty(steps: &[Steps]) -> HistoryBuilder {
    after(HistoryBuilder::topic(true).elected("t", 1, 1).power_lost(), steps)
}

#[test]
fn accepted_or_rejected_record_returns_only_after_a_reset() {
    for kind in [Accept, Reject] {
        faulty(&[acknowledge(kind, Unknown), deliver("b", 0, 1)]).assert_violations(&[]);
        faulty(&[acknowledge(kind, Succeeded), deliver("b", 0, 1)]).assert_violations(&DELIVERIES);
    }
    let reset = |offset| vec![Observed::Reset(partition(), offset)];
    healthy(&[acknowledge(Accept, Succeeded), reset(0), deliver("b", 0, 1)]).assert_violations(&[]);
    healthy(&[reset(1), deliver("b", 0, 1)]).assert_violations(&DELIVERIES);
}

#[test]
fn delivery_count_grows_up_to_the_limit() {
    for (count, violations) in [(1, &DELIVERIES[..]), (2, &[]), (6, &DELIVERIES)] {
        faulty(&[acknowledge(Release, Succeeded), deliver("b", 0, count)]).assert_violations(violations);
        healthy(&[wait(31), deliver("b", 0, count)]).assert_violations(violations);
    }
}

#[test]
fn only_a_fetch_without_a_response_explains_a_skipped_count() {
    let fetch = || vec![Observed::Fetching(holder("b"), [partition()].into())];
    let rest =
        || [wait(31), deliver("a", 0, 3), acknowledge(Accept, Succeeded), drained(&[(0, VALUE)])].concat();
    faulty(&[fetch(), rest()]).assert_violations(&[]);
    faulty(&[fetch(), vec![Observed::Responded(holder("b"))], rest()]).assert_violations(&DELIVERIES);
}

#[test]
fn record_is_dropped_only_at_its_limit() {
    for (last, violations) in [(4, &DELIVERIES[..]), (5, &[])] {
        let again = (2..=last).flat_map(|count| [wait(31), deliver("b", 0, count)].concat()).collect();
        healthy(&[again, drained(&[(0, VALUE)])]).assert_violations(violations);
    }
    faulty(&[acknowledge(Accept, Rejected), drained(&[(0, VALUE)])]).assert_violations(&DELIVERIES);
}

#[test]
fn deliveries_match_the_log() {
    healthy(&[acknowledge(Accept, Succeeded), drained(&[(0, VALUE)])]).assert_violations(&[]);
    for log in [&[][..], &[(0, VALUE + 1)], &[(0, VALUE), (1, VALUE)]] {
        healthy(&[acknowledge(Accept, Succeeded), drained(log)]).assert_violations(&DELIVERIES);
    }
}

#[test]
fn record_has_one_holder() {
    healthy(&[deliver("b", 0, 2)]).assert_violations(&LOCKS);
    healthy(&[vec![Observed::Closing(holder("a"))], deliver("b", 0, 2)]).assert_violations(&[]);
    healthy(&[wait(20), acknowledge(Renew, Succeeded), wait(20), deliver("b", 0, 2)])
        .assert_violations(&LOCKS);
    faulty(&[deliver("b", 0, 2), vec![Observed::Disconnected(holder("a"))]]).assert_violations(&[]);
    faulty(&[deliver("b", 0, 2), vec![Observed::Responded(holder("a"))]]).assert_violations(&LOCKS);
}

#[test]
fn exactly_the_holder_can_acknowledge() {
    healthy(&[acknowledge(Accept, Rejected)]).assert_violations(&LOCKS);
    for end in [wait(31), acknowledge(Release, Succeeded), vec![Observed::Closed(holder("a"))]] {
        healthy(&[end.clone(), acknowledge(Accept, Rejected)]).assert_violations(&[]);
        healthy(&[end, acknowledge(Accept, Succeeded)]).assert_violations(&LOCKS);
    }
}

#[test]
fn records_in_flight_are_limited() {
    healthy(&[deliver("b", 2_000, 1)]).assert_violations(&[]);
    healthy(&[deliver("b", 2_100, 1)]).assert_violations(&LOCKS);
}

#[test]
fn fault_that_keeps_the_leader_suspends_only_time_limits() {
    for kind in [FaultKind::Network, FaultKind::ClockJump] {
        let delayed = |steps: &[Steps]| after(HistoryBuilder::topic(true).fault(kind), steps);
        delayed(&[wait(31), deliver("b", 0, 1)]).assert_violations(&DELIVERIES);
        delayed(&[acknowledge(Accept, Rejected)]).assert_violations(&LOCKS);
        delayed(&[acknowledge(Release, Succeeded), acknowledge(Accept, Succeeded)]).assert_violations(&LOCKS);
        delayed(&[acknowledge(Accept, Unknown)]).assert_violations(&[]);
        delayed(&[wait(31), acknowledge(Accept, Succeeded)]).assert_violations(&[]);
    }
}

/// The group has passed offset 0, which has dead letters with these delivery counts, messages and values.
fn with_letters(letters: &[(&str, &str, Option<u64>)]) -> Steps {
    use ::records::batch::{Header, Record};
    let letters = letters.iter().map(|&(count, message, value)| {
        let pairs = dead_letters::HEADERS.iter().zip(["t", "0", "0", "share:workers", count, message]);
        let headers = pairs.map(|(name, text)| Header {
            key: format!("__dlq.errors.{name}").into(),
            value: Some(text.to_owned().into()),
        });
        let (offset, timestamp) = (model::Offset(0), model::Timestamp(0));
        let value = value.map(|it| it.to_be_bytes().to_vec().into());
        (0, Record { offset, timestamp, key: None, value, headers: headers.collect() })
    });
    [drained(&[(0, VALUE)]), vec![Observed::DeadLetters { have_copies: true, letters: letters.collect() }]]
        .concat()
}

#[test]
fn only_a_rejected_record_has_a_dead_letter() {
    use dead_letters::{AT_LIMIT, REJECTED};
    const LETTERS: [&str; 1] = ["dead_letters"];
    let right = ("1", REJECTED, Some(VALUE));
    let rejected = |letters: &[_]| faulty(&[acknowledge(Reject, Succeeded), with_letters(letters)]);
    rejected(&[right, right]).assert_violations(&[]);
    rejected(&[]).assert_violations(&LETTERS);
    for wrong in [
        ("2", REJECTED, Some(VALUE)),
        ("1", AT_LIMIT, Some(VALUE)),
        ("1", REJECTED, Some(8)),
        ("1", REJECTED, None),
    ] {
        rejected(&[right, wrong]).assert_violations(&LETTERS);
    }
    let accepted =
        [acknowledge(Reject, Unknown), wait(1), deliver("a", 0, 1), acknowledge(Accept, Succeeded)].concat();
    faulty(&[accepted.clone(), with_letters(&[])]).assert_violations(&[]);
    faulty(&[accepted, with_letters(&[right])]).assert_violations(&LETTERS);
}
