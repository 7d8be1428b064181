//! Tests that a queue is served evenly and in time.

use super::*;
use proptest::prelude::*;

proptest! {
    #[test]
    fn queue_is_served_within_the_period_in_equal_portions(least in 1..8usize, total in 1..200_000usize) {
        let period = Duration::from_secs(10);
        let (mut now, mut queued) = (Instant(0), total);
        let mut pace = Pace::new(least, period, now);
        while queued > 0 {
            let portion = pace.take(queued, now);
            prop_assert!((least.min(queued)..=least.max(total.div_ceil(400))).contains(&portion));
            queued -= portion;
            prop_assert_eq!(pace.take(queued, now), 0);
            now = pace.next();
        }
        prop_assert!(now <= Instant(0) + period);
    }
}
