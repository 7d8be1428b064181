//! Measures the start and the memory of a node with a million remote segments.
//!
//! The first segment of each partition is real. The others have one offset each, and only their records in
//! `__remote_log_metadata` exist.

use super::node::{Directory, Subject, file_names, poll, require};
use super::segment_records::Partition;
use super::{Figure, rounds};
use crate::broker::Implementation;
use crate::machine::settle;
use crate::options::Options;
use crate::registry::loads::Measurement;
use crate::targets::Limit;
use crate::wire::{self, Connection, Request};
use crate::{Programs, usage};
use model::Uuid;
use protocol::Frame;
use protocol::messages::fetch::{FetchPartition, FetchRequest, FetchTopic};
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};

const TOPIC: &str = "many";
const PARTITIONS: i32 = 100;
const SEGMENTS_PER_PARTITION: u64 = 10_000;
const METADATA_TOPIC: &str = "__remote_log_metadata";
/// The default.
const METADATA_PARTITIONS: usize = 50;
/// The segments of each partition in a batch. One record in each, as brokers write, would take minutes.
const SEGMENTS_PER_BATCH: usize = 10;
const READ_POLL: Duration = Duration::from_millis(20);

pub(super) fn measure(options: &Options, programs: &Programs) -> Measurement<Vec<Figure>> {
    let end = (SEGMENTS_PER_PARTITION / options.divisor()) as i64;
    let store = Directory::create("store", programs)?;
    let mut node = Subject::start(Implementation::Tidemark, &[store.setting()], programs)?;
    let configs = "-c remote.storage.enable=true -c retention.ms=-1 -c file.delete.delay.ms=0";
    node.command(&format!("topics create {TOPIC} -p {PARTITIONS} {configs} -c local.retention.ms=1"))?;
    let mut connection = Connection::open(node.broker.addr())?;
    produce(&mut connection, TOPIC, (0..PARTITIONS).map(|index| (index, vec![b"first".to_vec()])))?;
    node.offload(TOPIC, PARTITIONS, 1)?;
    add_segments(&mut connection, topic_id(&node.broker.data())?, end)?;
    node.restart(|logs| move_local_start(logs, end))?;
    let mut all = Vec::new();
    for _ in 0..rounds(options) {
        let began = node.restart(|_| {
            settle();
            Ok(())
        })?;
        let ready = began.elapsed();
        let (mut connection, mut unread) =
            (Connection::open(node.broker.addr())?, Vec::from_iter(0..PARTITIONS));
        let mut read_until = |rest: usize| {
            poll(READ_POLL, || {
                fetch(&mut connection, &mut unread)?;
                require(unread.len() <= rest, &format!("the partitions {unread:?} return no record"))
            })
            .map(|()| began.elapsed())
        };
        let (first, last) = (read_until(PARTITIONS as usize - 1)?, read_until(0)?);
        let (resident, peak) = (node.resident_megabytes()?, usage::resident_peak(node.broker.pid())?);
        require_all_segments(&mut connection, end)?;
        let [ready, first, last] = [ready, first, last].map(|time| time.as_secs_f64());
        all.push([ready, first, last, resident, peak as f64 / 1e6]);
    }
    let column = |label, at: usize| Figure::new(label, all.iter().map(|round| round[at]));
    Ok(vec![
        column("start to /ready, s", 0).with(Limit::AtMost(5.0)),
        column("start to the first remote read, s", 1),
        column("start to a remote read of each partition, s", 2).with(Limit::AtMost(5.0)),
        column("resident MB", 3).with(Limit::Below(300.0)),
        column("peak resident MB", 4),
    ])
}

fn topic_id(logs: &Path) -> Measurement<Uuid> {
    let text = fs::read_to_string(logs.join(format!("{TOPIC}-0/partition.metadata")))?;
    let id = text.lines().find_map(|line| line.strip_prefix("topic_id: ")?.parse().ok());
    Ok(id.ok_or("partition.metadata has no topic ID")?)
}

