//! A consumer of transactions on raw requests. It drops aborted records in the same way as the Java client.

use super::router::{REQUEST_MS, Router};
use crate::workload::{Client, EARLIEST, LATEST, Session};
use bytes::Bytes;
use client::single::{self, FetchLimits, Topic};
use model::{Offset, PartitionIndex};
use protocol::ErrorCode;
use protocol::messages::fetch::{AbortedTransaction, FetchRequest};
use protocol::messages::list_offsets::ListOffsetsRequest;
use records::batch::{self, BatchHeader};
use sim_checkers::checkers::transactions::{Batch, BatchKind, Observed, ProducerEpoch, Read, ReadAs};
use sim_checkers::history::{COMPACTED, Value};
use std::collections::BTreeSet;

/// The first Fetch version that followers serve, and the first ListOffsets version with an isolation level.
const FOLLOWERS_FROM: i16 = 11;
const ISOLATION_FROM: i16 = 2;
/// The keys of the markers: version 0, and the type.
pub(in crate::workload) const ABORT_KEY: [u8; 4] = [0, 0, 0, 0];
const COMMIT_KEY: [u8; 4] = [0, 0, 0, 1];

/// A successful fetch.
pub(in crate::workload) struct Fetched {
    pub(in crate::workload) read: Read,
    pub(super) batches: Vec<Batch>,
    pub(super) stable: i64,
    pub(super) high_watermark: i64,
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
    if read_committed {
        client.report(Observed::StableOffset((topic.name.clone(), partition), end));
    }
    let behind = [0, 20, u64::MAX][client.stream.index(3)].min(u64::try_from(end - start).unwrap_or(0));
    let mut from = end - client.stream.between(0, behind) as i64;
    if client.percent(50) {
        let addr = *client.stream.pick(&client.context.brokers)?;
        session = Session::open_at(client, addr).await?;
    }
    let max_bytes = 1 << client.stream.between(6, 16);
    let limits = FetchLimits { max_wait_ms: [0, 500][client.stream.index(2)], min_bytes: 1, max_bytes };
    for _ in 0..client.stream.between(1, 20) {
        from = fetch(client, &mut session, (topic, partition), from, read_committed, limits)
            .await
            .ok()?
            .read
            .next;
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

/// Fetches from a partition and reports the result.
pub(super) async fn fetch(
    client: &Client,
    session: &mut Session,
    tp: (&Topic, i32),
    from: i64,
    read_committed: bool,
    limits: FetchLimits,
) -> Result<Fetched, ErrorCode> {
    let fetched = fetch_unreported(client, session, tp, from, read_committed, limits).await?;
    client.report(Observed::Read(fetched.read.clone()));
    Ok(fetched)
}

/// Fetches from a partition, and reports only a corrupt response.
pub(in crate::workload) async fn fetch_unreported(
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
    let tp = (topic.name.clone(), partition);
    let batches = decode(data.records.clone().into_bytes(), from, topic.name.starts_with(COMPACTED));
    let batches = batches.map_err(|why| {
        client.report(Observed::Corrupt(tp.clone(), why));
        ErrorCode::CorruptMessage
    })?;
    let aborted = read_committed.then(|| data.aborted_transactions.clone().unwrap_or_default());
    let (stable, high_watermark) = (data.last_stable_offset, data.high_watermark);
    let read = Read {
        tp,
        read_committed,
        from,
        next: batches.last().map_or(from, |batch| batch.next),
        ends: Some((stable, high_watermark)),
        records: filter(&batches, aborted, from),
    };
    Ok(Fetched { read, batches, stable, high_watermark })
}

/// Decodes the batches of a response, and checks that they continue at offset `from`.
fn decode(bytes: Bytes, from: i64, is_compacted: bool) -> Result<Vec<Batch>, String> {
    let mut batches: Vec<Batch> = Vec::new();
    for bytes in batch::split(bytes) {
        let batch = decode_batch(&bytes.map_err(|e| e.to_string())?)?;
        let position = batches.last().map_or(from, |last| last.next);
        let overlaps = batch.next <= position || batch.base < position && !batches.is_empty();
        if overlaps || batch.base > position && !is_compacted {
            return Err(format!("a batch from {} to {} follows offset {position}", batch.base, batch.next));
        }
        batches.push(batch);
    }
    Ok(batches)
}

fn decode_batch(bytes: &Bytes) -> Result<Batch, String> {
    batch::check_crc(bytes).map_err(|e| e.to_string())?;
    let header = BatchHeader::parse(bytes).map_err(|e| e.to_string())?;
    let mut batch = Batch {
        base: header.base_offset.0,
        next: header.next_offset().0,
        producer: ProducerEpoch { id: header.producer_id.0, epoch: header.producer_epoch },
        kind: match (header.is_control(), header.is_transactional()) {
            (true, _) => BatchKind::RemovedMarker,
            (false, true) => BatchKind::Transactional,
            (false, false) => BatchKind::Plain,
        },
        records: Vec::new(),
    };
    for record in batch::records(bytes) {
        let record = record.map_err(|e| e.to_string())?;
        let (offset, key) = (record.offset.0, record.key.as_deref().unwrap_or_default());
        if !header.is_control() {
            let value = Value::from_record(None, record.value.as_deref());
            batch.records.push((offset, value.map_err(|e| format!("offset {offset}: {e}"))?));
        } else if key == COMMIT_KEY || key == ABORT_KEY {
            batch.kind = BatchKind::Marker { commit: key == COMMIT_KEY };
        } else {
            return Err(format!("the control record at offset {offset} is not a marker"));
        }
    }
    Ok(batch)
}

/// The records from offset `from` on. `aborted` is `None` with `read_uncommitted`.
fn filter(
    batches: &[Batch],
    mut aborted: Option<Vec<AbortedTransaction>>,
    from: i64,
) -> Vec<(i64, Value, ReadAs)> {
    let (mut records, mut aborting) = (Vec::new(), BTreeSet::new());
    for batch in batches {
        if let Some(aborted) = &mut aborted {
            let begun = aborted.extract_if(.., |transaction| transaction.first_offset < batch.next);
            aborting.extend(begun.map(|transaction| transaction.producer_id));
        }
        if batch.kind == (BatchKind::Marker { commit: false }) {
            aborting.remove(&batch.producer.id);
        }
        let how = match batch.kind {
            _ if aborted.is_none() => ReadAs::Uncommitted,
            BatchKind::Transactional if aborting.contains(&batch.producer.id) => ReadAs::Aborted,
            _ => ReadAs::Committed,
        };
        let wanted = batch.records.iter().filter(|(offset, _)| *offset >= from);
        records.extend(wanted.map(|(offset, value)| (*offset, *value, how)));
    }
    records
}

#[cfg(test)]
#[path = "consumer_test.rs"]
mod tests;
