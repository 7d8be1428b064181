//! Tests of grouping failures.

use super::*;
use crate::runner::one::SeedResult;

#[test]
fn failures_that_differ_only_in_numbers_share_a_group() {
    let failure = |(time, what): (u64, &str)| {
        let violations =
            vec![Violation { invariant: "I1".into(), checker: "c".into(), time, what: what.into() }];
        CountedResult::from(SeedResult { violations, ..SeedResult::empty("s".into(), time) })
    };
    let failures =
        [(1, "thread 'a' panicked at log.rs:7:1: | boom"), (3, "t0-1 lost [4, 5, 6]"), (2, "t2-0 lost [9]")];
    let expected = [
        "failures by cause, 1.5 per CPU hour in total:",
        "    2  (1.0/h) I1 (c): t2-0 lost [9]",
        "       cargo xtask simulate s --seed 2",
        "    1  (0.5/h) I1 (c): panicked at log.rs:7:1: | boom",
        "       cargo xtask simulate s --seed 1",
    ];
    assert_eq!(describe(&failures.map(failure), 2.0, 2), expected);
    assert_eq!(describe(&[], 2.0, 2), [""; 0]);
}
