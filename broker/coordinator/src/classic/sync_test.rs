//! Tests SyncGroup, heartbeats and session expiry.

use crate::scene::{Scene, commit, join, member, sync};
use crate::{Answer, Question, Refusal, Settings, Token};
use model::time::Duration;

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// Two members of generation 1 that have not sent SyncGroup yet, the leader first.
fn joined(settings: Settings) -> (Scene, [String; 2]) {
    let mut scene = Scene::new(settings);
    let ids = [(); 2].map(|()| scene.id_of("g"));
    let tokens = ids.clone().map(|id| scene.ask(Question::Join(join("g", &id))));
    scene.pass(seconds(6));
    let leads = tokens.map(|token| scene.joined(token).members.len() == 2);
    let [a, b] = ids;
    (scene, if leads[0] { [a, b] } else { [b, a] })
}

fn ask(scene: &mut Scene, id: &str) -> Token {
    scene.ask(Question::Sync(sync(member("g", id, 1), &[])))
}

#[test]
fn who_is_not_in_this_generation_gets_nothing() {
    let (mut scene, [leader, _]) = joined(Settings::default());
    let who = |id: &str, generation| sync(member("g", id, generation), &[]);
    assert_eq!(scene.gets(who("", 1)), Err(Refusal::UnknownMemberId));
    assert_eq!(scene.gets(who(&leader, 0)), Err(Refusal::IllegalGeneration));
    let mut other = who(&leader, 1);
    other.protocol = Some("roundrobin".into());
    assert_eq!(scene.gets(other), Err(Refusal::InconsistentGroupProtocol));
    let mut elsewhere = who(&leader, 1);
    elsewhere.who.group = "h".into();
    assert_eq!(scene.gets(elsewhere), Err(Refusal::UnknownMemberId));
}

#[test]
fn who_waits_for_the_leader_joins_again_when_another_one_comes() {
    let (mut scene, [_, follower]) = joined(Settings::default());
    let token = ask(&mut scene, &follower);
    let new = scene.id_of("g");
    assert_eq!(scene.answer_to(token), None, "it is no member yet");
    scene.ask(Question::Join(join("g", &new)));
    assert_eq!(scene.answer_to(token), Some(Answer::Synced(Err(Refusal::RebalanceInProgress))));
    assert_eq!(scene.gets(sync(member("g", &follower, 1), &[])), Err(Refusal::RebalanceInProgress));
}

#[test]
fn who_the_leader_forgets_gets_nothing() {
    let (mut scene, [leader, follower]) = joined(Settings::default());
    assert_eq!(scene.gets(sync(member("g", &leader, 1), &[(&leader, "all")])), Ok("all".into()));
    assert_eq!(scene.gets(sync(member("g", &follower, 1), &[(&follower, "some")])), Ok(String::new()));
}

#[test]
fn a_leader_that_says_nothing_is_left_out() {
    let (mut scene, [leader, follower]) = joined(Settings::default());
    let token = ask(&mut scene, &follower);
    for _ in 0..12 {
        assert_eq!(scene.answer_to(token), None);
        assert_eq!(scene.beat(member("g", &leader, 1)), Ok(()), "it is there");
        scene.pass(seconds(5));
    }
    assert_eq!(scene.answer_to(token), Some(Answer::Synced(Err(Refusal::RebalanceInProgress))));
    assert_eq!(scene.beat(member("g", &leader, 1)), Err(Refusal::UnknownMemberId));
    let token = scene.ask(Question::Join(join("g", &follower)));
    assert_eq!(scene.joined(token).leader, follower);
}

#[test]
fn a_follower_that_never_asks_is_left_out() {
    let (mut scene, [leader, follower]) = joined(Settings::default());
    assert_eq!(scene.gets(sync(member("g", &leader, 1), &[])), Ok(String::new()));
    for _ in 0..12 {
        assert_eq!([&leader, &follower].map(|id| scene.beat(member("g", id, 1))), [Ok(()), Ok(())]);
        scene.pass(seconds(5));
    }
    assert_eq!(scene.beat(member("g", &leader, 1)), Err(Refusal::RebalanceInProgress));
    assert_eq!(scene.beat(member("g", &follower, 1)), Err(Refusal::UnknownMemberId));
}

