//! Tests JoinGroup: admission, waiting for members, and static member replacement.

use crate::scene::{Scene, join, member, static_join, subscription, sync};
use crate::{Answer, Join, Member, Question, Refusal, Settings};
use bytes::Bytes;
use model::time::Duration;

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn scene() -> Scene {
    Scene::new(Settings::default())
}

/// Sends a JoinGroup that must fail immediately, and returns its error and member ID.
fn refused(scene: &mut Scene, join: Join) -> (Refusal, String) {
    let token = scene.ask(Question::Join(join));
    scene.not_joined(token)
}

#[test]
fn a_new_member_is_given_an_id_that_begins_with_its_clients() {
    let mut scene = scene();
    let id = scene.id_of("g");
    assert_eq!(id, "client-00000000-0000-4000-8000-000000000000");
    assert_eq!(scene.state("g"), ("Empty", 0), "it is no member yet");
    let long = Join { group: "h".into(), instance: Some("ü".repeat(16_383)), ..join("h", "") };
    let token = scene.ask(Question::Join(long));
    scene.pass(seconds(3));
    assert_eq!(scene.joined(token).member.len(), i16::MAX as usize, "it fits into a record");
}

#[test]
fn a_client_of_old_joins_without_an_id() {
    let mut scene = scene();
    let token = scene.ask(Question::Join(Join { id_first: false, ..join("g", "") }));
    scene.pass(seconds(3));
    assert_eq!(scene.joined(token).generation, 1);
}

#[test]
fn who_cannot_be_a_member_is_told_why() {
    let mut scene = scene();
    type Change = fn(&mut Join);
    let with = |change: Change| {
        let mut join = join("g", "");
        change(&mut join);
        join
    };
    let cases: [(Change, Refusal); 6] = [
        (|join| join.group.clear(), Refusal::InvalidGroupId),
        (|join| join.session_timeout_ms = 5_999, Refusal::InvalidSessionTimeout),
        (|join| join.session_timeout_ms = 1_800_001, Refusal::InvalidSessionTimeout),
        (|join| join.protocol_type.clear(), Refusal::InconsistentGroupProtocol),
        (|join| join.protocols.clear(), Refusal::InconsistentGroupProtocol),
        (|join| join.protocols[0].1 = vec![0; 1_000_000].into(), Refusal::RecordTooLarge),
    ];
    for (change, refusal) in cases {
        assert_eq!(refused(&mut scene, with(change)), (refusal, String::new()));
    }
    assert_eq!(refused(&mut scene, join("h", "stranger")), (Refusal::UnknownMemberId, "stranger".into()));
    assert_eq!(scene.state("h"), ("Dead", 0));
    scene.stable("g", vec![join("g", "")]);
    for change in [(|join| join.protocol_type = "connect".into()) as Change, |join| {
        join.protocols = vec![("sticky".into(), Bytes::new())]
    }] {
        assert_eq!(refused(&mut scene, with(change)).0, Refusal::InconsistentGroupProtocol);
    }
    assert_eq!(refused(&mut scene, join("g", "stranger")), (Refusal::UnknownMemberId, "stranger".into()));
}

#[test]
fn an_empty_group_waits_for_as_long_as_members_come_but_no_longer_than_they_allow() {
    let mut scene = scene();
    let mut tokens = Vec::new();
    let come = |scene: &mut Scene| {
        let join = Join { rebalance_timeout_ms: 7_000, id_first: false, ..join("g", "") };
        scene.ask(Question::Join(join))
    };
    tokens.push(come(&mut scene));
    for _ in 0..2 {
        scene.pass(seconds(2));
        tokens.push(come(&mut scene));
        assert_eq!(scene.state("g").0, "PreparingRebalance");
        scene.pass(seconds(1));
        assert_eq!(scene.state("g").0, "PreparingRebalance", "somebody came");
    }
    tokens.push(come(&mut scene));
    scene.pass(seconds(1));
    assert_eq!(scene.state("g"), ("CompletingRebalance", 4), "7 seconds are over");
    assert!(tokens.into_iter().all(|token| scene.joined(token).generation == 1));
}

