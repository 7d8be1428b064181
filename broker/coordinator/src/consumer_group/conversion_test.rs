//! Tests of groups that change between the classic and the consumer protocol.

use crate::consumer_group::fixture::*;
use crate::consumer_group::*;
use crate::fixture::member;
use crate::{GroupError, GroupRequest, GroupResponse, Join, Joined, Sync};
use bytes::Bytes;
use model::time::Duration;
use records::consumer_protocol::{self, ConsumerProtocolAssignment};

/// A stable classic group of generation 1 whose only member got `assignment`. Returns the member's ID.
fn classic_group(fixture: &mut Fixture, join: Join, assignment: Bytes) -> String {
    let token = fixture.send(GroupRequest::Join(join));
    fixture.advance(Duration::from_secs(3));
    let Some(GroupResponse::Joined(Ok(Joined { member: id, .. }))) = fixture.responses.remove(&token) else {
        panic!()
    };
    let assignments = vec![(id.clone(), assignment)];
    fixture.call(GroupRequest::Sync(Sync {
        who: member("g", &id, 1),
        protocol_type: None,
        protocol: None,
        assignments,
    }));
    id
}

/// Sends JoinGroup and SyncGroup. Returns the generation and the assignment.
fn rejoin(fixture: &mut Fixture, join: Join) -> (i32, Vec<i32>) {
    let GroupResponse::Joined(Ok(joined)) = fixture.call(GroupRequest::Join(join)) else { panic!() };
    let who = member("g", &joined.member, joined.generation);
    let sync = Sync { who, protocol_type: None, protocol: Some(joined.protocol), assignments: Vec::new() };
    let GroupResponse::Synced(Ok(synced)) = fixture.call(GroupRequest::Sync(sync)) else { panic!() };
    (joined.generation, classic_indexes(synced.assignment))
}

fn alive(fixture: &mut Fixture, id: &str, generation: i32) -> Result<(), GroupError> {
    let GroupResponse::Alive(alive) = fixture.call(GroupRequest::Heartbeat(member("g", id, generation)))
    else {
        panic!()
    };
    alive
}

#[test]
fn cooperative_member_keeps_partitions_through_upgrade_and_downgrade() {
    let mut fixture = Fixture::new();
    let id = classic_group(&mut fixture, classic_join("", &[]), classic_assignment(vec![0, 1, 2, 3]));
    assert_eq!(fixture.step(join("new")), (2, Some(vec![])));
    fixture.compact();
    fixture.fail_over();
    assert_eq!(alive(&mut fixture, &id, 1), Err(GroupError::RebalanceInProgress));
    assert_eq!(rejoin(&mut fixture, classic_join(&id, &[0, 1, 2, 3])), (1, vec![0, 1]));
    assert_eq!(fixture.step(beat("new", 2)), (2, None));
    assert_eq!(rejoin(&mut fixture, classic_join(&id, &[0, 1])), (2, vec![0, 1]));
    assert_eq!(fixture.step(beat("new", 2)), (2, Some(vec![2, 3])));
    assert_eq!(alive(&mut fixture, &id, 2), Ok(()));

    fixture.step(beat("new", LEAVE_EPOCH));
    assert_eq!(fixture.describe(), None);
    assert_eq!(alive(&mut fixture, &id, 2), Err(GroupError::RebalanceInProgress));
    assert_eq!(fixture.committed(GroupRequest::ClassicCommit(fixture.commit(&id, 2, 0))), Ok(()));
    let GroupResponse::Joined(Ok(joined)) = fixture.call(GroupRequest::Join(classic_join(&id, &[0, 1])))
    else {
        panic!()
    };
    assert_eq!((joined.generation, joined.leader), (3, id));
}

