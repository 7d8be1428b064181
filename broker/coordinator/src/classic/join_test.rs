//! Tests JoinGroup: admission, waiting for members, and static member replacement.

use crate::fixture::{Fixture, join, member, static_join, subscription, sync};
use crate::{GroupError, GroupRequest, GroupResponse, Join, Member, Settings};
use bytes::Bytes;
use model::time::Duration;

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn fixture() -> Fixture {
    Fixture::new(Settings::default())
}

/// Sends a JoinGroup that must fail immediately, and returns its error and member ID.
fn join_error(fixture: &mut Fixture, join: Join) -> (GroupError, String) {
    let token = fixture.send_and_commit(GroupRequest::Join(join));
    fixture.join_error(token)
}

#[test]
fn new_member_id_starts_with_client_id() {
    let mut fixture = fixture();
    let id = fixture.pending_id("g");
    assert_eq!(id, "client-00000000-0000-4000-8000-000000000000");
    assert_eq!(fixture.state("g"), ("Empty", 0), "a pending ID is not a member");
    let long = Join { group: "h".into(), instance: Some("ü".repeat(16_383)), ..join("h", "") };
    let token = fixture.send_and_commit(GroupRequest::Join(long));
    fixture.advance(seconds(3));
    assert_eq!(fixture.joined(token).member.len(), i16::MAX as usize, "the ID fits into a record");
}

#[test]
fn first_join_persists_an_empty_group() {
    let mut fixture = fixture();
    fixture.pending_id("g");
    fixture.pending_id("g");
    let [records::group::GroupRecord::Group(_, Some(value))] = &fixture.log[..] else { panic!() };
    assert_eq!((&*value.protocol_type, value.generation, value.members.len()), ("", 0, 0));
    fixture.fail_over(1);
    assert_eq!(fixture.state("g"), ("Empty", 0));
}

#[test]
fn old_client_joins_without_member_id_round_trip() {
    let mut fixture = fixture();
    let token = fixture.send_and_commit(GroupRequest::Join(Join { id_first: false, ..join("g", "") }));
    fixture.advance(seconds(3));
    assert_eq!(fixture.joined(token).generation, 1);
}

#[test]
fn invalid_join_is_rejected_with_the_matching_error() {
    let mut fixture = fixture();
    type Change = fn(&mut Join);
    let with = |change: Change| {
        let mut join = join("g", "");
        change(&mut join);
        join
    };
    let cases: [(Change, GroupError); 6] = [
        (|join| join.group.clear(), GroupError::InvalidGroupId),
        (|join| join.session_timeout_ms = 5_999, GroupError::InvalidSessionTimeout),
        (|join| join.session_timeout_ms = 1_800_001, GroupError::InvalidSessionTimeout),
        (|join| join.protocol_type.clear(), GroupError::InconsistentGroupProtocol),
        (|join| join.protocols.clear(), GroupError::InconsistentGroupProtocol),
        (|join| join.protocols[0].1 = vec![0; 1_000_000].into(), GroupError::RecordTooLarge),
    ];
    for (change, error) in cases {
        assert_eq!(join_error(&mut fixture, with(change)), (error, String::new()));
    }
    assert_eq!(
        join_error(&mut fixture, join("h", "unknown")),
        (GroupError::UnknownMemberId, "unknown".into())
    );
    assert_eq!(fixture.state("h"), ("Dead", 0));
    fixture.stable("g", vec![join("g", "")]);
    for change in [(|join| join.protocol_type = "connect".into()) as Change, |join| {
        join.protocols = vec![("sticky".into(), Bytes::new())]
    }] {
        assert_eq!(join_error(&mut fixture, with(change)).0, GroupError::InconsistentGroupProtocol);
    }
    assert_eq!(
        join_error(&mut fixture, join("g", "unknown")),
        (GroupError::UnknownMemberId, "unknown".into())
    );
}

