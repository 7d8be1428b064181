//! Tests that the backoff doubles up to its maximum, has 20% jitter and never overflows.

use super::*;

const BACKOFF: Backoff = Backoff { first: Duration::from_millis(100), most: Duration::from_millis(1_000) };

fn bounds_ms(failures: u32) -> (u128, u128) {
    let waits: Vec<u128> = (0..=400).map(|random| BACKOFF.after(failures, random).as_millis()).collect();
    (*waits.iter().min().unwrap(), *waits.iter().max().unwrap())
}

#[test]
fn backoff_doubles_up_to_maximum() {
    let bounds: Vec<(u128, u128)> = (1..=6).map(bounds_ms).collect();
    assert_eq!(bounds, [(80, 120), (160, 240), (320, 480), (640, 960), (800, 1200), (800, 1200)]);
}

#[test]
fn extreme_arguments_do_not_overflow() {
    let never = Backoff { first: Duration::MAX, most: Duration::MAX };
    assert!(never.after(u32::MAX, u64::MAX) > Duration::from_secs(1_000_000));
    assert_eq!(Backoff { first: Duration::ZERO, ..never }.after(7, 3), Duration::ZERO);
}
