//! `tidemark consume --last N`: finds the last N records of all selected partitions together.
//!
//! Offsets do not count records, because of transaction markers, aborted records and compaction. So each
//! partition is read backwards in growing ranges, until it has given N records or its start is reached.

use super::ConsumeFailure;
use super::reader::Reader;
use client::consumer::{Consumed, Start};
use client::group::TopicPartition;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};

/// The factor by which each range is longer than the one before.
const GROWTH: i64 = 8;
/// The most memory for the records from which the last ones are chosen, in bytes.
const BYTES_MAX: usize = 1 << 30;

/// The last `count` records before the reader's ends, oldest first.
pub async fn read(reader: &mut Reader<'_>, count: u32) -> Result<Vec<Consumed>, ConsumeFailure> {
    let starts = reader.locate(Start::Earliest).await?;
    let mut tails: BTreeMap<TopicPartition, VecDeque<Consumed>> = BTreeMap::new();
    let (mut length, count, mut bytes) = (i64::from(count), count as usize, 0);
    loop {
        let found = |key: &TopicPartition| tails.get(key).map_or(0, VecDeque::len);
        let open = reader.ends.iter().filter(|(key, end)| **end > starts[*key] && found(key) < count);
        let ranges: Vec<_> = open.map(|(key, end)| (key.clone(), (end - length).max(starts[key]))).collect();
        if ranges.is_empty() {
            return Ok(merge(tails.into_values().collect(), count));
        }
        ranges.iter().for_each(|(key, from)| reader.assign(key, Start::At(*from)));
        let mut earlier: BTreeMap<TopicPartition, VecDeque<Consumed>> = BTreeMap::new();
        while !reader.is_finished() {
            for record in reader.poll().await? {
                let key = (record.topic.clone(), record.partition);
                let (wanted, records) = (count - found(&key), earlier.entry(key).or_default());
                bytes += record.memory_bytes();
                records.push_back(record);
                if records.len() > wanted {
                    bytes -= records.pop_front().map_or(0, |dropped| dropped.memory_bytes());
                }
            }
            if bytes > BYTES_MAX {
                return Err(ConsumeFailure::Other(format!(
                    "the last {count} records of each partition take more than {} MiB: use --offset -N or \
                     --from-time, which do not hold records in memory",
                    BYTES_MAX >> 20
                )));
            }
            reader.unassign_finished();
            reader.check_idle_timeout()?;
        }
        for (key, mut records) in earlier {
            records.extend(tails.remove(&key).unwrap_or_default());
            tails.insert(key, records);
        }
        reader.ends.extend(ranges);
        length = length.saturating_mul(GROWTH);
    }
}

/// Takes `count` records from the ends of the partitions, always the one with the latest timestamp. The
/// records of one partition keep their order, whatever their timestamps.
fn merge(mut tails: Vec<VecDeque<Consumed>>, count: usize) -> Vec<Consumed> {
    let last = |(index, tail): (usize, &VecDeque<Consumed>)| Some((tail.back()?.timestamp_ms, index));
    let mut latest: BinaryHeap<(i64, usize)> = tails.iter().enumerate().filter_map(last).collect();
    let mut records = Vec::new();
    while let Some((_, index)) = latest.pop().filter(|_| records.len() < count) {
        records.extend(tails[index].pop_back());
        latest.extend(last((index, &tails[index])));
    }
    records.reverse();
    records
}
