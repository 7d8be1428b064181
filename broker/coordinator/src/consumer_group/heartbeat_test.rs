//! Tests of joining, reconciling and leaving, and of the offset APIs with member epochs.

use crate::consumer_group::fixture::{Fixture, beat, join, with_instance};
use crate::consumer_group::*;
use crate::{ClusterView, DeleteOffsets, FetchOffsets, GroupError, GroupRequest, GroupResponse, List};
use model::time::Duration;
use model::{PartitionIndex, ProducerId, Timestamp};
use std::collections::BTreeSet;

/// `a` has epoch 2 and must revoke partitions 2 and 3, for which `b` waits at epoch 3.
fn rebalancing() -> Fixture {
    let mut fixture = Fixture::new();
    assert_eq!(fixture.step(join("a")), (2, Some(vec![0, 1, 2, 3])));
    assert_eq!(fixture.step(join("b")), (3, Some(vec![])));
    assert_eq!(fixture.step(beat("a", 2)), (2, Some(vec![0, 1])));
    fixture
}

fn matches(fixture: &Fixture, topics: &[&str]) -> RegexMatches {
    let topics = topics.iter().map(|topic| topic.to_string()).collect();
    RegexMatches { regex: "t.*".into(), topics, version: fixture.cluster.version() }
}

#[test]
fn partition_moves_only_after_its_owner_revokes_it() {
    let mut fixture = rebalancing();
    fixture.fail_over();
    assert_eq!(fixture.step(fixture.owning("a", 2, &[0, 1, 2])), (2, None));
    assert_eq!(fixture.step(beat("b", 3)), (3, None));
    assert_eq!(fixture.describe().unwrap().state, "Reconciling");
    assert_eq!(fixture.step(fixture.owning("a", 2, &[0, 1])).0, 3);
    assert_eq!(fixture.step(beat("b", 3)), (3, Some(vec![2, 3])));
    assert_eq!(fixture.describe().unwrap().state, "Stable");
    let records = fixture.log.len();
    assert_eq!(fixture.step(beat("b", 3)), (3, None));
    assert_eq!(fixture.log.len(), records, "a heartbeat in a stable group writes nothing");
}

#[test]
fn member_that_does_not_revoke_is_removed_also_after_a_failover() {
    for fails_over in [false, true] {
        let mut fixture = rebalancing();
        if fails_over {
            fixture.fail_over();
        }
        fixture.advance(Duration::from_secs(9));
        fixture.step(beat("a", 2));
        fixture.advance(Duration::from_secs(1));
        assert_eq!(fixture.heartbeat(beat("a", 2)), Err(GroupError::UnknownMemberId));
        assert_eq!(fixture.step(beat("b", 3)), (4, Some(vec![0, 1, 2, 3])));
    }
}

#[test]
fn group_configs_set_the_interval_and_the_session() {
    let mut fixture = Fixture::new();
    fixture.cluster.set_config("g", "consumer.session.timeout.ms", "50000");
    fixture.cluster.set_config("g", "consumer.heartbeat.interval.ms", "99000");
    assert_eq!(fixture.heartbeat(join("a")).unwrap().interval_ms, 15_000, "the broker's maximum");
    fixture.advance(Duration::from_secs(49));
    assert_eq!(fixture.describe().unwrap().state, "Stable");
    fixture.advance(Duration::from_secs(1));
    assert_eq!(fixture.describe().unwrap().state, "Empty");
}

#[test]
fn assignment_waits_for_the_assignment_interval() {
    let mut fixture = Fixture::new();
    fixture.cluster.set_config("g", "consumer.assignment.interval.ms", "1000");
    fixture.step(join("a"));
    assert_eq!(fixture.step(join("b")), (2, Some(vec![])));
    assert_eq!(fixture.describe().unwrap().state, "Assigning");
    let unsubscribe = Heartbeat { topics: Some(BTreeSet::new()), ..beat("a", 2) };
    assert_eq!(fixture.step(unsubscribe), (2, Some(vec![])), "unsubscribed topics are revoked at once");
    fixture.advance(Duration::from_secs(1));
    assert_eq!(fixture.step(beat("b", 2)).0, 4);
}

