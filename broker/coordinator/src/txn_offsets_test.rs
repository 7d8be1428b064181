//! Tests for offsets in transactions: fencing, stable fetches, deletion, expiry and the memory limit.

use super::*;
use crate::fixture::{Fixture, TOPIC, commit, join, member, static_join};
use crate::{DeleteOffsets, FetchOffsets, GroupRequest, GroupResponse, Settings};
use model::time::Duration;
use model::{PartitionIndex, TopicId, Uuid};

const PRODUCER: ProducerId = ProducerId(7);

/// A commit to group `g` by a client that is not a member.
fn outside(partition: i32, offset: i64) -> Commit {
    commit(member("g", "", -1), partition, offset)
}

/// Decides on a commit of one offset, and replays its record as committed in the log.
fn write(fixture: &mut Fixture, producer: ProducerId, commit: &Commit) -> Result<(), GroupError> {
    let decision = fixture.groups.decide_txn_commit(producer, commit, fixture.wall());
    assert_eq!(decision.records.len(), decision.results.iter().flatten().count());
    for record in decision.records {
        let GroupRecord::Offset(key, Some(value)) = record else { panic!("{record:?}") };
        fixture.groups.replay_pending(producer, key, value, true);
    }
    decision.results[0]
}

/// Fetches the offset of partition 0.
fn fetch(fixture: &mut Fixture, stable: bool) -> Result<Option<i64>, GroupError> {
    let topics = Some(vec![("t".to_owned(), TopicId(Uuid::ZERO), vec![PartitionIndex(0)])]);
    match fixture.call(GroupRequest::Fetch(FetchOffsets { group: "g".into(), member: None, topics, stable }))
    {
        GroupResponse::Offsets(Ok(offsets))
            if stable && !fixture.groups.unstable("g", &offsets).is_empty() =>
        {
            Err(GroupError::UnstableOffsetCommit)
        }
        GroupResponse::Offsets(Ok(offsets)) => Ok(offsets[0].1[0].1.as_ref().map(|found| found.offset.0)),
        other => panic!("{other:?}"),
    }
}

#[test]
fn offset_is_unstable_until_its_marker() {
    for (commits, after) in [(true, 9), (false, 5)] {
        let mut fixture = Fixture::new(Settings::default());
        fixture.call(GroupRequest::Commit(outside(0, 5)));
        assert_eq!(write(&mut fixture, PRODUCER, &outside(0, 9)), Ok(()));
        assert_eq!(fetch(&mut fixture, false), Ok(Some(5)));
        assert_eq!(fetch(&mut fixture, true), Err(GroupError::UnstableOffsetCommit));
        fixture.groups.replay_marker(ProducerId(8), true, true);
        assert_eq!(fetch(&mut fixture, true), Err(GroupError::UnstableOffsetCommit), "another producer");
        fixture.groups.replay_marker(PRODUCER, commits, true);
        assert_eq!(fetch(&mut fixture, true), Ok(Some(after)));
    }
}

#[test]
fn decision_alone_changes_nothing() {
    let mut fixture = Fixture::new(Settings::default());
    assert_eq!(fixture.groups.decide_txn_commit(PRODUCER, &outside(0, 9), fixture.wall()).results, [Ok(())]);
    assert_eq!((fixture.state("g"), fetch(&mut fixture, true)), (("Dead", 0), Ok(None)));
}

#[test]
fn former_members_are_fenced() {
    let mut fixture = Fixture::new(Settings::default());
    assert_eq!(
        write(&mut fixture, PRODUCER, &commit(member("g", "m", 1), 0, 1)),
        Err(GroupError::IllegalGeneration),
        "the group does not exist"
    );
    let ids = fixture.stable("g", vec![static_join("g", "i")]);
    let of_instance = |id: &str| Member { instance: Some("i".into()), ..member("g", id, 1) };
    for (identity, expected) in [
        (member("g", &ids[0], 1), Ok(())),
        (of_instance(&ids[0]), Ok(())),
        (member("g", "", -1), Ok(())),
        (member("g", &ids[0], 0), Err(GroupError::IllegalGeneration)),
        (member("g", &ids[0], -1), Err(GroupError::IllegalGeneration)),
        (member("g", "other", 1), Err(GroupError::UnknownMemberId)),
        (member("g", "", 1), Err(GroupError::UnknownMemberId)),
        (of_instance("other"), Err(GroupError::FencedInstanceId)),
        (member("", "", -1), Err(GroupError::InvalidGroupId)),
    ] {
        assert_eq!(write(&mut fixture, PRODUCER, &commit(identity.clone(), 0, 1)), expected, "{identity:?}");
    }
}

