//! Builds a fetch response: reads the records into memory and fills in each partition.

use super::memory::Allowance;
use super::session::{FetchSession, SessionAction};
use super::slots::FetchSlot;
use crate::context::Context;
use crate::handlers::common::client_quota::ClientQuota;
use crate::handlers::common::{EncodedResponse, RequestContext, ResponseResult, encode};
use crate::handlers::data::leader_hints::{LeaderEndpoint, LeaderHints};
use crate::quotas;
use crate::quotas::Throttle;
use crate::shard::fetch::messages::{LogDivergence, PartitionRead, Records};
use crate::support::client_pools::UNPOOLED_BYTES;
use crate::support::file_records::FileRecords;
use crate::support::topic_stats::TopicStats;
use bytes::Bytes;
use model::time::Duration;
use model::{BrokerId, EpochEnd, Offset};
use protocol::ErrorCode;
use protocol::messages::fetch::{
    AbortedTransaction, EpochEndOffset, FetchResponse, FetchableTopicResponse, LeaderIdAndEpoch,
    NodeEndpoint, PartitionData,
};
use records::RecordBytes;
use runtime::Event;
use std::sync::Arc;
use sync::{Lease, Pool};

/// The first version with leader hints (KIP-951).
const HINTS_FROM: i16 = 16;

/// The byte budget of a response.
struct ResponseBudget<'a> {
    /// Bytes of records added so far.
    used: usize,
    /// The length of a first batch that was left out because the pool had no memory for it.
    missing: Option<usize>,
    allowance: Allowance,
    pool: &'a Pool,
}

/// The records of a response, in memory.
pub(super) struct LoadedRecords {
    partitions: Vec<Result<LoadedPartition, ErrorCode>>,
    bytes: usize,
    lease: Option<Lease>,
    pool: Pool,
}

/// One partition's result, with its records in memory.
struct LoadedPartition {
    high_watermark: Offset,
    last_stable: Offset,
    log_start: Offset,
    diverging: Option<EpochEnd>,
    is_idle: bool,
    /// The topic's counters, if the result may have records.
    traffic: Option<Arc<TopicStats>>,
    records: RecordBytes,
    /// The content of `records`, if that is a gap.
    file: Option<FileRecords>,
    /// One past the last record.
    to: Offset,
    aborted: log::AbortedTransactions,
}

/// The inputs to a response other than the partitions' results.
pub(super) struct ResponseOptions {
    /// Whether the consumer needs the list of aborted transactions.
    pub(super) read_committed: bool,
    /// The client's fetch quota, if it has one.
    pub(super) account: Option<ClientQuota>,
    /// The replication throttle that a follower's records are charged to.
    pub(super) throttle: Option<Throttle>,
}

/// Reads the records into memory. Fails with the length of the first batch if the pool has no memory for it
/// now.
pub(super) async fn load(
    context: &Context,
    pool: &Pool,
    slots: &[FetchSlot],
    found: Vec<Result<PartitionRead, ErrorCode>>,
    allowance: Allowance,
) -> Result<LoadedRecords, usize> {
    let mut budget = ResponseBudget { used: 0, missing: None, allowance, pool };
    let mut partitions = Vec::with_capacity(found.len());
    for (slot, found) in slots.iter().zip(found) {
        let partition_max = slot.part.as_ref().map_or(0, |part| part.bytes_max);
        partitions.push(fill(context, found, partition_max, &mut budget).await);
        if let Some(first_batch) = budget.missing {
            return Err(first_batch);
        }
    }
    Ok(LoadedRecords { partitions, bytes: budget.used, lease: budget.allowance.lease, pool: pool.clone() })
}

