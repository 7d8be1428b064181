//! Compares meters with the list of all their traffic.

use super::*;
use proptest::prelude::*;

proptest! {
    #[test]
    fn merged_meters_give_the_average_of_the_traffic_in_the_window(
        steps in prop::collection::vec((0..40_000u64, 1..1_000u64, 0..3usize), 1..60),
        pause_ms in 0..20_000u64,
    ) {
        let (mut meters, mut all, mut now) = (<[Meter; 3]>::default(), Vec::new(), 0);
        for (gap_ms, bytes_in, connection) in steps {
            now += gap_ms * gap_ms / 40_000 * 1_000_000;
            meters[connection].add(Traffic { bytes_in, ..Traffic::default() }, Instant(now));
            all.push((now, bytes_in));
        }
        now += pause_ms * 1_000_000;
        let mut merged = Meter::default();
        meters.iter().for_each(|meter| merged.merge(meter));
        prop_assert_eq!(merged.total.bytes_in, all.iter().map(|it| it.1).sum::<u64>());
        prop_assert!(merged.slots.iter().all(|slots| slots.len() <= SLOTS as usize + 1));
        for window in WINDOWS {
            let start = (now - now % slot_nanos(window)).saturating_sub(window.seconds() * SECOND_NANOS);
            let bytes: u64 = all.iter().filter(|it| it.0 >= start).map(|it| it.1).sum();
            let seconds = (now - start.max(all[0].0)).max(SECOND_NANOS) as f64 / 1e9;
            prop_assert!((merged.rates(window, Instant(now)).bytes_in * seconds - bytes as f64).abs() < 1e-3);
        }
    }
}