#[test]
fn rebalance_after_a_downgrade_survives_a_failover() {
    for leaves in [true, false] {
        let mut fixture = Fixture::new();
        let id = classic_group(&mut fixture, classic_join("", &[]), classic_assignment(vec![0, 1, 2, 3]));
        fixture.step(join("new"));
        assert_eq!(rejoin(&mut fixture, classic_join(&id, &[])), (2, vec![0, 1]));
        fixture.advance(Duration::from_secs(40));
        assert_eq!(alive(&mut fixture, &id, 2), Ok(()));
        if leaves {
            fixture.step(beat("new", LEAVE_EPOCH));
        } else {
            fixture.advance(Duration::from_secs(6));
        }
        assert_eq!(fixture.describe(), None);
        fixture.compact();
        fixture.fail_over();
        assert_eq!(alive(&mut fixture, &id, 2), Err(GroupError::RebalanceInProgress));
        assert_eq!(rejoin(&mut fixture, classic_join(&id, &[])).0, 3);
        fixture.fail_over();
        assert_eq!(alive(&mut fixture, &id, 3), Ok(()));
    }
}

#[test]
fn upgrade_waits_for_a_cooperative_member_to_revoke() {
    let mut fixture = Fixture::new();
    let id = classic_group(&mut fixture, classic_join("", &[0, 1, 2, 3]), classic_assignment(vec![0, 1]));
    assert_eq!(fixture.step(join("first")), (3, Some(vec![])));
    // The group is downgraded and upgraded again.
    fixture.step(beat("first", LEAVE_EPOCH));
    assert_eq!(fixture.step(join("new")), (3, Some(vec![])));
    assert_eq!(rejoin(&mut fixture, classic_join(&id, &[0, 1])), (3, vec![0, 1]));
    assert_eq!(fixture.step(beat("new", 3)), (3, Some(vec![2, 3])));
}

#[test]
fn static_member_changes_its_protocol_without_a_rebalance() {
    let mut fixture = Fixture::new();
    let static_join = || Join { instance: Some("i".into()), ..classic_join("", &[]) };
    classic_group(&mut fixture, static_join(), classic_assignment(vec![0, 1, 2, 3]));
    assert_eq!(fixture.step(with_instance(join("new"))), (1, Some(vec![0, 1, 2, 3])));
    assert_eq!(rejoin(&mut fixture, static_join()), (1, vec![0, 1, 2, 3]));
    assert_eq!(fixture.describe(), None);
}

#[test]
fn restart_of_a_static_member_rebalances_only_if_it_had_partitions_to_revoke() {
    for (assigned, generation) in [(vec![0, 1, 2], 1), (vec![0], 2)] {
        let mut fixture = Fixture::new();
        let static_join = |owned: &[i32]| Join { instance: Some("i".into()), ..classic_join("", owned) };
        classic_group(&mut fixture, static_join(&[0, 1]), classic_assignment(assigned));
        assert_eq!(rejoin(&mut fixture, static_join(&[])).0, generation);
    }
}

#[test]
fn classic_member_that_does_not_rejoin_is_removed() {
    let mut fixture = Fixture::new();
    let id = classic_group(&mut fixture, classic_join("", &[]), classic_assignment(vec![0, 1, 2, 3]));
    fixture.step(join("new"));
    for _ in 0..2 {
        assert_eq!(alive(&mut fixture, &id, 1), Err(GroupError::RebalanceInProgress));
        fixture.advance(Duration::from_secs(5));
    }
    assert_eq!(fixture.step(beat("new", 2)), (3, Some(vec![0, 1, 2, 3])));
}

#[test]
fn group_that_cannot_be_upgraded_stays_classic() {
    let valid = || classic_assignment(vec![0]);
    for (policy, join_request, assignment) in [
        ("downgrade", classic_join("", &[]), valid()),
        ("upgrade", Join { protocol_type: "connect".into(), ..classic_join("", &[]) }, valid()),
        ("upgrade", classic_join("", &[]), Bytes::from_static(b"malformed")),
        ("upgrade", classic_join("", &[]), Bytes::from_static(&[0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 9])),
    ] {
        let mut fixture = Fixture::new();
        fixture.cluster.set_config("", "group.consumer.migration.policy", policy);
        let id = classic_group(&mut fixture, join_request, assignment);
        assert_eq!(fixture.heartbeat(join("new")), Err(GroupError::GroupIdNotFound));
        assert_eq!(alive(&mut fixture, &id, 1), Ok(()));
    }
}

