//! Tests the decisions that follow from a shard's load.

use super::*;
use proptest::prelude::*;

/// Appends evenly for some seconds, and returns the time after them.
fn run(load: &mut Load, from: Instant, seconds: u32, per_second: u32, bytes: u64) -> Instant {
    for count in 0..seconds * per_second {
        load.appended(bytes, from + WINDOW * count / per_second);
    }
    from + WINDOW * seconds
}

fn journal(latency_micros: u64, lacks_bandwidth: bool) -> JournalStatus {
    JournalStatus { latency: Duration::from_micros(latency_micros), lacks_bandwidth, ..Default::default() }
}

fn continues(load: &Load, latency_micros: u64, synced: u64) -> bool {
    load.continue_bypass(Bypass::LargeBacklog, synced, &journal(latency_micros, false)).is_some()
}

fn bypasses(load: &Load, latency_micros: u64, waiting: u64) -> bool {
    load.start_bypass(waiting, &journal(latency_micros, false)).is_some()
}

#[test]
fn five_small_batches_bypass_the_journal_of_a_volume_only_if_it_lacks_bandwidth() {
    let mut load = Load::new(200, 1, Instant(0));
    run(&mut load, Instant(0), 3, 1000, 16_384);
    assert_eq!(
        [false, true].map(|lacks| load.start_bypass(5 * 16_384, &journal(1000, lacks))),
        [None, Some(Bypass::Bandwidth { mean_bytes: limits().journal_bypass_bytes })]
    );
}

#[test]
fn backlog_that_is_not_worth_two_operations_uses_the_journal() {
    let mut load = Load::new(200, 1, Instant(0));
    run(&mut load, Instant(0), 3, 4000, 16_384);
    assert_eq!(load.start_bypass(2 * 16_384, &journal(0, true)), None);
    let bypass = load.start_bypass(5 * 16_384, &journal(0, true)).unwrap();
    assert_eq!(
        (0..8).try_fold(bypass, |bypass, _| load.continue_bypass(bypass, 2 * 16_384, &journal(0, true))),
        None
    );
}

#[test]
fn few_large_batches_bypass_the_journal_of_a_slow_volume_until_they_become_rare() {
    let mut load = Load::new(200, 2, Instant(0));
    let now = run(&mut load, Instant(0), 3, 20, 250_000);
    let bypass = load.start_bypass(250_000, &journal(0, true)).unwrap();
    assert!(!load.is_busy() && load.continue_bypass(bypass, 250_000, &journal(0, true)).is_some());
    run(&mut load, now, 3, 1, 250_000);
    assert_eq!(load.continue_bypass(bypass, 250_000, &journal(0, true)), None);
}

#[test]
fn only_a_lasting_load_is_busy() {
    let mut load = Load::new(200, 2, Instant(0));
    let now = run(&mut load, Instant(0), 1, 50_000, 100);
    let now = run(&mut load, now, 5, 100, 100);
    assert!(!load.is_busy());
    let now = run(&mut load, now, 3, 20, 1 << 20);
    assert!(load.is_busy(), "large appends count several times");
    load.appended(100, now + 2 * WINDOW);
    assert!(!load.is_busy());
    assert!(Load::new(0, 2, now).is_busy());
}

#[test]
fn slower_disk_needs_larger_fsyncs() {
    let mut load = Load::new(200, 1, Instant(0));
    assert!(!bypasses(&load, 0, u64::MAX));
    run(&mut load, Instant(0), 3, 1000, 100_000);
    assert!(bypasses(&load, 0, 100_001) && !bypasses(&load, 0, 100_000));
    assert!(continues(&load, 0, 20_000) && !continues(&load, 0, 19_999));
    assert!(bypasses(&load, 4012, 810_000) && !bypasses(&load, 4012, 800_000));
}

proptest! {
    #[test]
    fn log_bypasses_the_journal_only_if_such_fsyncs_keep_up(
        shards in 1..64u32,
        per_second in 200..3000u32,
        bytes in 1..200_000u64,
        latency_micros in 10..20_000u64,
        waiting in 1..4_000_000u64,
    ) {
        let mut load = Load::new(200, shards, Instant(0));
        run(&mut load, Instant(0), 3, per_second, bytes);
        let syncs = u64::from(shards * per_second) * bytes / waiting;
        prop_assert!(!bypasses(&load, latency_micros, waiting) || (syncs <= 1000 && syncs * 2 * latency_micros <= 1_000_000));
        prop_assert!(!bypasses(&load, latency_micros, waiting) || continues(&load, latency_micros, waiting));
    }
}
