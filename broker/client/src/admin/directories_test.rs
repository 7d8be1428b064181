//! Tests the descriptions of offline directories and of future replicas.

use super::*;
use protocol::messages::describe_log_dirs::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};

/// A directory with a log of `t-0`.
fn result(path: &str, partition_size: i64, is_future_key: bool) -> DescribeLogDirsResult {
    let log = DescribeLogDirsPartition { partition_index: 0, partition_size, offset_lag: 0, is_future_key };
    DescribeLogDirsResult {
        log_dir: path.to_owned(),
        topics: vec![DescribeLogDirsTopic { name: "t".to_owned(), partitions: vec![log] }],
        total_bytes: 800,
        usable_bytes: 150,
        ..Default::default()
    }
}

fn parsed(results: Vec<DescribeLogDirsResult>) -> Vec<LogDirDescription> {
    parse(DescribeLogDirsResponse { results, ..Default::default() }).unwrap()
}

#[test]
fn offline_directory_is_neither_full_nor_an_error_of_its_broker() {
    let error_code = ErrorCode::KafkaStorageError as i16;
    let offline = DescribeLogDirsResult { error_code, total_bytes: 0, usable_bytes: 0, ..Default::default() };
    let states =
        parsed(vec![offline, result("/b", 1, false)]).into_iter().map(|it| (it.is_offline, it.disk_state()));
    assert_eq!(Vec::from_iter(states), [(true, None), (false, Some(DiskState::Ok))]);
}

#[test]
fn future_replica_is_a_move_and_no_second_replica() {
    let moves = |copied| {
        let directories = parsed(vec![result("/a", copied, true), result("/b", 90, false)]);
        assert_eq!(directories[0].replicas, []);
        DirectoryMove::of_broker(1, &directories)
    };
    let expected = DirectoryMove {
        partition: TopicPartition::new("t", 0),
        broker: 1,
        from: Some("/b".to_owned()),
        to: "/a".to_owned(),
        progress: CopyProgress { copied_bytes: 40, total_bytes: 90 },
        lacks_space: false,
    };
    assert_eq!(moves(40), [expected]);
    assert!(moves(39)[0].lacks_space, "copies may use 50 of the 150 usable bytes");
    assert_eq!(moves(95)[0].progress.copied_bytes, 90);
}