#[test]
fn member_commits_while_the_group_waits_for_assignments() {
    let mut fixture = Fixture::new(Settings::default());
    let id = fixture.pending_id("g");
    fixture.send_and_commit(GroupRequest::Join(join("g", &id)));
    fixture.advance(Duration::from_secs(3));
    assert_eq!(fixture.state("g"), ("CompletingRebalance", 1));
    assert_eq!(write(&mut fixture, PRODUCER, &commit(member("g", &id, 1), 0, 1)), Ok(()));
}

#[test]
fn oversized_commits_are_rejected() {
    let mut fixture = Fixture::new(Settings::default());
    let mut large = outside(0, 1);
    large.offsets[0].metadata = "m".repeat(4097);
    assert_eq!(write(&mut fixture, PRODUCER, &large), Err(GroupError::OffsetMetadataTooLarge));
    large.offsets[0].metadata.pop();
    large.offsets = vec![large.offsets[0].clone(); 300];
    assert_eq!(write(&mut fixture, PRODUCER, &large), Err(GroupError::InvalidCommitOffsetSize));
    let mut cluster = crate::cluster_fixture::TestCluster::default();
    cluster.set_config("", "message.max.bytes", "2097152");
    fixture.groups.set_cluster(std::sync::Arc::new(cluster));
    assert_eq!(write(&mut fixture, PRODUCER, &large), Ok(()));
}

#[test]
fn deletions_remove_pending_offsets() {
    let partitions = vec![("t".to_owned(), PartitionIndex(0))];
    for deletion in [
        GroupRequest::Delete("g".into()),
        GroupRequest::DeleteOffsets(DeleteOffsets { group: "g".into(), partitions }),
        GroupRequest::TopicsDeleted([("t".to_owned(), TOPIC)].into()),
    ] {
        let mut fixture = Fixture::new(Settings::default());
        assert_eq!(write(&mut fixture, PRODUCER, &outside(0, 9)), Ok(()));
        assert_eq!(fixture.groups.topics(), [("t".to_owned(), TOPIC)].into());
        fixture.call(deletion.clone());
        assert!(matches!(fixture.log[..], [GroupRecord::Offset(_, None)]), "{deletion:?}");
        assert_eq!(fetch(&mut fixture, true), Ok(None));
        fixture.groups.replay_marker(PRODUCER, true, true);
        assert_eq!(fetch(&mut fixture, true), Ok(None), "{deletion:?}");
    }
}

#[test]
fn deletion_of_a_topic_keeps_the_pending_offset_of_its_successor() {
    let mut fixture = Fixture::new(Settings::default());
    fixture.call(GroupRequest::Commit(outside(0, 5)));
    let mut successor = outside(0, 9);
    successor.offsets[0].topic_id = TopicId(Uuid([8; 16]));
    assert_eq!(write(&mut fixture, PRODUCER, &successor), Ok(()));
    fixture.call(GroupRequest::TopicsDeleted([("t".to_owned(), TOPIC)].into()));
    fixture.groups.replay_marker(PRODUCER, true, true);
    assert_eq!(fetch(&mut fixture, true), Ok(Some(9)));
}

#[test]
fn pending_offset_keeps_its_partition_and_group_from_expiring() {
    for committed in [None, Some(5)] {
        let retention = Duration::from_secs(3600);
        let mut fixture = Fixture::new(Settings { offsets_retention: retention, ..Settings::default() });
        if let Some(offset) = committed {
            fixture.call(GroupRequest::Commit(outside(0, offset)));
        }
        assert_eq!(write(&mut fixture, PRODUCER, &outside(0, 9)), Ok(()));
        fixture.advance(retention * 2);
        assert_eq!((fixture.state("g"), fetch(&mut fixture, false)), (("Empty", 0), Ok(committed)));
        fixture.groups.replay_marker(PRODUCER, false, true);
        fixture.advance(retention);
        assert_eq!((fixture.state("g"), fixture.groups.metadata_bytes()), (("Dead", 0), 0));
    }
}

#[test]
fn transaction_that_fills_the_memory_is_rejected_before_others() {
    let limit = 16 * 1024 * 1024;
    let mut fixture = Fixture::new(Settings::default());
    fixture.groups.limit_metadata(limit, 0);
    let rejected = (0..).find_map(|partition| write(&mut fixture, PRODUCER, &outside(partition, 1)).err());
    assert_eq!(rejected, Some(GroupError::MetadataLimitReached));
    assert!((limit / 2..limit).contains(&fixture.groups.metadata_bytes()));
    assert_eq!(write(&mut fixture, ProducerId(8), &outside(0, 1)), Ok(()));
    for producer in [PRODUCER, ProducerId(8)] {
        fixture.groups.replay_marker(producer, true, true);
    }
    assert_eq!(fixture.groups.metadata_bytes(), 0);
}
