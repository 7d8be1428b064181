//! Tests the rule for the quorum's majority.

use super::*;

#[test]
fn majority_counts_the_remaining_voters_that_run() {
    let node = |id| QuorumNode { id, directory: None, address: None, is_caught_up: id != 3 };
    let quorum = QuorumNodes { voters: [1, 2, 3].map(node).into(), ..QuorumNodes::default() };
    for (stopped, removed, keeps) in [
        (&[][..], &[][..], true),
        (&[3], &[], true),
        (&[], &[3], true),
        (&[], &[2, 3], true),
        (&[2], &[], false),
        (&[], &[2], false),
        (&[], &[1, 2, 3], false),
    ] {
        assert_eq!(quorum.lacks_majority(stopped, removed).is_none(), keeps, "{stopped:?}, {removed:?}");
    }
    assert!(quorum.lacks_majority(&[2], &[]).unwrap().ends_with("1 of 3 voters would run, without 2 and 3"));
}
