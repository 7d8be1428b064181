//! Tests of the check for late markers.

use super::*;
use crate::support::test_image::image;
use records::metadata::PartitionChangeRecord;

const COORDINATOR: &str = "broker-2-txn-markers";

/// The image after broker 1 was elected again for `a-0`.
fn reelected() -> ClusterImage {
    let mut image = image();
    let topic_id = image.topic_named("a").unwrap().id.0;
    let change = PartitionChangeRecord { topic_id, partition_id: 0, leader: 1, ..Default::default() };
    image.replay(image.end(), &change.into()).unwrap();
    image
}

/// Whether the leader rejects a request's marker for `a-0`, and for `b-0`.
fn rejects(state: &mut MarkerState, sender: &str, transaction_version: i8, image: ClusterImage) -> [bool; 2] {
    let markers = [WritableTxnMarker { transaction_version, ..Default::default() }];
    let check = state.begin_request(Some(sender), &markers, Arc::new(image));
    ["a", "b"]
        .map(|topic| check.as_ref().is_some_and(|it| it.may_be_late(&markers[0], topic, PartitionIndex(0))))
}

#[test]
fn classic_marker_is_rejected_once_after_an_election_of_its_partition() {
    let state = &mut MarkerState::default();
    rejects(state, COORDINATOR, 0, image());
    assert_eq!(rejects(state, COORDINATOR, 0, reelected()), [true, false]);
    assert_eq!(rejects(state, COORDINATOR, 0, reelected()), [false, false]);
}

#[test]
fn first_request_of_a_connection_may_be_late() {
    assert!(rejects(&mut MarkerState::default(), COORDINATOR, 0, reelected())[0]);
}

#[test]
fn new_protocol_and_other_senders_are_exempt() {
    let state = &mut MarkerState::default();
    assert_eq!(rejects(state, COORDINATOR, 2, reelected()), [false, false]);
    assert_eq!(rejects(state, "adminclient-1", 0, reelected()), [false, false]);
}
