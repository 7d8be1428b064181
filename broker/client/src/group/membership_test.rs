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
    let NumberedRequest { id: request, body } =
        member.next_request_to_send(now).expect("the member has a request to send");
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
fn member_rejoins_with_assigned_member_id() {
    let mut member = Membership::new(config(&[Assignor::Range]), NOW);
    member.coordinator_found(1, NOW);
    assert_eq!(member.next_request_to_send(NOW), None, "the application has not polled yet");
    assert_eq!(member.next_change(NOW), None);
    respond(&mut member, NOW, |_| GroupResponse::MemberIdRequired("m".into()));
    let body = respond(&mut member, NOW, |_| GroupResponse::NoResponse);
    assert!(matches!(body, GroupRequest::Join(identity, _) if identity.member == "m"));
}

#[test]
fn eager_member_revokes_all_partitions_before_rejoining() {
    let mut member = eager(&[0, 1]);
    heartbeat(&mut member, GroupResponse::Error(ErrorCode::RebalanceInProgress));
    assert_eq!(member.next_change(NOW), Some(Change::Revoked(vec![key(0), key(1)])));
    assert_eq!(
        member.next_request_to_send(NOW),
        None,
        "the application may still be processing the partitions"
    );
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
fn cooperative_member_revokes_only_reassigned_partitions() {
    let mut member = cooperative(&[0, 1]);
    heartbeat(&mut member, GroupResponse::Error(ErrorCode::RebalanceInProgress));
    let change = join_generation(&mut member, 6, &[1]);
    let kept = Assignment { generation: 6, kept: vec![key(1)], added: vec![] };
    assert_eq!(change, Some(Change::Assigned(kept)));
    assert_eq!(member.held().len(), 2, "the application has not been notified yet");
    assert_eq!(member.next_change(NOW), Some(Change::Revoked(vec![key(0)])));
    member.polled(NOW);
    assert_eq!(member.held(), &BTreeSet::from([key(1)]));
    assert!(
        matches!(member.next_request_to_send(NOW).unwrap().body, GroupRequest::Join(..)),
        "the member rejoins so that the partition can move"
    );
}

#[test]
fn unknown_member_or_illegal_generation_loses_all_partitions() {
    let errors = [(ErrorCode::UnknownMemberId, ""), (ErrorCode::IllegalGeneration, "m")];
    for (error, id) in errors {
        let mut member = cooperative(&[0]);
        heartbeat(&mut member, GroupResponse::Error(error));
        assert_eq!((member.identity.member.as_str(), member.identity.generation), (id, -1));
        member.commit(CommitReason::Application, Offsets::from([(key(0), read(3))]), NOW);
        assert_eq!(member.committed(), Some(Err(CommitError::NotOwned)));
        assert_eq!(member.next_change(NOW), Some(Change::Lost(vec![key(0)])));
        assert_eq!(member.next_request_to_send(NOW), None, "the application has not polled again");
        member.polled(NOW);
        assert_eq!(member.next_change(NOW), None);
        assert!(matches!(member.next_request_to_send(NOW).unwrap().body, GroupRequest::Join(..)));
    }
}

#[test]
fn error_for_previous_generation_is_ignored() {
    let mut member = cooperative(&[0]);
    let late = member.next_request_to_send(member.next_heartbeat).expect("a heartbeat is due");
    member.needs_rejoin = true;
    assert!(join_generation(&mut member, 6, &[0]).is_some());
    member.handle_response(late.id, GroupResponse::Error(ErrorCode::IllegalGeneration), NOW, 0);
    assert_eq!((member.held().len(), member.identity.generation), (1, 6));
}

#[test]
fn member_keeps_generation_after_coordinator_change() {
    for error in [ErrorCode::NotCoordinator, ErrorCode::CoordinatorNotAvailable] {
        let mut member = cooperative(&[0]);
        heartbeat(&mut member, GroupResponse::Error(error));
        assert_eq!(member.coordinator().node(), None);
        member.coordinator_found(2, NOW);
        let next = member.next_request_to_send(member.next_heartbeat).expect("a heartbeat is due").body;
        assert!(matches!(next, GroupRequest::Heartbeat(identity) if identity.generation == 5));
        assert_eq!(member.held().len(), 1);
    }
}

#[test]
fn fenced_instance_id_is_fatal() {
    let mut member = eager(&[0]);
    heartbeat(&mut member, GroupResponse::Error(ErrorCode::FencedInstanceId));
    assert_eq!(member.fatal_error(), Some(ErrorCode::FencedInstanceId));
    assert!(member.leave(NOW), "a fenced member sends no LeaveGroup");
}

#[test]
fn member_leaves_after_max_poll_interval() {
    let mut member = eager(&[0]);
    let late = NOW + member.config.poll_interval_max;
    member.tick(late, 0);
    assert!(
        matches!(member.next_request_to_send(late).unwrap().body, GroupRequest::Leave(identity) if identity.member == "m")
    );
    assert_eq!(member.next_change(late), Some(Change::Lost(vec![key(0)])));
}

#[test]
fn unresponsive_coordinator_is_dropped_within_session_timeout() {
    let mut member = eager(&[0]);
    let sent_at = member.next_heartbeat;
    member.next_request_to_send(sent_at).expect("a heartbeat is due");
    member.tick(sent_at + member.config.session_timeout / 2, 0);
    assert_eq!(member.coordinator().node(), None);
}

#[test]
fn slow_join_triggers_coordinator_lookup() {
    let mut member = Membership::new(config(&[Assignor::Range]), NOW);
    member.coordinator_found(1, NOW);
    assert_eq!(member.next_change(NOW), None);
    let join = member.next_request_to_send(NOW).expect("a JoinGroup request is due");
    let later = NOW + member.config.heartbeat_interval;
    member.tick(later, 0);
    assert!(member.coordinator().needs_lookup(later));
    member.coordinator_found(1, later);
    assert_eq!(member.next_request_to_send(later), None, "same coordinator: the response may still arrive");
    member.coordinator_found(2, later);
    member.handle_response(join.id, GroupResponse::Joined(joined(1)), later, 0);
    assert!(
        matches!(member.next_request_to_send(later).unwrap().body, GroupRequest::Join(..)),
        "new coordinator: the member joins again"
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
    assert_eq!(member.next_request_to_send(NOW), None, "the leader has no metadata yet");
    member.on_metadata(&metadata(3));
    let body = respond(&mut member, NOW, |_| GroupResponse::Synced(assignment(&[0, 1])));
    (member, body)
}

#[test]
fn leader_assigns_and_rejoins_when_partitions_are_added() {
    let (mut member, body) = leader();
    let GroupRequest::Sync(_, Assignor::Range, assignments) = body else { panic!("{body:?}") };
    assert_eq!(assignments, [("m".into(), assignment(&[0, 1])), ("n".into(), assignment(&[2]))]);
    member.on_metadata(&metadata(3));
    assert!(!member.needs_rejoin);
    member.on_metadata(&metadata(4));
    assert!(member.needs_rejoin);
}

#[test]
fn leader_rebalances_after_topic_is_deleted() {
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
        assert_eq!(member.needs_rejoin, rejoins, "the broker's metadata may be stale until the timeout");
    }
}

#[test]
fn auto_commit_completes_before_revocation() {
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
fn commit_for_deleted_topic_does_not_block_revocation() {
    let mut member = eager(&[0]);
    member.config.auto_commit = Some(Duration::from_secs(5));
    heartbeat(&mut member, GroupResponse::Error(ErrorCode::RebalanceInProgress));
    assert_eq!((member.next_change(NOW), member.wants_commit(NOW)), (None, Some(CommitReason::Handover)));
    member.commit(CommitReason::Handover, Offsets::from([(key(0), read(3))]), NOW);
    respond(&mut member, NOW, |_| GroupResponse::Error(ErrorCode::UnknownTopicOrPartition));
    assert_eq!(member.next_change(NOW), Some(Change::Revoked(vec![key(0)])));
}

#[test]
fn late_join_response_does_not_clear_fatal_error() {
    let mut member = Membership::new(config(&[Assignor::Range]), NOW);
    member.coordinator_found(1, NOW);
    assert_eq!(member.next_change(NOW), None);
    let join = member.next_request_to_send(NOW).expect("a JoinGroup request is due");
    // The slow join triggered a coordinator lookup, which fails.
    member.coordinator_not_found(Some(ErrorCode::GroupAuthorizationFailed), NOW, 0);
    member.handle_response(join.id, GroupResponse::Joined(joined(1)), NOW, 0);
    assert_eq!(member.fatal_error(), Some(ErrorCode::GroupAuthorizationFailed));
}

#[test]
fn partitions_are_assigned_only_with_stable_offsets() {
    let config = config(&[Assignor::CooperativeSticky]);
    assert!(crate::group::requests::fetch(&config, vec![key(0)]).require_stable);
    let mut member = Membership::new(config, NOW);
    member.coordinator_found(1, NOW);
    assert_eq!(member.next_change(NOW), None);
    respond(&mut member, NOW, |_| GroupResponse::Joined(joined(5)));
    respond(&mut member, NOW, |_| GroupResponse::Synced(assignment(&[0])));
    respond(&mut member, NOW, |_| GroupResponse::Error(ErrorCode::UnstableOffsetCommit));
    assert_eq!((member.next_change(NOW), member.fatal_error()), (None, None));
    let (later, committed) = (member.not_before, Some(Progress { offset: 7, leader_epoch: 0 }));
    respond(&mut member, later, |_| GroupResponse::Offsets(BTreeMap::from([(key(0), committed)])));
    let Some(Change::Assigned(assigned)) = member.next_change(later) else { panic!("not assigned") };
    assert_eq!(assigned.added, [(key(0), committed)]);
}

#[test]
fn evicted_member_has_no_group_metadata() {
    let mut member = cooperative(&[0]);
    let metadata = member.group_metadata().unwrap();
    assert_eq!((metadata.group.as_str(), metadata.generation, metadata.member.as_str()), ("g", 5, "m"));
    heartbeat(&mut member, GroupResponse::Error(ErrorCode::UnknownMemberId));
    assert_eq!(member.group_metadata(), None);
}