/// Kafka's default server.properties sets this delay to zero.
#[test]
fn a_group_that_waits_for_nobody_begins_with_its_first_member() {
    let mut scene = Scene::new(Settings { initial_rebalance_delay: Duration::ZERO, ..Settings::default() });
    let tokens = [(); 2].map(|()| scene.ask(Question::Join(Join { id_first: false, ..join("g", "") })));
    scene.pass(Duration::ZERO);
    assert_eq!(tokens.map(|token| scene.joined(token).generation), [1, 1]);
}

#[test]
fn an_id_that_nobody_comes_back_with_holds_others_up_for_five_seconds() {
    let mut scene = scene();
    let ids = scene.stable("g", vec![join("g", "")]);
    let _nobody = scene.id_of("g");
    let token = scene.ask(Question::Join(join("g", &ids[0])));
    scene.pass(seconds(4));
    assert_eq!(scene.answer_to(token), None);
    scene.pass(seconds(1));
    assert_eq!(scene.joined(token).generation, 2);
}

#[test]
fn an_id_may_be_joined_with_until_its_session_would_be_over() {
    let mut scene = scene();
    scene.stable("g", vec![join("g", "")]);
    let [slow, slower] = [(); 2].map(|()| scene.id_of("g"));
    scene.pass(seconds(9));
    let token = scene.ask(Question::Join(join("g", &slow)));
    assert_eq!((scene.answer_to(token), scene.state("g")), (None, ("PreparingRebalance", 2)));
    scene.pass(seconds(1));
    assert_eq!(refused(&mut scene, join("g", &slower)), (Refusal::UnknownMemberId, slower));
}

#[test]
fn a_follower_with_nothing_new_disturbs_nobody_and_the_leader_does() {
    let mut scene = scene();
    let ids = scene.stable("g", vec![join("g", ""), join("g", "")]);
    let token = scene.ask(Question::Join(join("g", &ids[1])));
    assert_eq!((scene.joined(token).generation, scene.state("g").0), (1, "Stable"));
    let token = scene.ask(Question::Join(join("g", &ids[0])));
    assert_eq!((scene.answer_to(token), scene.state("g").0), (None, "PreparingRebalance"));
    assert_eq!(scene.beat(member("g", &ids[1], 1)), Err(Refusal::RebalanceInProgress));
}

#[test]
fn a_follower_that_reads_something_else_makes_everybody_join_again() {
    let mut scene = scene();
    let ids = scene.stable("g", vec![join("g", ""), join("g", "")]);
    let other = Join { protocols: vec![("range".into(), subscription(&["u"]))], ..join("g", &ids[1]) };
    let tokens = [other, join("g", &ids[0])].map(|join| scene.ask(Question::Join(join)));
    let joined = tokens.map(|token| scene.joined(token));
    assert_eq!((joined[0].generation, &joined[0].leader), (2, &ids[0]), "who has led leads on");
    let told = joined[1].members.iter().find(|(id, ..)| *id == ids[1]).unwrap();
    assert_eq!(told.2, subscription(&["u"]));
}

#[test]
fn who_has_missed_the_answer_to_a_join_is_told_again() {
    let mut scene = scene();
    let id = scene.id_of("g");
    let token = scene.ask(Question::Join(join("g", &id)));
    scene.pass(seconds(3));
    let joined = scene.joined(token);
    let again = scene.ask(Question::Join(join("g", &id)));
    assert_eq!(scene.joined(again), joined);
    assert_eq!(joined.members.len(), 1);
}

#[test]
fn only_the_last_of_a_members_questions_waits() {
    let mut scene = scene();
    let id = scene.id_of("g");
    let tokens = [(); 2].map(|()| scene.ask(Question::Join(join("g", &id))));
    assert_eq!(scene.not_joined(tokens[0]), (Refusal::RebalanceInProgress, id));
    scene.pass(seconds(6));
    assert_eq!(scene.joined(tokens[1]).generation, 1);
}

