//! Builds a fetch response: reads the records into memory and fills in each partition.

use super::Slot;
use super::memory::Allowance;
use super::session::{Keep, Session};
use crate::context::Context;
use crate::handlers::common::RequestContext;
use crate::handlers::common::client_quota::Account;
use crate::handlers::common::{Answer, Answered, encode};
use crate::handlers::data::leader_hints::{LeaderHints, Node};
use crate::quotas;
use crate::quotas::Throttle;
use crate::shard::fetch::messages::{Found, Parting, Records};
use crate::support::client_pools::UNPOOLED_BYTES;
use crate::support::topic_stats::Traffic;
use bytes::Bytes;
use model::time::Duration;
use model::{BrokerId, EpochEnd, Offset};
use protocol::ErrorCode;
use protocol::messages::fetch::{
    EpochEndOffset, FetchResponse, FetchableTopicResponse, LeaderIdAndEpoch, NodeEndpoint, PartitionData,
};
use records::RecordBytes;
use runtime::Event;
use std::sync::Arc;
use sync::{Lease, Pool};

/// The first version with leader hints (KIP-951).
const HINTS_FROM: i16 = 16;

/// The byte budget of a response.
struct Room<'a> {
    /// Bytes of records added so far.
    taken: usize,
    /// The length of a first batch that was left out because the pool had no memory for it.
    missing: Option<usize>,
    allowance: Allowance,
    pool: &'a Pool,
}

/// The records of a response, in memory.
pub(super) struct Loaded {
    partitions: Vec<Result<Filled, ErrorCode>>,
    bytes: usize,
    lease: Option<Lease>,
    pool: Pool,
}

/// One partition's result, with its records in memory.
struct Filled {
    high_watermark: Offset,
    log_start: Offset,
    diverging: Option<EpochEnd>,
    /// The topic's counters, if the result may have records.
    traffic: Option<Arc<Traffic>>,
    records: RecordBytes,
    /// One past the last record.
    to: Offset,
    aborted: log::AbortedTransactions,
}

/// The inputs to a response other than the partitions' results.
pub(super) struct Terms {
    /// Whether the consumer needs the list of aborted transactions.
    pub(super) read_committed: bool,
    /// The client's fetch quota, if it has one.
    pub(super) account: Option<Account>,
    /// The replication throttle that a follower's records are charged to.
    pub(super) throttle: Option<Throttle>,
}

/// Reads the records into memory. Fails with the length of the first batch if the pool has no memory for it
/// now.
pub(super) async fn load(
    context: &Context,
    pool: &Pool,
    slots: &[Slot],
    found: Vec<Result<Found, ErrorCode>>,
    allowance: Allowance,
) -> Result<Loaded, usize> {
    let mut room = Room { taken: 0, missing: None, allowance, pool };
    let mut partitions = Vec::with_capacity(found.len());
    for (slot, found) in slots.iter().zip(found) {
        let partition_max = slot.part.as_ref().map_or(0, |part| part.bytes_max);
        partitions.push(fill(context, found, partition_max, &mut room).await);
        if let Some(first_batch) = room.missing {
            return Err(first_batch);
        }
    }
    Ok(Loaded { partitions, bytes: room.taken, lease: room.allowance.lease, pool: pool.clone() })
}

