//! Tests the planning and the checks of moves between log directories.

use super::*;

/// A directory with `room` bytes for copies, and with these partitions of `t` and their sizes.
fn directory(path: &str, room: u64, logs: &[(i32, u64)]) -> LogDirDescription {
    let log = |(index, bytes): &(i32, u64)| ReplicaLog {
        partition: TopicPartition::new("t", *index),
        bytes: *bytes,
        offset_lag: 0,
    };
    LogDirDescription {
        path: path.to_owned(),
        total_bytes: Some(8_000),
        usable_bytes: Some(1_000 + room),
        replicas: logs.iter().map(log).collect(),
        ..Default::default()
    }
}

fn plan(targets: &[(i32, &str)]) -> DirectoryAssignment {
    targets.iter().map(|(index, path)| ((TopicPartition::new("t", *index), 1), (*path).to_owned())).collect()
}

#[test]
fn target_must_be_known_online_and_not_cordoned() {
    let cordoned = LogDirDescription { is_cordoned: true, ..directory("/a", 0, &[(0, 1)]) };
    let offline = LogDirDescription { is_offline: true, ..directory("/b", 0, &[]) };
    let all = LogDirDescriptions::from([(1, Ok(vec![cordoned, offline]))]);
    let error = |index, path| resolve(&mut plan(&[(index, path)]), &all).unwrap_err();
    assert_eq!(error(1, "/a"), "log directory /a of broker 1 is cordoned");
    assert_eq!(error(0, "/b"), "log directory /b of broker 1 is offline");
    assert_eq!(error(0, "/c"), "broker 1 has no log directory /c, only /a, /b");
    let mut staying = plan(&[(0, "/a/")]);
    assert_eq!((resolve(&mut staying, &all), staying), (Ok(()), plan(&[(0, "/a")])));
}

#[test]
fn replicas_that_leave_a_directory_make_room_in_it() {
    let own = vec![directory("/a", 50, &[(0, 100)]), directory("/b", 60, &[(1, 40)])];
    let all = LogDirDescriptions::from([(1, Ok(own))]);
    let why = shortage(&plan(&[(0, "/b")]), &all).unwrap();
    assert!(why.contains("/b on broker 1 needs 100 B") && why.contains("has 60 B"), "{why}");
    assert_eq!(shortage(&plan(&[(0, "/b"), (1, "/a")]), &all), None);
    assert_eq!(shortage(&plan(&[(0, "/a")]), &all), None);
}

#[test]
fn replicas_are_spread_by_count_over_the_directories_in_which_they_fit() {
    let source = directory("/a", 0, &[(0, 1), (1, 1), (2, 500)]);
    let (small, large) = (directory("/b", 400, &[]), directory("/c", 600, &[(7, 0), (8, 0)]));
    let logs = || source.replicas.iter().collect();
    assert_eq!(spread(1, logs(), &[&small, &large]), Some(plan(&[(0, "/b"), (1, "/b"), (2, "/c")])));
    assert_eq!(spread(1, logs(), &[]), None);
}
