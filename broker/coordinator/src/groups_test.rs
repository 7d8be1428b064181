//! Tests a group's life cycle from the client's side, and provides whole-state checks for other tests.

use super::*;
use crate::Synced;
use crate::fixture::{Fixture, commit, join, member, sync};
use bytes::Bytes;
use model::time::Duration;

impl Groups {
    /// The persisted state of every group.
    pub(crate) fn persisted(&self) -> impl Iterator<Item = (&String, &PersistedGroup)> {
        self.by_id.iter().map(|(id, group)| (id, &group.persisted))
    }
}

#[test]
fn two_members_join_sync_heartbeat_and_commit() {
    let mut fixture = Fixture::new(Settings::default());
    let (a, b) = (fixture.pending_id("g"), fixture.pending_id("g"));
    let tokens = [&a, &b].map(|id| fixture.send_and_commit(GroupRequest::Join(join("g", id))));
    assert_eq!(fixture.take_response(tokens[0]), None, "the initial delay has not expired");
    // The second member extends the initial delay.
    fixture.advance(Duration::from_secs(6));
    let joined = tokens.map(|token| fixture.joined(token));
    let leader = joined[0].leader.clone();
    for (joined, id) in joined.iter().zip([&a, &b]) {
        assert_eq!((joined.generation, &joined.protocol[..], &joined.member), (1, "range", id));
        assert_eq!(joined.members.len(), if *id == leader { 2 } else { 0 });
    }
    let follower = if leader == a { &b } else { &a };
    let delayed = fixture.send_and_commit(GroupRequest::Sync(sync(member("g", follower, 1), &[])));
    assert_eq!(fixture.take_response(delayed), None, "the leader has not sent the assignments");
    let leader_sync =
        fixture.send_and_commit(GroupRequest::Sync(sync(member("g", &leader, 1), &[(&a, "0"), (&b, "1")])));
    for (token, id) in [(leader_sync, &leader), (delayed, follower)] {
        let assignment = if *id == a { "0" } else { "1" };
        let synced = Synced {
            protocol_type: "consumer".into(),
            protocol: "range".into(),
            assignment: Bytes::copy_from_slice(assignment.as_bytes()),
        };
        assert_eq!(fixture.take_response(token), Some(GroupResponse::Synced(Ok(synced))));
        assert_eq!(fixture.call(GroupRequest::Heartbeat(member("g", id, 1))), GroupResponse::Alive(Ok(())));
        assert_eq!(
            fixture.call(GroupRequest::Commit(commit(member("g", id, 1), 0, 5))),
            GroupResponse::Committed(vec![Ok(())])
        );
    }
    fixture.check_log();
}
