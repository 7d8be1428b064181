//! Tests for the selection and order of described logs.

use super::*;
use crate::support::test_image::image;
use model::{LogEnd, Offset};

/// By topic: partition, bytes and lag.
type LogSummaries = Vec<(String, Vec<(i32, i64, i64)>)>;

fn log(name: &str, index: i32, bytes: u64, lag: u64) -> LogStats {
    let partition = image().topic_named(name).unwrap().key(PartitionIndex(index));
    let (start, end, high_watermark) = (Offset(0), LogEnd(Offset(10)), Offset(10 + lag as i64));
    LogStats {
        repair: None,
        partition,
        bytes,
        start,
        end,
        high_watermark,
        last_stable: high_watermark,
        open_transactions: 0,
        traffic: Arc::default(),
    }
}

fn described(requested: Option<&[(&str, &[i32])]>) -> LogSummaries {
    let measured = vec![log("b", 2, 7, 0), log("a", 1, 5, 0), log("b", 0, 6, 3)];
    let (image, measured) = (image(), logs_by_dir(&[measured], &[], |_| Some(0)).remove(0));
    let topic = |(topic, partitions): &(&str, &[i32])| DescribableLogDirTopic {
        topic: topic.to_string(),
        partitions: partitions.to_vec(),
    };
    let requested: Option<Vec<_>> = requested.map(|requested| requested.iter().map(topic).collect());
    let described = topics(&image, &measured, requested.as_deref()).into_iter();
    let partition = |it: DescribeLogDirsPartition| (it.partition_index, it.partition_size, it.offset_lag);
    described.map(|topic| (topic.name, topic.partitions.into_iter().map(partition).collect())).collect()
}

#[test]
fn logs_are_filtered_and_grouped_by_topic() {
    let (a, b) = (vec![(1, 5, 0)], vec![(0, 6, 3), (2, 7, 0)]);
    assert_eq!(described(None), [("a".to_owned(), a), ("b".to_owned(), b)]);
    assert_eq!(described(Some(&[("b", &[2, 1]), ("none", &[0])])), [("b".to_owned(), vec![(2, 7, 0)])]);
    assert_eq!(described(Some(&[])), []);
}

#[test]
fn moving_replica_has_one_current_log_at_every_step() {
    let stats = || log("a", 1, 50, 0);
    let (key, name) = (stats().partition, ::log::PartitionName::new("a", PartitionIndex(1)));
    let moves = [BTreeMap::from([(key, Move { name, target: 1, bytes: 20, end: Offset(4) })])];
    let described = |measured: [Vec<LogStats>; 2], dir| {
        let summary =
            |logs: Vec<DescribedLog>| Vec::from_iter(logs.iter().map(|it| (it.bytes, it.lag, it.is_future)));
        Vec::from_iter(logs_by_dir(&measured, &moves, |_| Some(dir)).into_iter().map(summary))
    };
    assert_eq!(described([vec![stats()], vec![]], 0), [[(50, 0, false)], [(20, 6, true)]]);
    // No shard has the log during the switch, and both may report it around the switch.
    assert_eq!(described([vec![], vec![]], 0), [[(20, 0, false)], [(20, 0, true)]]);
    assert_eq!(described([vec![stats()], vec![stats()]], 1), [vec![], vec![(50, 0, false)]]);
}
