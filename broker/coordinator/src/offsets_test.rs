//! Tests which commits are accepted and which offsets OffsetFetch returns.

use crate::scene::{Scene, TOPIC, commit, join, member, subscription, sync};
use crate::{
    Answer, Commit, CommittedOffset, DeleteOffsets, FetchOffsets, Join, Question, Refusal, Settings, Topics,
};
use model::time::Duration;
use model::{LeaderEpoch, Offset, PartitionIndex, TopicId, Uuid};
use records::group::GroupRecord;

fn committed(scene: &mut Scene, commit: Commit) -> Result<(), Refusal> {
    match scene.answer(Question::Commit(commit)) {
        Answer::Committed(results) => results[0],
        other => panic!("{other:?}"),
    }
}

/// Fetches the committed offset of a partition of `t`, using this topic ID.
fn offset(scene: &mut Scene, group: &str, id: TopicId, partition: i32) -> Option<i64> {
    let topics = Some(vec![("t".to_owned(), id, vec![PartitionIndex(partition)])]);
    let fetch = FetchOffsets { group: group.into(), member: None, topics, stable: true };
    match scene.answer(Question::Fetch(fetch)) {
        Answer::Offsets(Ok(offsets)) => offsets[0].1[0].1.as_ref().map(|committed| committed.offset.0),
        other => panic!("{other:?}"),
    }
}

#[test]
fn whoever_assigns_partitions_itself_commits_while_nobody_is_in_the_group() {
    let mut scene = Scene::new(Settings::default());
    for group in ["g", ""] {
        assert_eq!(committed(&mut scene, commit(member(group, "", -1), 0, 5)), Ok(()));
        assert_eq!(offset(&mut scene, group, TOPIC, 0), Some(5));
    }
    scene.stable("g", vec![join("g", "")]);
    assert_eq!(committed(&mut scene, commit(member("g", "", -1), 0, 6)), Err(Refusal::UnknownMemberId));
    assert_eq!(offset(&mut scene, "g", TOPIC, 0), Some(5));
}

/// Fetches all of a group's offsets without requiring stable ones, and expects an immediate response.
fn at_once(scene: &mut Scene, group: &str) -> Vec<(i32, i64)> {
    let fetch = FetchOffsets { group: group.into(), member: None, topics: None, stable: false };
    let token = scene.send(Question::Fetch(fetch));
    let answer = scene.answer_to(token);
    let Some(Answer::Offsets(Ok(offsets))) = answer else { panic!("{answer:?}") };
    let partitions = offsets.into_iter().flat_map(|(_, partitions)| partitions);
    partitions.map(|(at, told)| (at.0, told.expect("all that there is").offset.0)).collect()
}

#[test]
fn a_member_commits_in_its_own_generation_only() {
    let mut scene = Scene::new(Settings::default());
    let ids = scene.stable("g", vec![join("g", ""), join("g", "")]);
    let commits =
        |scene: &mut Scene, id: &str, generation| committed(scene, commit(member("g", id, generation), 0, 5));
    assert_eq!(commits(&mut scene, &ids[1], 1), Ok(()));
    assert_eq!(commits(&mut scene, &ids[1], 0), Err(Refusal::IllegalGeneration));
    assert_eq!(commits(&mut scene, "stranger", 1), Err(Refusal::UnknownMemberId));
    let elsewhere = commit(member("h", &ids[1], 1), 0, 5);
    assert_eq!(committed(&mut scene, elsewhere), Err(Refusal::GroupIdNotFound));
    let leader = scene.ask(Question::Join(join("g", &ids[0])));
    assert_eq!(commits(&mut scene, &ids[1], 1), Ok(()), "before it gives anything up");
    let follower = scene.ask(Question::Join(join("g", &ids[1])));
    assert_eq!([leader, follower].map(|token| scene.joined(token).generation), [2, 2]);
    assert_eq!(commits(&mut scene, &ids[1], 1), Err(Refusal::IllegalGeneration));
    assert_eq!(commits(&mut scene, &ids[1], 2), Err(Refusal::RebalanceInProgress), "it has nothing yet");
    assert_eq!(scene.gets(sync(member("g", &ids[0], 2), &[])), Ok(String::new()));
    assert_eq!(commits(&mut scene, &ids[1], 2), Ok(()));
}

