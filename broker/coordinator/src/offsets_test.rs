//! Tests which commits are accepted and which offsets OffsetFetch returns.

use crate::fixture::{Fixture, TOPIC, commit, join, member, subscription, sync};
use crate::{
    Commit, CommittedOffset, DeleteOffsets, FetchOffsets, GroupError, GroupRequest, GroupResponse, Join,
    Settings, Topics,
};
use model::time::Duration;
use model::{LeaderEpoch, Offset, PartitionIndex, TopicId, Uuid};
use records::group::GroupRecord;

fn committed(fixture: &mut Fixture, commit: Commit) -> Result<(), GroupError> {
    match fixture.call(GroupRequest::Commit(commit)) {
        GroupResponse::Committed(results) => results[0],
        other => panic!("{other:?}"),
    }
}

/// Fetches the committed offset of a partition of `t`, using this topic ID.
fn offset(fixture: &mut Fixture, group: &str, id: TopicId, partition: i32) -> Option<i64> {
    let topics = Some(vec![("t".to_owned(), id, vec![PartitionIndex(partition)])]);
    let fetch = FetchOffsets { group: group.into(), member: None, topics, stable: true };
    match fixture.call(GroupRequest::Fetch(fetch)) {
        GroupResponse::Offsets(Ok(offsets)) => offsets[0].1[0].1.as_ref().map(|committed| committed.offset.0),
        other => panic!("{other:?}"),
    }
}

#[test]
fn standalone_commit_is_accepted_only_for_an_empty_group() {
    let mut fixture = Fixture::new(Settings::default());
    for group in ["g", ""] {
        assert_eq!(committed(&mut fixture, commit(member(group, "", -1), 0, 5)), Ok(()));
        assert_eq!(offset(&mut fixture, group, TOPIC, 0), Some(5));
    }
    fixture.stable("g", vec![join("g", "")]);
    assert_eq!(committed(&mut fixture, commit(member("g", "", -1), 0, 6)), Err(GroupError::UnknownMemberId));
    assert_eq!(offset(&mut fixture, "g", TOPIC, 0), Some(5));
}

/// Fetches all of a group's offsets without requiring stable ones, and expects an immediate response.
fn fetch_immediately(fixture: &mut Fixture, group: &str) -> Vec<(i32, i64)> {
    let fetch = FetchOffsets { group: group.into(), member: None, topics: None, stable: false };
    let token = fixture.send(GroupRequest::Fetch(fetch));
    let response = fixture.take_response(token);
    let Some(GroupResponse::Offsets(Ok(offsets))) = response else { panic!("{response:?}") };
    let partitions = offsets.into_iter().flat_map(|(_, partitions)| partitions);
    partitions
        .map(|(at, expected)| (at.0, expected.expect("only partitions with an offset are listed").offset.0))
        .collect()
}

#[test]
fn member_commits_only_in_its_own_generation() {
    let mut fixture = Fixture::new(Settings::default());
    let ids = fixture.stable("g", vec![join("g", ""), join("g", "")]);
    let commits = |fixture: &mut Fixture, id: &str, generation| {
        committed(fixture, commit(member("g", id, generation), 0, 5))
    };
    assert_eq!(commits(&mut fixture, &ids[1], 1), Ok(()));
    assert_eq!(commits(&mut fixture, &ids[1], 0), Err(GroupError::IllegalGeneration));
    assert_eq!(commits(&mut fixture, "unknown", 1), Err(GroupError::UnknownMemberId));
    let elsewhere = commit(member("h", &ids[1], 1), 0, 5);
    assert_eq!(committed(&mut fixture, elsewhere), Err(GroupError::GroupIdNotFound));
    let leader = fixture.send_and_commit(GroupRequest::Join(join("g", &ids[0])));
    assert_eq!(
        commits(&mut fixture, &ids[1], 1),
        Ok(()),
        "a member commits before it revokes its partitions"
    );
    let follower = fixture.send_and_commit(GroupRequest::Join(join("g", &ids[1])));
    assert_eq!([leader, follower].map(|token| fixture.joined(token).generation), [2, 2]);
    assert_eq!(commits(&mut fixture, &ids[1], 1), Err(GroupError::IllegalGeneration));
    assert_eq!(
        commits(&mut fixture, &ids[1], 2),
        Err(GroupError::RebalanceInProgress),
        "the member has no assignment yet"
    );
    assert_eq!(fixture.sync_assignment(sync(member("g", &ids[0], 2), &[])), Ok(String::new()));
    assert_eq!(commits(&mut fixture, &ids[1], 2), Ok(()));
}

#[test]
fn commit_renews_the_session() {
    let mut fixture = Fixture::new(Settings::default());
    let ids = fixture.stable("g", vec![join("g", "")]);
    for at in 0..5 {
        assert_eq!(committed(&mut fixture, commit(member("g", &ids[0], 1), 0, at)), Ok(()));
        fixture.advance(Duration::from_secs(9));
    }
}

