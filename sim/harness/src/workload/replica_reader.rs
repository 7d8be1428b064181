//! The client of the damage phase. It appends to a partition, reads it from every replica, and compares the
//! records with those that are known to be committed.

use super::transactions::consumer::{ABORT_KEY, list_offset};
use super::unclean_elector::UNCLEAN;
use super::{Client, EARLIEST, LATEST, Session, code};
use bytes::Bytes;
use client::single::{self, FetchLimits, Topic};
use model::{Offset, PartitionIndex, Timestamp, TopicId};
use protocol::ErrorCode;
use protocol::messages::describe_corrupt_logs::{DescribeCorruptLogsRequest, obstacle};
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use protocol::messages::fetch::{FetchRequest, PartitionData};
use protocol::messages::metadata::MetadataResponsePartition;
use records::batch::{self, BatchBuilder, BatchError, BatchHeader};
use runtime::Runtime;
use sim_checkers::oracle::committed_records::{CommittedRecords, Record, Records};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hasher};
use std::ops::Range;

const REQUEST_MS: u64 = 5_000;
/// The first Fetch version that followers serve.
const FOLLOWERS_FROM: i16 = 11;
/// The first DescribeLogDirs version that can list corrupt logs.
const TAGGED_FIELDS_FROM: i16 = 2;
/// Its coordinator deletes records at any time.
const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// The partitions that have several replicas, by the names of their directories.
pub(crate) type Logs = BTreeMap<String, CommittedRecords>;

/// Why a check has not passed.
pub(crate) enum Failure {
    /// The cluster may still recover.
    Unavailable(String),
    /// All brokers are available, but this partition has no leader.
    NoLeader(String, i32),
    /// A broker has given a wrong response.
    Wrong(String),
}

struct Reader<'a> {
    client: &'a mut Client,
    /// By broker ID.
    sessions: BTreeMap<i32, Session>,
}

/// Checks the partition with the directory `only`, or all that have several replicas.
pub(crate) async fn check(client: &mut Client, logs: &mut Logs, only: Option<&str>) -> Result<(), Failure> {
    let (context, mut sessions, mut topics) = (client.context.clone(), BTreeMap::new(), Vec::new());
    for (id, addr) in context.ids.iter().zip(context.brokers.iter()) {
        let unavailable = || Failure::Unavailable(format!("broker {id} is not available"));
        let mut session = Session::open_at(client, *addr).await.ok_or_else(unavailable)?;
        let metadata = session.refresh(client).await.ok();
        topics = metadata
            .filter(|it| it.brokers.iter().any(|it| it.node_id == *id))
            .ok_or_else(unavailable)?
            .topics;
        session.raise_version::<FetchRequest>(FOLLOWERS_FROM);
        sessions.insert(*id, session);
    }
    let (mut reader, mut unlisted) = (Reader { client, sessions }, BTreeSet::from_iter(logs.keys().cloned()));
    for listed in topics {
        let topic = Topic { name: listed.name.unwrap_or_default(), id: TopicId(listed.topic_id) };
        for partition in listed.partitions.iter().filter(|it| it.replica_nodes.len() > 1) {
            let dir = format!("{}-{}", topic.name, partition.partition_index);
            unlisted.remove(&dir);
            if only.is_none_or(|only| only == dir) {
                let log = logs.entry(dir).or_insert_with_key(|dir| CommittedRecords::of(dir));
                reader.check_partition(&topic, partition, log).await?;
            }
        }
    }
    unlisted.first().map_or(Ok(()), |dir| Err(Failure::Unavailable(format!("the metadata lacks {dir}"))))
}

/// Requests an unclean election. The next check shows the result.
pub(crate) async fn elect_uncleanly(mut client: Client, topic: String, index: i32) {
    let Some(mut session) = Session::open(&mut client).await else { return };
    let topic_partitions = Some(vec![TopicPartitions { topic, partitions: vec![index] }]);
    let request =
        ElectLeadersRequest { election_type: UNCLEAN, topic_partitions, timeout_ms: REQUEST_MS as i32 };
    session.raise_version::<ElectLeadersRequest>(1);
    let _ = session.call(&client, &request, REQUEST_MS).await;
}

