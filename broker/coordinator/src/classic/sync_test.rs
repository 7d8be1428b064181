//! Tests SyncGroup, heartbeats and session expiry.

use crate::fixture::{Fixture, commit, join, member, sync};
use crate::{GroupError, GroupRequest, GroupResponse, Settings, Token};
use model::time::Duration;

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// Two members of generation 1 that have not sent SyncGroup yet, the leader first.
fn joined(settings: Settings) -> (Fixture, [String; 2]) {
    let mut fixture = Fixture::new(settings);
    let ids = [(); 2].map(|()| fixture.pending_id("g"));
    let tokens = ids.clone().map(|id| fixture.send_and_commit(GroupRequest::Join(join("g", &id))));
    fixture.advance(seconds(6));
    let leads = tokens.map(|token| fixture.joined(token).members.len() == 2);
    let [a, b] = ids;
    (fixture, if leads[0] { [a, b] } else { [b, a] })
}

fn send_sync(fixture: &mut Fixture, id: &str) -> Token {
    fixture.send_and_commit(GroupRequest::Sync(sync(member("g", id, 1), &[])))
}

#[test]
fn sync_is_rejected_outside_the_current_generation() {
    let (mut fixture, [leader, _]) = joined(Settings::default());
    let request = |id: &str, generation| sync(member("g", id, generation), &[]);
    assert_eq!(fixture.sync_assignment(request("", 1)), Err(GroupError::UnknownMemberId));
    assert_eq!(fixture.sync_assignment(request(&leader, 0)), Err(GroupError::IllegalGeneration));
    let mut other = request(&leader, 1);
    other.protocol = Some("roundrobin".into());
    assert_eq!(fixture.sync_assignment(other), Err(GroupError::InconsistentGroupProtocol));
    let mut elsewhere = request(&leader, 1);
    elsewhere.who.group = "h".into();
    assert_eq!(fixture.sync_assignment(elsewhere), Err(GroupError::UnknownMemberId));
}

#[test]
fn delayed_sync_fails_when_a_new_member_joins() {
    let (mut fixture, [_, follower]) = joined(Settings::default());
    let token = send_sync(&mut fixture, &follower);
    let new = fixture.pending_id("g");
    assert_eq!(fixture.take_response(token), None, "a pending ID is not a member");
    fixture.send_and_commit(GroupRequest::Join(join("g", &new)));
    assert_eq!(
        fixture.take_response(token),
        Some(GroupResponse::Synced(Err(GroupError::RebalanceInProgress)))
    );
    assert_eq!(
        fixture.sync_assignment(sync(member("g", &follower, 1), &[])),
        Err(GroupError::RebalanceInProgress)
    );
}

#[test]
fn member_omitted_by_the_leader_gets_an_empty_assignment() {
    let (mut fixture, [leader, follower]) = joined(Settings::default());
    assert_eq!(fixture.sync_assignment(sync(member("g", &leader, 1), &[(&leader, "all")])), Ok("all".into()));
    assert_eq!(
        fixture.sync_assignment(sync(member("g", &follower, 1), &[(&follower, "some")])),
        Ok(String::new())
    );
}

#[test]
fn leader_that_never_syncs_is_removed() {
    let (mut fixture, [leader, follower]) = joined(Settings::default());
    let token = send_sync(&mut fixture, &follower);
    for _ in 0..12 {
        assert_eq!(fixture.take_response(token), None);
        assert_eq!(fixture.heartbeat(member("g", &leader, 1)), Ok(()), "the leader is alive");
        fixture.advance(seconds(5));
    }
    assert_eq!(
        fixture.take_response(token),
        Some(GroupResponse::Synced(Err(GroupError::RebalanceInProgress)))
    );
    assert_eq!(fixture.heartbeat(member("g", &leader, 1)), Err(GroupError::UnknownMemberId));
    let token = fixture.send_and_commit(GroupRequest::Join(join("g", &follower)));
    assert_eq!(fixture.joined(token).leader, follower);
}

#[test]
fn follower_that_never_syncs_is_removed() {
    let (mut fixture, [leader, follower]) = joined(Settings::default());
    assert_eq!(fixture.sync_assignment(sync(member("g", &leader, 1), &[])), Ok(String::new()));
    for _ in 0..12 {
        assert_eq!([&leader, &follower].map(|id| fixture.heartbeat(member("g", id, 1))), [Ok(()), Ok(())]);
        fixture.advance(seconds(5));
    }
    assert_eq!(fixture.heartbeat(member("g", &leader, 1)), Err(GroupError::RebalanceInProgress));
    assert_eq!(fixture.heartbeat(member("g", &follower, 1)), Err(GroupError::UnknownMemberId));
}

