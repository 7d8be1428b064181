//! An auditor that looks up offsets by timestamp and by leader epoch, and fetches the records around each
//! result.

use super::{
    Client, EARLIEST, FETCH_EPOCHS_FROM, LATEST, PartitionInEpoch, Session, call, leader_epoch,
    leader_session, list_offset,
};
use client::single::{self, FetchLimits};
use model::{Offset, PartitionIndex};
use protocol::messages::fetch::PartitionData;
use protocol::messages::list_offsets::ListOffsetsPartitionResponse;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use records::batch::{self, BatchHeader};
use runtime::Runtime;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::checkers::audits::lookups::{Located, Lookup, LookupResult};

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
        let began = client.true_now();
        let earliest = list_offset(client, &mut session, led, EARLIEST).await?.offset;
        let latest = list_offset(client, &mut session, led, LATEST).await?.offset;
        let result = look_up(client, &mut session, led, &timestamps).await?;
        let around = match result {
            LookupResult::Timestamp { found: Some(found), .. } => found.offset,
            LookupResult::EpochEnd { end, .. } if end >= 0 => end,
            _ => latest,
        };
        let before = if client.stream.chance(500_000) { 1 } else { client.stream.between(0, BEFORE_MAX) };
        let from = (around.min(latest) - before as i64).max(earliest);
        let mut request = single::fetch(&topic, PartitionIndex(partition), Offset(from), LIMITS);
        request.topics[0].partitions[0].current_leader_epoch = epoch;
        let response = call(client, &mut session, FETCH_EPOCHS_FROM, &request).await?;
        let data = single::fetched(&response).filter(|data| data.error_code == 0)?;
        let records = located(data, from)?;
        timestamps = records.iter().map(|record| record.timestamp).collect();
        let lookup = Lookup {
            tp: (name.to_string(), partition),
            epoch,
            earliest,
            latest,
            result,
            log_start: data.log_start_offset,
            last_stable: data.last_stable_offset,
            high_watermark: data.high_watermark,
            records,
        };
        client.observed(began, Observation::Lookup(lookup));
        client.next_operation().await;
    }
    Some(())
}

/// Sends a random lookup. Returns `None` on any error.
async fn look_up(
    client: &mut Client,
    session: &mut Session,
    led: PartitionInEpoch<'_>,
    timestamps: &[i64],
) -> Option<LookupResult> {
    let PartitionInEpoch { topic, partition, epoch: current_leader_epoch } = led;
    let found = |listed: ListOffsetsPartitionResponse| {
        let found =
            Located { offset: listed.offset, timestamp: listed.timestamp, epoch: listed.leader_epoch };
        (found.offset >= 0).then_some(found)
    };
    let target = match (client.stream.below(8), client.stream.pick(timestamps)) {
        (0, _) => {
            let found = found(list_offset(client, session, led, MAX_TIMESTAMP).await?);
            return Some(LookupResult::MaxTimestamp { found });
        }
        (1 | 2, _) => {
            let target = client.stream.between(0, current_leader_epoch as u64) as i32;
            let partitions =
                vec![OffsetForLeaderPartition { partition, current_leader_epoch, leader_epoch: target }];
            let topics = vec![OffsetForLeaderTopic { topic: topic.name.clone(), partitions }];
            let request = OffsetForLeaderEpochRequest { replica_id: CONSUMER, topics };
            let response = call(client, session, 0, &request).await?;
            let end = response.topics.first()?.partitions.first().filter(|end| end.error_code == 0)?;
            return Some(LookupResult::EpochEnd { target, epoch: end.leader_epoch, end: end.end_offset });
        }
        (3..=5, Some(timestamp)) => timestamp + client.stream.between(0, 2) as i64 - 1,
        _ => {
            let age_max_ms = 100 << client.stream.below(11);
            client.runtime.wall_ms() - client.stream.below(age_max_ms) as i64
        }
    };
    Some(LookupResult::Timestamp { target, found: found(list_offset(client, session, led, target).await?) })
}

/// The records in a response from offset `from` on. Returns `None` if a batch is invalid, which consumers
/// report.
fn located(data: &PartitionData, from: i64) -> Option<Vec<Located>> {
    let mut found = Vec::new();
    for batch in batch::split(data.records.clone().into_bytes()) {
        let batch = batch.ok()?;
        let epoch = BatchHeader::parse(&batch).ok()?.leader_epoch.0;
        for record in batch::records(&batch) {
            let record = record.ok()?;
            if record.offset.0 >= from {
                found.push(Located { offset: record.offset.0, timestamp: record.timestamp.0, epoch });
            }
        }
    }
    Some(found)
}
