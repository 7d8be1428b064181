//! The [auditors](Audit), and the requests that several of them send.

pub(crate) mod administrators;
mod cluster_state;
mod compaction;
pub(crate) mod conformance;
mod copies;
pub(crate) mod degraded;
mod elections;
mod fetch_sessions;
mod groups;
mod lookups;
mod member;
pub(crate) mod membership;
mod offset_expiry;
mod producer_expiry;
mod quotas;
mod rebalances;
mod recreation;
mod registry;
mod rejections;
mod rounds;
pub(crate) mod security;
pub(crate) mod share;
mod topics;
mod transactions;
mod voter_changes;

pub(crate) use cluster_state::{Facts, cluster_state};
pub(crate) use elections::{elect_preferred, misplaced_leader};
pub(crate) use rebalances::group_with_members;
pub(crate) use registry::read_registry;
pub(crate) use voter_changes::settle_voters;

use super::{Client, EARLIEST, LATEST, Session, code};
use bytes::Bytes;
use client::Connection;
use client::single::{self, Topic};
use model::{Instant, PartitionIndex, Timestamp};
use protocol::Request;
use protocol::messages::list_offsets::{ListOffsetsPartitionResponse, ListOffsetsRequest};
use protocol::messages::metadata::MetadataResponse;
use protocol::messages::produce::{ProduceRequest, ProduceResponse};
use records::batch::BatchBuilder;
use sim_checkers::checkers::audits::{Audited, Observation};
use sim_checkers::history::{COMPACTED, Call, Reply, Value};
use sim_scenario::scenario::{Audit, Group};

/// Request timeout, in milliseconds.
const REQUEST_MS: u64 = 5_000;
/// The first ListOffsets version with leader epochs.
const LIST_EPOCHS_FROM: i16 = 4;
/// The first Fetch version with leader epochs.
const FETCH_EPOCHS_FROM: i16 = 9;

/// Runs an auditor. `number` is even in the fault phase and odd in the audit phase.
pub(super) async fn run(mut client: Client, audit: Audit, number: u32) {
    client.stream = client.stream.fork(&number.to_string());
    match audit {
        Audit::Lookups => lookups::run(client).await,
        Audit::FetchSessions => fetch_sessions::run(client).await,
        Audit::Rebalances => rebalances::run(client, number).await,
        Audit::Quotas => quotas::run(client, number).await,
        Audit::ProducerExpiry => producer_expiry::run(client, number).await,
        Audit::OffsetExpiry => offset_expiry::run(client, number).await,
        Audit::Elections => elections::run(client).await,
        Audit::Topics => topics::run(client, number).await,
        Audit::Compaction => compaction::run(client, number).await,
        Audit::Groups => groups::run(client, number).await,
        Audit::Recreation => recreation::run(client, number).await,
        Audit::Transactions => transactions::run(client, number).await,
        Audit::Rejections => rejections::run(client).await,
        Audit::SecurityAdmin => security::admin::run(client).await,
        Audit::RestrictedUser => security::user::run(client, number).await,
        Audit::Registry => registry::run(client, number).await,
        Audit::VoterChanges => voter_changes::run(client, number).await,
        Audit::ConsumerMember => membership::run(client, Group::Consumer, number).await,
        Audit::MixedMember => membership::run(client, Group::Mixed, number).await,
        Audit::StreamsMember => membership::run(client, Group::Streams, number).await,
        Audit::ShareMember => share::run(client, number).await,
        Audit::ShareTransactions => share::run_transactions(client).await,
        Audit::Copies => copies::run(client, number).await,
        Audit::Cleanup => {}
    }
}

impl Client {
    /// The true time.
    pub(super) fn true_now(&self) -> Instant {
        self.context.world.now()
    }

    /// Records the outcome of a produce to one partition. Returns the error code and the base offset.
    fn finish_produce(
        &self,
        op: u64,
        response: Option<&ProduceResponse>,
        is_definite: fn(i16) -> bool,
    ) -> Option<(i16, i64)> {
        let result = response.and_then(single::produced).map(|it| (it.error_code, it.base_offset));
        match result {
            Some((0, base)) => self.ok(op, Reply::Produced { base }),
            Some((error, _)) if is_definite(error) => self.fail(op, code(error)),
            Some((error, _)) => self.info(op, code(error)),
            None => self.info(op, "no response"),
        }
        result
    }