/// Whether `tidemark status` would advise to salvage the log with this directory.
pub(crate) async fn needs_salvage(mut client: Client, dir: String) -> bool {
    for addr in client.context.brokers.clone().iter() {
        let Some(mut session) = Session::open_at(&mut client, *addr).await else { continue };
        session.raise_version::<DescribeCorruptLogsRequest>(TAGGED_FIELDS_FROM);
        let response = session.call(&client, &DescribeCorruptLogsRequest::default(), REQUEST_MS).await;
        let mut logs = response.into_iter().flat_map(|it| it.corrupt_logs);
        if logs.any(|it| {
            it.obstacle == obstacle::NO_COPY && format!("{}-{}", it.topic, it.partition_index) == dir
        }) {
            return true;
        }
    }
    false
}

/// The replica ID with which a follower too lists its offsets.
const DEBUGGING_REPLICA: i32 = -2;

#[derive(Clone, Copy)]
struct Replica<'a> {
    topic: &'a Topic,
    index: i32,
    broker: i32,
    leads: bool,
}

impl Replica<'_> {
    fn describe(self, what: &str) -> String {
        let role = if self.leads { "leader" } else { "follower" };
        format!("{}-{}: {role} {} {what}", self.topic.name, self.index, self.broker)
    }

    fn unavailable(self, what: &str) -> Failure {
        Failure::Unavailable(self.describe(what))
    }

    fn wrong(self, what: &str) -> Failure {
        Failure::Wrong(self.describe(what))
    }
}

impl Reader<'_> {
    async fn check_partition(
        &mut self,
        topic: &Topic,
        partition: &MetadataResponsePartition,
        log: &mut CommittedRecords,
    ) -> Result<(), Failure> {
        let index = partition.partition_index;
        if partition.leader_id < 0 {
            return Err(Failure::NoLeader(topic.name.clone(), index));
        }
        let replica = |broker| Replica { topic, index, broker, leads: broker == partition.leader_id };
        let leader = replica(partition.leader_id);
        let mut start = self.offset(leader, EARLIEST).await?.max(log.start().unwrap_or(0));
        if log.start().is_none() {
            // As in Kafka, each replica has applied the retention by itself.
            for broker in &partition.replica_nodes {
                start = start.max(self.own_start(replica(*broker)).await?);
            }
        }
        let offsets = start..self.offset(leader, LATEST).await?;
        if topic.name != SHARE_STATE_TOPIC {
            log.check_start(offsets.start).map_err(|why| leader.wrong(&why))?;
        }
        if offsets.end < log.end() {
            return Err(leader.unavailable(&format!("ends at {} instead of {}", offsets.end, log.end())));
        }
        for broker in &partition.isr_nodes {
            self.read(replica(*broker), offsets.clone(), log).await?;
        }
        if let Some(broker) = partition.replica_nodes.iter().find(|id| !partition.isr_nodes.contains(id)) {
            return Err(replica(*broker).unavailable("is not in sync"));
        }
        log.confirm(offsets);
        let is_plain = self.client.context.topics.iter().any(|it| it.name == topic.name);
        if is_plain { self.append(leader, log).await } else { Ok(()) }
    }

    fn session(&mut self, replica: Replica<'_>) -> (&Client, &mut Session) {
        (self.client, self.sessions.get_mut(&replica.broker).expect("each broker has a session"))
    }

    async fn offset(&mut self, leader: Replica<'_>, timestamp: i64) -> Result<i64, Failure> {
        let (client, session) = self.session(leader);
        let offset = list_offset(client, session, (leader.topic, leader.index), timestamp, true).await;
        offset.ok_or_else(|| leader.unavailable("lists no offset"))
    }

    async fn own_start(&mut self, replica: Replica<'_>) -> Result<i64, Failure> {
        let (client, session) = self.session(replica);
        let mut request = single::list_offsets(replica.topic, PartitionIndex(replica.index), EARLIEST);
        request.replica_id = DEBUGGING_REPLICA;
        let response = session.call(client, &request, REQUEST_MS).await.ok();
        let listed = response.as_ref().and_then(single::listed).filter(|it| it.error_code == 0);
        Ok(listed.ok_or_else(|| replica.unavailable("lists no offset"))?.offset)
    }

    async fn append(&mut self, leader: Replica<'_>, log: &mut CommittedRecords) -> Result<(), Failure> {
        let (client, session) = self.session(leader);
        let (text, mut batch) = (Bytes::from(client.true_now().0.to_string()), BatchBuilder::produced());
        batch.push(Timestamp(client.runtime.wall_ms()), Some(&text), Some(&text));
        let request =
            single::produce(leader.topic, PartitionIndex(leader.index), -1, REQUEST_MS as i32, batch.build());
        let response = session.call(client, &request, REQUEST_MS).await.ok();
        let produced = response.as_ref().and_then(single::produced).filter(|it| it.error_code == 0);
        let offset = produced.ok_or_else(|| leader.unavailable("fails acks=all"))?.base_offset;
        log.add(offset, &record(Some(&text), Some(&text))).map_err(|why| leader.wrong(&why))
    }

    async fn read(
        &mut self,
        replica: Replica<'_>,
        offsets: Range<i64>,
        log: &mut CommittedRecords,
    ) -> Result<(), Failure> {
        let (mut served, mut next, mut result) = (Records::new(), offsets.start, Ok(()));
        while next < offsets.end && result.is_ok() {
            result = self.fetch(replica, next, &mut served).await.map(|after| next = after);
        }
        // In a compacted log, the records after a failed fetch may be the reason for a gap before it.
        if result.is_ok() || !log.is_compacted() {
            log.compare(offsets.start..next, &served).map_err(|why| replica.wrong(&why))?;
        }
        result
    }

    /// Returns the next offset.
    async fn fetch(&mut self, replica: Replica<'_>, from: i64, served: &mut Records) -> Result<i64, Failure> {
        // A follower learns the high watermark later than its leader.
        let limits = FetchLimits {
            max_wait_ms: 2_000,
            min_bytes: 1,
            max_bytes: 1 << self.client.stream.between(10, 18),
        };
        let mut request = single::fetch(replica.topic, PartitionIndex(replica.index), Offset(from), limits);
        request.isolation_level = 1;
        let (client, session) = self.session(replica);
        let response = session.call(client, &request, REQUEST_MS).await.ok();
        let data = response
            .as_ref()
            .and_then(single::fetched)
            .ok_or_else(|| replica.unavailable("fails a fetch"))?;
        let returns = |what: &str| format!("returns {what} at offset {from}");
        match ErrorCode::from_code(data.error_code) {
            ErrorCode::None => {}
            ErrorCode::OffsetOutOfRange if replica.leads && replica.topic.name != SHARE_STATE_TOPIC => {
                return Err(replica.wrong(&returns(&code(data.error_code))));
            }
            _ => return Err(replica.unavailable(&returns(&code(data.error_code)))),
        }
        // librdkafka does not verify checksums by default, so an invalid batch is a wrong response.
        let next = decode(data, from, served)
            .map_err(|why| replica.wrong(&returns(&format!("an invalid batch ({why})"))))?;
        if next > from { Ok(next) } else { Err(replica.unavailable(&returns("no records"))) }
    }
}

