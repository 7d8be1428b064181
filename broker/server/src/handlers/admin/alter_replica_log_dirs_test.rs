//! Tests which moves are accepted, and the error codes of the others.

use super::*;
use crate::support::test_image::image;
use protocol::messages::alter_replica_log_dirs::{AlterReplicaLogDir, AlterReplicaLogDirTopic};

/// Partitions of topics.
type Partitions<'a> = &'a [(&'a str, &'a [i32])];

/// The topic, partition and error code of each result, from a broker whose log directory is /data.
fn error_codes(me: i32, dirs: &[(&str, Partitions<'_>)]) -> Vec<(String, i32, i16)> {
    let topic = |(name, partitions): &(&str, &[i32])| AlterReplicaLogDirTopic {
        name: name.to_string(),
        partitions: partitions.to_vec(),
    };
    let dir = |(path, topics): &(&str, Partitions<'_>)| AlterReplicaLogDir {
        path: path.to_string(),
        topics: topics.iter().map(topic).collect(),
    };
    let request = AlterReplicaLogDirsRequest { dirs: dirs.iter().map(dir).collect() };
    let mut error_codes = Vec::new();
    let start_move = |path: &str, name| {
        let target = (path == "/data").then_some(Target { index: 0, is_online: true, is_cordoned: false });
        let (key, target) = check_target(&image(), &name, target)?;
        check_replica(target, image().partition(key).unwrap().is_replica(model::BrokerId(me)), Some(0))
    };
    for topic in results(&request, start_move) {
        let error = |it: &AlterReplicaLogDirPartitionResult| {
            (topic.topic_name.clone(), it.partition_index, it.error_code)
        };
        error_codes.extend(topic.partitions.iter().map(error));
    }
    error_codes
}

fn error_code(me: i32, path: &str, topic: &str, partition: i32) -> ErrorCode {
    let reported = error_codes(me, &[(path, &[(topic, &[partition])])]);
    assert_eq!(reported.len(), 1, "{reported:?}");
    ErrorCode::from_code(reported[0].2)
}

#[test]
fn only_the_brokers_own_log_dir_is_accepted() {
    assert_eq!(error_code(1, "/data", "a", 0), ErrorCode::None);
    assert_eq!(error_code(1, "/other", "a", 0), ErrorCode::LogDirNotFound);
    assert_eq!(error_code(1, "data", "a", 0), ErrorCode::LogDirNotFound);
}

#[test]
fn missing_replica_or_overlong_name_is_rejected() {
    assert_eq!(error_code(2, "/data", "a", 0), ErrorCode::ReplicaNotAvailable);
    assert_eq!(error_code(1, "/data", "a", 7), ErrorCode::UnknownTopicOrPartition);
    assert_eq!(error_code(1, "/data", "none", 0), ErrorCode::UnknownTopicOrPartition);
    // The future replica's directory name would be too long.
    assert_eq!(error_code(1, "/data", &"x".repeat(213), 0), ErrorCode::UnknownTopicOrPartition);
    assert_eq!(error_code(1, "/data", &"x".repeat(214), 0), ErrorCode::InvalidTopicException);
}

#[test]
fn duplicate_partition_gets_one_result_for_its_last_entry() {
    let (found, missing) = (ErrorCode::None as i16, ErrorCode::LogDirNotFound as i16);
    let reported = error_codes(1, &[("/data", &[("b", &[0]), ("a", &[1, 0])]), ("/other", &[("a", &[1])])]);
    let expected = [("a".to_owned(), 0, found), ("a".to_owned(), 1, missing), ("b".to_owned(), 0, found)];
    assert_eq!(reported, expected);
}

#[test]
fn offline_and_cordoned_directories_take_no_replica() {
    let (usable, name) = (
        Target { index: 1, is_online: true, is_cordoned: false },
        PartitionName::new("a", PartitionIndex(0)),
    );
    let offline = check_target(&image(), &name, Some(Target { is_online: false, ..usable }));
    assert_eq!(offline.unwrap_err(), ErrorCode::KafkaStorageError);
    assert_eq!(check_replica(usable, true, None), Err(ErrorCode::KafkaStorageError));
    let cordoned = Target { is_cordoned: true, ..usable };
    assert_eq!(check_replica(cordoned, true, Some(0)), Err(ErrorCode::InvalidReplicaAssignment));
    assert_eq!(check_replica(cordoned, false, None), Err(ErrorCode::InvalidReplicaAssignment));
    // This cancels a move out of the directory.
    assert_eq!(check_replica(cordoned, true, Some(1)), Ok(()));
}
