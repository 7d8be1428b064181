//! Tests the truncation of a share-partition's state.

use super::*;
use ::coordinator::share_state::DeliveryState;

#[test]
fn state_loses_exactly_the_offsets_from_the_end_on() {
    let accepted = |last| StateBatch { first: 12, last, state: DeliveryState::Acknowledged, deliveries: 1 };
    let stored = StoredState { start_offset: 10, batches: vec![accepted(15)], ..StoredState::NONE };
    let at = |end| truncated(&stored, end).map(|it| (it.start_offset, it.complete_count, it.batches));
    assert_eq!(at(16), None);
    assert_eq!(at(15), Some((10, 3, vec![accepted(14)])));
    assert_eq!(at(12), Some((10, 0, Vec::new())));
    assert_eq!(at(4), Some((4, 0, Vec::new())));
}