#[test]
fn initial_delay_extends_for_new_members_up_to_rebalance_timeout() {
    let mut fixture = fixture();
    let mut tokens = Vec::new();
    let join_new_member = |fixture: &mut Fixture| {
        let join = Join { rebalance_timeout_ms: 7_000, id_first: false, ..join("g", "") };
        fixture.send_and_commit(GroupRequest::Join(join))
    };
    tokens.push(join_new_member(&mut fixture));
    for _ in 0..2 {
        fixture.advance(seconds(2));
        tokens.push(join_new_member(&mut fixture));
        assert_eq!(fixture.state("g").0, "PreparingRebalance");
        fixture.advance(seconds(1));
        assert_eq!(fixture.state("g").0, "PreparingRebalance", "a new member extended the delay");
    }
    tokens.push(join_new_member(&mut fixture));
    fixture.advance(seconds(1));
    assert_eq!(
        fixture.state("g"),
        ("CompletingRebalance", 4),
        "the rebalance timeout of 7 seconds has expired"
    );
    assert!(tokens.into_iter().all(|token| fixture.joined(token).generation == 1));
}

/// Kafka's default server.properties sets this delay to zero.
#[test]
fn zero_initial_delay_completes_join_immediately() {
    let mut fixture =
        Fixture::new(Settings { initial_rebalance_delay: Duration::ZERO, ..Settings::default() });
    let tokens = [(); 2]
        .map(|()| fixture.send_and_commit(GroupRequest::Join(Join { id_first: false, ..join("g", "") })));
    fixture.advance(Duration::ZERO);
    assert_eq!(tokens.map(|token| fixture.joined(token).generation), [1, 1]);
}

#[test]
fn unused_pending_id_delays_rebalance_by_five_seconds() {
    let mut fixture = fixture();
    let ids = fixture.stable("g", vec![join("g", "")]);
    let _pending = fixture.pending_id("g");
    let token = fixture.send_and_commit(GroupRequest::Join(join("g", &ids[0])));
    fixture.advance(seconds(4));
    assert_eq!(fixture.take_response(token), None);
    fixture.advance(seconds(1));
    assert_eq!(fixture.joined(token).generation, 2);
}

#[test]
fn pending_id_is_valid_for_the_session_timeout() {
    let mut fixture = fixture();
    fixture.stable("g", vec![join("g", "")]);
    let [slow, slower] = [(); 2].map(|()| fixture.pending_id("g"));
    fixture.advance(seconds(9));
    let token = fixture.send_and_commit(GroupRequest::Join(join("g", &slow)));
    assert_eq!((fixture.take_response(token), fixture.state("g")), (None, ("PreparingRebalance", 2)));
    fixture.advance(seconds(1));
    assert_eq!(join_error(&mut fixture, join("g", &slower)), (GroupError::UnknownMemberId, slower));
}

#[test]
fn unchanged_rejoin_triggers_rebalance_only_for_the_leader() {
    let mut fixture = fixture();
    let ids = fixture.stable("g", vec![join("g", ""), join("g", "")]);
    let token = fixture.send_and_commit(GroupRequest::Join(join("g", &ids[1])));
    assert_eq!((fixture.joined(token).generation, fixture.state("g").0), (1, "Stable"));
    let token = fixture.send_and_commit(GroupRequest::Join(join("g", &ids[0])));
    assert_eq!((fixture.take_response(token), fixture.state("g").0), (None, "PreparingRebalance"));
    assert_eq!(fixture.heartbeat(member("g", &ids[1], 1)), Err(GroupError::RebalanceInProgress));
}

#[test]
fn follower_with_new_subscription_triggers_rebalance() {
    let mut fixture = fixture();
    let ids = fixture.stable("g", vec![join("g", ""), join("g", "")]);
    let other = Join { protocols: vec![("range".into(), subscription(&["u"]))], ..join("g", &ids[1]) };
    let tokens = [other, join("g", &ids[0])].map(|join| fixture.send_and_commit(GroupRequest::Join(join)));
    let joined = tokens.map(|token| fixture.joined(token));
    assert_eq!((joined[0].generation, &joined[0].leader), (2, &ids[0]), "the leader is unchanged");
    let entry = joined[1].members.iter().find(|(id, ..)| *id == ids[1]).unwrap();
    assert_eq!(entry.2, subscription(&["u"]));
}