#[test]
fn a_commit_is_as_good_as_a_heartbeat() {
    let mut scene = Scene::new(Settings::default());
    let ids = scene.stable("g", vec![join("g", "")]);
    for at in 0..5 {
        assert_eq!(committed(&mut scene, commit(member("g", &ids[0], 1), 0, at)), Ok(()));
        scene.pass(Duration::from_secs(9));
    }
}

#[test]
fn what_was_committed_last_is_told_when_the_log_has_it() {
    let mut scene = Scene::new(Settings::default());
    let commit = scene.send(Question::Commit(commit(member("g", "", -1), 0, 5)));
    let all = FetchOffsets { group: "g".into(), member: None, topics: None, stable: true };
    let fetch = scene.send(Question::Fetch(all));
    assert_eq!([commit, fetch].map(|token| scene.answer_to(token)), [None, None]);
    scene.commit(scene.log.len());
    assert_eq!(scene.answer_to(commit), Some(Answer::Committed(vec![Ok(())])));
    let told = CommittedOffset {
        topic_id: TOPIC,
        offset: Offset(5),
        epoch: LeaderEpoch(3),
        metadata: String::new(),
    };
    let told = vec![("t".to_owned(), vec![(PartitionIndex(0), Some(told))])];
    assert_eq!(scene.answer_to(fetch), Some(Answer::Offsets(Ok(told))));
}

/// Monitoring tools, and clients before version 7, do not request stable offsets.
#[test]
fn who_does_not_insist_on_the_latest_offsets_is_told_at_once_what_is_committed() {
    let mut scene = Scene::new(Settings::default());
    assert!(at_once(&mut scene, "g").is_empty(), "there is no such group");
    for offset in [5, 6] {
        scene.send(Question::Commit(commit(member("g", "", -1), 0, offset)));
    }
    assert!(at_once(&mut scene, "g").is_empty());
    scene.commit(1);
    assert_eq!(at_once(&mut scene, "g"), [(0, 5)]);
    scene.commit(2);
    assert_eq!(at_once(&mut scene, "g"), [(0, 6)]);
    scene.send(Question::Delete("g".into()));
    assert_eq!(at_once(&mut scene, "g"), [(0, 6)], "the group may come back");
    scene.commit(scene.log.len());
    assert!(at_once(&mut scene, "g").is_empty());
}

/// A new leader's high watermark lags behind what the previous leader acknowledged.
#[test]
fn whoever_takes_over_tells_neither_what_is_over_nor_what_may_be_lost() {
    let mut scene = Scene::new(Settings::default());
    for (group, offset) in [("g", 5), ("h", 7), ("g", 6)] {
        assert_eq!(committed(&mut scene, commit(member(group, "", -1), 0, offset)), Ok(()));
    }
    scene.take_over(3, 2);
    assert_eq!(at_once(&mut scene, "h"), [(0, 7)], "nothing has become of that since");
    let fetch = |stable| FetchOffsets { group: "g".into(), member: None, topics: None, stable };
    let asked = [false, true].map(|stable| scene.send(Question::Fetch(fetch(stable))));
    assert_eq!(asked.map(|token| scene.answer_to(token)), [None, None]);
    scene.commit(3);
    assert_eq!(asked.map(|token| scene.answer_to(token).is_some()), [true; 2]);
    assert_eq!(at_once(&mut scene, "g"), [(0, 6)]);
}

#[test]
fn a_commit_that_stores_nothing_creates_no_group() {
    let mut scene = Scene::new(Settings::default());
    let mut too_large = commit(member("g", "", -1), 0, 5);
    too_large.offsets[0].metadata = "x".repeat(4097);
    assert_eq!(committed(&mut scene, too_large), Err(Refusal::OffsetMetadataTooLarge));
    assert_eq!(
        scene.answer(Question::Describe("g".into())),
        Answer::Described(Err(Refusal::GroupIdNotFound))
    );
}

#[test]
fn each_offset_is_judged_by_itself() {
    let mut scene = Scene::new(Settings::default());
    let mut both = commit(member("g", "", -1), 0, 5);
    both.offsets.extend(commit(member("g", "", -1), 1, 6).offsets);
    both.offsets[0].metadata = "x".repeat(4097);
    let refused = Err(Refusal::OffsetMetadataTooLarge);
    assert_eq!(scene.answer(Question::Commit(both)), Answer::Committed(vec![refused, Ok(())]));
    assert_eq!([0, 1].map(|at| offset(&mut scene, "g", TOPIC, at)), [None, Some(6)]);
}

