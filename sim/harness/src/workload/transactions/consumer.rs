//! A consumer of transactions on raw requests. It drops aborted records in the same way as the Java client.

use super::router::{REQUEST_MS, Router};
use crate::workload::{Client, EARLIEST, LATEST, Session};
use client::single::{self, FetchLimits, Topic};
use model::{Offset, PartitionIndex};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchRequest, PartitionData};
use protocol::messages::list_offsets::ListOffsetsRequest;
use records::batch::{self, BatchError, BatchHeader};
use sim_checkers::history::Value;
use std::collections::BTreeSet;

/// The first Fetch version that followers serve, and the first ListOffsets version with an isolation level.
const FOLLOWERS_FROM: i16 = 11;
const ISOLATION_FROM: i16 = 2;
/// The key of an abort marker: version 0, and the type.
pub(in crate::workload) const ABORT_KEY: [u8; 4] = [0, 0, 0, 0];

/// A successful fetch.
pub(in crate::workload) struct Fetched {
    /// The consumer's position afterwards.
    pub(in crate::workload) next: i64,
    /// Those that a workload has sent, and that the response does not list as aborted.
    pub(in crate::workload) records: Vec<(i64, Value)>,
    pub(in crate::workload) stable: i64,
    pub(in crate::workload) log_start: i64,
}

pub(super) async fn run(mut client: Client) {
    let Some(router) = Router::open(&mut client, 0).await else { return };
    while let Some((name, partition)) = client.any_partition().filter(|_| !client.over()) {
        client.next_operation().await;
        // After an error, the consumer continues with another partition.
        let _ = consume(&mut client, router.topic(&name), partition).await;
    }
}

/// Reads one partition for a while, from a random position on the leader or on another broker.
async fn consume(client: &mut Client, topic: &Topic, partition: i32) -> Option<()> {
    let mut session = Session::open(client).await?.with_leader(client, &topic.name, partition).await?;
    let read_committed = client.percent(85);
    let start = list_offset(client, &mut session, (topic, partition), EARLIEST, read_committed).await?;
    let end = list_offset(client, &mut session, (topic, partition), LATEST, read_committed).await?;
    let behind = [0, 20, u64::MAX][client.stream.index(3)].min(u64::try_from(end - start).unwrap_or(0));
    let mut from = end - client.stream.between(0, behind) as i64;
    if client.percent(50) {
        let addr = *client.stream.pick(&client.context.brokers)?;
        session = Session::open_at(client, addr).await?;
    }
    let max_bytes = 1 << client.stream.between(6, 16);
    let limits = FetchLimits { max_wait_ms: [0, 500][client.stream.index(2)], min_bytes: 1, max_bytes };
    for _ in 0..client.stream.between(1, 20) {
        from = fetch(client, &mut session, (topic, partition), from, read_committed, limits).await.ok()?.next;
        client.next_operation().await;
        if client.over() {
            break;
        }
    }
    Some(())
}

/// Sends ListOffsets. Returns `None` on any error.
pub(in crate::workload) async fn list_offset(
    client: &Client,
    session: &mut Session,
    (topic, partition): (&Topic, i32),
    timestamp: i64,
    read_committed: bool,
) -> Option<i64> {
    let mut request = single::list_offsets(topic, PartitionIndex(partition), timestamp);
    request.isolation_level = read_committed.into();
    let version = session.version::<ListOffsetsRequest>().max(ISOLATION_FROM);
    let response = session.connection.call(version, &request, client.after_ms(REQUEST_MS)).await.ok()?;
    single::listed(&response).filter(|listed| listed.error_code == 0).map(|listed| listed.offset)
}

/// Fetches from a partition. The model of the records checks the response.
pub(in crate::workload) async fn fetch(
    client: &Client,
    session: &mut Session,
    (topic, partition): (&Topic, i32),
    from: i64,
    read_committed: bool,
    limits: FetchLimits,
) -> Result<Fetched, ErrorCode> {
    let mut request = single::fetch(topic, PartitionIndex(partition), Offset(from), limits);
    request.isolation_level = read_committed.into();
    let version_min = if session.is_with_leader(&topic.name, partition) { 0 } else { FOLLOWERS_FROM };
    let version = session.version::<FetchRequest>().max(version_min);
    let deadline = client.after_ms(REQUEST_MS + limits.max_wait_ms as u64);
    let response = session.connection.call(version, &request, deadline).await.ok();
    let data = response.as_ref().and_then(single::fetched).ok_or(ErrorCode::NetworkException)?;
    if data.error_code != 0 {
        return Err(ErrorCode::from_code(data.error_code));
    }
    decode(data, from).map_err(|_| ErrorCode::CorruptMessage)
}

fn decode(data: &PartitionData, from: i64) -> Result<Fetched, BatchError> {
    let (mut aborted, mut aborting) =
        (data.aborted_transactions.clone().unwrap_or_default(), BTreeSet::new());
    let (mut next, mut records) = (from, Vec::new());
    for bytes in batch::split(data.records.clone().into_bytes()) {
        let bytes = bytes?;
        let header = BatchHeader::parse(&bytes)?;
        next = header.next_offset().0;
        aborting.extend(aborted.extract_if(.., |it| it.first_offset < next).map(|it| it.producer_id));
        let is_aborted = header.is_transactional() && aborting.contains(&header.producer_id.0);
        for record in batch::records(&bytes) {
            let record = record?;
            if header.is_control() && record.key.as_deref() == Some(&ABORT_KEY[..]) {
                aborting.remove(&header.producer_id.0);
            } else if !header.is_control() && !is_aborted && record.offset.0 >= from {
                records.extend(
                    Value::from_record(None, record.value.as_deref()).map(|it| (record.offset.0, it)),
                );
            }
        }
    }
    Ok(Fetched { next, records, stable: data.last_stable_offset, log_start: data.log_start_offset })
}
