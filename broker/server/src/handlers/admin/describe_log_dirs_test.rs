//! Tests for the selection and order of described logs.

use super::*;
use crate::support::test_image::image;
use model::{LogEnd, Offset};

/// By topic: partition, bytes and lag.
type LogSummaries = Vec<(String, Vec<(i32, i64, i64)>)>;

fn described(requested: Option<&[(&str, &[i32])]>) -> LogSummaries {
    let image = image();
    let log = |name: &str, index: i32, bytes: u64, lag: u64| {
        let partition = image.topic_named(name).unwrap().key(PartitionIndex(index));
        let (start, end, high_watermark) = (Offset(0), LogEnd(Offset(0)), Offset(lag as i64));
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
    };
    let measured = [log("b", 2, 7, 0), log("a", 1, 5, 0), log("b", 0, 6, 3)];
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
