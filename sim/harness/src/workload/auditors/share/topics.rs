//! Writes, deletes and reads the records of the share group's topics. They are not in the history.

use super::super::{Client, EARLIEST, LATEST, PartitionInEpoch, Session, call, leader_session, list_offset};
use super::GROUP;
use crate::workload::record_deleter;
use crate::workload::transactions::requests::{Identity, init};
use crate::workload::transactions::router::{Router, Target};
use bytes::Bytes;
use client::single::{self, FetchLimits};
use model::{Offset, PartitionIndex, Timestamp};
use records::batch::{self, BatchBuilder, BatchHeader};
use runtime::Runtime;
use sim_checkers::checkers::membership::Partition;
use sim_checkers::checkers::share::{BATCH_RECORDS_MAX, MARKER};
use sim_checkers::checkers::transactions::ProducerEpoch;
use std::collections::BTreeMap;
use std::sync::Arc;

const PRODUCE_TIMEOUT_MS: i32 = 500;
const TRANSACTION_TIMEOUT_MS: u64 = 2_000;
/// The key of a commit marker: its version and its type.
const COMMIT_KEY: [u8; 4] = [0, 0, 0, 1];

/// The records and markers of a partition, without the records of aborted transactions.
pub(super) struct Log {
    pub(super) values: BTreeMap<i64, u64>,
    pub(super) end: i64,
}

/// Produces one batch, or sometimes enough to reach the limit on records in flight.
pub(in super::super) async fn produce(
    client: &mut Client,
    session: &mut Session,
    (topic, index): &Partition,
) -> Option<()> {
    let (batches, records) =
        if client.stream.chance(20_000) { (5, BATCH_RECORDS_MAX) } else { (1, client.stream.between(1, 8)) };
    for _ in 0..batches {
        let batch = fill(client, BatchBuilder::produced(), records);
        let request =
            single::produce(session.topic(topic)?, PartitionIndex(*index), -1, PRODUCE_TIMEOUT_MS, batch);
        call(client, session, 0, &request).await?;
    }
    Some(())
}

/// Deletes the records before an offset, but only in the first topic, so that the others can be read in full.
pub(super) async fn delete_records(
    client: &Client,
    session: &mut Session,
    (partition, offset): &(Partition, i64),
) -> Option<()> {
    if partition.0 != GROUP.topics()[0] {
        return Some(());
    }
    record_deleter::delete_before(client, session, partition.clone(), *offset).await
}

/// Commits and aborts transactions in the group's topics.
pub(in super::super) async fn run_transactions(mut client: Client) {
    client.context.topics = Arc::new(GROUP.topic_specs(client.brokers()));
    let Some(mut router) = Router::open(&mut client, 0).await else { return };
    while !client.over() {
        client.next_operation().await;
        run_producer_epoch(&mut client, &mut router).await;
    }
}

/// Runs transactions until a request fails.
async fn run_producer_epoch(client: &mut Client, router: &mut Router) -> Option<()> {
    let id = client.name.clone();
    let coordinator = Target::TransactionCoordinator(id.clone());
    let granted =
        router.send(client, &coordinator, None, init(&id, TRANSACTION_TIMEOUT_MS, None)).await.ok()?;
    let identity =
        Identity { id, producer: ProducerEpoch { id: granted.producer_id, epoch: granted.producer_epoch } };
    let mut sequences: BTreeMap<Partition, i32> = BTreeMap::new();
    while !client.over() {
        let partition = client.any_partition()?;
        router.send(client, &coordinator, None, identity.add_partition(&partition)).await.ok()?;
        for _ in 0..client.stream.between(1, 2) {
            let (sequence, records) =
                (sequences.entry(partition.clone()).or_default(), client.stream.between(1, 4));
            let batch = fill(client, identity.batch(*sequence), records);
            *sequence += records as i32;
            let request = identity.produce(router.topic(&partition.0), partition.1, batch);
            router.send(client, &Target::Leader(partition.clone()), None, request).await.ok()?;
            client.next_operation().await;
        }
        let commits = client.stream.chance(500_000);
        router.send(client, &coordinator, None, identity.end(commits)).await.ok()?;
        client.next_operation().await;
    }
    Some(())
}

/// Builds a batch whose values are distinct true times just before now.
fn fill(client: &Client, mut builder: BatchBuilder, records: u64) -> Bytes {
    let (now, timestamp) = (client.true_now(), Timestamp(client.runtime.wall_ms()));
    (0..records).for_each(|n| builder.push(timestamp, None, Some(&(now.0 - n).to_be_bytes())));
    builder.build()
}

/// The offsets and values of a batch. A corrupt batch has none.
pub(super) fn values(bytes: &Bytes) -> Vec<(i64, u64)> {
    if batch::check_crc(bytes).is_err() {
        return Vec::new();
    }
    if let Ok(header) = BatchHeader::parse(bytes)
        && header.is_control()
    {
        return vec![(header.base_offset.0, MARKER)];
    }
    let records = batch::records(bytes).map_while(Result::ok);
    records
        .filter_map(|it| Some((it.offset.0, u64::from_be_bytes(it.value.as_deref()?.try_into().ok()?))))
        .collect()
}

/// Reads a partition with Fetch. Returns `None` on any error, and while a transaction is open.
pub(super) async fn read(client: &mut Client, partition: &Partition) -> Option<Log> {
    let (batches, end) = read_batches(client, partition).await?;
    let (mut log, mut open) = (Log { values: BTreeMap::new(), end }, BTreeMap::<_, Vec<_>>::new());
    for bytes in batches {
        let header = BatchHeader::parse(&bytes).ok()?;
        if header.is_control() {
            let commits = batch::records(&bytes).next()?.ok()?.key.as_deref() == Some(&COMMIT_KEY[..]);
            log.values.extend(open.remove(&header.producer_id).filter(|_| commits).unwrap_or_default());
        }
        if header.is_transactional() && !header.is_control() {
            open.entry(header.producer_id).or_default().extend(values(&bytes));
        } else {
            log.values.extend(values(&bytes));
        }
    }
    open.is_empty().then_some(log)
}

/// All batches of a partition, and the offset after them. Returns `None` on any error.
pub(super) async fn read_batches(
    client: &mut Client,
    (name, index): &Partition,
) -> Option<(Vec<Bytes>, i64)> {
    let (mut session, topic) = leader_session(client, name, *index).await?;
    let led = PartitionInEpoch { topic: &topic, partition: *index, epoch: -1 };
    let mut next = list_offset(client, &mut session, led, EARLIEST).await?.offset;
    let end = list_offset(client, &mut session, led, LATEST).await?.offset;
    let mut batches = Vec::new();
    while next < end && !client.over() {
        let limits = FetchLimits { max_wait_ms: 100, min_bytes: 1, max_bytes: 1 << 20 };
        let request = single::fetch(&topic, PartitionIndex(*index), Offset(next), limits);
        let response = call(client, &mut session, 0, &request).await?;
        let data = single::fetched(&response).filter(|data| data.error_code == 0)?;
        for bytes in batch::split(data.records.clone().into_bytes()) {
            let bytes = bytes.ok()?;
            next = BatchHeader::parse(&bytes).ok()?.next_offset().0;
            batches.push(bytes);
        }
    }
    (next >= end).then_some((batches, next))
}
