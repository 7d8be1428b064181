//! Tests how a member handles each coordinator error, and which changes its application sees.

use super::*;
use protocol::messages::metadata::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};

const NOW: Instant = Instant(1_000_000_000);

fn place(partition: i32) -> Place {
    ("t".to_string(), partition)
}

fn config(assignors: &[Assignor]) -> GroupConfig {
    GroupConfig {
        assignors: assignors.to_vec(),
        auto_commit: None,
        ..GroupConfig::new("g", vec!["t".into()])
    }
}

/// Takes the member's next request and responds to it.
fn answer(member: &mut Membership, now: Instant, told: impl FnOnce(&Question) -> Told) -> Question {
    let Ask { request, question } = member.ask(now).expect("it asks");
    let told = told(&question);
    member.answered(request, told, now, 0);
    question
}

fn assignment(partitions: &[i32]) -> Bytes {
    let places = partitions.iter().map(|partition| place(*partition)).collect();
    answers::written(BTreeMap::from([("m".to_string(), places)])).remove(0).1
}

fn joined(generation: i32) -> Joined {
    let who = Who { member: "m".into(), generation };
    Joined { who, assignor: "cooperative-sticky".into(), members: None, skip_assignment: false }
}

/// Joins a generation that assigns `partitions` with no committed offsets. Returns the change that the
/// application sees.
fn enter(member: &mut Membership, generation: i32, partitions: &[i32]) -> Option<Change> {
    assert_eq!(member.news(NOW), None);
    answer(member, NOW, |_| Told::Joined(joined(generation)));
    answer(member, NOW, |_| Told::Synced(assignment(partitions)));
    if !member.added.is_empty() {
        answer(member, NOW, |_| Told::Offsets(BTreeMap::new()));
    }
    member.news(NOW)
}

fn member(assignors: &[Assignor], partitions: &[i32]) -> Membership {
    let mut member = Membership::new(config(assignors), NOW);
    member.coordinator_found(1, NOW);
    assert!(matches!(enter(&mut member, 5, partitions), Some(Change::Assigned(_))));
    member
}

fn eager(partitions: &[i32]) -> Membership {
    member(&[Assignor::Range, Assignor::CooperativeSticky], partitions)
}

fn cooperative(partitions: &[i32]) -> Membership {
    member(&[Assignor::CooperativeSticky], partitions)
}

/// Responds to the next heartbeat.
fn beat(member: &mut Membership, told: Told) {
    let later = member.next_beat;
    assert!(matches!(answer(member, later, |_| told), Question::Heartbeat(_)));
}

#[test]
fn it_joins_again_with_the_id_that_it_is_given() {
    let mut member = Membership::new(config(&[Assignor::Range]), NOW);
    member.coordinator_found(1, NOW);
    assert_eq!(member.ask(NOW), None, "its owner has not polled");
    assert_eq!(member.news(NOW), None);
    answer(&mut member, NOW, |_| Told::Named("m".into()));
    let question = answer(&mut member, NOW, |_| Told::Nothing);
    assert!(matches!(question, Question::Join(who, _) if who.member == "m"));
}

#[test]
fn everything_is_given_away_before_an_eager_member_joins_again() {
    let mut member = eager(&[0, 1]);
    beat(&mut member, Told::Refused(ErrorCode::RebalanceInProgress));
    assert_eq!(member.news(NOW), Some(Change::Revoked(vec![place(0), place(1)])));
    assert_eq!(member.ask(NOW), None, "its owner may still work on them");
    member.commit(Why::Owner, Offsets::from([(place(0), read(3))]), NOW);
    answer(&mut member, NOW, |_| Told::Done);
    assert_eq!(member.committed(), Some(Ok(())));
    member.polled(NOW);
    assert!(member.held().is_empty());
    assert!(matches!(member.ask(NOW).unwrap().question, Question::Join(..)));
}

fn read(offset: i64) -> Progress {
    Progress { offset, leader_epoch: 0 }
}

#[test]
fn a_cooperative_member_reads_on_and_gives_away_what_others_get() {
    let mut member = cooperative(&[0, 1]);
    beat(&mut member, Told::Refused(ErrorCode::RebalanceInProgress));
    let told = enter(&mut member, 6, &[1]);
    let kept = Assignment { generation: 6, kept: vec![place(1)], added: vec![] };
    assert_eq!(told, Some(Change::Assigned(kept)));
    assert_eq!(member.held().len(), 2, "it has not been told yet");
    assert_eq!(member.news(NOW), Some(Change::Revoked(vec![place(0)])));
    member.polled(NOW);
    assert_eq!(member.held(), &BTreeSet::from([place(1)]));
    assert!(matches!(member.ask(NOW).unwrap().question, Question::Join(..)), "for whoever gets it");
}