#[test]
fn members_that_are_late_are_left_out() {
    let mut scene = scene();
    let ids = scene.stable("g", vec![join("g", ""), join("g", ""), join("g", "")]);
    let tokens = [&ids[1], &ids[2]].map(|id| {
        let protocols = vec![("range".into(), subscription(&["u"]))];
        scene.ask(Question::Join(Join { protocols, ..join("g", id) }))
    });
    // The leader keeps sending heartbeats but does not rejoin.
    for _ in 0..12 {
        assert_eq!(scene.answer_to(tokens[0]), None);
        assert_eq!(scene.beat(member("g", &ids[0], 1)), Err(Refusal::RebalanceInProgress));
        scene.pass(seconds(5));
    }
    let joined = tokens.map(|token| scene.joined(token));
    assert!(joined.iter().all(|joined| joined.generation == 2 && joined.leader != ids[0]));
    assert_eq!(scene.beat(member("g", &ids[0], 1)), Err(Refusal::UnknownMemberId));
}

#[test]
fn a_static_member_that_is_late_stays_but_does_not_lead() {
    let mut scene = scene();
    let ids = scene.stable("g", vec![static_join("g", "i")]);
    let token = scene.ask(Question::Join(static_join("g", "j")));
    let late = Member { instance: Some("i".into()), ..member("g", &ids[0], 1) };
    for _ in 0..12 {
        assert_eq!(scene.beat(late.clone()), Err(Refusal::RebalanceInProgress));
        scene.pass(seconds(5));
    }
    let joined = scene.joined(token);
    assert_eq!((&joined.leader, joined.members.len()), (&joined.member, 2));
    assert_eq!(scene.beat(late), Err(Refusal::IllegalGeneration), "it is to join again");
}

#[test]
fn a_new_member_that_has_waited_too_long_is_given_up() {
    let mut scene = scene();
    let patient = Join { rebalance_timeout_ms: 600_000, ..static_join("g", "i") };
    let ids = scene.stable("g", vec![patient.clone()]);
    let token = scene.ask(Question::Join(Join { id_first: false, ..join("g", "") }));
    for _ in 0..60 {
        assert_eq!(scene.answer_to(token), None);
        let who = Member { instance: Some("i".into()), ..member("g", &ids[0], 1) };
        assert_eq!(scene.beat(who), Err(Refusal::RebalanceInProgress));
        scene.pass(seconds(5));
    }
    assert_eq!(scene.not_joined(token), (Refusal::UnknownMemberId, String::new()));
}

#[test]
fn a_static_member_that_is_back_disturbs_nobody() {
    let mut scene = scene();
    let ids = scene.stable("g", vec![static_join("g", "i"), static_join("g", "j")]);
    let instances = [0, 1].map(|at| scene.instance_of("g", &ids[at]).unwrap());
    let mut back = ids.clone();
    for at in [1, 0] {
        let token = scene.ask(Question::Join(static_join("g", &instances[at])));
        let joined = scene.joined(token);
        assert_eq!(
            (joined.generation, joined.skip_assignment),
            (1, at == 0),
            "the leader does not assign again"
        );
        assert_eq!(joined.members.len(), if at == 0 { 2 } else { 0 });
        back[at] = joined.member;
        let who = |id: &String| Member { instance: Some(instances[at].clone()), ..member("g", id, 1) };
        assert_eq!(scene.gets(sync(who(&back[at]), &[])), Ok(at.to_string()), "it gets what it had");
        assert_eq!(scene.beat(who(&ids[at])), Err(Refusal::FencedInstanceId));
        assert_eq!(scene.beat(who(&back[at])), Ok(()));
    }
    assert_eq!(scene.state("g"), ("Stable", 2));
    scene.fail_over(scene.log.len());
    let who = Member { instance: Some(instances[0].clone()), ..member("g", &back[0], 1) };
    assert_eq!(scene.beat(who), Ok(()), "the log has its new id");
}

/// Before version 9, the response cannot make a leader skip the assignment (KIP-814).
#[test]
fn a_static_leader_of_old_that_is_back_does_not_learn_that_it_leads() {
    let mut scene = scene();
    let ids = scene.stable("g", vec![static_join("g", "i")]);
    let token = scene.ask(Question::Join(Join { can_skip_assignment: false, ..static_join("g", "i") }));
    let joined = scene.joined(token);
    assert_eq!((joined.leader, joined.members.len(), joined.skip_assignment), (ids[0].clone(), 0, false));
    assert_ne!(joined.member, ids[0]);
}

