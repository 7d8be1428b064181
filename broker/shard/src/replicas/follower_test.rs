//! Tests of the position that a fetcher continues from.

use super::*;
use model::LeaderEpoch;

#[test]
fn fetcher_with_stale_position_gets_the_current_one() {
    let at = |from| FetchPosition {
        epoch: LeaderEpoch(1),
        from: Offset(from),
        durable: Offset(from),
        last: LeaderEpoch(1),
        start: Offset(0),
    };
    // The fetcher received an old assignment after the response that moved the log end.
    assert_eq!(next(FollowerAction::Nothing, Offset(5), Some(at(9))), FetchContinuation::From(at(9)));
    assert_eq!(next(FollowerAction::Nothing, Offset(9), Some(at(5))), FetchContinuation::From(at(5)));
    assert_eq!(next(FollowerAction::Nothing, Offset(9), Some(at(9))), FetchContinuation::Same);
    assert_eq!(next(FollowerAction::Append, Offset(9), Some(at(12))), FetchContinuation::From(at(12)));
    assert_eq!(next(FollowerAction::Nothing, Offset(5), None), FetchContinuation::Later);
}