#[test]
fn repeated_join_gets_the_same_response() {
    let mut fixture = fixture();
    let id = fixture.pending_id("g");
    let token = fixture.send_and_commit(GroupRequest::Join(join("g", &id)));
    fixture.advance(seconds(3));
    let joined = fixture.joined(token);
    let again = fixture.send_and_commit(GroupRequest::Join(join("g", &id)));
    assert_eq!(fixture.joined(again), joined);
    assert_eq!(joined.members.len(), 1);
}

#[test]
fn second_join_of_a_member_replaces_its_delayed_join() {
    let mut fixture = fixture();
    let id = fixture.pending_id("g");
    let tokens = [(); 2].map(|()| fixture.send_and_commit(GroupRequest::Join(join("g", &id))));
    assert_eq!(fixture.join_error(tokens[0]), (GroupError::RebalanceInProgress, id));
    fixture.advance(seconds(6));
    assert_eq!(fixture.joined(tokens[1]).generation, 1);
}

#[test]
fn member_that_does_not_rejoin_in_time_is_removed() {
    let mut fixture = fixture();
    let ids = fixture.stable("g", vec![join("g", ""), join("g", ""), join("g", "")]);
    let tokens = [&ids[1], &ids[2]].map(|id| {
        let protocols = vec![("range".into(), subscription(&["u"]))];
        fixture.send_and_commit(GroupRequest::Join(Join { protocols, ..join("g", id) }))
    });
    // The leader keeps sending heartbeats but does not rejoin.
    for _ in 0..12 {
        assert_eq!(fixture.take_response(tokens[0]), None);
        assert_eq!(fixture.heartbeat(member("g", &ids[0], 1)), Err(GroupError::RebalanceInProgress));
        fixture.advance(seconds(5));
    }
    let joined = tokens.map(|token| fixture.joined(token));
    assert!(joined.iter().all(|joined| joined.generation == 2 && joined.leader != ids[0]));
    assert_eq!(fixture.heartbeat(member("g", &ids[0], 1)), Err(GroupError::UnknownMemberId));
}

#[test]
fn late_static_member_stays_but_is_not_leader() {
    let mut fixture = fixture();
    let ids = fixture.stable("g", vec![static_join("g", "i")]);
    let token = fixture.send_and_commit(GroupRequest::Join(static_join("g", "j")));
    let late = Member { instance: Some("i".into()), ..member("g", &ids[0], 1) };
    for _ in 0..12 {
        assert_eq!(fixture.heartbeat(late.clone()), Err(GroupError::RebalanceInProgress));
        fixture.advance(seconds(5));
    }
    let joined = fixture.joined(token);
    assert_eq!((&joined.leader, joined.members.len()), (&joined.member, 2));
    assert_eq!(fixture.heartbeat(late), Err(GroupError::IllegalGeneration), "the member has to rejoin");
}

#[test]
fn new_member_is_removed_after_waiting_too_long() {
    let mut fixture = fixture();
    let long_timeout = Join { rebalance_timeout_ms: 600_000, ..static_join("g", "i") };
    let ids = fixture.stable("g", vec![long_timeout.clone()]);
    let token = fixture.send_and_commit(GroupRequest::Join(Join { id_first: false, ..join("g", "") }));
    for _ in 0..60 {
        assert_eq!(fixture.take_response(token), None);
        let identity = Member { instance: Some("i".into()), ..member("g", &ids[0], 1) };
        assert_eq!(fixture.heartbeat(identity), Err(GroupError::RebalanceInProgress));
        fixture.advance(seconds(5));
    }
    assert_eq!(fixture.join_error(token), (GroupError::UnknownMemberId, String::new()));
}

