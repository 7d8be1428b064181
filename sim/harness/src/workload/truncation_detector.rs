//! Consumers that must detect the truncation of records they have read (KIP-320).
//!
//! Each reads one partition and sends the latest leader epoch that it knows. It accepts metadata from any
//! broker, even a lagging or deposed one, and adopts a new epoch only after a fetch is fenced. It then
//! requests from the leader the end offset of the epoch of its last record, and seeks there if that is below
//! its position. So it continues only where the log has everything that it has read.

use super::{Client, EARLIEST, Session, code};
use client::several::{self, TopicPartition};
use client::single::FetchLimits;
use model::{Offset, PartitionIndex};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchRequest, PartitionData};
use protocol::messages::metadata::MetadataResponse;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use records::batch::{self, BatchHeader};
use sim_checkers::history::{Call, Reply};

/// The last Fetch version in which only leaders serve consumers. A follower may not have truncated yet.
const FETCH: i16 = 10;
/// No epoch.
const UNKNOWN: i32 = -1;
/// The replica ID of a consumer.
const CONSUMER: i32 = -1;
/// `max.wait.ms` of a fetch, and the timeout of every request.
const MAX_WAIT_MS: i32 = 100;
const REQUEST_TIMEOUT_MS: u64 = 3_000;

struct TruncationDetector {
    client: Client,
    topic: String,
    partition: i32,
    /// The latest leader epoch that the consumer knows.
    epoch: i32,
    /// Whether `epoch` is stale or not known yet.
    needs_epoch: bool,
    /// The next fetch offset, if known.
    next: Option<i64>,
    /// The epoch of the last record read, or `UNKNOWN`.
    last: i32,
}

pub(super) async fn run(mut client: Client, max_bytes: u32, polls: u32) {
    let Some((topic, partition)) = client.any_partition() else { return };
    let (epoch, needs_epoch, next, last) = (UNKNOWN, true, None, UNKNOWN);
    let mut detector = TruncationDetector { client, topic, partition, epoch, needs_epoch, next, last };
    while let Some(session) = Session::open(&mut detector.client).await {
        let session = session.with_leader(&mut detector.client, &detector.topic, partition).await;
        let Some(mut session) = session else { return };
        if detector.is_ready(&mut session).await {
            detector.read(&mut session, max_bytes, polls).await;
        }
        detector.client.rest_ms(50).await;
    }
}

impl TruncationDetector {
    /// Polls a random number of times, stopping at the first error.
    async fn read(&mut self, session: &mut Session, max_bytes: u32, polls: u32) {
        for _ in 0..self.client.stream.between(1, u64::from(polls.max(1))) {
            self.client.next_operation().await;
            if self.client.over() || !self.poll(session, max_bytes).await {
                return;
            }
        }
    }

    /// Obtains a leader epoch and a position if either is missing. Returns whether the consumer has both.
    async fn is_ready(&mut self, session: &mut Session) -> bool {
        if self.needs_epoch && !self.refresh_epoch(session).await {
            return false;
        }
        if self.next.is_none() {
            let Some(topic) = session.topic(&self.topic).cloned() else { return false };
            let first = session.offset(&self.client, &topic, self.partition, EARLIEST).await;
            let Some(first) = first else { return false };
            self.assign(first);
        }
        true
    }

    /// Looks for a newer leader epoch and validates the position against that leader's log.
    async fn refresh_epoch(&mut self, session: &mut Session) -> bool {
        let Ok(result) = session.refresh(&self.client).await else { return false };
        let epoch = epoch_of(&result, &self.topic, self.partition).unwrap_or(UNKNOWN);
        if epoch <= self.epoch {
            return false;
        }
        if let Some(next) = self.next.filter(|_| self.last != UNKNOWN) {
            match self.last_epoch_end(session, epoch).await {
                None => return false,
                Some((last, end)) if last == self.last && end >= next => {}
                Some((0.., end)) => self.assign(end.min(next)),
                Some(_) => self.next = None,
            }
        }
        (self.epoch, self.needs_epoch) = (epoch, false);
        true
    }

