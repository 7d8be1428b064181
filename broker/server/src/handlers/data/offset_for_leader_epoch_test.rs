//! Tests for the responses to a known epoch, an unknown epoch and a shard error.

use super::*;
use model::{Offset, Timestamp};
use shard::messages::offsets::FoundOffset;

fn response_for(result: Result<Listing, ErrorCode>) -> (i16, i32, i64) {
    let initial = ErrorCode::KafkaStorageError as i16;
    let mut response = EpochEndOffset { error_code: initial, ..EpochEndOffset::default() };
    set_result(&mut response, result);
    (response.error_code, response.leader_epoch, response.end_offset)
}

#[test]
fn end_offset_is_returned_and_unknown_epoch_is_not_an_error() {
    let end = FoundOffset { offset: Offset(7), timestamp: Timestamp::NONE, epoch: LeaderEpoch(2) };
    assert_eq!(response_for(Ok(Listing::Known(Some(end)))), (0, 2, 7));
    assert_eq!(response_for(Ok(Listing::Known(None))), (0, -1, -1));
    assert_eq!(response_for(Err(ErrorCode::FencedLeaderEpoch)), (74, -1, -1));
}