    /// Reports the result of a request that was sent at `began`.
    pub(super) fn observed(&self, began: Instant, what: Observation) {
        self.recorder().audited(&Audited { client: &self.name, began, what });
    }
}

/// Sends a request in the session's version, but at least in `version_min`. Returns `None` without a
/// response.
async fn call<Q: Request>(
    client: &Client,
    session: &mut Session,
    version_min: i16,
    request: &Q,
) -> Option<Q::Response> {
    let version = session.version::<Q>().max(version_min);
    session.connection.call(version, request, client.after_ms(REQUEST_MS)).await.ok()
}

/// Connects to the controller listener of a node.
async fn connect_to_controller(client: &Client, node: i32) -> Option<Connection> {
    let (_, addr) = client.nodes().into_iter().find(|(id, _)| *id == node)?;
    let (host, security, deadline) =
        (addr.ip().to_string(), client.security().await, client.after_ms(REQUEST_MS));
    Connection::open_secured(&client.runtime, addr, &host, &client.name, &security, deadline).await.ok()
}

/// Opens a session with a partition's leader, as far as the metadata is current.
async fn leader_session(client: &mut Client, topic: &str, partition: i32) -> Option<(Session, Topic)> {
    let session = Session::open(client).await?.with_leader(client, topic, partition).await?;
    let known = session.topic(topic)?.clone();
    session.is_with_leader(topic, partition).then_some((session, known))
}

/// A partition, with the leader epoch that a request states for it; -1 for none.
#[derive(Clone, Copy)]
struct PartitionInEpoch<'a> {
    topic: &'a Topic,
    partition: i32,
    epoch: i32,
}

/// A partition's leader epoch in a metadata response.
fn leader_epoch(metadata: &MetadataResponse, topic: &str, partition: i32) -> Option<i32> {
    let topic = metadata.topics.iter().find(|known| known.name.as_deref() == Some(topic))?;
    let known = topic.partitions.iter().find(|known| known.partition_index == partition)?;
    Some(known.leader_epoch).filter(|epoch| *epoch >= 0)
}

/// Sends ListOffsets in a leader epoch. Returns `None` on any error.
async fn list_offset(
    client: &Client,
    session: &mut Session,
    PartitionInEpoch { topic, partition, epoch }: PartitionInEpoch<'_>,
    timestamp: i64,
) -> Option<ListOffsetsPartitionResponse> {
    let mut request: ListOffsetsRequest = single::list_offsets(topic, PartitionIndex(partition), timestamp);
    request.topics[0].partitions[0].current_leader_epoch = epoch;
    let version_min = if timestamp < EARLIEST { lookups::MAX_TIMESTAMP_FROM } else { LIST_EPOCHS_FROM };
    let response = call(client, session, version_min, &request).await?;
    single::listed(&response).filter(|listed| listed.error_code == 0).cloned()
}

/// Builds a batch with one record, whose value has at least `len` bytes.
fn batch_of(mut builder: BatchBuilder, topic: &Topic, value: Value, len: usize, timestamp: i64) -> Bytes {
    let mut bytes = format!("{value} ").into_bytes();
    bytes.resize(len.max(bytes.len()), b'a');
    let key = topic.name.starts_with(COMPACTED).then(|| value.key());
    builder.push(Timestamp(timestamp), key.as_ref().map(String::as_bytes), Some(&bytes));
    builder.build()
}

/// Produces a batch of [`batch_of`] with `acks=all` and records the operation. Returns the offset and the
/// throttle time if the batch was acknowledged.
async fn produce(
    client: &Client,
    session: &mut Session,
    (topic, partition): (&Topic, i32),
    value: Value,
    batch: Bytes,
) -> Option<(i64, i32)> {
    let request: ProduceRequest =
        single::produce(topic, PartitionIndex(partition), -1, REQUEST_MS as i32, batch);
    let op =
        client.invoke(Call::Produce { topic: topic.name.clone(), partition, acks: -1, values: vec![value] });
    let response = call(client, session, 0, &request).await;
    let (error, base) = client.finish_produce(op, response.as_ref(), |_| false)?;
    (error == 0).then_some((base, response?.throttle_time_ms))
}
