//! Tests of the follower's fetch session state.

use super::*;
use model::time::Duration;
use model::{LeaderEpoch, Offset, PartitionIndex, TopicId, Uuid};
use proptest::prelude::*;

fn key(index: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(index) }
}

fn at(from: i64) -> FetchPosition {
    FetchPosition {
        epoch: LeaderEpoch(1),
        from: Offset(from),
        durable: Offset(from),
        last: LeaderEpoch(0),
        start: Offset(0),
    }
}

fn next_request(state: &mut FollowerSession) -> (i32, i32, Vec<(i32, i64)>, Vec<i32>) {
    let SessionRequest { session, epoch, assigned: wanted, forgotten, .. } =
        state.next_fetch().expect("a partition is assigned");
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
fn incremental_fetch_omits_unchanged_partitions() {
    let mut state = begun();
    assert!(!state.has_updates());
    assert_eq!(next_request(&mut state), (9, 1, vec![], vec![]));
    state.assign(key(1), at(6));
    state.assign(key(3), at(0));
    assert!(state.has_updates());
    assert_eq!(next_request(&mut state), (9, 2, vec![(1, 6), (3, 0)], vec![]));
}

#[test]
fn partition_leaves_session_while_its_data_is_processed() {
    let mut state = begun();
    state.processing(key(1), 1);
    assert_eq!(next_request(&mut state), (9, 1, vec![], vec![1]));
    state.assign(key(1), at(6));
    assert_eq!(next_request(&mut state), (9, 2, vec![(1, 6)], vec![]));
    state.processing(key(1), 1);
    state.assign(key(1), at(8));
    assert_eq!(
        next_request(&mut state),
        (9, 3, vec![(1, 8)], vec![]),
        "assigned again before the next request"
    );
}

#[test]
fn slow_partition_delays_only_one_request() {
    let mut state = begun();
    state.processing(key(1), 1);
    assert!(state.is_awaiting());
    next_request(&mut state);
    state.processing(key(2), 2);
    state.assign(key(2), at(8));
    assert!(!state.is_awaiting() && state.is_processing_of(key(1), 1));
    state.assign(key(1), at(6));
    assert!(!state.is_awaiting() && !state.is_processing());
}

#[test]
fn delayed_partition_leaves_session_until_backoff_ends() {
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
fn partition_is_listed_again_after_a_backoff_between_two_requests() {
    let mut state = begun();
    state.delay(key(2), at(7), Instant(1));
    state.wake(Instant(1));
    assert!(state.has_updates());
    assert_eq!(next_request(&mut state), (9, 1, vec![(2, 7)], vec![]));
}

#[test]
fn append_failures_are_counted_until_the_position_changes() {
    let mut state = begun();
    let fail_append = |state: &mut FollowerSession, from| state.record_failure(key(1), at(from));
    assert_eq!(
        [fail_append(&mut state, 5), fail_append(&mut state, 5), fail_append(&mut state, 5)],
        [0, 1, 2]
    );
    state.assign(key(1), at(5));
    assert_eq!(fail_append(&mut state, 5), 3, "the position is unchanged");
    state.assign(key(1), at(6));
    assert_eq!([fail_append(&mut state, 6), fail_append(&mut state, 7)], [0, 0]);
    state.remove(key(1));
    assert_eq!(fail_append(&mut state, 7), 0);
}

#[test]
fn lost_session_restarts_with_a_full_fetch() {
    let mut state = begun();
    state.assign(key(1), at(6));
    state.lost();
    assert_eq!(state.requested_position(key(1), 1), None);
    assert_eq!(next_request(&mut state), (0, 0, vec![(1, 6), (2, 7)], vec![]));
    state.begun(0);
    assert_eq!(
        next_request(&mut state),
        (0, 0, vec![(1, 6), (2, 7)], vec![]),
        "without a session every fetch is a full one"
    );
}

#[test]
fn response_applies_only_to_positions_of_its_request() {
    let mut state = begun();
    assert_eq!(state.requested_position(key(1), 1), Some(at(5)));
    state.assign(key(1), at(8));
    assert_eq!(state.requested_position(key(1), 1), None, "the position has changed");
    let SessionRequest { number, .. } = state.next_fetch().unwrap();
    assert_eq!(state.requested_position(key(1), 1), None, "a late response is for the old position");
    assert_eq!(state.requested_position(key(1), number), Some(at(8)));
    assert_eq!(state.requested_position(key(2), 1), Some(at(7)));
    assert_eq!(state.requested_position(key(2), number), Some(at(7)));
}

proptest! {
    /// After each request the leader's session equals the assigned partitions, and `has_updates` is true
    /// exactly when a position is unsent or its partition was unassigned after the last request.
    #[test]
    fn session_matches_assigned_partitions(steps in prop::collection::vec((0..9u8, 0..4i32, 0..3i64), 1..60)) {
        let mut state = FollowerSession::default();
        let mut session: BTreeMap<PartitionKey, FetchPosition> = BTreeMap::new();
        let mut unassigned = BTreeSet::new();
        for (step, index, from) in steps {
            if matches!(step, 2..=4) {
                unassigned.insert(key(index));
            }
            match step {
                0 | 1 => state.assign(key(index), at(from)),
                2 => state.remove(key(index)),
                3 => state.processing(key(index), 1),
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
                    unassigned.clear();
                    let wanted: BTreeMap<PartitionKey, FetchPosition> = state.assigned().collect();
                    prop_assert_eq!(&session, &wanted);
                }
            }
            let is_behind = state
                .assigned()
                .any(|(key, position)| session.get(&key) != Some(&position) || unassigned.contains(&key));
            prop_assert_eq!(state.has_updates(), state.id != 0 && is_behind);
        }
    }
}

#[test]
fn only_a_fetch_that_will_bring_the_session_id_is_urgent() {
    assert!(FollowerSession::default().lacks_id());
    let mut state = begun();
    assert!(!state.lacks_id());
    state.lost();
    assert!(state.lacks_id());
    // Otherwise the follower would poll a leader that has no session for it.
    state.begun(0);
    assert!(!state.lacks_id());
}

fn early(from: i64, durable: i64) -> FetchPosition {
    FetchPosition { durable: Offset(durable), ..at(from) }
}

#[test]
fn early_position_is_sent_only_while_the_leader_reads_durable_offsets() {
    let mut state = begun();
    state.assign(key(1), early(6, 5));
    assert!(state.is_processing());
    assert_eq!(next_request(&mut state), (9, 1, vec![], vec![1]));
    state.set_fetches_early(true);
    state.assign(key(1), early(8, 6));
    assert_eq!(next_request(&mut state), (9, 2, vec![(1, 8)], vec![]));
    state.delay(key(2), early(9, 7), Instant(1));
    // The leader has restarted with another release.
    state.lost();
    state.set_fetches_early(false);
    state.wake(Instant(1));
    assert_eq!(state.next_fetch(), None);
    state.assign(key(1), at(8));
    assert_eq!(next_request(&mut state), (0, 0, vec![(1, 8)], vec![]));
}

#[test]
fn report_of_an_fsync_is_an_update_that_keeps_the_response_to_the_fetch_before_it() {
    let mut state = begun();
    state.set_fetches_early(true);
    state.assign(key(1), early(8, 5));
    let number = state.next_fetch().unwrap().number;
    state.assign(key(1), at(8));
    assert!(state.has_updates());
    assert_eq!(state.next_fetch().unwrap().assigned, [(key(1), at(8))]);
    assert_eq!(state.requested_position(key(1), number), Some(at(8)));
    assert_eq!(state.requested_position(key(1), number - 1), None);
}

#[test]
fn request_is_only_ahead_until_it_has_an_fsync_to_report() {
    let mut state = begun();
    state.set_fetches_early(true);
    state.processing(key(1), 1);
    state.assign(key(1), early(8, 5));
    assert!(state.is_only_ahead());
    state.assign(key(1), early(8, 6));
    assert!(!state.is_only_ahead());
}