#[test]
fn whom_the_coordinator_does_not_know_loses_everything() {
    let refusals = [(ErrorCode::UnknownMemberId, ""), (ErrorCode::IllegalGeneration, "m")];
    for (refusal, id) in refusals {
        let mut member = cooperative(&[0]);
        beat(&mut member, Told::Refused(refusal));
        assert_eq!((member.who.member.as_str(), member.who.generation), (id, -1));
        member.commit(Why::Owner, Offsets::from([(place(0), read(3))]), NOW);
        assert_eq!(member.committed(), Some(Err(CommitError::NotOwned)));
        assert_eq!(member.news(NOW), Some(Change::Lost(vec![place(0)])));
        assert_eq!(member.ask(NOW), None, "its owner has not polled since");
        member.polled(NOW);
        assert_eq!(member.news(NOW), None);
        assert!(matches!(member.ask(NOW).unwrap().question, Question::Join(..)));
    }
}

#[test]
fn a_refusal_of_who_it_was_before_says_nothing() {
    let mut member = cooperative(&[0]);
    let late = member.ask(member.next_beat).expect("a heartbeat");
    member.rejoins = true;
    assert!(enter(&mut member, 6, &[0]).is_some());
    member.answered(late.request, Told::Refused(ErrorCode::IllegalGeneration), NOW, 0);
    assert_eq!((member.held().len(), member.who.generation), (1, 6));
}

#[test]
fn another_coordinator_finds_the_member_as_it_was() {
    for refusal in [ErrorCode::NotCoordinator, ErrorCode::CoordinatorNotAvailable] {
        let mut member = cooperative(&[0]);
        beat(&mut member, Told::Refused(refusal));
        assert_eq!(member.coordinator().node(), None);
        member.coordinator_found(2, NOW);
        let next = member.ask(member.next_beat).expect("at once").question;
        assert!(matches!(next, Question::Heartbeat(who) if who.generation == 5));
        assert_eq!(member.held().len(), 1);
    }
}

#[test]
fn whoever_has_lost_its_name_to_another_ends() {
    let mut member = eager(&[0]);
    beat(&mut member, Told::Refused(ErrorCode::FencedInstanceId));
    assert_eq!(member.refusal(), Some(ErrorCode::FencedInstanceId));
    assert!(member.leave(NOW), "there is nobody to leave");
}

#[test]
fn an_owner_that_hangs_is_left_by_its_member() {
    let mut member = eager(&[0]);
    let late = NOW + member.config.poll_interval_max;
    member.tick(late, 0);
    assert!(matches!(member.ask(late).unwrap().question, Question::Leave(who) if who.member == "m"));
    assert_eq!(member.news(late), Some(Change::Lost(vec![place(0)])));
}

#[test]
fn a_coordinator_that_is_silent_is_given_up_within_the_session() {
    let mut member = eager(&[0]);
    let asked = member.next_beat;
    member.ask(asked).expect("a heartbeat");
    member.tick(asked + member.config.session_timeout / 2, 0);
    assert_eq!(member.coordinator().node(), None);
}

#[test]
fn a_join_that_takes_long_has_somebody_else_asked_who_coordinates() {
    let mut member = Membership::new(config(&[Assignor::Range]), NOW);
    member.coordinator_found(1, NOW);
    assert_eq!(member.news(NOW), None);
    let join = member.ask(NOW).expect("a join");
    let later = NOW + member.config.heartbeat_interval;
    member.tick(later, 0);
    assert!(member.coordinator().is_wanted(later));
    member.coordinator_found(1, later);
    assert_eq!(member.ask(later), None, "it is the same: the join may still be answered");
    member.coordinator_found(2, later);
    member.answered(join.request, Told::Joined(joined(1)), later, 0);
    assert!(matches!(member.ask(later).unwrap().question, Question::Join(..)), "it is another");
}

fn metadata(partitions: i32) -> Metadata {
    let backoff = config(&[Assignor::Range]).backoff;
    let age = Duration::from_secs(300);
    let mut metadata = Metadata::new(crate::Freshness { age_max: age, patience: age, backoff });
    metadata.want("t");
    let partition = |partition_index| MetadataResponsePartition { partition_index, ..Default::default() };
    let topic = MetadataResponseTopic {
        name: Some("t".into()),
        partitions: (0..partitions).map(partition).collect(),
        ..Default::default()
    };
    let broker = MetadataResponseBroker { host: "b".into(), port: 1, ..Default::default() };
    let answer = MetadataResponse { brokers: vec![broker], topics: vec![topic], ..Default::default() };
    metadata.learn(&answer, NOW, 0);
    metadata
}