#[test]
fn oversized_assignment_is_rejected_before_it_is_written() {
    let (mut fixture, [leader, follower]) =
        joined(Settings { record_bytes_max: 2_000, ..Settings::default() });
    let written = fixture.log.len();
    let token = send_sync(&mut fixture, &follower);
    let oversized = "x".repeat(2_000);
    let result = fixture.sync_assignment(sync(member("g", &leader, 1), &[(&leader, &oversized)]));
    assert_eq!(result, Err(GroupError::RecordTooLarge));
    assert_eq!(fixture.take_response(token), Some(GroupResponse::Synced(Err(GroupError::RecordTooLarge))));
    assert_eq!((fixture.log.len(), fixture.state("g").0), (written, "PreparingRebalance"));
}

#[test]
fn session_expiry_removes_the_member_and_rebalances() {
    let mut fixture = Fixture::new(Settings::default());
    let ids = fixture.stable("g", vec![join("g", ""), join("g", "")]);
    fixture.advance(seconds(9));
    assert_eq!(fixture.heartbeat(member("g", &ids[0], 1)), Ok(()));
    fixture.advance(seconds(1));
    assert_eq!(fixture.heartbeat(member("g", &ids[1], 1)), Err(GroupError::UnknownMemberId));
    assert_eq!(fixture.heartbeat(member("g", &ids[0], 1)), Err(GroupError::RebalanceInProgress));
    let token = fixture.send_and_commit(GroupRequest::Join(join("g", &ids[0])));
    assert_eq!(fixture.joined(token).members.len(), 1);
}

#[test]
fn broker_stall_expires_no_session() {
    let mut fixture = Fixture::new(Settings::default());
    let ids = fixture.stable("g", vec![join("g", "")]);
    fixture.stall(seconds(60));
    assert_eq!(fixture.heartbeat(member("g", &ids[0], 1)), Ok(()), "the heartbeat was sent in time");
}

/// One session expires just as the broker resumes, and the other one long before.
#[test]
fn broker_stall_of_one_session_timeout_expires_no_session() {
    let mut fixture = Fixture::new(Settings::default());
    let ids = fixture.stable("g", vec![join("g", ""), join("g", "")]);
    fixture.advance(seconds(5));
    assert_eq!(fixture.heartbeat(member("g", &ids[1], 1)), Ok(()));
    fixture.stall(seconds(10));
    assert_eq!([&ids[0], &ids[1]].map(|id| fixture.heartbeat(member("g", id, 1))), [Ok(()), Ok(())]);
}

#[test]
fn new_coordinator_restores_members_with_fresh_sessions() {
    let mut fixture = Fixture::new(Settings::default());
    let ids = fixture.stable("g", vec![join("g", ""), join("g", "")]);
    fixture.advance(seconds(9));
    fixture.fail_over(fixture.log.len());
    fixture.advance(seconds(9));
    assert_eq!(fixture.heartbeat(member("g", &ids[0], 1)), Ok(()));
    assert_eq!(fixture.sync_assignment(sync(member("g", &ids[1], 1), &[])), Ok("1".into()));
    assert_eq!(fixture.state("g"), ("Stable", 2));
    fixture.advance(seconds(9));
    assert_eq!(fixture.state("g"), ("PreparingRebalance", 1), "SyncGroup does not renew the session");
}

/// This happens while the ISR is below `min.insync.replicas`.
#[test]
fn heartbeats_succeed_while_the_generation_is_not_known_to_be_committed() {
    let mut fixture = Fixture::new(Settings::default());
    let ids = fixture.stable("g", vec![join("g", "")]);
    fixture.take_over(fixture.log.len(), 0);
    for _ in 0..5 {
        let heartbeat = fixture.send(GroupRequest::Heartbeat(member("g", &ids[0], 1)));
        assert_eq!(fixture.take_response(heartbeat), Some(GroupResponse::Alive(Ok(()))));
        fixture.advance(seconds(9));
    }
    let synced = fixture.send(GroupRequest::Sync(sync(member("g", &ids[0], 1), &[])));
    let committed = fixture.send(GroupRequest::Commit(commit(member("g", &ids[0], 1), 0, 5)));
    assert_eq!([synced, committed].map(|token| fixture.take_response(token)), [None, None]);
    fixture.commit(fixture.log.len());
    assert!(matches!(fixture.take_response(synced), Some(GroupResponse::Synced(Ok(_)))));
    assert_eq!(fixture.take_response(committed), Some(GroupResponse::Committed(vec![Ok(())])));
}
