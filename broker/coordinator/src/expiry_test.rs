//! Tests the expiry of offsets and groups.

use crate::scene::{Scene, commit, join, member, sync};
use crate::{Commit, Join, Leave, Question, Settings};
use model::time::Duration;

const HOUR: Duration = Duration::from_secs(3600);

/// A fixture with one day of retention and an hourly expiry scan.
fn scene() -> Scene {
    Scene::new(Settings { offsets_retention: 24 * HOUR, expiry_check_every: HOUR, ..Settings::default() })
}

/// A JoinGroup whose session timeout allows a heartbeat every 20 minutes.
fn patient() -> Join {
    Join { session_timeout_ms: 1_800_000, ..join("g", "") }
}

/// The partitions of `t` for which a group has a committed offset.
fn kept(scene: &mut Scene, group: &str) -> Vec<i32> {
    let (_, recorded) = scene.groups.recorded().find(|(id, _)| *id == group).unwrap();
    recorded.offsets().values().flat_map(|partitions| partitions.keys().copied()).collect()
}

#[test]
fn an_offset_of_a_group_without_members_is_kept_for_a_day() {
    let mut scene = scene();
    scene.ask(Question::Commit(commit(member("g", "", -1), 0, 5)));
    scene.pass(12 * HOUR);
    scene.ask(Question::Commit(commit(member("g", "", -1), 1, 5)));
    scene.pass(11 * HOUR);
    assert_eq!(kept(&mut scene, "g"), [0, 1]);
    scene.pass(2 * HOUR);
    assert_eq!(kept(&mut scene, "g"), [1]);
    scene.pass(12 * HOUR);
    assert_eq!(scene.state("g"), ("Dead", 0), "the group goes with its last offset");
}

#[test]
fn an_offset_of_a_group_that_had_members_is_kept_for_a_day_after_the_last_one_has_left() {
    let mut scene = scene();
    let ids = scene.stable("g", vec![patient()]);
    scene.ask(Question::Commit(commit(member("g", &ids[0], 1), 0, 5)));
    for _ in 0..3 * 24 * 3 {
        scene.pass(HOUR / 3);
        assert_eq!(scene.beat(member("g", &ids[0], 1)), Ok(()));
    }
    assert_eq!(kept(&mut scene, "g"), [0]);
    scene.ask(Question::Leave(Leave { group: "g".into(), members: vec![(ids[0].clone(), None)] }));
    scene.pass(23 * HOUR);
    scene.fail_over(scene.log.len());
    assert_eq!(kept(&mut scene, "g"), [0]);
    scene.pass(2 * HOUR);
    assert_eq!(scene.state("g"), ("Dead", 0));
}

#[test]
fn an_offset_that_is_committed_after_the_last_member_has_left_is_kept_for_a_day() {
    let mut scene = scene();
    let ids = scene.stable("g", vec![patient()]);
    scene.ask(Question::Commit(commit(member("g", &ids[0], 1), 0, 5)));
    scene.ask(Question::Leave(Leave { group: "g".into(), members: vec![(ids[0].clone(), None)] }));
    scene.pass(23 * HOUR);
    scene.ask(Question::Commit(commit(member("g", "", -1), 1, 5)));
    scene.pass(2 * HOUR);
    assert_eq!(kept(&mut scene, "g"), [1]);
    scene.pass(23 * HOUR);
    assert_eq!(scene.state("g"), ("Dead", 0));
}

#[test]
fn an_offset_of_a_topic_that_members_no_longer_read_is_kept_for_a_day() {
    let mut scene = scene();
    let mut both = commit(member("g", "", -1), 0, 5);
    both.offsets.extend(commit(member("g", "", -1), 1, 5).offsets);
    both.offsets[1].topic = "u".into();
    scene.ask(Question::Commit(both));
    let ids = scene.stable("g", vec![patient()]);
    for _ in 0..25 * 3 {
        scene.pass(HOUR / 3);
        assert_eq!(scene.beat(member("g", &ids[0], 1)), Ok(()));
    }
    assert_eq!(kept(&mut scene, "g"), [0], "it reads t, not u");
    // During a rebalance, the subscriptions are unknown.
    let token = scene.ask(Question::Join(join("g", &ids[0])));
    assert_eq!(scene.joined(token).generation, 2);
    assert_eq!(scene.gets(sync(member("g", &ids[0], 2), &[])), Ok(String::new()));
}

#[test]
fn a_clock_that_is_set_wrong_for_a_while_costs_nobody_his_offsets() {
    let settings = Settings { expiry_check_every: HOUR / 6, ..Settings::default() };
    let mut scene = Scene::new(settings);
    scene.ask(Question::Commit(commit(member("g", "", -1), 0, 5)));
    for ahead in [365, 0, 30, 0] {
        scene.ahead_ms = ahead * 24 * 3_600_000;
        scene.pass(HOUR / 2);
        assert_eq!(kept(&mut scene, "g"), [0]);
    }
    scene.ahead_ms = 30 * 24 * 3_600_000;
    scene.pass(2 * HOUR);
    assert_eq!(scene.state("g"), ("Dead", 0), "by now that is the time");
}

#[test]
fn a_client_of_old_says_how_long_its_offsets_are_kept() {
    let mut scene = scene();
    let keep = |hours: i64, partition| Commit {
        retention_ms: Some(hours * 3_600_000),
        ..commit(member("g", "", -1), partition, 5)
    };
    scene.ask(Question::Commit(keep(2, 0)));
    scene.ask(Question::Commit(keep(72, 1)));
    scene.check_log();
    scene.pass(HOUR);
    assert_eq!(kept(&mut scene, "g"), [0, 1]);
    scene.fail_over(scene.log.len());
    scene.pass(2 * HOUR);
    assert_eq!(kept(&mut scene, "g"), [1]);
    scene.pass(48 * HOUR);
    assert_eq!(kept(&mut scene, "g"), [1]);
    scene.pass(24 * HOUR);
    assert_eq!(scene.state("g"), ("Dead", 0));
}

#[test]
fn all_groups_are_looked_at_some_at_a_time() {
    let mut scene = scene();
    for at in 0..250 {
        scene.ask(Question::Commit(commit(member(&format!("g{at}"), "", -1), 0, 5)));
    }
    scene.pass(24 * HOUR);
    let mut left = (0..100).map(|_| {
        scene.pass(Duration::from_millis(10));
        scene.groups.recorded().count()
    });
    assert_eq!(left.find(|left| *left < 250), Some(150), "the first hundred");
    scene.pass(Duration::from_secs(1));
    assert_eq!(scene.groups.recorded().count(), 0);
}
