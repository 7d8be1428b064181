//! Tests how a member handles each coordinator error, and which changes its application sees.

use super::*;
use protocol::messages::metadata::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};

const NOW: Instant = Instant(1_000_000_000);

fn key(partition: i32) -> TopicPartition {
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
fn respond(
    member: &mut Membership,
    now: Instant,
    response: impl FnOnce(&GroupRequest) -> GroupResponse,
) -> GroupRequest {
    let NumberedRequest { id: request, body } = member.next_request_to_send(now).expect("it asks");
    let response = response(&body);
    member.handle_response(request, response, now, 0);
    body
}

fn assignment(partitions: &[i32]) -> Bytes {
    let keys = partitions.iter().map(|partition| key(*partition)).collect();
    responses::encode(BTreeMap::from([("m".to_string(), keys)])).remove(0).1
}

fn joined(generation: i32) -> Joined {
    let identity = MemberGeneration { member: "m".into(), generation };
    Joined { identity, assignor: "cooperative-sticky".into(), members: None, skip_assignment: false }
}

/// Joins a generation that assigns `partitions` with no committed offsets. Returns the change that the
/// application sees.
fn join_generation(member: &mut Membership, generation: i32, partitions: &[i32]) -> Option<Change> {
    assert_eq!(member.next_change(NOW), None);
    respond(member, NOW, |_| GroupResponse::Joined(joined(generation)));
    respond(member, NOW, |_| GroupResponse::Synced(assignment(partitions)));
    if !member.added.is_empty() {
        respond(member, NOW, |_| GroupResponse::Offsets(BTreeMap::new()));
    }
    member.next_change(NOW)
}

fn member(assignors: &[Assignor], partitions: &[i32]) -> Membership {
    let mut member = Membership::new(config(assignors), NOW);
    member.coordinator_found(1, NOW);
    assert!(matches!(join_generation(&mut member, 5, partitions), Some(Change::Assigned(_))));
    member
}

fn eager(partitions: &[i32]) -> Membership {
    member(&[Assignor::Range, Assignor::CooperativeSticky], partitions)
}

fn cooperative(partitions: &[i32]) -> Membership {
    member(&[Assignor::CooperativeSticky], partitions)
}

/// Responds to the next heartbeat.
fn heartbeat(member: &mut Membership, response: GroupResponse) {
    let later = member.next_heartbeat;
    assert!(matches!(respond(member, later, |_| response), GroupRequest::Heartbeat(_)));
}

#[test]
fn it_joins_again_with_the_id_that_it_is_given() {
    let mut member = Membership::new(config(&[Assignor::Range]), NOW);
    member.coordinator_found(1, NOW);
    assert_eq!(member.next_request_to_send(NOW), None, "its owner has not polled");
    assert_eq!(member.next_change(NOW), None);
    respond(&mut member, NOW, |_| GroupResponse::MemberIdRequired("m".into()));
    let body = respond(&mut member, NOW, |_| GroupResponse::NoResponse);
    assert!(matches!(body, GroupRequest::Join(identity, _) if identity.member == "m"));
}

#[test]
fn everything_is_given_away_before_an_eager_member_joins_again() {
    let mut member = eager(&[0, 1]);
    heartbeat(&mut member, GroupResponse::Error(ErrorCode::RebalanceInProgress));
    assert_eq!(member.next_change(NOW), Some(Change::Revoked(vec![key(0), key(1)])));
    assert_eq!(member.next_request_to_send(NOW), None, "its owner may still work on them");
    member.commit(CommitReason::Application, Offsets::from([(key(0), read(3))]), NOW);
    respond(&mut member, NOW, |_| GroupResponse::Done);
    assert_eq!(member.committed(), Some(Ok(())));
    member.polled(NOW);
    assert!(member.held().is_empty());
    assert!(matches!(member.next_request_to_send(NOW).unwrap().body, GroupRequest::Join(..)));
}

fn read(offset: i64) -> Progress {
    Progress { offset, leader_epoch: 0 }
}

#[test]
fn a_cooperative_member_reads_on_and_gives_away_what_others_get() {
    let mut member = cooperative(&[0, 1]);
    heartbeat(&mut member, GroupResponse::Error(ErrorCode::RebalanceInProgress));
    let change = join_generation(&mut member, 6, &[1]);
    let kept = Assignment { generation: 6, kept: vec![key(1)], added: vec![] };
    assert_eq!(change, Some(Change::Assigned(kept)));
    assert_eq!(member.held().len(), 2, "it has not been told yet");
    assert_eq!(member.next_change(NOW), Some(Change::Revoked(vec![key(0)])));
    member.polled(NOW);
    assert_eq!(member.held(), &BTreeSet::from([key(1)]));
    assert!(
        matches!(member.next_request_to_send(NOW).unwrap().body, GroupRequest::Join(..)),
        "for whoever gets it"
    );
}

#[test]
fn whom_the_coordinator_does_not_know_loses_everything() {
    let errors = [(ErrorCode::UnknownMemberId, ""), (ErrorCode::IllegalGeneration, "m")];
    for (error, id) in errors {
        let mut member = cooperative(&[0]);
        heartbeat(&mut member, GroupResponse::Error(error));
        assert_eq!((member.identity.member.as_str(), member.identity.generation), (id, -1));
        member.commit(CommitReason::Application, Offsets::from([(key(0), read(3))]), NOW);
        assert_eq!(member.committed(), Some(Err(CommitError::NotOwned)));
        assert_eq!(member.next_change(NOW), Some(Change::Lost(vec![key(0)])));
        assert_eq!(member.next_request_to_send(NOW), None, "its owner has not polled since");
        member.polled(NOW);
        assert_eq!(member.next_change(NOW), None);
        assert!(matches!(member.next_request_to_send(NOW).unwrap().body, GroupRequest::Join(..)));
    }
}

#[test]
fn a_refusal_of_who_it_was_before_says_nothing() {
    let mut member = cooperative(&[0]);
    let late = member.next_request_to_send(member.next_heartbeat).expect("a heartbeat");
    member.needs_rejoin = true;
    assert!(join_generation(&mut member, 6, &[0]).is_some());
    member.handle_response(late.id, GroupResponse::Error(ErrorCode::IllegalGeneration), NOW, 0);
    assert_eq!((member.held().len(), member.identity.generation), (1, 6));
}

#[test]
fn another_coordinator_finds_the_member_as_it_was() {
    for error in [ErrorCode::NotCoordinator, ErrorCode::CoordinatorNotAvailable] {
        let mut member = cooperative(&[0]);
        heartbeat(&mut member, GroupResponse::Error(error));
        assert_eq!(member.coordinator().node(), None);
        member.coordinator_found(2, NOW);
        let next = member.next_request_to_send(member.next_heartbeat).expect("at once").body;
        assert!(matches!(next, GroupRequest::Heartbeat(identity) if identity.generation == 5));
        assert_eq!(member.held().len(), 1);
    }
}

#[test]
fn whoever_has_lost_its_name_to_another_ends() {
    let mut member = eager(&[0]);
    heartbeat(&mut member, GroupResponse::Error(ErrorCode::FencedInstanceId));
    assert_eq!(member.fatal_error(), Some(ErrorCode::FencedInstanceId));
    assert!(member.leave(NOW), "there is nobody to leave");
}

#[test]
fn an_owner_that_hangs_is_left_by_its_member() {
    let mut member = eager(&[0]);
    let late = NOW + member.config.poll_interval_max;
    member.tick(late, 0);
    assert!(
        matches!(member.next_request_to_send(late).unwrap().body, GroupRequest::Leave(identity) if identity.member == "m")
    );
    assert_eq!(member.next_change(late), Some(Change::Lost(vec![key(0)])));
}

#[test]
fn a_coordinator_that_is_silent_is_given_up_within_the_session() {
    let mut member = eager(&[0]);
    let sent_at = member.next_heartbeat;
    member.next_request_to_send(sent_at).expect("a heartbeat");
    member.tick(sent_at + member.config.session_timeout / 2, 0);
    assert_eq!(member.coordinator().node(), None);
}

#[test]
fn a_join_that_takes_long_has_somebody_else_asked_who_coordinates() {
    let mut member = Membership::new(config(&[Assignor::Range]), NOW);
    member.coordinator_found(1, NOW);
    assert_eq!(member.next_change(NOW), None);
    let join = member.next_request_to_send(NOW).expect("a join");
    let later = NOW + member.config.heartbeat_interval;
    member.tick(later, 0);
    assert!(member.coordinator().needs_lookup(later));
    member.coordinator_found(1, later);
    assert_eq!(member.next_request_to_send(later), None, "it is the same: the join may still be answered");
    member.coordinator_found(2, later);
    member.handle_response(join.id, GroupResponse::Joined(joined(1)), later, 0);
    assert!(
        matches!(member.next_request_to_send(later).unwrap().body, GroupRequest::Join(..)),
        "it is another"
    );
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
    let response = MetadataResponse { brokers: vec![broker], topics: vec![topic], ..Default::default() };
    metadata.update(&response, NOW, 0);
    metadata
}

/// Returns the leader of a two-member group on a three-partition topic, and its SyncGroup request.
fn leader() -> (Membership, GroupRequest) {
    let mut member = Membership::new(config(&[Assignor::Range]), NOW);
    member.coordinator_found(1, NOW);
    assert_eq!(member.next_change(NOW), None);
    respond(&mut member, NOW, |body| {
        let GroupRequest::Join(_, subscriptions) = body else { panic!("{body:?}") };
        let subscription = subscriptions[0].1.clone();
        let members = ["m", "n"].map(|name| (name.to_string(), None, subscription.clone()));
        GroupResponse::Joined(Joined { members: Some(members.into()), assignor: "range".into(), ..joined(1) })
    });
    assert_eq!(member.next_request_to_send(NOW), None, "it knows no partitions");
    member.on_metadata(&metadata(3));
    let body = respond(&mut member, NOW, |_| GroupResponse::Synced(assignment(&[0, 1])));
    (member, body)
}

#[test]
fn the_leader_assigns_and_looks_out_for_new_partitions() {
    let (mut member, body) = leader();
    let GroupRequest::Sync(_, Assignor::Range, assignments) = body else { panic!("{body:?}") };
    assert_eq!(assignments, [("m".into(), assignment(&[0, 1])), ("n".into(), assignment(&[2]))]);
    member.on_metadata(&metadata(3));
    assert!(!member.needs_rejoin);
    member.on_metadata(&metadata(4));
    assert!(member.needs_rejoin);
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
    let response = MetadataResponse { brokers: vec![broker], topics: vec![topic], ..Default::default() };
    for (at, rejoins) in
        [(NOW, false), (NOW + TOPIC_DELETED_TIMEOUT / 2, false), (NOW + TOPIC_DELETED_TIMEOUT, true)]
    {
        metadata.update(&response, at, 0);
        member.on_metadata(&metadata);
        assert_eq!(member.needs_rejoin, rejoins, "a broker may be behind");
    }
}

#[test]
fn what_a_member_commits_by_itself_is_committed_before_it_is_given_away() {
    let mut member = eager(&[0]);
    member.config.auto_commit = Some(Duration::from_secs(5));
    member.next_commit = NOW + Duration::from_secs(5);
    heartbeat(&mut member, GroupResponse::Error(ErrorCode::RebalanceInProgress));
    assert_eq!((member.next_change(NOW), member.wants_commit(NOW)), (None, Some(CommitReason::Handover)));
    assert!(!member.may_return_records());
    member.commit(CommitReason::Handover, Offsets::from([(key(0), read(3))]), NOW);
    respond(&mut member, NOW, |_| GroupResponse::Error(ErrorCode::CoordinatorLoadInProgress));
    assert_eq!((member.next_change(NOW), member.wants_commit(NOW)), (None, None));
    let later = member.not_before;
    assert_eq!(member.wants_commit(later), Some(CommitReason::Handover));
    member.commit(CommitReason::Handover, Offsets::from([(key(0), read(3))]), later);
    respond(&mut member, later, |_| GroupResponse::Done);
    assert_eq!(member.next_change(NOW), Some(Change::Revoked(vec![key(0)])));
}

#[test]
fn nobody_waits_for_the_offsets_of_a_topic_that_is_gone() {
    let mut member = eager(&[0]);
    member.config.auto_commit = Some(Duration::from_secs(5));
    heartbeat(&mut member, GroupResponse::Error(ErrorCode::RebalanceInProgress));
    assert_eq!((member.next_change(NOW), member.wants_commit(NOW)), (None, Some(CommitReason::Handover)));
    member.commit(CommitReason::Handover, Offsets::from([(key(0), read(3))]), NOW);
    respond(&mut member, NOW, |_| GroupResponse::Error(ErrorCode::UnknownTopicOrPartition));
    assert_eq!(member.next_change(NOW), Some(Change::Revoked(vec![key(0)])));
}

#[test]
fn a_join_under_way_brings_nobody_back_whom_the_group_refuses() {
    let mut member = Membership::new(config(&[Assignor::Range]), NOW);
    member.coordinator_found(1, NOW);
    assert_eq!(member.next_change(NOW), None);
    let join = member.next_request_to_send(NOW).expect("a join");
    // The slow join triggered a coordinator lookup, which fails.
    member.coordinator_not_found(Some(ErrorCode::GroupAuthorizationFailed), NOW, 0);
    member.handle_response(join.id, GroupResponse::Joined(joined(1)), NOW, 0);
    assert_eq!(member.fatal_error(), Some(ErrorCode::GroupAuthorizationFailed));
}