#[test]
fn returning_static_member_causes_no_rebalance() {
    let mut fixture = fixture();
    let ids = fixture.stable("g", vec![static_join("g", "i"), static_join("g", "j")]);
    let instances = [0, 1].map(|at| fixture.instance_of("g", &ids[at]).unwrap());
    let mut back = ids.clone();
    for at in [1, 0] {
        let token = fixture.send_and_commit(GroupRequest::Join(static_join("g", &instances[at])));
        let joined = fixture.joined(token);
        assert_eq!(
            (joined.generation, joined.skip_assignment),
            (1, at == 0),
            "the leader does not assign again"
        );
        assert_eq!(joined.members.len(), if at == 0 { 2 } else { 0 });
        back[at] = joined.member;
        let identity = |id: &String| Member { instance: Some(instances[at].clone()), ..member("g", id, 1) };
        assert_eq!(
            fixture.sync_assignment(sync(identity(&back[at]), &[])),
            Ok(at.to_string()),
            "the member keeps its assignment"
        );
        assert_eq!(fixture.heartbeat(identity(&ids[at])), Err(GroupError::FencedInstanceId));
        assert_eq!(fixture.heartbeat(identity(&back[at])), Ok(()));
    }
    assert_eq!(fixture.state("g"), ("Stable", 2));
    fixture.fail_over(fixture.log.len());
    let identity = Member { instance: Some(instances[0].clone()), ..member("g", &back[0], 1) };
    assert_eq!(fixture.heartbeat(identity), Ok(()), "the log has the new member ID");
}

/// Before version 9, the response cannot make a leader skip the assignment (KIP-814).
#[test]
fn returning_static_leader_on_old_version_is_not_named_leader() {
    let mut fixture = fixture();
    let ids = fixture.stable("g", vec![static_join("g", "i")]);
    let token = fixture
        .send_and_commit(GroupRequest::Join(Join { can_skip_assignment: false, ..static_join("g", "i") }));
    let joined = fixture.joined(token);
    assert_eq!((joined.leader, joined.members.len(), joined.skip_assignment), (ids[0].clone(), 0, false));
    assert_ne!(joined.member, ids[0]);
}

#[test]
fn returning_static_member_with_other_assignor_triggers_rebalance() {
    let mut fixture = fixture();
    fixture.stable("g", vec![static_join("g", "i"), static_join("g", "j")]);
    let protocols = vec![("roundrobin".into(), subscription(&["t"]))];
    fixture.send_and_commit(GroupRequest::Join(Join { protocols, ..static_join("g", "i") }));
    assert_eq!(fixture.state("g"), ("PreparingRebalance", 2));
}

#[test]
fn a_static_member_that_returns_with_other_topics_causes_no_rebalance() {
    let back =
        |metadata: Bytes| Join { protocols: vec![("range".into(), metadata)], ..static_join("g", "i") };
    let owning = |topics: &[&str]| Bytes::from([&subscription(topics)[..], b"what it owns"].concat());
    for metadata in [owning(&["u", "t"]), Bytes::from_static(b"?"), owning(&["t"]), owning(&["t", "u", "v"])]
    {
        let mut fixture = fixture();
        fixture.stable("g", vec![back(subscription(&["t", "u"])), static_join("g", "j")]);
        fixture.send_and_commit(GroupRequest::Join(back(metadata.clone())));
        assert_eq!(fixture.state("g"), ("Stable", 2), "{metadata:?}");
    }
}