/// Produces the records of the segments from offset 1 up to `end`.
fn add_segments(connection: &mut Connection, topic_id: Uuid, end: i64) -> Measurement<()> {
    let mut groups = Vec::from_iter((0..METADATA_PARTITIONS).map(|_| Vec::new()));
    for partition in (0..PARTITIONS).map(|index| Partition::new(TOPIC, topic_id, index)) {
        groups[partition.metadata_partition(METADATA_PARTITIONS)].push(partition);
    }
    let now_ms = SystemTime::UNIX_EPOCH.elapsed()?.as_millis() as i64;
    for first in (1..end).step_by(SEGMENTS_PER_BATCH) {
        let values = |group: &[Partition]| {
            let mut values = Vec::new();
            for partition in group {
                for offset in (first..end).take(SEGMENTS_PER_BATCH) {
                    values.extend([partition.started(offset, now_ms), partition.finished(offset, now_ms)]);
                }
            }
            values
        };
        let used = (0..).zip(&groups).filter(|(_, group)| !group.is_empty());
        produce(connection, METADATA_TOPIC, used.map(|(at, group)| (at, values(group))))?;
    }
    Ok(())
}

/// Renames the empty active segment of each partition, so that the added segments become its remote prefix.
fn move_local_start(logs: &Path, to: i64) -> Measurement<()> {
    for directory in (0..PARTITIONS).map(|index| logs.join(format!("{TOPIC}-{index}"))) {
        for name in file_names(&directory)? {
            if let Some(suffix) = name.strip_prefix(&format!("{:020}", 1)) {
                fs::rename(directory.join(&name), directory.join(format!("{to:020}{suffix}")))?;
            }
        }
    }
    Ok(())
}

/// Appends a batch of values to each of some partitions.
fn produce(
    connection: &mut Connection,
    topic: &str,
    values: impl Iterator<Item = (i32, Vec<Vec<u8>>)>,
) -> Measurement<()> {
    let data = |(index, values): (i32, Vec<Vec<u8>>)| PartitionProduceData {
        index,
        records: Some(
            wire::batch(&Vec::from_iter(values.into_iter().map(|value| (Vec::new(), value)))).into(),
        ),
    };
    let partition_data = values.map(data).collect();
    let topic_data = vec![TopicProduceData { name: topic.into(), partition_data, ..Default::default() }];
    let request = ProduceRequest { transactional_id: None, acks: -1, timeout_ms: 30_000, topic_data };
    let response = call(connection, 3, &request)?;
    match response.responses.iter().flat_map(|it| &it.partition_responses).find(|it| it.error_code != 0) {
        Some(failed) => Err(format!("Produce to {topic} has failed: {failed:?}").into()),
        None => Ok(()),
    }
}

/// Fetches offset 0 of the `unread` partitions, and removes those that return it.
fn fetch(connection: &mut Connection, unread: &mut Vec<i32>) -> Measurement<()> {
    let first = |&partition| FetchPartition { partition, partition_max_bytes: 1024, ..Default::default() };
    let partitions = unread.iter().map(first).collect();
    let topics = vec![FetchTopic { topic: TOPIC.into(), partitions, ..Default::default() }];
    let request = FetchRequest { max_wait_ms: 0, min_bytes: 1, topics, ..Default::default() };
    for partition in call(connection, 4, &request)?.responses.iter().flat_map(|it| &it.partitions) {
        unread.retain(|index| *index != partition.partition_index || partition.records.is_empty());
    }
    Ok(())
}

/// Fails unless each log ends at `end`, and the broker knows a segment for each offset. A search for a time
/// after all records passes over every remote segment, and fails at a gap.
fn require_all_segments(connection: &mut Connection, end: i64) -> Measurement<()> {
    for (timestamp, expected) in [(-2, 0), (-1, end), (i64::MAX, -1)] {
        let search =
            |partition_index| ListOffsetsPartition { partition_index, timestamp, ..Default::default() };
        let topics =
            vec![ListOffsetsTopic { name: TOPIC.into(), partitions: (0..PARTITIONS).map(search).collect() }];
        let response =
            call(connection, 1, &ListOffsetsRequest { replica_id: -1, topics, ..Default::default() })?;
        for found in response.topics.iter().flat_map(|it| &it.partitions) {
            let is_expected = (found.error_code, found.offset) == (0, expected);
            require(is_expected, &format!("the search for the time {timestamp} has returned {found:?}"))?;
        }
    }
    Ok(())
}

fn call<Q: protocol::Request>(
    connection: &mut Connection,
    version: i16,
    request: &Q,
) -> Measurement<Q::Response> {
    let request = Request::Kafka(Frame::request(0, None, version, request)?.concat());
    Ok(Frame::decode_response::<Q>(connection.call(&request)?.into(), version)?.1)
}