#[test]
fn classic_members_rebalance_when_the_policy_forbids_the_downgrade() {
    let mut fixture = Fixture::new();
    fixture.cluster.set_config("", "group.consumer.migration.policy", "UPGRADE");
    let id = classic_group(&mut fixture, classic_join("", &[]), classic_assignment(vec![0, 1, 2, 3]));
    fixture.step(join("new"));
    assert_eq!(rejoin(&mut fixture, classic_join(&id, &[])), (2, vec![0, 1]));
    fixture.step(beat("new", LEAVE_EPOCH));
    assert_eq!(alive(&mut fixture, &id, 2), Err(GroupError::RebalanceInProgress));
    assert_eq!(rejoin(&mut fixture, classic_join(&id, &[])), (3, vec![0, 1, 2, 3]));
}

#[test]
fn empty_group_changes_its_protocol_and_keeps_its_offsets() {
    let mut fixture = Fixture::new();
    fixture.cluster.set_config("", "group.consumer.migration.policy", "disabled");
    fixture.committed(GroupRequest::Commit(fixture.commit("", -1, 0))).unwrap();
    fixture.step(join("new"));
    let rejected = fixture.call(GroupRequest::Join(classic_join("", &[])));
    assert!(
        matches!(rejected, GroupResponse::Joined(Err(it)) if it.refusal == GroupError::InconsistentGroupProtocol)
    );
    fixture.step(beat("new", LEAVE_EPOCH));
    classic_group(&mut fixture, classic_join("", &[]), classic_assignment(vec![0]));
    fixture.compact();
    assert_eq!(fixture.log.iter().map(|record| record.kind()).collect::<Vec<_>>(), [1, 2]);
}

#[test]
fn group_with_two_owners_of_a_partition_is_not_upgraded() {
    let mut fixture = Fixture::new();
    classic_group(&mut fixture, classic_join("", &[]), classic_assignment(vec![0]));
    let Some(records::group::GroupRecord::Group(_, Some(stored))) = fixture.log.last_mut() else { panic!() };
    stored.members.push(stored.members[0].clone());
    stored.members[1].member_id = "second".into();
    fixture.fail_over();
    assert_eq!(fixture.heartbeat(join("new")), Err(GroupError::GroupIdNotFound));
}

#[test]
fn rejected_join_of_a_classic_member_has_no_member_id() {
    let mut fixture = Fixture::new();
    let id = classic_group(&mut fixture, classic_join("", &[]), classic_assignment(vec![0]));
    fixture.step(join("new"));
    let join = Join { protocol_type: "connect".into(), ..classic_join(&id, &[]) };
    let GroupResponse::Joined(Err(error)) = fixture.call(GroupRequest::Join(join)) else { panic!() };
    assert_eq!((error.refusal, &*error.member), (GroupError::InconsistentGroupProtocol, ""));
}

#[test]
fn group_with_a_custom_assignor_is_told_how_to_upgrade() {
    let mut fixture = Fixture::new();
    let assignment = ConsumerProtocolAssignment { user_data: Some("state".into()), ..Default::default() };
    classic_group(&mut fixture, classic_join("", &[]), consumer_protocol::encode(&assignment).unwrap());
    let response = fixture.call(GroupRequest::Consumer(ConsumerRequest::Heartbeat(Box::new(join("new")))));
    let GroupResponse::Consumer(ConsumerResponse::Heartbeat(Err(rejection))) = response else { panic!() };
    assert!(rejection.message.ends_with("or switch to a default assignor before re-attempting the upgrade."));
}