#[test]
fn stable_fetch_waits_until_the_log_commits() {
    let mut fixture = Fixture::new(Settings::default());
    let commit = fixture.send(GroupRequest::Commit(commit(member("g", "", -1), 0, 5)));
    let all = FetchOffsets { group: "g".into(), member: None, topics: None, stable: true };
    let fetch = fixture.send(GroupRequest::Fetch(all));
    assert_eq!([commit, fetch].map(|token| fixture.take_response(token)), [None, None]);
    fixture.commit(fixture.log.len());
    assert_eq!(fixture.take_response(commit), Some(GroupResponse::Committed(vec![Ok(())])));
    let expected = CommittedOffset {
        topic_id: TOPIC,
        offset: Offset(5),
        epoch: LeaderEpoch(3),
        metadata: String::new(),
    };
    let expected = vec![("t".to_owned(), vec![(PartitionIndex(0), Some(expected))])];
    assert_eq!(fixture.take_response(fetch), Some(GroupResponse::Offsets(Ok(expected))));
}

/// Monitoring tools, and clients before version 7, do not request stable offsets.
#[test]
fn unstable_fetch_returns_replicated_offsets_immediately() {
    let mut fixture = Fixture::new(Settings::default());
    assert!(fetch_immediately(&mut fixture, "g").is_empty(), "there is no such group");
    for offset in [5, 6] {
        fixture.send(GroupRequest::Commit(commit(member("g", "", -1), 0, offset)));
    }
    assert!(fetch_immediately(&mut fixture, "g").is_empty());
    fixture.commit(1);
    assert_eq!(fetch_immediately(&mut fixture, "g"), [(0, 5)]);
    fixture.commit(2);
    assert_eq!(fetch_immediately(&mut fixture, "g"), [(0, 6)]);
    fixture.send(GroupRequest::Delete("g".into()));
    assert_eq!(fetch_immediately(&mut fixture, "g"), [(0, 6)], "the deletion is not committed yet");
    fixture.commit(fixture.log.len());
    assert!(fetch_immediately(&mut fixture, "g").is_empty());
}

/// A new leader's high watermark lags behind what the previous leader acknowledged.
#[test]
fn new_coordinator_returns_neither_stale_nor_uncommitted_offsets() {
    let mut fixture = Fixture::new(Settings::default());
    for (group, offset) in [("g", 5), ("h", 7), ("g", 6)] {
        assert_eq!(committed(&mut fixture, commit(member(group, "", -1), 0, offset)), Ok(()));
    }
    fixture.take_over(3, 2);
    assert_eq!(fetch_immediately(&mut fixture, "h"), [(0, 7)], "this group has no uncommitted change");
    let fetch = |stable| FetchOffsets { group: "g".into(), member: None, topics: None, stable };
    let fetches = [false, true].map(|stable| fixture.send(GroupRequest::Fetch(fetch(stable))));
    assert_eq!(fetches.map(|token| fixture.take_response(token)), [None, None]);
    fixture.commit(3);
    assert_eq!(fetches.map(|token| fixture.take_response(token).is_some()), [true; 2]);
    assert_eq!(fetch_immediately(&mut fixture, "g"), [(0, 6)]);
}

#[test]
fn a_commit_that_stores_nothing_creates_no_group() {
    let mut fixture = Fixture::new(Settings::default());
    let mut too_large = commit(member("g", "", -1), 0, 5);
    too_large.offsets[0].metadata = "x".repeat(4097);
    assert_eq!(committed(&mut fixture, too_large), Err(GroupError::OffsetMetadataTooLarge));
    assert_eq!(
        fixture.call(GroupRequest::Describe("g".into())),
        GroupResponse::Described(Err(GroupError::GroupIdNotFound))
    );
}

#[test]
fn each_offset_of_a_commit_is_validated_separately() {
    let mut fixture = Fixture::new(Settings::default());
    let mut both = commit(member("g", "", -1), 0, 5);
    both.offsets.extend(commit(member("g", "", -1), 1, 6).offsets);
    both.offsets[0].metadata = "x".repeat(4097);
    let rejected = Err(GroupError::OffsetMetadataTooLarge);
    assert_eq!(fixture.call(GroupRequest::Commit(both)), GroupResponse::Committed(vec![rejected, Ok(())]));
    assert_eq!([0, 1].map(|at| offset(&mut fixture, "g", TOPIC, at)), [None, Some(6)]);
}

fn topics(entries: &[(&str, TopicId)]) -> Topics {
    entries.iter().map(|(name, id)| (name.to_string(), *id)).collect()
}