#[test]
fn empty_group_has_a_current_assignment_and_assigns_at_once() {
    let mut fixture = Fixture::new();
    fixture.cluster.set_config("g", "consumer.assignment.interval.ms", "1000");
    fixture.step(join("a"));
    fixture.heartbeat(beat("a", -1)).unwrap();
    assert_eq!(fixture.describe().map(|it| (it.epoch, it.assignment_epoch)), Some((3, 3)));
    assert_eq!(fixture.step(join("b")), (4, Some(vec![0, 1, 2, 3])));
}

#[test]
fn only_a_change_of_the_groups_assignor_raises_the_epoch() {
    let mut fixture = Fixture::new();
    let with = |name: &str, request| Heartbeat { assignor: Some(name.into()), ..request };
    let without_topics = |member| Heartbeat { topics: Some(BTreeSet::new()), ..join(member) };
    assert_eq!(fixture.step(with("range", without_topics("a"))).0, 2);
    assert_eq!(fixture.step(without_topics("b")).0, 2);
    assert_eq!(fixture.step(with("range", beat("b", 2))).0, 2);
}

#[test]
fn previous_epoch_is_accepted_only_without_lost_partitions() {
    let mut fixture = rebalancing();
    fixture.step(fixture.owning("a", 2, &[0, 1]));
    for request in [beat("a", 2), fixture.owning("a", 2, &[2]), fixture.owning("a", 1, &[]), beat("a", 4)] {
        assert_eq!(fixture.heartbeat(request), Err(GroupError::FencedMemberEpoch));
    }
    assert_eq!(fixture.step(fixture.owning("a", 2, &[0, 1])), (3, Some(vec![0, 1])));
    // KAFKA-19233: a fenced member can join again.
    assert_eq!(fixture.step(join("a")), (3, Some(vec![0, 1])));
}

#[test]
fn static_member_keeps_its_partitions_while_it_restarts() {
    let mut fixture = Fixture::new();
    fixture.step(with_instance(join("a")));
    assert_eq!(fixture.step(with_instance(join("a"))), (2, Some(vec![0, 1, 2, 3])), "a repeated join");
    assert_eq!(fixture.heartbeat(with_instance(join("b"))), Err(GroupError::UnreleasedInstanceId));
    assert_eq!(fixture.step(with_instance(beat("a", STATIC_LEAVE_EPOCH))), (STATIC_LEAVE_EPOCH, None));
    fixture.fail_over();
    assert_eq!(fixture.step(with_instance(join("b"))), (2, Some(vec![0, 1, 2, 3])));
    assert_eq!(fixture.heartbeat(with_instance(beat("a", 2))), Err(GroupError::FencedInstanceId));
}

#[test]
fn new_partitions_and_recreated_topics_are_assigned() {
    let mut fixture = Fixture::new();
    fixture.step(join("a"));
    fixture.cluster.set_topic("t", 5);
    fixture.fail_over();
    assert_eq!(fixture.step(beat("a", 2)), (3, Some(vec![0, 1, 2, 3, 4])));
    fixture.cluster.set_topic("t", 0);
    fixture.cluster.set_topic("t", 5);
    assert_eq!(fixture.step(beat("a", 3)), (3, Some(vec![])));
    assert_eq!(fixture.step(fixture.owning("a", 3, &[])), (4, Some(vec![0, 1, 2, 3, 4])));
}

#[test]
fn regex_is_matched_again_by_one_member_when_the_metadata_changes() {
    let mut fixture = Fixture::new();
    for member in ["a", "b"] {
        fixture.step(Heartbeat { topics: None, regex: Some(matches(&fixture, &["t"])), ..join(member) });
    }
    fixture.advance(Duration::from_secs(1));
    assert_eq!(fixture.heartbeat(beat("a", 2)).unwrap().stale_regex, None);
    fixture.cluster.set_topic("t2", 2);
    assert_eq!(fixture.heartbeat(beat("b", 3)).unwrap().stale_regex, None);
    assert_eq!(fixture.heartbeat(beat("a", 2)).unwrap().stale_regex, Some("t.*".into()));
    let matches = matches(&fixture, &["t", "t2"]);
    fixture.call(GroupRequest::Consumer(ConsumerRequest::Matched {
        group: "g".into(),
        member: "a".into(),
        matches,
    }));
    fixture.step(beat("b", 3));
    assert_eq!(
        fixture.describe().unwrap().members.iter().map(|it| it.target.len()).collect::<Vec<_>>(),
        [3, 3]
    );
}

