//! Tests of the follower's fetch session state.

use super::*;
use model::time::Duration;
use model::{LeaderEpoch, Offset, PartitionIndex, TopicId, Uuid};
use proptest::prelude::*;

fn key(index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(index) }
}

fn at(from: i64) -> FetchPosition {
    FetchPosition { epoch: LeaderEpoch(1), from: Offset(from), last: LeaderEpoch(0), start: Offset(0) }
}

fn next_request(state: &mut FollowerSession) -> (i32, i32, Vec<(i32, i64)>, Vec<i32>) {
    let SessionRequest { session, epoch, assigned: wanted, forgotten, .. } =
        state.next_fetch().expect("something is wanted");
    let wanted = wanted.into_iter().map(|(key, position)| (key.index.0, position.from.0)).collect();
    (session, epoch, wanted, forgotten.into_iter().map(|key| key.index.0).collect())
}

fn begun() -> FollowerSession {
    let mut state = FollowerSession::default();
    state.assign(key(1), at(5));
    state.assign(key(2), at(7));
    assert_eq!(next_request(&mut state), (0, 0, vec![(1, 5), (2, 7)], vec![]));
    state.begun(9);
    state
}

#[test]
fn what_has_not_moved_is_not_said_again() {
    let mut state = begun();
    assert!(!state.has_updates());
    assert_eq!(next_request(&mut state), (9, 1, vec![], vec![]));
    state.assign(key(1), at(6));
    state.assign(key(3), at(0));
    assert!(state.has_updates());
    assert_eq!(next_request(&mut state), (9, 2, vec![(1, 6), (3, 0)], vec![]));
}

#[test]
fn what_is_in_hand_is_out_until_it_is_wanted_again() {
    let mut state = begun();
    state.processing(key(1));
    assert_eq!(next_request(&mut state), (9, 1, vec![], vec![1]));
    state.assign(key(1), at(6));
    assert_eq!(next_request(&mut state), (9, 2, vec![(1, 6)], vec![]));
    state.processing(key(1));
    state.assign(key(1), at(8));
    assert_eq!(
        next_request(&mut state),
        (9, 3, vec![(1, 8)], vec![]),
        "wanted again before the next request"
    );
}

#[test]
fn what_could_not_be_taken_rests() {
    let mut state = begun();
    let until = Instant(1000) + Duration::from_millis(20);
    state.delay(key(2), at(7), until);
    assert_eq!(state.next_deadline(), Some(until));
    assert_eq!(next_request(&mut state), (9, 1, vec![], vec![2]));
    state.wake(until);
    assert_eq!(next_request(&mut state), (9, 2, vec![(2, 7)], vec![]));
    state.remove(key(1));
    state.remove(key(2));
    assert!(state.is_empty() && state.next_fetch().is_none());
}

#[test]
fn what_is_refused_again_and_again_is_counted_until_it_moves_on() {
    let mut state = begun();
    let fail_append = |state: &mut FollowerSession, from| state.append_failed(key(1), at(from));
    assert_eq!(
        [fail_append(&mut state, 5), fail_append(&mut state, 5), fail_append(&mut state, 5)],
        [0, 1, 2]
    );
    state.assign(key(1), at(5));
    assert_eq!(fail_append(&mut state, 5), 3, "the same is wanted");
    state.assign(key(1), at(6));
    assert_eq!([fail_append(&mut state, 6), fail_append(&mut state, 7)], [0, 0]);
    state.remove(key(1));
    assert_eq!(fail_append(&mut state, 7), 0);
}

#[test]
fn a_lost_session_is_begun_anew_with_everything() {
    let mut state = begun();
    state.assign(key(1), at(6));
    state.lost();
    assert_eq!(state.requested_position(key(1), 1), None);
    assert_eq!(next_request(&mut state), (0, 0, vec![(1, 6), (2, 7)], vec![]));
    state.begun(0);
    assert_eq!(
        next_request(&mut state),
        (0, 0, vec![(1, 6), (2, 7)], vec![]),
        "without a session everything is said"
    );
}

#[test]
fn an_answer_is_about_what_its_request_asked() {
    let mut state = begun();
    assert_eq!(state.requested_position(key(1), 1), Some(at(5)));
    state.assign(key(1), at(8));
    assert_eq!(state.requested_position(key(1), 1), None, "it has gone on");
    let SessionRequest { number, .. } = state.next_fetch().unwrap();
    assert_eq!(
        state.requested_position(key(1), 1),
        None,
        "an answer that comes late is about what was before"
    );
    assert_eq!(state.requested_position(key(1), number), Some(at(8)));
    assert_eq!(state.requested_position(key(2), 1), Some(at(7)));
    assert_eq!(state.requested_position(key(2), number), Some(at(7)));
}

proptest! {
    /// After each request the leader's session equals the assigned partitions, and `has_updates` is true
    /// exactly when a position is unsent.
    #[test]
    fn the_session_follows_what_is_wanted(steps in prop::collection::vec((0..9u8, 0..4i32, 0..3i64), 1..60)) {
        let mut state = FollowerSession::default();
        let mut session: BTreeMap<PartitionKey, FetchPosition> = BTreeMap::new();
        for (step, index, from) in steps {
            match step {
                0 | 1 => state.assign(key(index), at(from)),
                2 => state.remove(key(index)),
                3 => state.processing(key(index)),
                4 => state.delay(key(index), at(from), Instant(1)),
                5 => state.wake(Instant(1)),
                6 => {
                    state.lost();
                    session.clear();
                }
                _ => {
                    let Some(SessionRequest { epoch, assigned: wanted, forgotten, .. }) = state.next_fetch() else { continue };
                    if epoch == 0 {
                        session.clear();
                        state.begun(9);
                    }
                    prop_assert!(forgotten.iter().all(|key| session.remove(key).is_some()));
                    session.extend(wanted);
                    let wanted: BTreeMap<PartitionKey, FetchPosition> = state.assigned().collect();
                    prop_assert_eq!(&session, &wanted);
                }
            }
            let is_behind = state.assigned().any(|(key, position)| session.get(&key) != Some(&position));
            prop_assert_eq!(state.has_updates(), state.id != 0 && is_behind);
        }
    }
}