/// Builds the response and charges the quotas.
pub(super) async fn respond(
    context: &Context,
    asked: RequestContext,
    terms: Terms,
    slots: Vec<(Slot, Option<BrokerId>)>,
    Loaded { partitions, bytes, lease: holds, pool }: Loaded,
    mut keep: Keep,
) -> (Answered, Option<Session>) {
    let Terms { read_committed, account, throttle } = terms;
    let mut topics: Vec<FetchableTopicResponse> = Vec::new();
    let image = context.image();
    let mut hints = LeaderHints::new(&image, asked.listener_name(context));
    let mut last = None;
    let mut events = Vec::new();
    let mut charged = 0;
    for ((Slot { topic, index, part, throttled }, elsewhere), filled) in slots.into_iter().zip(partitions) {
        let mut data = PartitionData { partition_index: index, ..PartitionData::default() };
        data.preferred_read_replica = elsewhere.map_or(-1, |replica| replica.0);
        let mut served = None;
        match filled {
            Ok(filled) => {
                charged += if throttled { filled.records.len() } else { 0 };
                if let (Ok(part), Some(traffic)) = (&part, &filled.traffic) {
                    traffic.served(filled.records.len(), part.replica.is_some());
                }
                if let Ok(part) = &part
                    && part.replica.is_none()
                    && !filled.records.is_empty()
                {
                    served = Some(Event::Served {
                        partition: part.partition,
                        from: part.from,
                        to: filled.to,
                        high_watermark: filled.high_watermark,
                    });
                }
                data.high_watermark = filled.high_watermark.0;
                data.last_stable_offset = filled.high_watermark.0;
                data.log_start_offset = filled.log_start.0;
                let from = part.as_ref().map_or(filled.to, |part| part.from);
                data.aborted_transactions = (read_committed && filled.diverging.is_none())
                    .then(|| crate::storage::open_transactions::aborted(&filled.aborted, from, filled.to));
                data.records = filled.records;
                if let Some(EpochEnd { epoch, end }) = filled.diverging {
                    data.diverging_epoch = EpochEndOffset { epoch: epoch.0, end_offset: end.0 };
                }
            }
            Err(code) => {
                data.error_code = suited(code, asked.version) as i16;
                data.high_watermark = -1;
                // Kafka returns an empty list only for a partition that it does not know.
                data.aborted_transactions = part.is_err().then(Vec::new);
                let elsewhere = matches!(code, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch);
                if elsewhere
                    && asked.version >= HINTS_FROM
                    && let Some((leader, epoch)) = part.ok().and_then(|part| hints.leader(part.partition))
                {
                    data.current_leader = LeaderIdAndEpoch { leader_id: leader.0, leader_epoch: epoch.0 };
                }
            }
        }
        let told = match &mut keep {
            Keep::Nothing => true,
            Keep::Begin(session) => {
                session.answered(&topic, &data);
                true
            }
            Keep::Continue(session) => session.answered(&topic, &data),
        };
        if !told {
            continue;
        }
        events.extend(served);
        if last.as_ref() != Some(&topic) {
            topics.push(FetchableTopicResponse {
                topic: topic.name.to_string(),
                topic_id: topic.id,
                ..FetchableTopicResponse::default()
            });
        }
        topics.last_mut().expect("just pushed").partitions.push(data);
        last = Some(topic);
    }
    let session = match keep {
        Keep::Nothing => None,
        Keep::Begin(session) | Keep::Continue(session) => Some(session),
    };
    let session_id = session.as_ref().map_or(0, Session::id);
    let endpoint = |node: Node| NodeEndpoint {
        node_id: node.id.0,
        host: node.host,
        port: i32::from(node.port),
        rack: node.rack,
    };
    let node_endpoints = hints.nodes().map(endpoint).collect();
    if let Some(throttle) = throttle.filter(|_| charged > 0) {
        // The follower gets no throttle time. Its next fetch gets no records of these partitions instead.
        throttle.charge(&context.quotas, charged, context.now()).await;
    }
    let throttle = match account {
        Some(account) => account.charge(context, bytes).await,
        None => Duration::ZERO,
    };
    let throttle_time_ms = quotas::throttle_ms(throttle);
    let response = FetchResponse {
        throttle_time_ms,
        session_id,
        responses: topics,
        node_endpoints,
        ..FetchResponse::default()
    };
    let answered = encode(&asked, &response, events).map(|answer| {
        // A response for many partitions is long even without records.
        let length = answer.parts.iter().map(Bytes::len).sum();
        Answer { holds: holds.or_else(|| (length > UNPOOLED_BYTES).then(|| pool.charge(length))), ..answer }
    });
    (answered, session)
}

/// Maps an error code to one that a client of this version handles. Before version 6 it may not know
/// KAFKA_STORAGE_ERROR, but it refreshes its metadata on NOT_LEADER_OR_FOLLOWER (KIP-112).
pub(super) fn suited(code: ErrorCode, version: i16) -> ErrorCode {
    match code {
        ErrorCode::KafkaStorageError if version <= 5 => ErrorCode::NotLeaderOrFollower,
        code => code,
    }
}

/// Reads a partition's records into memory, unless they exceed the response's budget.
async fn fill(
    context: &Context,
    found: Result<Found, ErrorCode>,
    partition_max: usize,
    room: &mut Room<'_>,
) -> Result<Filled, ErrorCode> {
    let Found { high_watermark, log_start, parting, is_alone, traffic, records, aborted, .. } = found?;
    let diverging = match parting {
        Some(Parting::Beyond) => return Err(ErrorCode::OffsetOutOfRange),
        Some(Parting::At(end)) => Some(end),
        None if is_alone => return Err(ErrorCode::NotLeaderOrFollower),
        None => None,
    };
    let (taken, left) = (room.taken, room.allowance.bytes_max.saturating_sub(room.taken));
    let fits = |bytes: usize| taken == 0 || bytes <= left;
    let (mut records, mut to) = match records {
        Records::Memory { pieces, to, bytes } if fits(bytes) => (RecordBytes::from(pieces), to),
        Records::Disk { bytes_max, read } if fits(bytes_max) => {
            let _open = context.cold_reads.place().await;
            let (bytes, to) = read.await?;
            (RecordBytes::from(bytes), to)
        }
        // Each shard applies the limit separately, so their total may exceed it.
        _ => (RecordBytes::new(), Offset::ZERO),
    };
    // Each shard gives a first batch whole, but only the first batch of the response may exceed a limit.
    if !fits(records.len()) || taken > 0 && records.len() > partition_max {
        (records, to) = (RecordBytes::new(), Offset::ZERO);
    } else if !room.allowance.stretch(room.pool, taken + records.len()) {
        room.missing = (taken == 0).then(|| records.len());
        (records, to) = (RecordBytes::new(), Offset::ZERO);
    }
    room.taken += records.len();
    Ok(Filled { high_watermark, log_start, diverging, traffic, records, to, aborted })
}
