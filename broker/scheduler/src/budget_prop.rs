//! Runs the budget against a model of a device with one queue.

use super::*;
use proptest::prelude::*;
use std::collections::VecDeque;

const SECONDS: u64 = 10;

/// Runs journal writes one after another, beside a transfer without end. Returns the 99th percentile of
/// their durations, and the transfer's bytes per second.
fn run(latency: Duration, rate: u64) -> (Duration, u64) {
    let (mut budget, mut free_at) = (IoBudget::default(), Instant(0));
    let mut submit = |bytes: u64, now: Instant| {
        free_at = free_at.max(now) + Duration::from_nanos(bytes * 1_000_000_000 / rate);
        (free_at + latency, now, bytes)
    };
    let (mut queue, mut durations, mut moved) = (VecDeque::from([submit(PAGE, Instant(0))]), Vec::new(), 0);
    while let Some((now, began, bytes)) = queue.pop_front().filter(|it| it.0.0 < SECONDS * 1_000_000_000) {
        if bytes == PAGE {
            budget.journal_written(bytes, now.since(began), now);
            durations.push(now.since(began));
            queue.push_back(submit(PAGE, now));
        } else {
            budget.finish(bytes, now);
            moved += bytes;
        }
        while budget.try_start(budget.piece_bytes(now), now) {
            queue.push_back(submit(budget.piece_bytes(now), now));
        }
    }
    durations.sort();
    (durations[durations.len() * 99 / 100], moved / SECONDS)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn journal_stays_fast_and_a_transfer_keeps_most_of_the_device(micros in 200..4000u64, mibs in 100..1000u64) {
        let latency = Duration::from_micros(micros);
        let (p99, rate) = run(latency, mibs << 20);
        prop_assert!(p99 < 2 * latency + Duration::from_millis(2), "{p99:?}");
        prop_assert!(rate * 10 >= (mibs << 20) * 6, "{} MiB/s", rate >> 20);
    }
}

#[test]
fn operation_that_hangs_does_not_block_the_others() {
    let mut budget = IoBudget::default();
    assert!(budget.try_start(2 * IDLE_BYTES, Instant(0)));
    assert!(!budget.try_start(1, Instant(1)));
    let later = budget.due();
    assert!(budget.try_start(1, later) && !budget.try_start(1, later));
}

#[test]
fn slow_group_commits_count_as_congestion_without_a_journal_and_only_once() {
    let (mut budget, ms) = (IoBudget::default(), Duration::from_millis);
    for (took, ended) in [(4, 100), (300, 1000), (300, 1100)] {
        budget.committed(ms(took), Instant(0) + ms(ended));
    }
    assert_eq!(budget.congested(), ms(400));
}
