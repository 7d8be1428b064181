//! Tests LeaveGroup and DeleteGroups.

use crate::fixture::{Fixture, commit, join, member, static_join};
use crate::{GroupError, GroupRequest, GroupResponse, Leave, Settings};
use records::group::GroupRecord;

fn leave(members: &[(&str, Option<&str>)]) -> GroupRequest {
    let members = members.iter().map(|(id, instance)| (id.to_string(), instance.map(str::to_owned)));
    GroupRequest::Leave(Leave { group: "g".into(), members: members.collect() })
}

#[test]
fn last_member_leaving_persists_an_empty_generation() {
    let mut fixture = Fixture::new(Settings::default());
    let ids = fixture.stable("g", vec![join("g", ""), join("g", "")]);
    assert_eq!(fixture.call(leave(&[(&ids[0], None)])), GroupResponse::Left(Ok(vec![Ok(())])));
    assert_eq!(fixture.heartbeat(member("g", &ids[1], 1)), Err(GroupError::RebalanceInProgress));
    assert_eq!(fixture.call(leave(&[(&ids[1], None)])), GroupResponse::Left(Ok(vec![Ok(())])));
    let Some(GroupRecord::Group(_, Some(value))) = fixture.log.last() else { panic!("{:?}", fixture.log) };
    assert_eq!((value.generation, &value.protocol, &value.leader, value.members.len()), (2, &None, &None, 0));
    assert_eq!(value.protocol_type, "consumer");
    assert_eq!(fixture.state("g"), ("Empty", 0));
}

#[test]
fn leave_returns_one_result_per_member() {
    let mut fixture = Fixture::new(Settings::default());
    let ids = fixture.stable("g", vec![static_join("g", "i"), static_join("g", "j"), join("g", "")]);
    let pending = fixture.pending_id("g");
    let dynamic = ids.iter().find(|id| fixture.instance_of("g", id).is_none()).unwrap().clone();
    let left = fixture.call(leave(&[
        ("", Some("i")),
        ("", Some("i")),
        (&dynamic, Some("j")),
        (&dynamic, None),
        (&pending, None),
        ("", None),
    ]));
    let unknown = Err(GroupError::UnknownMemberId);
    let fenced = Err(GroupError::FencedInstanceId);
    assert_eq!(left, GroupResponse::Left(Ok(vec![Ok(()), unknown, fenced, Ok(()), Ok(()), unknown])));
    assert_eq!(fixture.state("g"), ("PreparingRebalance", 1));
    let elsewhere = Leave { group: "h".into(), members: vec![("x".into(), None)] };
    assert_eq!(fixture.call(GroupRequest::Leave(elsewhere)), GroupResponse::Left(Ok(vec![unknown])));
}

#[test]
fn leave_of_pending_id_starts_a_rebalance_that_does_not_wait_for_it() {
    let mut fixture = Fixture::new(Settings::default());
    let ids = fixture.stable("g", vec![join("g", "")]);
    let pending = fixture.pending_id("g");
    assert_eq!(fixture.call(leave(&[(&pending, None)])), GroupResponse::Left(Ok(vec![Ok(())])));
    assert_eq!(fixture.heartbeat(member("g", &ids[0], 1)), Err(GroupError::RebalanceInProgress));
    let awaited = fixture.pending_id("g");
    let token = fixture.send_and_commit(GroupRequest::Join(join("g", &ids[0])));
    assert_eq!(fixture.take_response(token), None);
    fixture.call(leave(&[(&awaited, None)]));
    assert_eq!(fixture.joined(token).generation, 2, "the rebalance waits for no other member");
}

#[test]
fn only_an_empty_group_can_be_deleted() {
    let mut fixture = Fixture::new(Settings::default());
    let delete = |fixture: &mut Fixture, group: &str| match fixture.call(GroupRequest::Delete(group.into())) {
        GroupResponse::Deleted(deleted) => deleted,
        other => panic!("{other:?}"),
    };
    let ids = fixture.stable("g", vec![join("g", "")]);
    fixture.call(GroupRequest::Commit(commit(member("g", &ids[0], 1), 0, 5)));
    assert_eq!(delete(&mut fixture, "g"), Err(GroupError::NonEmptyGroup));
    fixture.call(leave(&[(&ids[0], None)]));
    let written = fixture.log.len();
    assert_eq!(delete(&mut fixture, "g"), Ok(()));
    let [GroupRecord::Offset(_, None), GroupRecord::Group(_, None)] = &fixture.log[written..] else {
        panic!("{:?}", &fixture.log[written..]);
    };
    assert_eq!(delete(&mut fixture, "g"), Err(GroupError::GroupIdNotFound));
    assert_eq!(delete(&mut fixture, ""), Err(GroupError::GroupIdNotFound));
    // A group that only commits offsets needs no group tombstone.
    fixture.call(GroupRequest::Commit(commit(member("alone", "", -1), 0, 5)));
    let written = fixture.log.len();
    assert_eq!(delete(&mut fixture, "alone"), Ok(()));
    assert_eq!(fixture.log.len(), written + 1);
}