/// Returns the leader of a two-member group on a three-partition topic, and its SyncGroup request.
fn leader() -> (Membership, Question) {
    let mut member = Membership::new(config(&[Assignor::Range]), NOW);
    member.coordinator_found(1, NOW);
    assert_eq!(member.news(NOW), None);
    answer(&mut member, NOW, |question| {
        let Question::Join(_, subscriptions) = question else { panic!("{question:?}") };
        let subscription = subscriptions[0].1.clone();
        let members = ["m", "n"].map(|name| (name.to_string(), None, subscription.clone()));
        Told::Joined(Joined { members: Some(members.into()), assignor: "range".into(), ..joined(1) })
    });
    assert_eq!(member.ask(NOW), None, "it knows no partitions");
    member.learn(&metadata(3));
    let question = answer(&mut member, NOW, |_| Told::Synced(assignment(&[0, 1])));
    (member, question)
}

#[test]
fn the_leader_assigns_and_looks_out_for_new_partitions() {
    let (mut member, question) = leader();
    let Question::Sync(_, Assignor::Range, assignments) = question else { panic!("{question:?}") };
    assert_eq!(assignments, [("m".into(), assignment(&[0, 1])), ("n".into(), assignment(&[2]))]);
    member.learn(&metadata(3));
    assert!(!member.rejoins);
    member.learn(&metadata(4));
    assert!(member.rejoins);
}

#[test]
fn the_leader_has_the_group_let_go_of_a_topic_that_is_gone() {
    let (mut member, _) = leader();
    let mut metadata = metadata(3);
    let broker = MetadataResponseBroker { host: "b".into(), port: 1, ..Default::default() };
    let topic = MetadataResponseTopic {
        error_code: ErrorCode::UnknownTopicOrPartition as i16,
        name: Some("t".into()),
        ..Default::default()
    };
    let answer = MetadataResponse { brokers: vec![broker], topics: vec![topic], ..Default::default() };
    for (at, rejoins) in [(NOW, false), (NOW + TOPIC_PATIENCE / 2, false), (NOW + TOPIC_PATIENCE, true)] {
        metadata.learn(&answer, at, 0);
        member.learn(&metadata);
        assert_eq!(member.rejoins, rejoins, "a broker may be behind");
    }
}

#[test]
fn what_a_member_commits_by_itself_is_committed_before_it_is_given_away() {
    let mut member = eager(&[0]);
    member.config.auto_commit = Some(Duration::from_secs(5));
    member.next_commit = NOW + Duration::from_secs(5);
    beat(&mut member, Told::Refused(ErrorCode::RebalanceInProgress));
    assert_eq!((member.news(NOW), member.wants_commit(NOW)), (None, Some(Why::Handover)));
    assert!(!member.reads_on());
    member.commit(Why::Handover, Offsets::from([(place(0), read(3))]), NOW);
    answer(&mut member, NOW, |_| Told::Refused(ErrorCode::CoordinatorLoadInProgress));
    assert_eq!((member.news(NOW), member.wants_commit(NOW)), (None, None));
    let later = member.not_before;
    assert_eq!(member.wants_commit(later), Some(Why::Handover));
    member.commit(Why::Handover, Offsets::from([(place(0), read(3))]), later);
    answer(&mut member, later, |_| Told::Done);
    assert_eq!(member.news(NOW), Some(Change::Revoked(vec![place(0)])));
}

#[test]
fn nobody_waits_for_the_offsets_of_a_topic_that_is_gone() {
    let mut member = eager(&[0]);
    member.config.auto_commit = Some(Duration::from_secs(5));
    beat(&mut member, Told::Refused(ErrorCode::RebalanceInProgress));
    assert_eq!((member.news(NOW), member.wants_commit(NOW)), (None, Some(Why::Handover)));
    member.commit(Why::Handover, Offsets::from([(place(0), read(3))]), NOW);
    answer(&mut member, NOW, |_| Told::Refused(ErrorCode::UnknownTopicOrPartition));
    assert_eq!(member.news(NOW), Some(Change::Revoked(vec![place(0)])));
}

#[test]
fn a_join_under_way_brings_nobody_back_whom_the_group_refuses() {
    let mut member = Membership::new(config(&[Assignor::Range]), NOW);
    member.coordinator_found(1, NOW);
    assert_eq!(member.news(NOW), None);
    let join = member.ask(NOW).expect("a join");
    // The slow join triggered a coordinator lookup, which fails.
    member.coordinator_not_found(Some(ErrorCode::GroupAuthorizationFailed), NOW, 0);
    member.answered(join.request, Told::Joined(joined(1)), NOW, 0);
    assert_eq!(member.refusal(), Some(ErrorCode::GroupAuthorizationFailed));
}
