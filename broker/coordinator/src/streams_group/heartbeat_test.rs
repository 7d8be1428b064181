//! Tests of streams groups through their heartbeats.

use super::super::fixture::*;
use super::*;
use crate::{GroupRequest, GroupResponse};
use model::time::Duration;
use records::streams_group::{Endpoint, KeyValue};

fn step(fixture: &mut Fixture, request: Heartbeat) -> (i32, Option<Tasks>) {
    let reply = send(fixture, request).unwrap();
    (reply.epoch, reply.assignment)
}

fn statuses(fixture: &mut Fixture, request: Heartbeat) -> Vec<Status> {
    send(fixture, request).unwrap().statuses.into_iter().map(|it| it.0).collect()
}

/// `a` is at epoch 2 and must revoke the tasks 2 and 3 for `b`, which is at epoch 3.
fn revoking() -> Fixture {
    let mut fixture = coordinator(1);
    assert_eq!(step(&mut fixture, join("a")), (2, Some(tasks(&[0, 1, 2, 3], &[]))));
    assert_eq!(step(&mut fixture, join("b")), (3, Some(tasks(&[], &[0, 1]))));
    assert_eq!(step(&mut fixture, beat("a", 2)), (2, Some(tasks(&[0, 1], &[2, 3]))));
    fixture
}

#[test]
fn task_moves_after_its_owner_has_revoked_it_also_across_a_failover() {
    let fixture = &mut revoking();
    fixture.fail_over();
    assert_eq!(step(fixture, beat("b", 3)), (3, None));
    assert_eq!(step(fixture, owning("a", 2, tasks(&[0, 1], &[]))), (3, Some(tasks(&[0, 1], &[2, 3]))));
    assert_eq!(step(fixture, beat("b", 3)), (3, Some(tasks(&[2, 3], &[0, 1]))));
    assert_eq!(described(fixture).state, "Stable");
}

#[test]
fn lost_assignment_is_sent_again() {
    let request = owning("a", 2, tasks(&[0, 1, 2, 3], &[]));
    assert_eq!(step(&mut revoking(), request), (2, Some(tasks(&[0, 1], &[2, 3]))));
}

#[test]
fn members_are_removed_at_the_rebalance_and_the_session_timeout() {
    let fixture = &mut revoking();
    fixture.advance(Duration::from_secs(10));
    assert_eq!(send(fixture, beat("a", 2)), Err(GroupError::UnknownMemberId));
    assert_eq!(described(fixture).members.len(), 1);
    fixture.advance(Duration::from_secs(35));
    assert_eq!(described(fixture).state, "Empty");
}

#[test]
fn old_epoch_commits_only_for_tasks_that_stayed_active() {
    let fixture = &mut revoking();
    step(fixture, owning("a", 2, tasks(&[0, 1], &[])));
    let stale = Err(GroupError::StaleMemberEpoch);
    for (epoch, partition, expected) in
        [(3, 0, Ok(())), (2, 0, Ok(())), (2, 2, stale), (1, 0, stale), (4, 0, stale)]
    {
        assert_eq!(fixture.committed(GroupRequest::Commit(fixture.commit("a", epoch, partition))), expected);
    }
}

#[test]
fn tasks_wait_for_the_internal_topics_and_the_initial_delay() {
    let fixture = &mut coordinator(0);
    fixture.cluster.set_topic("log", 0);
    fixture.cluster.set_config("g", "streams.initial.rebalance.delay.ms", "3000");
    assert_eq!(statuses(fixture, join("a")), [Status::AssignmentDelayed, Status::MissingInternalTopics]);
    assert_eq!(described(fixture).state, "NotReady");
    fixture.cluster.set_topic("log", 4);
    assert_eq!(statuses(fixture, beat("a", 1)), [Status::AssignmentDelayed]);
    fixture.advance(Duration::from_secs(3));
    assert_eq!(step(fixture, beat("a", 1)), (3, Some(tasks(&[0, 1, 2, 3], &[]))));
}

#[test]
fn static_member_returns_to_its_tasks_without_a_rebalance() {
    let fixture = &mut coordinator(0);
    let named = |request| Heartbeat { instance: Some("i".into()), ..request };
    let first = step(fixture, named(join("a1")));
    assert_eq!(send(fixture, named(join("a2"))), Err(GroupError::UnreleasedInstanceId));
    step(fixture, named(beat("a1", STATIC_LEAVE_EPOCH)));
    assert_eq!(step(fixture, named(join("a2"))), first);
    assert_eq!(send(fixture, named(beat("a1", 2))), Err(GroupError::FencedInstanceId));
}

#[test]
fn shutdown_request_holds_until_the_group_is_empty() {
    let fixture = &mut revoking();
    step(fixture, Heartbeat { shutdown: true, ..beat("a", -1) });
    assert_eq!(statuses(fixture, beat("b", 3)), [Status::ShutdownApplication]);
    step(fixture, beat("b", -1));
    assert_eq!(statuses(fixture, join("c")), []);
}

