//! Tests a group's life cycle from the client's side, and provides whole-state checks for other tests.

use super::*;
use crate::Synced;
use crate::scene::{Scene, commit, join, member, sync};
use bytes::Bytes;
use model::time::Duration;

impl Groups {
    /// The persisted state of every group.
    pub(crate) fn recorded(&self) -> impl Iterator<Item = (&String, &Recorded)> {
        self.by_id.iter().map(|(id, group)| (id, &group.recorded))
    }

    /// Checks all invariants, including those that are too expensive to check after each request.
    pub(crate) fn audit(&self) {
        let mut alarms = 0;
        for (id, group) in &self.by_id {
            assert_eq!(*id, group.id);
            group.assert_invariants();
            group.members.audit();
            let sessions = group.members.iter().map(|(_, member)| &member.session);
            let pending = group.pending.values().map(|pending| &pending.alarm);
            let all = sessions.chain(pending).chain([&group.deadline]);
            alarms += all.filter(|alarm| alarm.is_set()).count();
            for (id, member) in group.members.iter() {
                let waits = group.members.is_joining(id) || member.syncing.is_some();
                assert!(member.session.is_set() || waits, "{id} is watched, or waits");
            }
        }
        assert_eq!(alarms, self.timers.len(), "every alarm that is set is listed, and no other");
    }
}

#[test]
fn two_members_share_what_they_read() {
    let mut scene = Scene::new(Settings::default());
    let (a, b) = (scene.id_of("g"), scene.id_of("g"));
    let tokens = [&a, &b].map(|id| scene.ask(Question::Join(join("g", id))));
    assert_eq!(scene.answer_to(tokens[0]), None, "others may come");
    // The second member extends the initial delay.
    scene.pass(Duration::from_secs(6));
    let joined = tokens.map(|token| scene.joined(token));
    let leader = joined[0].leader.clone();
    for (joined, id) in joined.iter().zip([&a, &b]) {
        assert_eq!((joined.generation, &joined.protocol[..], &joined.member), (1, "range", id));
        assert_eq!(joined.members.len(), if *id == leader { 2 } else { 0 });
    }
    let follower = if leader == a { &b } else { &a };
    let parked = scene.ask(Question::Sync(sync(member("g", follower, 1), &[])));
    assert_eq!(scene.answer_to(parked), None, "nobody knows yet");
    let told = scene.ask(Question::Sync(sync(member("g", &leader, 1), &[(&a, "0"), (&b, "1")])));
    for (token, id) in [(told, &leader), (parked, follower)] {
        let gets = if *id == a { "0" } else { "1" };
        let synced = Synced {
            protocol_type: "consumer".into(),
            protocol: "range".into(),
            assignment: Bytes::copy_from_slice(gets.as_bytes()),
        };
        assert_eq!(scene.answer_to(token), Some(Answer::Synced(Ok(synced))));
        assert_eq!(scene.answer(Question::Heartbeat(member("g", id, 1))), Answer::Alive(Ok(())));
        assert_eq!(
            scene.answer(Question::Commit(commit(member("g", id, 1), 0, 5))),
            Answer::Committed(vec![Ok(())])
        );
    }
    scene.check_log();
}