/// Adds the committed records from offset `from` on, and returns the next offset.
fn decode(data: &PartitionData, from: i64, served: &mut Records) -> Result<i64, BatchError> {
    let mut aborted = data.aborted_transactions.clone().unwrap_or_default();
    let (mut aborting, mut next) = (BTreeSet::new(), from);
    for bytes in batch::split(data.records.clone().into_bytes()) {
        let bytes = bytes?;
        batch::check_crc(&bytes)?;
        let header = BatchHeader::parse(&bytes)?;
        next = header.next_offset().0;
        aborting.extend(aborted.extract_if(.., |it| it.first_offset < next).map(|it| it.producer_id));
        let is_aborted = header.is_transactional() && aborting.contains(&header.producer_id.0);
        for read in batch::records(&bytes) {
            let read = read?;
            if header.is_control() && read.key.as_deref() == Some(&ABORT_KEY[..]) {
                aborting.remove(&header.producer_id.0);
            } else if !header.is_control() && !is_aborted && read.offset.0 >= from {
                served.insert(read.offset.0, record(read.key.as_deref(), read.value.as_deref()));
            }
        }
    }
    Ok(next)
}

fn record(key: Option<&[u8]>, value: Option<&[u8]>) -> Record {
    let checksum = |bytes| {
        let mut hasher = DefaultHasher::new();
        hasher.write(bytes);
        hasher.finish()
    };
    Record { key: key.map(Bytes::copy_from_slice), value: value.map(checksum) }
}
