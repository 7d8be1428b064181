//! The ring against its specification.

use super::*;
use proptest::prelude::*;

proptest! {
    #[test]
    fn ring_keeps_the_longest_suffix_that_fits(
        weights in prop::collection::vec(1usize..40, 1..100),
        weight_max in 0usize..120,
    ) {
        let mut ring = Ring::new(weight_max);
        for (newest, weight) in weights.iter().enumerate() {
            ring.push(newest, *weight);
            let fits = |from: &usize| weights[*from..=newest].iter().sum::<usize>() <= weight_max;
            let oldest = (0..newest).find(fits).unwrap_or(newest);
            prop_assert_eq!(ring.iter().copied().collect::<Vec<_>>(), (oldest..=newest).collect::<Vec<_>>());
        }
    }
}