#[test]
fn invalid_heartbeats_create_no_group() {
    let mut fixture = Fixture::new();
    for (request, error) in [
        (Heartbeat { rebalance_timeout_ms: None, ..join("a") }, GroupError::InvalidRequest),
        (Heartbeat { topics: None, ..join("a") }, GroupError::InvalidRequest),
        (Heartbeat { owned: None, ..join("a") }, GroupError::InvalidRequest),
        (Heartbeat { group: " ".into(), ..join("a") }, GroupError::InvalidRequest),
        (Heartbeat { assignor: Some("sticky".into()), ..join("a") }, GroupError::UnsupportedAssignor),
        (
            Heartbeat { topics: Some((0..20_000).map(|it| it.to_string()).collect()), ..join("a") },
            GroupError::RecordTooLarge,
        ),
        (beat("a", STATIC_LEAVE_EPOCH), GroupError::InvalidRequest),
        (beat("a", -3), GroupError::InvalidRequest),
        (beat("a", 1), GroupError::GroupIdNotFound),
        (beat("a", LEAVE_EPOCH), GroupError::GroupIdNotFound),
    ] {
        assert_eq!(fixture.heartbeat(request), Err(error));
    }
    assert!(fixture.groups.by_id.is_empty());
}

#[test]
fn limits_reject_new_members_and_keep_existing_ones() {
    let mut fixture = Fixture::new();
    fixture.cluster.set_config("", "group.consumer.max.size", "1");
    fixture.step(join("a"));
    assert_eq!(fixture.heartbeat(join("b")), Err(GroupError::GroupMaxSizeReached));
    fixture.cluster.set_topic("large", 100_000);
    fixture.groups.limit_metadata(1_000_000, 0);
    let large = Heartbeat { topics: Some(BTreeSet::from(["large".into()])), ..beat("a", 2) };
    assert_eq!(fixture.heartbeat(large), Err(GroupError::MetadataLimitReached));
    fixture.groups.limit_metadata(1, 0);
    assert_eq!(fixture.step(join("a")).0, 2);
}

#[test]
fn older_epoch_commits_only_partitions_owned_since_then() {
    let mut fixture = rebalancing();
    let commit = |fixture: &mut Fixture, member, epoch, index| {
        fixture.committed(GroupRequest::Commit(fixture.commit(member, epoch, index)))
    };
    assert_eq!(commit(&mut fixture, "a", 2, 3), Ok(()), "a partition that is being revoked");
    fixture.step(fixture.owning("a", 2, &[0, 1]));
    fixture.step(beat("b", 3));
    fixture.fail_over();
    assert_eq!(commit(&mut fixture, "a", 2, 0), Ok(()));
    for (member, epoch, index) in [("a", 2, 3), ("a", 1, 0), ("a", 4, 0), ("b", 2, 3)] {
        assert_eq!(commit(&mut fixture, member, epoch, index), Err(GroupError::StaleMemberEpoch));
    }
    assert_eq!(commit(&mut fixture, "", -1, 0), Err(GroupError::UnknownMemberId));
    assert_eq!(
        fixture.committed(GroupRequest::ClassicCommit(fixture.commit("a", 3, 0))),
        Err(GroupError::UnsupportedVersion)
    );
    let in_transaction = |member, epoch| {
        fixture
            .groups
            .decide_txn_commit(ProducerId(1), &fixture.commit(member, epoch, 3), Timestamp(0))
            .results[0]
    };
    assert_eq!(in_transaction("a", 2), Err(GroupError::IllegalGeneration));
    assert_eq!((in_transaction("b", 3), in_transaction("", -1)), (Ok(()), Ok(())));
    let in_version_6 =
        |commit| fixture.groups.decide_current_txn_commit(ProducerId(1), &commit, Timestamp(0)).results[0];
    assert_eq!(in_version_6(fixture.commit("a", 2, 3)), Err(GroupError::StaleMemberEpoch));
    assert_eq!(in_version_6(fixture.commit("", -1, 3)), Ok(()));
    let of_unknown_group = crate::Commit { group: "unknown".into(), ..fixture.commit("b", 3, 3) };
    assert_eq!(in_version_6(of_unknown_group), Err(GroupError::GroupIdNotFound));
}