fn topics(of: &[(&str, TopicId)]) -> Topics {
    of.iter().map(|(name, id)| (name.to_string(), *id)).collect()
}

#[test]
fn nobody_is_told_an_offset_of_another_topic_of_the_same_name() {
    let mut scene = Scene::new(Settings::default());
    assert_eq!(committed(&mut scene, commit(member("g", "", -1), 0, 5)), Ok(()));
    let (later, unknown) = (TopicId(Uuid([8; 16])), TopicId(Uuid::ZERO));
    assert_eq!([TOPIC, later, unknown].map(|id| offset(&mut scene, "g", id, 0)), [Some(5), None, Some(5)]);
    // Deleting the later topic does not affect the offsets of the earlier one.
    scene.answer(Question::TopicsDeleted(topics(&[("t", later), ("u", TOPIC)])));
    assert_eq!(offset(&mut scene, "g", TOPIC, 0), Some(5));
    scene.answer(Question::TopicsDeleted(topics(&[("t", later), ("t", TOPIC)])));
    assert_eq!(offset(&mut scene, "g", TOPIC, 0), None);
    assert!(matches!(scene.log.last(), Some(GroupRecord::Offset(_, None))));
}

/// The record version with an expiry timestamp has no topic ID.
#[test]
fn what_was_committed_without_an_id_stays_where_only_an_earlier_topic_is_known_to_be_gone() {
    let mut scene = Scene::new(Settings::default());
    let unknown = TopicId(Uuid::ZERO);
    let keeps = Commit { retention_ms: Some(3_600_000), ..commit(member("g", "", -1), 0, 5) };
    assert_eq!(committed(&mut scene, keeps), Ok(()));
    assert_eq!(committed(&mut scene, commit(member("h", "", -1), 0, 6)), Ok(()));
    assert_eq!(scene.groups.topics(), topics(&[("t", unknown), ("t", TOPIC)]));
    scene.answer(Question::TopicsDeleted(topics(&[("t", TOPIC)])));
    assert_eq!(scene.groups.topics(), topics(&[("t", unknown)]));
    scene.answer(Question::TopicsDeleted(topics(&[("t", unknown)])));
    assert_eq!(scene.groups.topics(), topics(&[]));
}

#[test]
fn offsets_of_topics_that_members_read_are_not_deleted() {
    let mut scene = Scene::new(Settings::default());
    let delete = |scene: &mut Scene, group: &str, topic: &str| {
        let partitions = vec![(topic.to_owned(), PartitionIndex(0)), (topic.to_owned(), PartitionIndex(1))];
        match scene.answer(Question::DeleteOffsets(DeleteOffsets { group: group.into(), partitions })) {
            Answer::OffsetsDeleted(deleted) => deleted,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(committed(&mut scene, commit(member("g", "", -1), 0, 5)), Ok(()));
    let reads = |topic| Join { protocols: vec![("range".into(), subscription(&[topic]))], ..join("g", "") };
    scene.stable("g", vec![reads("t"), reads("u")]);
    let read = Ok(vec![Err(Refusal::GroupSubscribedToTopic); 2]);
    assert_eq!([delete(&mut scene, "g", "t"), delete(&mut scene, "g", "u")], [read.clone(), read]);
    assert_eq!(delete(&mut scene, "g", "v"), Ok(vec![Ok(()); 2]), "there is nothing, which is fine");
    assert_eq!(delete(&mut scene, "h", "v"), Err(Refusal::GroupIdNotFound));
    let connect = Join { protocol_type: "connect".into(), ..join("c", "") };
    let ids = scene.stable_of("c", "connect", vec![connect]);
    assert_eq!((delete(&mut scene, "c", "v"), ids.len()), (Err(Refusal::NonEmptyGroup), 1));
}

/// Without the limit, a request of 100 KB could write 158 MB.
#[test]
fn a_commit_whose_records_would_be_too_long_is_refused_whole() {
    let mut scene = Scene::new(Settings::default());
    let group = "g".repeat(32_767);
    let repeated = |times| {
        let once = commit(member(&group, "", -1), 0, 5);
        Commit { offsets: vec![once.offsets[0].clone(); times], ..once }
    };
    assert_eq!(committed(&mut scene, repeated(33)), Err(Refusal::InvalidCommitOffsetSize));
    assert_eq!(offset(&mut scene, &group, TOPIC, 0), None);
    assert_eq!(committed(&mut scene, repeated(31)), Ok(()));
}
