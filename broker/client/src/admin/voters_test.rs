//! Tests the rule for the quorum's majority.

use super::*;

#[test]
fn majority_counts_the_remaining_voters_that_run() {
    let node = |id| QuorumNode { id, directory: None, address: None, is_caught_up: id != 3, silent_ms: None };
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

fn led_by_the_first(silent_ms: &[i64]) -> QuorumNodes {
    let node = |(id, ms): (i32, &i64)| QuorumNode {
        id,
        directory: None,
        address: None,
        is_caught_up: true,
        silent_ms: Some(*ms),
    };
    QuorumNodes {
        leader: Some(1),
        voters: (1..).zip(silent_ms).map(node).collect(),
        ..QuorumNodes::default()
    }
}

#[test]
fn voter_that_died_just_before_the_check_does_not_count() {
    // Voter 3 died as the check began. The leader responded to its held fetch 500 ms later.
    let mut quorum = led_by_the_first(&[0, 300, 2_500]);
    assert_eq!(quorum.lacks_majority(&[], &[2]), None);
    assert!(!quorum.require_fetch_within(3_000));
    assert!(quorum.lacks_majority(&[], &[2]).is_some());
    assert_eq!(quorum.lacks_majority(&[], &[3]), None);
    assert!(led_by_the_first(&[0, 300, 400]).require_fetch_within(1_200));
    assert!(led_by_the_first(&[0]).require_fetch_within(0));
}

#[test]
fn removal_warns_only_if_the_quorum_tolerates_fewer_failures() {
    assert!(led_by_the_first(&[0; 3]).lost_tolerance(&[3]).unwrap().contains("0 of 2 voters"));
    assert_eq!(led_by_the_first(&[0; 4]).lost_tolerance(&[4]), None);
    assert_eq!(led_by_the_first(&[0; 3]).lost_tolerance(&[9]), None);
}

#[test]
fn listener_without_an_address_has_a_name_that_kafka_does_not_connect_to() {
    let blank = requested_listener("CONTROLLER", None);
    assert_eq!((&*blank.name, &*blank.host, blank.port), (REGISTERED_LISTENERS, "", 0));
    let given = requested_listener("CONTROLLER", Endpoint::from_response("node4", 9093).as_ref());
    assert_eq!((&*given.name, &*given.host, given.port), ("CONTROLLER", "node4", 9093));
}