#[test]
fn what_no_record_can_hold_is_refused_before_it_is_written() {
    let (mut scene, [leader, follower]) = joined(Settings { record_bytes_max: 2_000, ..Settings::default() });
    let written = scene.log.len();
    let token = ask(&mut scene, &follower);
    let much = "x".repeat(2_000);
    let told = scene.gets(sync(member("g", &leader, 1), &[(&leader, &much)]));
    assert_eq!(told, Err(Refusal::RecordTooLarge));
    assert_eq!(scene.answer_to(token), Some(Answer::Synced(Err(Refusal::RecordTooLarge))));
    assert_eq!((scene.log.len(), scene.state("g").0), (written, "PreparingRebalance"));
}

#[test]
fn who_sends_no_heartbeats_is_dead_and_others_share_what_it_had() {
    let mut scene = Scene::new(Settings::default());
    let ids = scene.stable("g", vec![join("g", ""), join("g", "")]);
    scene.pass(seconds(9));
    assert_eq!(scene.beat(member("g", &ids[0], 1)), Ok(()));
    scene.pass(seconds(1));
    assert_eq!(scene.beat(member("g", &ids[1], 1)), Err(Refusal::UnknownMemberId));
    assert_eq!(scene.beat(member("g", &ids[0], 1)), Err(Refusal::RebalanceInProgress));
    let token = scene.ask(Question::Join(join("g", &ids[0])));
    assert_eq!(scene.joined(token).members.len(), 1);
}

#[test]
fn nobody_is_dead_because_the_broker_was_held_up() {
    let mut scene = Scene::new(Settings::default());
    let ids = scene.stable("g", vec![join("g", "")]);
    scene.sleep(seconds(60));
    assert_eq!(scene.beat(member("g", &ids[0], 1)), Ok(()), "it was sent in time");
}

/// One session expires just as the broker resumes, and the other one long before.
#[test]
fn nobody_is_dead_because_the_broker_was_held_up_for_a_session() {
    let mut scene = Scene::new(Settings::default());
    let ids = scene.stable("g", vec![join("g", ""), join("g", "")]);
    scene.pass(seconds(5));
    assert_eq!(scene.beat(member("g", &ids[1], 1)), Ok(()));
    scene.sleep(seconds(10));
    assert_eq!([&ids[0], &ids[1]].map(|id| scene.beat(member("g", id, 1))), [Ok(()), Ok(())]);
}

#[test]
fn whoever_takes_over_knows_the_members_and_gives_them_time() {
    let mut scene = Scene::new(Settings::default());
    let ids = scene.stable("g", vec![join("g", ""), join("g", "")]);
    scene.pass(seconds(9));
    scene.fail_over(scene.log.len());
    scene.pass(seconds(9));
    assert_eq!(scene.beat(member("g", &ids[0], 1)), Ok(()));
    assert_eq!(scene.gets(sync(member("g", &ids[1], 1), &[])), Ok("1".into()));
    assert_eq!(scene.state("g"), ("Stable", 2));
    scene.pass(seconds(9));
    assert_eq!(scene.state("g"), ("PreparingRebalance", 1), "a SyncGroup is no heartbeat");
}

/// This happens while the ISR is below `min.insync.replicas`.
#[test]
fn members_live_on_while_nobody_knows_whether_their_generation_is_committed() {
    let mut scene = Scene::new(Settings::default());
    let ids = scene.stable("g", vec![join("g", "")]);
    scene.take_over(scene.log.len(), 0);
    for _ in 0..5 {
        let beat = scene.send(Question::Heartbeat(member("g", &ids[0], 1)));
        assert_eq!(scene.answer_to(beat), Some(Answer::Alive(Ok(()))));
        scene.pass(seconds(9));
    }
    let synced = scene.send(Question::Sync(sync(member("g", &ids[0], 1), &[])));
    let committed = scene.send(Question::Commit(commit(member("g", &ids[0], 1), 0, 5)));
    assert_eq!([synced, committed].map(|token| scene.answer_to(token)), [None, None]);
    scene.commit(scene.log.len());
    assert!(matches!(scene.answer_to(synced), Some(Answer::Synced(Ok(_)))));
    assert_eq!(scene.answer_to(committed), Some(Answer::Committed(vec![Ok(())])));
}
