//! Properties of the faults of a seed.

use super::*;
use proptest::prelude::*;

proptest! {
    #[test]
    fn faults_have_the_chosen_kinds_and_can_be_repeated_as_text(
        seed: u64,
        chosen in proptest::sample::subsequence(Kind::VARIANTS, 0..=Kind::VARIANTS.len()),
    ) {
        let faults = draw(seed, &chosen);
        prop_assert_eq!(faults.is_empty(), chosen.iter().all(|it| it.needs_command() || it.needs_service()));
        for fault in faults {
            prop_assert!(chosen.contains(&fault.kind));
            prop_assert_eq!(fault.to_string().parse(), Ok(fault));
        }
    }

    #[test]
    fn ten_seeds_try_each_fault_at_the_first_request(first in 0..u64::MAX - 10) {
        let faults: Vec<Fault> = (first..first + 10).flat_map(|seed| draw(seed, Kind::VARIANTS)).collect();
        for (kind, on) in ROWS.concat() {
            prop_assert!(faults.iter().any(|it| (it.kind, it.on, it.nth) == (kind, Some(on), 1)));
        }
    }

    #[test]
    fn further_kinds_leave_the_default_ones_unchanged(seed: u64) {
        let mut all = draw(seed, Kind::VARIANTS);
        all.retain(|fault| ![AddPartitions, ExpireMember].contains(&fault.kind));
        prop_assert_eq!(all, draw(seed, &kinds("default").unwrap()));
    }
}
