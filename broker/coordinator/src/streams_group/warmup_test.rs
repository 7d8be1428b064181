//! Tests of warm-up tasks through heartbeats.

use super::super::fixture::*;
use super::super::messages::{Heartbeat, tasks_of};
use super::*;
use crate::membership::MemberState;
use model::time::Duration;

/// `a` has all four tasks, and `b` has joined.
fn scaling_out(limit: &str) -> Application {
    let mut it = Application::new(0);
    it.fixture.cluster.set_config("g", "streams.num.warmup.replicas", limit);
    it.start(reporting(join("a"), &[]));
    it.start(reporting(join("b"), &[]));
    it.run(5);
    it
}

#[test]
fn owner_keeps_each_task_until_its_warmup_has_caught_up() {
    let mut it = scaling_out("1");
    it.report("b", &[(2, 39_999, 50_000)]);
    assert_eq!(it.run(5), "a: A0 A1 A2 A3, b: W2");
    it.report("b", &[(2, 40_000, 50_000)]);
    assert_eq!(it.run(5), "a: A0 A1 A3, b: A2 W3");
    it.report("b", &[(3, 50_000, 50_000)]);
    assert_eq!(it.run(5), "a: A0 A1, b: A2 A3");
    assert_eq!(described(&it.fixture).state, "Stable");
}

#[test]
fn task_moves_at_once_to_an_older_client_or_within_a_process() {
    for (request, expected) in
        [(join("b"), "a: A0 A1, b: A2 A3"), (reporting(join("a2"), &[]), "a: A0 A1, a2: A2 A3")]
    {
        let mut it = Application::new(0);
        it.start(reporting(join("a"), &[]));
        it.start(request);
        assert_eq!(it.run(3), expected);
    }
}

#[test]
fn owner_does_not_keep_a_task_that_it_still_restores() {
    let mut it = scaling_out("2");
    it.report("a", &[(2, 0, 50_000)]);
    assert_eq!(it.run(5), "a: A0 A1 A3, b: A2 W3");
}

#[test]
fn small_changelog_ends_the_wait_of_its_subtopology() {
    let mut it = scaling_out("1");
    it.report("b", &[(2, 5, 10)]);
    assert_eq!(it.run(5), "a: A0 A1, b: A2 A3");
}

#[test]
fn warmup_without_a_lag_times_out() {
    for (offset, end) in [(0, i64::MAX), (i64::MAX, i64::MAX), (i64::MIN, 5)] {
        let mut it = scaling_out("1");
        it.report("b", &[(2, offset, end)]);
        assert_eq!(it.run(15), "a: A0 A1 A2 A3, b: W2");
        assert_eq!(it.run(10), "a: A0 A1, b: A2 A3");
    }
}

#[test]
fn warmup_continues_only_while_its_lag_decreases() {
    let mut it = scaling_out("1");
    let interval = |it: &Application| it.settings["b"].task_offset_interval_ms;
    assert_eq!(interval(&it), 5_000);
    for offset in [1, 2] {
        it.report("b", &[(2, offset, 50_000)]);
        assert_eq!((&*it.run(140), interval(&it)), ("a: A0 A1 A2 A3, b: W2", 60_000));
    }
    it.report("b", &[(2, 10_000, 60_000)]);
    assert_eq!(it.run(8), "a: A0 A1, b: A2 A3");
}

#[test]
fn new_limit_applies_to_running_warmups() {
    let mut it = scaling_out("1");
    for (limit, expected) in [("2", "a: A0 A1 A2 A3, b: W2 W3"), ("0", "a: A0 A1, b: A2 A3")] {
        it.fixture.cluster.set_config("g", "streams.num.warmup.replicas", limit);
        assert_eq!(it.run(4), expected);
    }
}

#[test]
fn new_coordinator_continues_a_warmup() {
    let mut it = scaling_out("1");
    it.fixture.compact();
    it.fixture.fail_over();
    assert_eq!(it.run(5), "a: A0 A1 A2 A3, b: W2");
    it.report("b", &[(2, 50_000, 50_000)]);
    assert_eq!(it.run(5), "a: A0 A1 A3, b: A2 W3");
}

#[test]
fn records_let_a_coordinator_without_warmups_finish_the_move() {
    let it = scaling_out("1");
    for (member, active) in group(&it.fixture.groups).unwrap().members.values().zip([[0, 1], [2, 3]]) {
        assert_eq!((&member.target, member.current.state), (&tasks(&active, &[]), MemberState::Unreleased));
    }
}

#[test]
fn member_that_misses_its_promotion_is_not_fenced() {
    let mut it = scaling_out("1");
    it.fixture.cluster.set_config("g", "streams.num.warmup.replicas", "0");
    it.fixture.advance(Duration::from_secs(1));
    (0..2).for_each(|_| it.report("a", &[]));
    for _ in 0..2 {
        let reply =
            send(&mut it.fixture, owning("b", 3, tasks_of(Role::Warmup, "0", &[2]).collect())).unwrap();
        assert_eq!((reply.epoch, reply.assignment), (4, Some(tasks(&[2, 3], &[]))));
    }
}

#[test]
fn static_member_continues_its_warmup_after_a_restart() {
    let fixed = |request| Heartbeat { instance: Some("i".into()), ..reporting(request, &[]) };
    let mut it = Application::new(0);
    it.start(join("a"));
    it.start(fixed(join("b")));
    it.run(3);
    it.stop(fixed(beat("b", -2)));
    it.start(fixed(join("b2")));
    assert_eq!(it.run(3), "a: A0 A1 A2 A3, b2: W2 W3");
}