#[test]
fn fetch_omits_offsets_of_another_topic_with_the_same_name() {
    let mut fixture = Fixture::new(Settings::default());
    assert_eq!(committed(&mut fixture, commit(member("g", "", -1), 0, 5)), Ok(()));
    let (later, unknown) = (TopicId(Uuid([8; 16])), TopicId(Uuid::ZERO));
    assert_eq!([TOPIC, later, unknown].map(|id| offset(&mut fixture, "g", id, 0)), [Some(5), None, Some(5)]);
    // Deleting the later topic does not affect the offsets of the earlier one.
    fixture.call(GroupRequest::TopicsDeleted(topics(&[("t", later), ("u", TOPIC)])));
    assert_eq!(offset(&mut fixture, "g", TOPIC, 0), Some(5));
    fixture.call(GroupRequest::TopicsDeleted(topics(&[("t", later), ("t", TOPIC)])));
    assert_eq!(offset(&mut fixture, "g", TOPIC, 0), None);
    assert!(matches!(fixture.log.last(), Some(GroupRecord::Offset(_, None))));
}

/// The record version with an expiry timestamp has no topic ID.
#[test]
fn offset_without_topic_id_survives_deletion_of_an_earlier_topic() {
    let mut fixture = Fixture::new(Settings::default());
    let unknown = TopicId(Uuid::ZERO);
    let keeps = Commit { retention_ms: Some(3_600_000), ..commit(member("g", "", -1), 0, 5) };
    assert_eq!(committed(&mut fixture, keeps), Ok(()));
    assert_eq!(committed(&mut fixture, commit(member("h", "", -1), 0, 6)), Ok(()));
    assert_eq!(fixture.groups.topics(), topics(&[("t", unknown), ("t", TOPIC)]));
    fixture.call(GroupRequest::TopicsDeleted(topics(&[("t", TOPIC)])));
    assert_eq!(fixture.groups.topics(), topics(&[("t", unknown)]));
    fixture.call(GroupRequest::TopicsDeleted(topics(&[("t", unknown)])));
    assert_eq!(fixture.groups.topics(), topics(&[]));
}

#[test]
fn offsets_of_subscribed_topics_cannot_be_deleted() {
    let mut fixture = Fixture::new(Settings::default());
    let delete = |fixture: &mut Fixture, group: &str, topic: &str| {
        let partitions = vec![(topic.to_owned(), PartitionIndex(0)), (topic.to_owned(), PartitionIndex(1))];
        match fixture.call(GroupRequest::DeleteOffsets(DeleteOffsets { group: group.into(), partitions })) {
            GroupResponse::OffsetsDeleted(deleted) => deleted,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(committed(&mut fixture, commit(member("g", "", -1), 0, 5)), Ok(()));
    let reads = |topic| Join { protocols: vec![("range".into(), subscription(&[topic]))], ..join("g", "") };
    let ids = fixture.stable("g", vec![reads("t"), reads("u")]);
    let read = Ok(vec![Err(GroupError::GroupSubscribedToTopic); 2]);
    assert_eq!(delete(&mut fixture, "g", "t"), read);
    // A new subscription counts only from the next generation on.
    fixture.send_and_commit(GroupRequest::Join(Join { member: ids[0].clone(), ..reads("v") }));
    assert_eq!([delete(&mut fixture, "g", "t"), delete(&mut fixture, "g", "u")], [read.clone(), read]);
    assert_eq!(delete(&mut fixture, "g", "v"), Ok(vec![Ok(()); 2]), "deleting a missing offset succeeds");
    assert_eq!(delete(&mut fixture, "h", "v"), Err(GroupError::GroupIdNotFound));
    let connect = Join { protocol_type: "connect".into(), ..join("c", "") };
    let ids = fixture.stable_of("c", "connect", vec![connect]);
    assert_eq!((delete(&mut fixture, "c", "v"), ids.len()), (Err(GroupError::NonEmptyGroup), 1));
}

/// Without the limit, a request of 100 KB could write 158 MB.
#[test]
fn commit_with_oversized_records_is_rejected_whole() {
    let mut fixture = Fixture::new(Settings::default());
    let group = "g".repeat(32_767);
    let repeated = |times| {
        let once = commit(member(&group, "", -1), 0, 5);
        Commit { offsets: vec![once.offsets[0].clone(); times], ..once }
    };
    assert_eq!(committed(&mut fixture, repeated(33)), Err(GroupError::InvalidCommitOffsetSize));
    assert_eq!(offset(&mut fixture, &group, TOPIC, 0), None);
    assert_eq!(committed(&mut fixture, repeated(31)), Ok(()));
    let mut cluster = crate::cluster_fixture::TestCluster::default();
    cluster.set_config("", "message.max.bytes", "2097152");
    fixture.groups.set_cluster(std::sync::Arc::new(cluster));
    assert_eq!(committed(&mut fixture, repeated(63)), Ok(()));
    assert_eq!(committed(&mut fixture, repeated(65)), Err(GroupError::InvalidCommitOffsetSize));
}
