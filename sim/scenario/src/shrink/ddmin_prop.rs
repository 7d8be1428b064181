//! Property tests: for any predicate, the result fails, is minimal, and takes a bounded number of tests.

use super::*;
use proptest::prelude::*;
use std::collections::BTreeSet;

/// A synthetic bug that fails when all parts of one of its `causes` are present, unless `spoiler` masks it.
#[derive(Clone, Debug)]
struct Bug {
    causes: Vec<BTreeSet<u8>>,
    spoiler: Option<(u8, u8)>,
}

impl Bug {
    fn fails(&self, parts: &[u8]) -> bool {
        let is_present = |part: &u8| parts.contains(part);
        // The spoiler masks the failure unless another part is present, which makes the predicate
        // non-monotonic.
        let masked = self.spoiler.is_some_and(|(part, unless)| is_present(&part) && !is_present(&unless));
        !masked && self.causes.iter().any(|cause| cause.iter().all(is_present))
    }

    fn verdict(&self, parts: &[u8]) -> Verdict {
        if self.fails(parts) { Verdict::Fails } else { Verdict::Passes }
    }
}

fn bugs() -> impl Strategy<Value = Bug> {
    let cause = prop::collection::btree_set(0u8..40, 0..6);
    let causes = prop::collection::vec(cause, 1..3);
    (causes, prop::option::of((0u8..40, 0u8..40))).prop_map(|(causes, spoiler)| Bug { causes, spoiler })
}

proptest! {
    #[test]
    fn result_fails_and_is_minimal(bug in bugs(), len in 0u8..40) {
        let parts: Vec<u8> = (0..len).collect();
        prop_assume!(bug.fails(&parts));
        let mut tests = 0usize;
        let left = ddmin(&parts, |parts| { tests += 1; bug.verdict(parts) });
        prop_assert!(bug.fails(&left));
        for removed in 0..left.len() {
            let rest = [&left[..removed], &left[removed + 1..]].concat();
            prop_assert!(!bug.fails(&rest), "{left:?} still fails without {}", left[removed]);
        }
        prop_assert!(left.is_sorted() && left.iter().all(|part| parts.contains(part)));
        prop_assert!(tests <= parts.len() * (parts.len() + 4), "{tests} tests for {} parts", parts.len());
        prop_assert_eq!(ddmin(&parts, |parts| bug.verdict(parts)), left);
    }

    #[test]
    fn result_still_fails_when_budget_runs_out(bug in bugs(), len in 0u8..40, budget in 0usize..30) {
        let parts: Vec<u8> = (0..len).collect();
        prop_assume!(bug.fails(&parts));
        let (mut tests, mut stopped) = (0, false);
        let left = ddmin(&parts, |parts| {
            assert!(!stopped, "a candidate was tested after the budget was used up");
            tests += 1;
            stopped = tests > budget;
            if stopped { Verdict::Stop } else { bug.verdict(parts) }
        });
        prop_assert!(bug.fails(&left));
    }

    #[test]
    fn least_takes_logarithmic_number_of_tests(low in 0u64..50, least_failing in 0u64..5000, more in 0u64..5000) {
        let least_failing = low.max(least_failing);
        let mut tests = 0u32;
        let found = least(low, least_failing + more, |number| {
            tests += 1;
            if number >= least_failing { Verdict::Fails } else { Verdict::Passes }
        });
        prop_assert_eq!(found, least_failing);
        prop_assert!(tests <= 2 * (u64::BITS - (least_failing - low + 1).leading_zeros()) + 2, "{} tests", tests);
    }
}

#[test]
fn few_causes_among_many_parts_take_few_tests() {
    let parts: Vec<u32> = (0..1000).collect();
    let mut tests = 0;
    let left = ddmin(&parts, |parts| {
        tests += 1;
        if parts.contains(&17) && parts.contains(&600) { Verdict::Fails } else { Verdict::Passes }
    });
    assert_eq!(left, [17, 600]);
    assert!(tests < 60, "{tests}");
}