#[test]
fn endpoints_are_sent_when_they_change_and_not_after_a_failover() {
    let fixture = &mut coordinator(0);
    step(fixture, Heartbeat { endpoint: Some(Endpoint { host: "h".into(), port: 1 }), ..join("a") });
    let HeartbeatReply { endpoints_epoch, endpoints, .. } = send(fixture, join("b")).unwrap();
    assert_eq!(endpoints.unwrap()[0].active, [("t".to_owned(), vec![0, 1, 2, 3])]);
    fixture.fail_over();
    let request = Heartbeat { endpoints_epoch, ..beat("b", 3) };
    assert_eq!(send(fixture, request.clone()).unwrap().endpoints, None);
    step(fixture, beat("a", -1));
    assert_eq!(send(fixture, request).unwrap().endpoints.unwrap().len(), 0);
}

#[test]
fn invalid_topology_creates_no_group() {
    let fixture = &mut coordinator(0);
    let many = (0..1001).map(|it| format!("t{it}")).collect::<Vec<_>>().join(",");
    let large = format!("t {}", "#log ".repeat(60_000));
    for text in ["#log", "t, t", "t #log:4", "<r", "<r >s, <s >r", "t >r, <r:-1", "<r:50001", &many, &large] {
        let request = Heartbeat { topology: Some(topology(text)), ..join("a") };
        assert_eq!(send(fixture, request), Err(GroupError::InvalidTopology), "{text:.40}");
    }
    assert!(fixture.groups.by_id.is_empty());
}

#[test]
fn limits_and_mismatches_are_rejected() {
    let fixture = &mut revoking();
    let other = Heartbeat { topology: Some(topology("t")), ..join("c") };
    assert_eq!(send(fixture, other), Err(GroupError::InvalidRequest));
    assert_eq!(send(fixture, owning("b", 3, tasks(&[4], &[]))), Err(GroupError::InvalidRequest));
    assert_eq!(send(fixture, beat("b", 2)), Err(GroupError::FencedMemberEpoch));
    let repeated = Heartbeat { tags: Some(vec![Default::default(); 2]), ..join("c") };
    assert_eq!(send(fixture, repeated), Err(GroupError::InvalidRequest));
    fixture.groups.limit_metadata(fixture.groups.metadata_bytes(), 0);
    assert_eq!(send(fixture, join("c")), Err(GroupError::MetadataLimitReached));
    fixture.cluster.set_config("", "group.streams.max.size", "2");
    assert_eq!(send(fixture, join("c")), Err(GroupError::GroupMaxSizeReached));
    assert_eq!(step(fixture, join("b")).0, 3);
    fixture.cluster.set_topic("t", 1_000);
    fixture.cluster.set_topic("log", 1_000);
    assert_eq!(statuses(fixture, beat("b", 3)), [Status::AssignmentDelayed]);
}

#[test]
fn group_adopts_existing_offsets_and_its_deletion_leaves_no_record() {
    let fixture = &mut coordinator(0);
    fixture.committed(GroupRequest::Commit(fixture.commit("", -1, 0))).unwrap();
    step(fixture, join("a"));
    fixture.fail_over();
    assert_eq!(fixture.groups.topics().len(), 1);
    let delete = || GroupRequest::Delete("g".into());
    assert_eq!(fixture.call(delete()), GroupResponse::Deleted(Err(GroupError::NonEmptyGroup)));
    step(fixture, beat("a", -1));
    assert_eq!(fixture.call(delete()), GroupResponse::Deleted(Ok(())));
    fixture.compact();
    assert_eq!((fixture.log.len(), fixture.groups.metadata_bytes()), (0, 0));
}

#[test]
fn changed_topology_is_rejected_with_a_warning_about_the_offsets() {
    let fixture = &mut coordinator(0);
    step(fixture, join("a"));
    let changed = Box::new(Heartbeat { topology: Some(topology("t")), ..join("b") });
    let response = fixture.call(GroupRequest::Streams(super::super::StreamsRequest::Heartbeat(changed)));
    assert!(format!("{response:?}").contains("also deletes its committed offsets"), "{response:?}");
}

#[test]
fn offsets_are_retained_from_the_time_at_which_the_last_member_leaves() {
    let fixture = &mut coordinator(0);
    fixture.check_retention_after(|fixture| {
        step(fixture, join("a"));
        fixture.advance(Duration::from_secs(30));
        step(fixture, beat("a", -1));
    });
}

#[test]
fn rack_aware_tags_start_a_rebalance_and_missing_ones_are_reported() {
    let mut it = Application::new(1);
    for (id, zone) in [("a", "east"), ("b", "east"), ("c", "west")] {
        it.start(Heartbeat {
            tags: Some(vec![KeyValue { key: "zone".into(), value: zone.into() }]),
            ..join(id)
        });
    }
    it.run(4);
    assert!(it.members["c"].1.len() < 4);
    it.fixture.cluster.set_config("g", "streams.rack.aware.assignment.tags", "zone, cluster");
    it.run(4);
    assert_eq!(it.members["c"].1.len(), 4);
    assert_eq!(it.settings["a"].missing_tags, ["cluster"]);
    let stored = &group(&it.fixture.groups).unwrap().metadata.last_assignment_configs.as_ref().unwrap()[1];
    assert_eq!((&*stored.key, &*stored.value), ("rack.aware.assignment.tags", "zone,cluster"));
}

#[test]
fn empty_group_has_a_current_assignment() {
    let fixture = &mut coordinator(0);
    step(fixture, join("a"));
    step(fixture, beat("a", -1));
    let group = described(fixture);
    assert_eq!((group.epoch, group.assignment_epoch), (3, 3));
}