#[test]
fn fetch_checks_the_member_epoch() {
    let mut fixture = rebalancing();
    for (member, error) in [
        (None, None),
        (Some(("a", 2)), None),
        (Some(("a", 3)), Some(GroupError::StaleMemberEpoch)),
        (Some(("c", 2)), Some(GroupError::UnknownMemberId)),
    ] {
        let member = member.map(|(id, epoch)| (id.to_owned(), epoch));
        let fetch = FetchOffsets { group: "g".into(), member, topics: None, stable: false };
        assert_eq!(
            fixture.call(GroupRequest::Fetch(fetch)),
            GroupResponse::Offsets(error.map_or(Ok(Vec::new()), Err))
        );
    }
}

#[test]
fn group_and_subscribed_offsets_are_deleted_only_without_members() {
    let mut fixture = Fixture::new();
    fixture.step(Heartbeat { regex: Some(matches(&fixture, &["t"])), ..join("a") });
    fixture.committed(GroupRequest::Commit(fixture.commit("a", 2, 0))).unwrap();
    let list = List { types: vec!["Consumer".into()], states: vec!["stable".into()] };
    assert!(
        matches!(fixture.call(GroupRequest::List(list)), GroupResponse::Listed(listed) if listed.len() == 1)
    );
    let delete = DeleteOffsets { group: "g".into(), partitions: vec![("t".into(), PartitionIndex(0))] };
    let subscribed = GroupResponse::OffsetsDeleted(Ok(vec![Err(GroupError::GroupSubscribedToTopic)]));
    assert_eq!(fixture.call(GroupRequest::DeleteOffsets(delete)), subscribed);
    assert_eq!(
        fixture.call(GroupRequest::Delete("g".into())),
        GroupResponse::Deleted(Err(GroupError::NonEmptyGroup))
    );
    fixture.step(beat("a", LEAVE_EPOCH));
    assert_eq!(fixture.call(GroupRequest::Delete("g".into())), GroupResponse::Deleted(Ok(())));
    fixture.compact();
    assert_eq!((fixture.log.len(), fixture.groups.metadata_bytes()), (0, 0));
}

#[test]
fn empty_group_expires_with_its_last_offset() {
    let mut fixture = Fixture::new();
    fixture.step(join("a"));
    fixture.committed(GroupRequest::Commit(fixture.commit("a", 2, 0))).unwrap();
    fixture.advance(Duration::from_secs(6 * 86_400));
    assert_eq!(fixture.describe().unwrap().state, "Empty");
    fixture.advance(Duration::from_secs(2 * 86_400));
    fixture.compact();
    assert!(fixture.log.is_empty() && fixture.groups.by_id.is_empty());
}

#[test]
fn change_of_the_assignor_causes_a_new_assignment() {
    let mut fixture = Fixture::new();
    let (epoch, _) = fixture.step(join("a"));
    assert_eq!(fixture.step(Heartbeat { assignor: Some("range".into()), ..beat("a", epoch) }).0, epoch + 1);
}

#[test]
fn added_partitions_wait_for_memory() {
    let mut fixture = Fixture::new();
    let (epoch, _) = fixture.step(join("a"));
    fixture.groups.limit_metadata(20_000, 0);
    fixture.cluster.set_topic("t", 1_000);
    assert_eq!(fixture.step(beat("a", epoch)), (epoch, None));
    assert!(fixture.groups.metadata_bytes() < 20_000);
    fixture.groups.limit_metadata(1 << 20, 0);
    assert_eq!(fixture.step(beat("a", epoch)).1.unwrap().len(), 1_000);
}

#[test]
fn offsets_are_retained_from_the_time_at_which_the_last_member_is_gone() {
    for (leaves, becomes_classic) in [(true, false), (false, false), (true, true)] {
        Fixture::new().check_retention_after(|fixture| {
            fixture.step(join("a"));
            if leaves {
                fixture.step(beat("a", LEAVE_EPOCH));
            }
            if becomes_classic {
                let join = crate::consumer_group::fixture::classic_join("", &[]);
                fixture.call(GroupRequest::Join(crate::Join { id_first: true, ..join }));
            }
        });
    }
}

#[test]
fn unchanged_assignment_is_repeated_only_after_a_missed_response() {
    let mut fixture = Fixture::new();
    assert_eq!(fixture.step(join("a")).0, 2);
    fixture.step(Heartbeat { topics: Some(["other".to_owned()].into()), ..join("b") });
    assert_eq!(fixture.step(beat("a", 2)), (3, None));
    assert_eq!(fixture.step(fixture.owning("a", 2, &[0, 1, 2, 3])), (3, Some(vec![0, 1, 2, 3])));
}
