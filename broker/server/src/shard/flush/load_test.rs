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
fn slow_group_commits_barely_raise_the_estimate() {
    let mut load = Load::new(0, 1, Instant(0));
    assert_eq!(load.journal_bytes_max(), usize::MAX);
    run(&mut load, Instant(0), 2, 1000, 100_000);
    load.synced(4, Duration::from_millis(1));
    assert_eq!(load.journal_bytes_max(), 100_000);
    (0..50).for_each(|_| load.synced(1, Duration::from_millis(40)));
    assert!((100_001..110_000).contains(&load.journal_bytes_max()));
}

proptest! {
    #[test]
    fn direct_fsyncs_take_at_most_their_share_of_the_time(
        shards in 1..64u32,
        per_second in 200..3000u32,
        bytes in 1..200_000u64,
        sync_micros in 10..20_000u64,
    ) {
        let mut load = Load::new(200, shards, Instant(0));
        load.synced(1, Duration::from_micros(sync_micros));
        run(&mut load, Instant(0), 3, per_second, bytes);
        let syncs = u64::from(shards * per_second) * bytes / (load.journal_bytes_max() as u64 + 1);
        prop_assert!(syncs * sync_micros <= 1_000_000 / SYNC_SHARE);
    }
}
