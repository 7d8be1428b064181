//! Reads offsets and batches from the leaders of one topic, with one connection to each.

use super::decode::{Named, Schemas, Side, Unavailable};
use super::query::{Offsets, Start};
use super::search::{Fetch, FetchError, Fetched, Source};
use crate::prelude::*;
use client::consumer::AbortedTransactions;
use client::{Link, single};
use model::time::{Duration, Instant};
use model::{CollectByInsert, Offset, PartitionIndex, ProducerId, TopicId};
use protocol::messages::describe_corrupt_logs::DescribeCorruptLogsRequest;
use protocol::messages::describe_log_dirs::DescribableLogDirTopic;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use protocol::messages::metadata::MetadataResponseTopic;
use protocol::{ErrorCode, Request};
use records::batch::Record;
use schema::Schema;
use std::collections::BTreeMap;

/// The time that a leader has for one response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// `fetch.max.wait.ms`. A search fetches only offsets that exist, so a leader rarely waits.
const FETCH_WAIT_MS: i32 = 500;
/// The most time for which a step waits after its principal was throttled.
const THROTTLE_WAIT_MAX: Duration = Duration::from_secs(2);
/// The timestamps for which ListOffsets returns the end and the start of the log.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

/// A timestamp for ListOffsets, whether to send it with `read_committed`, and where its offset goes.
type Lookup = (i64, bool, fn(&mut Offsets, i64));

pub(super) struct Leaders {
    cx: Context,
    topic: single::Topic,
    leaders: BTreeMap<i32, i32>,
    /// A broker that has failed once is not tried again.
    links: BTreeMap<i32, Result<Link, String>>,
}

impl Leaders {
    pub fn new(cx: &Context, name: &str, topic: &MetadataResponseTopic) -> Leaders {
        let led = topic.partitions.iter().filter(|partition| partition.leader_id >= 0);
        Leaders {
            cx: cx.clone(),
            topic: single::Topic { name: name.to_owned(), id: TopicId(topic.topic_id) },
            leaders: led
                .map(|partition| (partition.partition_index, partition.leader_id))
                .collect_by_insert(),
            links: BTreeMap::new(),
        }
    }

    /// The offsets of each partition, or why they are not known.
    pub async fn offsets(
        &mut self,
        partitions: &[i32],
        start: Start,
    ) -> BTreeMap<i32, Result<Offsets, String>> {
        let (mut all, mut by_leader) = (BTreeMap::new(), BTreeMap::<i32, Vec<i32>>::new());
        for &partition in partitions {
            let leader = self.leader(partition);
            leader.iter().for_each(|leader| by_leader.entry(*leader).or_default().push(partition));
            all.insert(partition, leader.map(|_| Offsets::default()));
        }
        // Each offset only grows, so in this order none exceeds the next.
        let mut lookups: Vec<Lookup> = vec![
            (EARLIEST, false, |it, offset| it.log_start = offset),
            (LATEST, true, |it, offset| it.last_stable = offset),
            (LATEST, false, |it, offset| it.high_watermark = offset),
        ];
        if let Start::Time(ms) = start {
            lookups.push((ms, false, |it, offset| it.at_time = (offset >= 0).then_some(offset)));
        }
        for (leader, partitions) in by_leader {
            for &(timestamp, is_stable, set) in &lookups {
                let listed = self.list(leader, &partitions, timestamp, is_stable).await;
                for (partition, offset) in listed {
                    match (all.get_mut(&partition), offset) {
                        (Some(Ok(offsets)), Ok(offset)) => set(offsets, offset),
                        (Some(entry), Err(why)) => *entry = Err(why),
                        _ => {}
                    }
                }
            }
        }
        all
    }

    /// Loads the schemas that a record names.
    pub async fn load_schemas(&mut self, record: &Record, schemas: &mut Schemas) {
        while let Err(named) = schemas.of(record, Side::Key).and(schemas.of(record, Side::Value)) {
            schemas.insert(named, self.schema(named).await);
        }
    }

    async fn list(
        &mut self,
        leader: i32,
        partitions: &[i32],
        timestamp: i64,
        is_stable: bool,
    ) -> Vec<(i32, Result<i64, String>)> {
        let wanted =
            |&partition_index| ListOffsetsPartition { partition_index, timestamp, ..Default::default() };
        let topic = ListOffsetsTopic {
            name: self.topic.name.clone(),
            partitions: partitions.iter().map(wanted).collect(),
        };
        let request = ListOffsetsRequest {
            replica_id: -1,
            isolation_level: is_stable.into(),
            topics: vec![topic],
            timeout_ms: RESPONSE_TIMEOUT.as_millis() as i32,
        };
        match self.call(leader, &request).await {
            Ok(response) => {
                let listed = response.topics.into_iter().flat_map(|topic| topic.partitions);
                listed.map(|it| (it.partition_index, check(it.error_code).map(|()| it.offset))).collect()
            }
            Err(why) => partitions.iter().map(|partition| (*partition, Err(why.clone()))).collect(),
        }
    }

