//! A client's connection, with its chosen API versions and cached topic metadata.
//!
//! Each session samples the version of every API from those that the broker supports, so that every version
//! is tested under every fault.

use super::optional_fields::OptionalFields;
use super::{Client, code};
use client::several::{self, TopicPartition};
use client::single::{self, FetchLimits, Topic};
use client::{CallError, Connection};
use model::{Offset, PartitionIndex, TopicId};
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::messages::fetch::{FetchRequest, FetchResponse};
use protocol::messages::metadata::{MetadataResponse, MetadataResponseBroker};
use protocol::{ErrorCode, Message, Request};
use sim_checkers::history::{Call, Reply};
use sim_scenario::ports::{FORWARDED_PORT, PORT};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

/// Timeout for connecting and for the session's initial requests.
const OPEN_MS: u64 = 3_000;

/// An open session.
pub struct Session {
    /// Its connection.
    pub connection: Connection,
    /// The sampled version, by API key.
    versions: BTreeMap<i16, i16>,
    /// The version range that both sides support, by API key.
    offered: BTreeMap<i16, (i16, i16)>,
    /// Topics by name.
    topics: BTreeMap<String, Topic>,
    /// The address of the connected broker.
    addr: SocketAddr,
    /// The leader's address for each partition that has one.
    leaders: BTreeMap<String, BTreeMap<i32, SocketAddr>>,
    /// Leaderless partitions whose replicas are all on brokers whose disks may have been replaced.
    lost: BTreeMap<String, BTreeSet<i32>>,
    pub(super) optional: OptionalFields,
}

/// The result of a poll.
pub enum Poll {
    /// The fetch succeeded.
    Read {
        /// The next fetch offset.
        next: i64,
        /// The high watermark.
        high_watermark: i64,
    },
    /// The offset does not exist.
    OutOfRange,
    /// The broker returned another error.
    Refused,
    /// The connection failed or returned corrupt records.
    Broken,
}

impl Session {
    /// Opens a session with a random broker, retrying until the client's deadline.
    pub async fn open(client: &mut Client) -> Option<Session> {
        let mut backoff_ms = 20;
        while !client.over() {
            if let Some(session) = Session::try_open(client).await {
                return Some(session);
            }
            client.rest_ms(backoff_ms).await;
            backoff_ms = (backoff_ms * 2).min(500);
        }
        None
    }

    async fn try_open(client: &mut Client) -> Option<Session> {
        let addr = *client.stream.pick(&client.context.brokers)?;
        Session::open_at(client, addr).await
    }

    /// The address of the connected broker.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// The address of a partition's leader, according to the cached metadata.
    pub fn leader(&self, topic: &str, partition: i32) -> Option<SocketAddr> {
        self.leaders.get(topic)?.get(&partition).copied()
    }

    /// Whether the connected broker leads the partition.
    pub fn is_with_leader(&self, topic: &str, partition: i32) -> bool {
        self.leader(topic, partition) == Some(self.addr)
    }

    /// The partitions of a topic that the connected broker leads.
    pub fn led_here(&self, topic: &str) -> Vec<i32> {
        let all = self.leaders.get(topic).into_iter().flatten();
        all.filter(|(_, leader)| **leader == self.addr).map(|(partition, _)| *partition).collect()
    }

    /// Whether a partition has no leader and all its replicas may have been on replaced disks.
    pub fn is_lost(&self, topic: &str, partition: i32) -> bool {
        self.lost.get(topic).is_some_and(|lost| lost.contains(&partition))
    }

    /// Returns a session with the partition's leader, reusing this one if possible. Falls back to any broker.
    pub async fn with_leader(self, client: &mut Client, topic: &str, partition: i32) -> Option<Session> {
        match self.leader(topic, partition) {
            Some(leader) if leader != self.addr => match Session::open_at(client, leader).await {
                Some(session) => Some(session),
                None => {
                    client.rest_ms(100).await;
                    Session::open(client).await
                }
            },
            _ => Some(self),
        }
    }