#[test]
fn delayed_join_of_replaced_static_member_is_fenced() {
    let mut fixture = fixture();
    let first = fixture.send_and_commit(GroupRequest::Join(static_join("g", "i")));
    let second = fixture.send_and_commit(GroupRequest::Join(static_join("g", "i")));
    assert_eq!(fixture.join_error(first).0, GroupError::FencedInstanceId);
    fixture.advance(seconds(6));
    let joined = fixture.joined(second);
    assert_eq!((joined.generation, joined.members.len()), (1, 1));
    // The member is replaced before its SyncGroup. That needs another rebalance, because the leader knows the
    // old ID.
    let third = fixture.send_and_commit(GroupRequest::Join(static_join("g", "i")));
    assert_eq!(fixture.joined(third).generation, 2);
    let identity = Member { instance: Some("i".into()), ..member("g", &joined.member, 1) };
    assert_eq!(fixture.sync_assignment(sync(identity, &[])), Err(GroupError::FencedInstanceId));
}

#[test]
fn full_group_admits_only_existing_members() {
    let mut fixture = Fixture::new(Settings { size_max: 2, ..Settings::default() });
    let ids = fixture.stable("g", vec![static_join("g", "i"), join("g", "")]);
    assert_eq!(join_error(&mut fixture, join("g", "")), (GroupError::GroupMaxSizeReached, String::new()));
    let token = fixture.send_and_commit(GroupRequest::Join(static_join("g", "i")));
    assert_eq!(fixture.joined(token).generation, 1, "the static member replaces itself");
    assert_eq!(fixture.state("g"), ("Stable", ids.len()));
}

#[test]
fn rebalance_does_not_wait_for_client_rejected_by_full_group() {
    let mut fixture = Fixture::new(Settings { size_max: 2, ..Settings::default() });
    let first = fixture.stable("g", vec![join("g", "")]).remove(0);
    let [second, third] = [(); 2].map(|()| join_error(&mut fixture, join("g", "")).1);
    let second = fixture.send_and_commit(GroupRequest::Join(join("g", &second)));
    let first = fixture.send_and_commit(GroupRequest::Join(join("g", &first)));
    assert_eq!(join_error(&mut fixture, join("g", &third)).0, GroupError::GroupMaxSizeReached);
    assert_eq!([first, second].map(|token| fixture.joined(token).generation), [2, 2]);
}

#[test]
fn absent_static_member_keeps_a_group_oversized_until_a_failover() {
    let mut fixture = Fixture::new(Settings { size_max: 2, ..Settings::default() });
    fixture.stable("g", vec![Join { session_timeout_ms: 600_000, ..static_join("g", "i") }]);
    let tokens = ["j", "k"].map(|it| fixture.send_and_commit(GroupRequest::Join(static_join("g", it))));
    fixture.advance(Duration::from_secs(61));
    let leader = fixture.joined(tokens[0]).leader;
    let identity = crate::Member { instance: fixture.instance_of("g", &leader), ..member("g", &leader, 2) };
    fixture.sync_assignment(sync(identity, &[])).unwrap();
    assert_eq!(fixture.state("g"), ("Stable", 3));

    let before = std::mem::replace(&mut fixture.groups, crate::Groups::new(Settings::default()));
    fixture.fail_over(fixture.log.len());
    assert_eq!(fixture.state("g"), ("PreparingRebalance", 3));
    let [live, loaded] = before.durable_states(&fixture.groups);
    assert_eq!(live, loaded);
}

#[test]
fn oversized_group_rejects_the_last_members_to_rejoin() {
    let mut fixture = fixture();
    let ids = fixture.stable("g", vec![join("g", ""), join("g", ""), join("g", "")]);
    fixture.fail_over_with(Settings { size_max: 2, ..Settings::default() });
    assert_eq!(fixture.state("g"), ("PreparingRebalance", 3));
    let tokens = [0, 1, 2].map(|at| fixture.send_and_commit(GroupRequest::Join(join("g", &ids[at]))));
    assert_eq!(fixture.join_error(tokens[2]).0, GroupError::GroupMaxSizeReached);
    assert_eq!([0, 1].map(|at| fixture.joined(tokens[at]).generation), [2, 2]);
    assert!(matches!(
        fixture.call(GroupRequest::Heartbeat(member("g", &ids[2], 1))),
        GroupResponse::Alive(Err(_))
    ));
}