#[test]
fn a_static_member_that_is_back_on_other_terms_makes_everybody_join_again() {
    let mut scene = scene();
    scene.stable("g", vec![static_join("g", "i"), static_join("g", "j")]);
    let protocols = vec![("roundrobin".into(), subscription(&["t"]))];
    scene.ask(Question::Join(Join { protocols, ..static_join("g", "i") }));
    assert_eq!(scene.state("g"), ("PreparingRebalance", 2));
}

#[test]
fn a_static_member_that_returns_with_other_topics_causes_no_rebalance() {
    let back =
        |metadata: Bytes| Join { protocols: vec![("range".into(), metadata)], ..static_join("g", "i") };
    let owning = |topics: &[&str]| Bytes::from([&subscription(topics)[..], b"what it owns"].concat());
    for metadata in [owning(&["u", "t"]), Bytes::from_static(b"?"), owning(&["t"]), owning(&["t", "u", "v"])]
    {
        let mut scene = scene();
        scene.stable("g", vec![back(subscription(&["t", "u"])), static_join("g", "j")]);
        scene.ask(Question::Join(back(metadata.clone())));
        assert_eq!(scene.state("g"), ("Stable", 2), "{metadata:?}");
    }
}

#[test]
fn who_waits_under_an_id_that_was_replaced_is_fenced() {
    let mut scene = scene();
    let first = scene.ask(Question::Join(static_join("g", "i")));
    let second = scene.ask(Question::Join(static_join("g", "i")));
    assert_eq!(scene.not_joined(first).0, Refusal::FencedInstanceId);
    scene.pass(seconds(6));
    let joined = scene.joined(second);
    assert_eq!((joined.generation, joined.members.len()), (1, 1));
    // The member is replaced before its SyncGroup. That needs another rebalance, because the leader knows the
    // old ID.
    let third = scene.ask(Question::Join(static_join("g", "i")));
    assert_eq!(scene.joined(third).generation, 2);
    let who = Member { instance: Some("i".into()), ..member("g", &joined.member, 1) };
    assert_eq!(scene.gets(sync(who, &[])), Err(Refusal::FencedInstanceId));
}

#[test]
fn a_full_group_takes_nobody_in_but_who_was_in_it() {
    let mut scene = Scene::new(Settings { size_max: 2, ..Settings::default() });
    let ids = scene.stable("g", vec![static_join("g", "i"), join("g", "")]);
    assert_eq!(refused(&mut scene, join("g", "")), (Refusal::GroupMaxSizeReached, String::new()));
    let token = scene.ask(Question::Join(static_join("g", "i")));
    assert_eq!(scene.joined(token).generation, 1, "it takes its own place");
    assert_eq!(scene.state("g"), ("Stable", ids.len()));
}

#[test]
fn nobody_waits_for_whoever_is_refused_by_a_full_group() {
    let mut scene = Scene::new(Settings { size_max: 2, ..Settings::default() });
    let first = scene.stable("g", vec![join("g", "")]).remove(0);
    let [second, third] = [(); 2].map(|()| refused(&mut scene, join("g", "")).1);
    let second = scene.ask(Question::Join(join("g", &second)));
    let first = scene.ask(Question::Join(join("g", &first)));
    assert_eq!(refused(&mut scene, join("g", &third)).0, Refusal::GroupMaxSizeReached);
    assert_eq!([first, second].map(|token| scene.joined(token).generation), [2, 2]);
}

#[test]
fn a_group_that_has_become_too_large_leaves_the_last_ones_out() {
    let mut scene = scene();
    let ids = scene.stable("g", vec![join("g", ""), join("g", ""), join("g", "")]);
    scene.fail_over_with(Settings { size_max: 2, ..Settings::default() });
    assert_eq!(scene.state("g"), ("PreparingRebalance", 3));
    let tokens = [0, 1, 2].map(|at| scene.ask(Question::Join(join("g", &ids[at]))));
    assert_eq!(scene.not_joined(tokens[2]).0, Refusal::GroupMaxSizeReached);
    assert_eq!([0, 1].map(|at| scene.joined(tokens[at]).generation), [2, 2]);
    assert!(matches!(scene.answer(Question::Heartbeat(member("g", &ids[2], 1))), Answer::Alive(Err(_))));
}
