//! Tests the expiry of offsets and groups.

use crate::fixture::{Fixture, commit, join, member, sync};
use crate::{Commit, GroupRequest, Join, Leave, Settings};
use model::time::Duration;

const HOUR: Duration = Duration::from_secs(3600);

/// A fixture with one day of retention and an hourly expiry scan.
fn fixture() -> Fixture {
    Fixture::new(Settings { offsets_retention: 24 * HOUR, expiry_check_every: HOUR, ..Settings::default() })
}

/// A JoinGroup whose session timeout allows a heartbeat every 20 minutes.
fn long_session_join() -> Join {
    Join { session_timeout_ms: 1_800_000, ..join("g", "") }
}

/// The partitions of `t` for which a group has a committed offset.
fn retained_partitions(fixture: &mut Fixture, group: &str) -> Vec<i32> {
    let (_, recorded) = fixture.groups.persisted().find(|(id, _)| *id == group).unwrap();
    recorded.offsets().values().flat_map(|partitions| partitions.keys().copied()).collect()
}

#[test]
fn offset_of_group_without_members_expires_a_day_after_commit() {
    let mut fixture = fixture();
    fixture.send_and_commit(GroupRequest::Commit(commit(member("g", "", -1), 0, 5)));
    fixture.advance(12 * HOUR);
    fixture.send_and_commit(GroupRequest::Commit(commit(member("g", "", -1), 1, 5)));
    fixture.advance(11 * HOUR);
    assert_eq!(retained_partitions(&mut fixture, "g"), [0, 1]);
    fixture.advance(2 * HOUR);
    assert_eq!(retained_partitions(&mut fixture, "g"), [1]);
    fixture.advance(12 * HOUR);
    assert_eq!(fixture.state("g"), ("Dead", 0), "the group is deleted with its last offset");
}

#[test]
fn offset_expires_a_day_after_last_member_leaves() {
    let mut fixture = fixture();
    let ids = fixture.stable("g", vec![long_session_join()]);
    fixture.send_and_commit(GroupRequest::Commit(commit(member("g", &ids[0], 1), 0, 5)));
    for _ in 0..3 * 24 * 3 {
        fixture.advance(HOUR / 3);
        assert_eq!(fixture.heartbeat(member("g", &ids[0], 1)), Ok(()));
    }
    assert_eq!(retained_partitions(&mut fixture, "g"), [0]);
    fixture.send_and_commit(GroupRequest::Leave(Leave {
        group: "g".into(),
        members: vec![(ids[0].clone(), None)],
    }));
    fixture.advance(23 * HOUR);
    fixture.fail_over(fixture.log.len());
    assert_eq!(retained_partitions(&mut fixture, "g"), [0]);
    fixture.advance(2 * HOUR);
    assert_eq!(fixture.state("g"), ("Dead", 0));
}

#[test]
fn offset_committed_to_empty_group_gets_full_retention() {
    let mut fixture = fixture();
    let ids = fixture.stable("g", vec![long_session_join()]);
    fixture.send_and_commit(GroupRequest::Commit(commit(member("g", &ids[0], 1), 0, 5)));
    fixture.send_and_commit(GroupRequest::Leave(Leave {
        group: "g".into(),
        members: vec![(ids[0].clone(), None)],
    }));
    fixture.advance(23 * HOUR);
    fixture.send_and_commit(GroupRequest::Commit(commit(member("g", "", -1), 1, 5)));
    fixture.advance(2 * HOUR);
    assert_eq!(retained_partitions(&mut fixture, "g"), [1]);
    fixture.advance(23 * HOUR);
    assert_eq!(fixture.state("g"), ("Dead", 0));
}

#[test]
fn offset_of_unsubscribed_topic_expires_after_a_day() {
    let mut fixture = fixture();
    let mut both = commit(member("g", "", -1), 0, 5);
    both.offsets.extend(commit(member("g", "", -1), 1, 5).offsets);
    both.offsets[1].topic = "u".into();
    fixture.send_and_commit(GroupRequest::Commit(both));
    let ids = fixture.stable("g", vec![long_session_join()]);
    for _ in 0..25 * 3 {
        fixture.advance(HOUR / 3);
        assert_eq!(fixture.heartbeat(member("g", &ids[0], 1)), Ok(()));
    }
    assert_eq!(retained_partitions(&mut fixture, "g"), [0], "the member subscribes to t, not u");
    // During a rebalance, the subscriptions are unknown.
    let token = fixture.send_and_commit(GroupRequest::Join(join("g", &ids[0])));
    assert_eq!(fixture.joined(token).generation, 2);
    assert_eq!(fixture.sync_assignment(sync(member("g", &ids[0], 2), &[])), Ok(String::new()));
}

#[test]
fn temporary_wall_clock_jump_expires_no_offsets() {
    let settings = Settings { expiry_check_every: HOUR / 6, ..Settings::default() };
    let mut fixture = Fixture::new(settings);
    fixture.send_and_commit(GroupRequest::Commit(commit(member("g", "", -1), 0, 5)));
    for ahead in [365, 0, 30, 0] {
        fixture.ahead_ms = ahead * 24 * 3_600_000;
        fixture.advance(HOUR / 2);
        assert_eq!(retained_partitions(&mut fixture, "g"), [0]);
    }
    fixture.ahead_ms = 30 * 24 * 3_600_000;
    fixture.advance(2 * HOUR);
    assert_eq!(fixture.state("g"), ("Dead", 0), "the jump has lasted, so the new time is accepted");
}

#[test]
fn client_retention_time_overrides_broker_retention() {
    let mut fixture = fixture();
    let keep = |hours: i64, partition| Commit {
        retention_ms: Some(hours * 3_600_000),
        ..commit(member("g", "", -1), partition, 5)
    };
    fixture.send_and_commit(GroupRequest::Commit(keep(2, 0)));
    fixture.send_and_commit(GroupRequest::Commit(keep(72, 1)));
    fixture.check_log();
    fixture.advance(HOUR);
    assert_eq!(retained_partitions(&mut fixture, "g"), [0, 1]);
    fixture.fail_over(fixture.log.len());
    fixture.advance(2 * HOUR);
    assert_eq!(retained_partitions(&mut fixture, "g"), [1]);
    fixture.advance(48 * HOUR);
    assert_eq!(retained_partitions(&mut fixture, "g"), [1]);
    fixture.advance(24 * HOUR);
    assert_eq!(fixture.state("g"), ("Dead", 0));
}

#[test]
fn expiry_scan_covers_all_groups_in_chunks() {
    let mut fixture = fixture();
    for at in 0..250 {
        fixture.send_and_commit(GroupRequest::Commit(commit(member(&format!("g{at}"), "", -1), 0, 5)));
    }
    fixture.advance(24 * HOUR);
    let mut remaining = (0..100).map(|_| {
        fixture.advance(Duration::from_millis(10));
        fixture.groups.persisted().count()
    });
    assert_eq!(remaining.find(|remaining| *remaining < 250), Some(150), "the first step scans 100 groups");
    fixture.advance(Duration::from_secs(1));
    assert_eq!(fixture.groups.persisted().count(), 0);
}
