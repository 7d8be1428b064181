//! An auditor that sends ListOffsets and OffsetForLeaderEpoch requests, with the timestamps and the epochs of
//! fetched records. The model of the records checks the results.

use super::{
    Client, EARLIEST, FETCH_EPOCHS_FROM, LATEST, PartitionInEpoch, Session, call, leader_epoch,
    leader_session, list_offset,
};
use client::single::{self, FetchLimits};
use model::{Offset, PartitionIndex};
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use records::batch;
use runtime::Runtime;

pub(super) const MAX_TIMESTAMP: i64 = -3;
/// The first ListOffsets version that has [`MAX_TIMESTAMP`].
pub(super) const MAX_TIMESTAMP_FROM: i16 = 7;
/// The replica ID of a consumer.
const CONSUMER: i32 = -1;
/// Maximum number of lookups on one connection.
const LOOKUPS_MAX: u64 = 8;
/// Maximum number of records that are fetched before a result.
const BEFORE_MAX: u64 = 30;
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 32 << 10 };

pub(super) async fn run(mut client: Client) {
    while let Some((topic, partition)) = client.any_partition().filter(|_| !client.over()) {
        client.next_operation().await;
        // After an error, continue with another partition.
        let _ = audit_partition(&mut client, &topic, partition).await;
    }
}

async fn audit_partition(client: &mut Client, name: &str, partition: i32) -> Option<()> {
    let (mut session, topic) = leader_session(client, name, partition).await?;
    let epoch = leader_epoch(&session.refresh(client).await.ok()?, name, partition)?;
    let led = PartitionInEpoch { topic: &topic, partition, epoch };
    // The timestamps of fetched records. Lookups at and next to them find the errors by one.
    let mut timestamps = Vec::new();
    for _ in 0..client.stream.between(1, LOOKUPS_MAX) {
        let earliest = list_offset(client, &mut session, led, EARLIEST).await?.offset;
        let latest = list_offset(client, &mut session, led, LATEST).await?.offset;
        let found = look_up(client, &mut session, led, &timestamps).await?;
        let around = if found >= 0 { found } else { latest };
        let before = if client.stream.chance(500_000) { 1 } else { client.stream.between(0, BEFORE_MAX) };
        let from = (around.min(latest) - before as i64).max(earliest);
        let mut request = single::fetch(&topic, PartitionIndex(partition), Offset(from), LIMITS);
        request.topics[0].partitions[0].current_leader_epoch = epoch;
        let response = call(client, &mut session, FETCH_EPOCHS_FROM, &request).await?;
        let data = single::fetched(&response).filter(|data| data.error_code == 0)?;
        let batches = batch::split(data.records.clone().into_bytes()).map_while(Result::ok);
        let records = batches.flat_map(|batch| batch::records(&batch).map_while(Result::ok));
        timestamps = records.map(|record| record.timestamp.0).collect();
        client.next_operation().await;
    }
    Some(())
}

/// Sends a random lookup. Returns its offset, or `None` on any error.
async fn look_up(
    client: &mut Client,
    session: &mut Session,
    led: PartitionInEpoch<'_>,
    timestamps: &[i64],
) -> Option<i64> {
    let PartitionInEpoch { topic, partition, epoch: current_leader_epoch } = led;
    let target = match (client.stream.below(8), client.stream.pick(timestamps)) {
        (0, _) => MAX_TIMESTAMP,
        (1 | 2, _) => {
            let target = client.stream.between(0, current_leader_epoch as u64) as i32;
            let partitions =
                vec![OffsetForLeaderPartition { partition, current_leader_epoch, leader_epoch: target }];
            let topics = vec![OffsetForLeaderTopic { topic: topic.name.clone(), partitions }];
            let request = OffsetForLeaderEpochRequest { replica_id: CONSUMER, topics };
            let response = call(client, session, 0, &request).await?;
            let end = response.topics.first()?.partitions.first().filter(|end| end.error_code == 0)?;
            return Some(end.end_offset);
        }
        (3..=5, Some(timestamp)) => timestamp + client.stream.between(0, 2) as i64 - 1,
        _ => {
            let age_max_ms = 100 << client.stream.below(11);
            client.runtime.wall_ms() - client.stream.below(age_max_ms) as i64
        }
    };
    Some(list_offset(client, session, led, target).await?.offset)
}