/// Builds the response and charges the quotas.
pub(super) async fn respond(
    context: &Context,
    request_ctx: RequestContext,
    options: ResponseOptions,
    slots: Vec<(FetchSlot, Option<BrokerId>)>,
    LoadedRecords { partitions, bytes, lease: holds, pool }: LoadedRecords,
    mut session_action: SessionAction,
) -> (ResponseResult, Option<FetchSession>) {
    let ResponseOptions { read_committed, account, throttle } = options;
    let mut topics: Vec<FetchableTopicResponse> = Vec::new();
    let image = context.image();
    let mut hints = LeaderHints::new(&image, request_ctx.listener_name(context));
    let mut last = None;
    let (mut events, mut files) = (Vec::new(), Vec::new());
    let mut charged = 0;
    for ((FetchSlot { topic, index, part, throttled }, elsewhere), filled) in
        slots.into_iter().zip(partitions)
    {
        let mut data = PartitionData { partition_index: index, ..PartitionData::default() };
        data.preferred_read_replica = elsewhere.map_or(-1, |replica| replica.0);
        let (mut served, is_idle) = (None, filled.as_ref().is_ok_and(|filled| filled.is_idle));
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
                data.last_stable_offset = filled.last_stable.0;
                data.log_start_offset = filled.log_start.0;
                let from = part.as_ref().map_or(filled.to, |part| part.from);
                data.aborted_transactions = (read_committed && filled.diverging.is_none())
                    .then(|| list_aborted(&filled.aborted, from, filled.to));
                data.records = filled.records;
                files.extend(filled.file);
                if let Some(EpochEnd { epoch, end }) = filled.diverging {
                    data.diverging_epoch = EpochEndOffset { epoch: epoch.0, end_offset: end.0 };
                }
            }
            Err(code) => {
                data.error_code = error_for_version(code, request_ctx.version) as i16;
                data.high_watermark = -1;
                // Kafka returns an empty list only for a partition that it does not know.
                data.aborted_transactions = part.is_err().then(Vec::new);
                let elsewhere = matches!(code, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch);
                if elsewhere
                    && request_ctx.version >= HINTS_FROM
                    && let Some((leader, epoch)) = part.ok().and_then(|part| hints.leader(part.partition))
                {
                    data.current_leader = LeaderIdAndEpoch { leader_id: leader.0, leader_epoch: epoch.0 };
                }
            }
        }
        let is_included = match &mut session_action {
            SessionAction::Sessionless => true,
            SessionAction::Create(session) => {
                session.record_response(&topic, &data, is_idle);
                true
            }
            SessionAction::Continue(session) => session.record_response(&topic, &data, is_idle),
        };
        if !is_included {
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
    let session = match session_action {
        SessionAction::Sessionless => None,
        SessionAction::Create(session) | SessionAction::Continue(session) => Some(session),
    };
    let session_id = session.as_ref().map_or(0, FetchSession::id);
    let endpoint = |node: LeaderEndpoint| NodeEndpoint {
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
    let response_result = encode(&request_ctx, &response, events).map(|encoded| {
        // A response for many partitions is long even without records.
        let length = encoded.parts.iter().map(Bytes::len).sum();
        EncodedResponse {
            lease: holds.or_else(|| (length > UNPOOLED_BYTES).then(|| pool.charge(length))),
            files,
            ..encoded
        }
    });
    (response_result, session)
}

/// The aborted transactions that a response lists for the records from `from` up to `below`.
fn list_aborted(all: &log::AbortedTransactions, from: Offset, below: Offset) -> Vec<AbortedTransaction> {
    all.overlapping(from, below)
        .map(|aborted| AbortedTransaction { producer_id: aborted.producer.0, first_offset: aborted.first.0 })
        .collect()
}

/// Maps an error code to one that a client of this version handles. Before version 6 it may not know
/// KAFKA_STORAGE_ERROR, but it refreshes its metadata on NOT_LEADER_OR_FOLLOWER (KIP-112).
pub(super) fn error_for_version(code: ErrorCode, version: i16) -> ErrorCode {
    match code {
        ErrorCode::KafkaStorageError if version <= 5 => ErrorCode::NotLeaderOrFollower,
        code => code,
    }
}

/// Reads a partition's records into memory, unless they exceed the response's budget.
async fn fill(
    context: &Context,
    found: Result<PartitionRead, ErrorCode>,
    partition_max: usize,
    budget: &mut ResponseBudget<'_>,
) -> Result<LoadedPartition, ErrorCode> {
    let PartitionRead {
        high_watermark,
        last_stable,
        log_start,
        divergence: parting,
        is_isolated: is_alone,
        is_idle,
        traffic,
        records,
        aborted,
        ..
    } = found?;
    let diverging = match parting {
        Some(LogDivergence::Beyond) => return Err(ErrorCode::OffsetOutOfRange),
        Some(LogDivergence::At(end)) => Some(end),
        None if is_alone => return Err(ErrorCode::NotLeaderOrFollower),
        None => None,
    };
    let (used, left) = (budget.used, budget.allowance.bytes_max.saturating_sub(budget.used));
    let fits = |bytes: usize| used == 0 || bytes <= left;
    let mut records = match records {
        Records::Disk { bytes_max, read } if fits(bytes_max) => {
            let _open = context.cold_reads.acquire().await;
            read.await?
        }
        records => records,
    };
    let len = records.extent().map_or(0, |(len, _)| len);
    // Each shard applies the limit separately and gives a first batch whole, but only the first batch of the
    // response may exceed a limit.
    if !fits(len) || used > 0 && len > partition_max {
        records = Records::None;
    } else if !budget.allowance.stretch(budget.pool, used + len) {
        budget.missing = (used == 0).then_some(len);
        records = Records::None;
    }
    let (records, file, to) = match records {
        Records::Memory { pieces, to, .. } => (RecordBytes::from(pieces), None, to),
        Records::File { records, to } => (RecordBytes::gap(len), Some(records), to),
        Records::None | Records::Disk { .. } => (RecordBytes::new(), None, Offset::ZERO),
    };
    budget.used += records.len();
    Ok(LoadedPartition {
        high_watermark,
        last_stable,
        log_start,
        diverging,
        is_idle,
        traffic,
        records,
        file,
        to,
        aborted,
    })
}