    /// Makes one attempt to open a session with this broker.
    pub async fn open_at(client: &mut Client, addr: SocketAddr) -> Option<Session> {
        let deadline = client.after_ms(OPEN_MS);
        let (host, security) = (addr.ip().to_string(), client.security().await);
        let opening =
            Connection::open_secured(&client.runtime, addr, &host, &client.name, &security, deadline);
        let mut connection = opening.await.ok()?;
        let version = client.stream.between(0, ApiVersionsRequest::SCHEMA.versions.max as u64) as i16;
        let offer = connection.call(version, &api_versions_request(), deadline).await.ok()?;
        let offered = offered(&offer);
        let versions = offered
            .iter()
            .map(|(key, (min, max))| (*key, client.stream.between(*min as u64, *max as u64) as i16))
            .collect();
        let mut session = Session {
            connection,
            versions,
            offered,
            topics: BTreeMap::new(),
            addr,
            leaders: BTreeMap::new(),
            lost: BTreeMap::new(),
            optional: OptionalFields::sample(client),
        };
        session.refresh(client).await.ok()?;
        Some(session)
    }

    /// Refreshes the metadata of all topics.
    pub async fn refresh(&mut self, client: &Client) -> Result<MetadataResponse, CallError> {
        let version = self.highest::<protocol::messages::metadata::MetadataRequest>();
        let request = single::all_topics(version);
        let response = self.connection.call(version, &request, client.after_ms(OPEN_MS)).await?;
        let addr = |at: &MetadataResponseBroker| {
            let port = u16::try_from(at.port).ok()?;
            let port = if port == FORWARDED_PORT { PORT } else { port };
            Some((at.node_id, SocketAddr::new(at.host.parse().ok()?, port)))
        };
        let brokers: BTreeMap<i32, SocketAddr> = response.brokers.iter().filter_map(addr).collect();
        for topic in &response.topics {
            let (Some(name), 0) = (&topic.name, topic.error_code) else { continue };
            let id = TopicId(topic.topic_id);
            client.context.recorder.learn(id, name);
            self.topics.insert(name.clone(), Topic { name: name.clone(), id });
            let leaders = self.leaders.entry(name.clone()).or_default();
            let lost = self.lost.entry(name.clone()).or_default();
            for partition in &topic.partitions {
                let leader = brokers.get(&partition.leader_id).copied();
                let index = partition.partition_index;
                let wiped = partition.replica_nodes.iter().all(|id| client.context.wiped.contains(id));
                match leader.is_none() && wiped {
                    true => lost.insert(index),
                    false => lost.remove(&index),
                };
                match leader {
                    Some(leader) => leaders.insert(index, leader),
                    None => leaders.remove(&index),
                };
            }
        }
        Ok(response)
    }

    /// A topic's name and ID.
    pub fn topic(&self, name: &str) -> Option<&Topic> {
        self.topics.get(name)
    }

    /// The name of the topic with this ID.
    pub(super) fn topic_name(&self, id: model::Uuid) -> Option<String> {
        self.topics.values().find(|topic| topic.id.0 == id).map(|topic| topic.name.clone())
    }

    /// The version of an API that this session uses.
    pub fn version<Q: Request>(&self) -> i16 {
        self.versions.get(&(Q::KEY as i16)).copied().unwrap_or(Q::SCHEMA.versions.min)
    }

    /// Sends a request in the session's version, and waits up to `ms` for the response.
    pub(super) async fn call<Q: Request>(
        &mut self,
        client: &Client,
        request: &Q,
        ms: u64,
    ) -> Result<Q::Response, CallError> {
        self.connection.call(self.version::<Q>(), request, client.after_ms(ms)).await
    }

    /// Makes the session use at least this version of an API.
    pub(super) fn raise_version<Q: Request>(&mut self, version_min: i16) {
        self.versions.insert(Q::KEY as i16, self.version::<Q>().max(version_min));
    }

    /// The highest version of an API that both sides support.
    pub fn highest<Q: Request>(&self) -> i16 {
        self.offered.get(&(Q::KEY as i16)).map_or(Q::SCHEMA.versions.min, |(_, max)| *max)
    }

    /// Polls one partition and records the operation.
    pub async fn poll(
        &mut self,
        client: &Client,
        topic: &Topic,
        partition: i32,
        from: i64,
        limits: FetchLimits,
    ) -> Poll {
        let tp = TopicPartition { topic: topic.clone(), partition: PartitionIndex(partition) };
        let polls = self.poll_many(client, &[(tp, Offset(from))], limits).await;
        polls.into_iter().next().expect("there is one result per partition")
    }