    fn leader(&self, partition: i32) -> Result<i32, String> {
        self.leaders.get(&partition).copied().ok_or_else(|| "There is no leader.".to_owned())
    }

    async fn call<Q: Request>(&mut self, broker: i32, request: &Q) -> Result<Q::Response, String> {
        let mut link = match self.links.remove(&broker) {
            Some(link) => link,
            None => self.cx.link(broker).await.map_err(|why| why.message),
        };
        let response = match &mut link {
            Ok(link) => match link.call(request, RESPONSE_TIMEOUT).await {
                Some(response) => response.map_err(|why| format!("Broker {broker} did not respond: {why}.")),
                None => Err(format!("Broker {broker} does not support the request.")),
            },
            Err(why) => Err(why.clone()),
        };
        self.links.insert(broker, response.as_ref().map_err(String::clone).and(link));
        response
    }
}

impl Leaders {
    /// The message for a storage error, if only the object store has the offset.
    async fn store_failure(&mut self, leader: i32, partition: i32, offset: i64) -> Option<String> {
        let topic = DescribableLogDirTopic { topic: self.topic.name.clone(), partitions: Vec::new() };
        let tiers = self.call(leader, &DescribeCorruptLogsRequest::of(vec![topic])).await.ok()?;
        let log = tiers.tiered_logs.iter().find(|log| log.partition_index == partition);
        // A principal without Describe on the cluster is not told which tier has the offset.
        match log.map(|log| offset < log.local_start_offset) {
            Some(true) => Some(format!(
                "The broker cannot read the records from the object store. {}",
                tiers.store_failure
            )),
            None if tiers.error_code != 0 => {
                Some("The broker cannot read its disk or its object store.".to_owned())
            }
            _ => None,
        }
    }
}

impl Source for Leaders {
    fn now(&self) -> Instant {
        self.cx.session.node().now()
    }

    async fn fetch(
        &mut self,
        Fetch { partition, offset, bytes_max, is_stable }: Fetch,
    ) -> Result<Fetched, FetchError> {
        let limits =
            single::FetchLimits { max_wait_ms: FETCH_WAIT_MS, min_bytes: 1, max_bytes: bytes_max as i32 };
        let request = single::fetch(&self.topic, PartitionIndex(partition), Offset(offset), limits);
        let request = FetchRequest { isolation_level: is_stable.into(), ..request };
        let leader = self.leader(partition).map_err(FetchError::Failed)?;
        let response = self.call(leader, &request).await.map_err(FetchError::Failed)?;
        check(response.error_code).map_err(FetchError::Failed)?;
        let data =
            response.responses.into_iter().flat_map(|topic| topic.partitions).next().unwrap_or_default();
        if data.error_code == ErrorCode::KafkaStorageError as i16
            && let Some(why) = self.store_failure(leader, partition, offset).await
        {
            return Err(FetchError::Failed(why));
        }
        check(data.error_code).map_err(FetchError::Failed)?;
        let records = data.records.into_bytes();
        if records.is_empty() && response.throttle_time_ms > 0 {
            let wait = Duration::from_millis(response.throttle_time_ms as u64).min(THROTTLE_WAIT_MAX);
            self.cx.session.node().sleep_until(self.now() + wait).await;
            return Err(FetchError::Throttled);
        }
        let aborted = data.aborted_transactions.into_iter().flatten();
        let aborted = aborted.map(|it| (it.first_offset, ProducerId(it.producer_id)));
        Ok(Fetched { records, aborted: AbortedTransactions::new(aborted) })
    }

    async fn schema(&mut self, (side, key): Named) -> Result<Schema, Unavailable> {
        match self.cx.session.schema_by_key(key, Some(&side.subject(&self.topic.name))).await {
            Ok(schema) => Ok(schema),
            Err(why) if why.status() != 404 => Err(Unavailable::Failed(why.to_string())),
            Err(_) => Err(Unavailable::NotRegistered),
        }
    }
}

fn check(code: i16) -> Result<(), String> {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        ErrorCode::TopicAuthorizationFailed => {
            Err("The principal needs the Read permission on the topic.".into())
        }
        ErrorCode::OffsetOutOfRange => Err("The records were deleted while they were being read.".into()),
        code => Err(code.description().to_owned()),
    }
}

/// One message for each cause, with its partitions.
pub(super) fn describe_failures(failures: &BTreeMap<i32, String>) -> Vec<String> {
    let mut by_cause = BTreeMap::<&str, Vec<i32>>::new();
    failures.iter().for_each(|(partition, why)| by_cause.entry(why).or_default().push(*partition));
    let describe = |(why, partitions): (&str, Vec<i32>)| match partitions.len() {
        1 => format!("Cannot read partition {}. {why}", partitions[0]),
        2..=10 => format!("Cannot read partitions {}. {why}", format::list(&partitions)),
        count => format!("Cannot read {count} partitions. {why}"),
    };
    by_cause.into_iter().map(describe).collect()
}