    /// Sends OffsetForLeaderEpoch to the leader of `epoch`. Returns the largest epoch at or below the last
    /// one read, and its end offset; -1 if there is none.
    async fn last_epoch_end(&self, session: &mut Session, epoch: i32) -> Option<(i32, i64)> {
        let (partition, leader_epoch) = (self.partition, self.last);
        let wanted = OffsetForLeaderPartition { partition, current_leader_epoch: epoch, leader_epoch };
        let topic = OffsetForLeaderTopic { topic: self.topic.clone(), partitions: vec![wanted] };
        let request = OffsetForLeaderEpochRequest { replica_id: CONSUMER, topics: vec![topic] };
        let version = session.highest::<OffsetForLeaderEpochRequest>();
        let deadline = self.client.after_ms(REQUEST_TIMEOUT_MS);
        let response = session.connection.call(version, &request, deadline).await.ok()?;
        let result = response.topics.first()?.partitions.first()?;
        (result.error_code == 0).then_some((result.leader_epoch, result.end_offset))
    }

    /// Seeks to `from` and discards the epoch of the last record.
    fn assign(&mut self, from: i64) {
        let (topic, partition) = (self.topic.clone(), self.partition);
        let op = self.client.invoke(Call::Assign { topic, partition, from, in_epochs: true });
        self.client.ok(op, Reply::Done);
        (self.next, self.last) = (Some(from), UNKNOWN);
    }

    /// Polls once. Returns whether the consumer can poll the same broker again.
    async fn poll(&mut self, session: &mut Session, max_bytes: u32) -> bool {
        let (Some(from), Some(topic)) = (self.next, session.topic(&self.topic).cloned()) else {
            return false;
        };
        let tp = TopicPartition { topic, partition: PartitionIndex(self.partition) };
        let max_bytes = max_bytes.max(1) as i32;
        let limits = FetchLimits { max_wait_ms: MAX_WAIT_MS, min_bytes: 1, max_bytes };
        let mut request = several::fetch(&[(tp.clone(), Offset(from))], limits);
        request.topics[0].partitions[0].current_leader_epoch = self.epoch;
        let (topic, partition) = (self.topic.clone(), self.partition);
        let op = self.client.invoke(Call::Fetch { topic, partition, from });
        let version = session.highest::<FetchRequest>().min(FETCH);
        let deadline = self.client.after_ms(REQUEST_TIMEOUT_MS);
        match session.connection.call(version, &request, deadline).await {
            Ok(response) => match several::fetched(&response, &tp) {
                Some(data) => self.polled(op, from, data),
                None => {
                    self.client.info(op, "nothing about it");
                    false
                }
            },
            Err(e) => {
                self.client.info(op, e.to_string());
                false
            }
        }
    }

    /// Processes the partition's data in a fetch response.
    fn polled(&mut self, op: u64, from: i64, data: &PartitionData) -> bool {
        if data.error_code != 0 {
            match ErrorCode::from_code(data.error_code) {
                ErrorCode::FencedLeaderEpoch => self.needs_epoch = true,
                // Reset the position, as any consumer does.
                ErrorCode::OffsetOutOfRange => self.next = None,
                _ => {}
            }
            self.client.info(op, code(data.error_code));
            return false;
        }
        match self.client.context.batches.read_from(from, data) {
            Ok((records, next)) => {
                (self.next, self.last) = (Some(next), last_epoch(data).unwrap_or(self.last));
                let log_start = data.log_start_offset;
                // Omit the high watermark: a new leader may report a lower one at first (KIP-207), and other
                // clients check it.
                self.client.ok(op, Reply::Fetched { high_watermark: -1, log_start, records });
                true
            }
            Err(why) => {
                self.client.ok(op, Reply::Corrupt { from, why });
                false
            }
        }
    }
}

/// A partition's leader epoch in a metadata response.
fn epoch_of(result: &MetadataResponse, name: &str, partition: i32) -> Option<i32> {
    let topic = result.topics.iter().find(|topic| topic.name.as_deref() == Some(name))?;
    let partition = topic.partitions.iter().find(|result| result.partition_index == partition)?;
    Some(partition.leader_epoch)
}

/// The epoch of the last batch.
fn last_epoch(data: &PartitionData) -> Option<i32> {
    let batches = batch::split(data.records.clone().into_bytes()).map_while(Result::ok);
    batches.filter_map(|batch| BatchHeader::parse(&batch).ok()).last().map(|header| header.leader_epoch.0)
}