    /// Polls several partitions in one request. Records one operation and returns one result for each.
    pub async fn poll_many(
        &mut self,
        client: &Client,
        wanted: &[(TopicPartition, Offset)],
        limits: FetchLimits,
    ) -> Vec<Poll> {
        let invoke = |(tp, from): &(TopicPartition, Offset)| {
            let (topic, partition) = (tp.topic.name.clone(), tp.partition.0);
            client.invoke(Call::Fetch { topic, partition, from: from.0 })
        };
        let ops: Vec<u64> = wanted.iter().map(invoke).collect();
        let version = self.version::<FetchRequest>();
        let deadline = client.after_ms(OPEN_MS + limits.max_wait_ms.max(0) as u64);
        let request = self.optional.fetch(several::fetch(wanted, limits));
        let response = self.connection.call(version, &request, deadline).await;
        let requested = ops.into_iter().zip(wanted);
        match response {
            Ok(response) if response.error_code == 0 => {
                requested.map(|(op, (tp, from))| polled(client, op, tp, from.0, &response)).collect()
            }
            Ok(response) => {
                requested.for_each(|(op, _)| client.info(op, code(response.error_code)));
                wanted.iter().map(|_| Poll::Refused).collect()
            }
            Err(e) => {
                requested.for_each(|(op, _)| client.info(op, e.to_string()));
                wanted.iter().map(|_| Poll::Broken).collect()
            }
        }
    }

    /// Looks up the offset for a timestamp and records the operation. Returns `None` on any error.
    pub async fn offset(
        &mut self,
        client: &Client,
        topic: &Topic,
        partition: i32,
        timestamp: i64,
    ) -> Option<i64> {
        let op = client.invoke(Call::ListOffsets { topic: topic.name.clone(), partition, timestamp });
        let version = self.version::<protocol::messages::list_offsets::ListOffsetsRequest>();
        let request = single::list_offsets(topic, PartitionIndex(partition), timestamp);
        let request = self.optional.list_offsets(version, request);
        match self.connection.call(version, &request, client.after_ms(OPEN_MS)).await {
            Ok(response) => match single::listed(&response) {
                Some(listed) if listed.error_code == 0 => {
                    client.ok(op, Reply::Offset { offset: listed.offset });
                    Some(listed.offset)
                }
                listed => {
                    client.info(op, listed.map_or("nothing told".into(), |l| code(l.error_code)));
                    None
                }
            },
            Err(e) => {
                client.info(op, e.to_string());
                None
            }
        }
    }
}

/// Records the result for one partition of a fetch response.
fn polled(client: &Client, op: u64, tp: &TopicPartition, from: i64, response: &FetchResponse) -> Poll {
    let Some(data) = several::fetched(response, tp) else {
        client.info(op, "nothing about it");
        return Poll::Refused;
    };
    if data.error_code == ErrorCode::OffsetOutOfRange as i16 {
        client.fail(op, code(data.error_code));
        return Poll::OutOfRange;
    }
    if data.error_code != 0 {
        client.info(op, code(data.error_code));
        return Poll::Refused;
    }
    match client.context.batches.read_from(from, data) {
        Ok((records, next)) => {
            let high_watermark = data.high_watermark;
            client.ok(op, Reply::Fetched { high_watermark, log_start: data.log_start_offset, records });
            Poll::Read { next, high_watermark }
        }
        Err(why) => {
            client.ok(op, Reply::Corrupt { from, why });
            Poll::Broken
        }
    }
}

pub(super) fn api_versions_request() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: "tidemark-simulator".into(),
        client_software_version: "1".into(),
        ..Default::default()
    }
}

/// The version range that both sides support, by API key. Produce is advertised from version 0 but served
/// only from 3.
fn offered(offer: &ApiVersionsResponse) -> BTreeMap<i16, (i16, i16)> {
    let ours: BTreeMap<i16, (i16, i16)> =
        protocol::supported().iter().map(|s| (s.key as i16, (s.served_min, s.max))).collect();
    offer
        .api_keys
        .iter()
        .filter_map(|theirs| {
            let (min, max) = ours.get(&theirs.api_key)?;
            let range = ((*min).max(theirs.min_version), (*max).min(theirs.max_version));
            (range.0 <= range.1).then_some((theirs.api_key, range))
        })
        .collect()
}
