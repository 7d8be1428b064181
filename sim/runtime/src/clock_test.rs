//! Tests clock drift, wall clock jumps, conversion to true time, and monotonicity.

use super::*;
use proptest::prelude::*;

const SECOND: u64 = 1_000_000_000;

#[test]
fn drift_makes_a_clock_fast_or_slow() {
    let mut clock = Clock::new(Instant(0), 1000);
    clock.set_drift(0, 100_000);
    assert_eq!(clock.now(10 * SECOND), Instant(11 * SECOND));
    assert_eq!(clock.wall_ms(10 * SECOND), 12_000);
    clock.set_drift(10 * SECOND, -100_000);
    assert_eq!(clock.now(20 * SECOND), Instant(20 * SECOND));
}

#[test]
fn jump_moves_only_the_wall_clock() {
    let mut clock = Clock::new(Instant(5), 1000);
    clock.jump_wall(-400);
    assert_eq!((clock.wall_ms(0), clock.now(0)), (600, Instant(5)));
}

proptest! {
    #[test]
    fn true_nanos_returns_first_time_at_or_after_local_instant(
        drift in -900_000..2_000_000i32,
        start in 0..1u64 << 40,
        ahead in 0..1u64 << 50,
    ) {
        let mut clock = Clock::new(Instant(7), 0);
        clock.set_drift(start, drift);
        let wanted = Instant(clock.now(start).0 + ahead);
        let at = clock.true_nanos(wanted);
        prop_assert!(clock.now(at) >= wanted);
        prop_assert!(at == start || clock.now(at - 1) < wanted);
    }

    #[test]
    fn monotonic_time_never_goes_back(steps in prop::collection::vec((0..1u64 << 34, -900_000..900_000i32), 1..30)) {
        let mut clock = Clock::new(Instant(0), 0);
        let (mut at, mut last) = (0, Instant(0));
        for (step, drift) in steps {
            at += step;
            clock.jump_wall(-5);
            clock.set_drift(at, drift);
            prop_assert!(clock.now(at) >= last);
            last = clock.now(at);
        }
    }
}

#[test]
fn undoing_a_large_step_ahead_lowers_the_latest_wall_time() {
    for (step_ms, latest_ms) in [(14_000, 15_000), (61_000, 1_000)] {
        let mut clock = Clock::new(Instant(0), 1_000);
        clock.jump_wall_at(0, step_ms);
        clock.jump_wall_at(0, -step_ms);
        assert_eq!((clock.wall_ms(0), clock.latest_wall_ms(0)), (1_000, latest_ms));
    }
}

#[test]
fn a_large_step_back_from_the_right_time_keeps_the_latest_wall_time() {
    let mut clock = Clock::new(Instant(0), 500_000);
    clock.jump_wall_at(0, -120_000);
    assert_eq!((clock.wall_ms(0), clock.latest_wall_ms(0)), (380_000, 500_000));
}
