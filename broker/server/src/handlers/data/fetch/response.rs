//! Builds a fetch response: reads the records into memory and fills in each partition.

use super::memory::Allowance;
use super::session::{FetchSession, SessionAction, TopicName};
use super::slots::FetchSlot;
use crate::context::Context;
use crate::handlers::common::client_quota::ClientQuota;
use crate::handlers::common::{EncodedResponse, RequestContext, ResponseResult, encode};
use crate::handlers::data::leader_hints::{LeaderEndpoint, LeaderHints};
use crate::quotas;
use crate::quotas::Throttle;
use crate::support::client_pools::UNPOOLED_BYTES;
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
use shard::file_records::FileRecords;
use shard::messages::fetch::{LogDivergence, PartitionRead, Records};
use shard::topic_stats::TopicStats;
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
    /// Whether compaction has replaced a segment that a partition was to be read from.
    has_replaced: bool,
    /// Whether records have been left out because they did not fit.
    is_full: bool,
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

/// Why a fetch must query the shards again.
pub(super) enum LoadError {
    /// The pool has no memory now for the first batch, which has this length.
    NoMemory(usize),
    /// The response would be empty only because compaction has replaced a segment.
    Replaced,
}

/// Reads the records into memory.
pub(super) async fn load(
    context: &Context,
    pool: &Pool,
    slots: &[FetchSlot],
    mut found: Vec<Result<PartitionRead, ErrorCode>>,
    allowance: Allowance,
) -> Result<LoadedRecords, LoadError> {
    let receipts = super::remote::read_all(context, &mut found, allowance.bytes_max).await;
    let mut budget =
        ResponseBudget { used: 0, missing: None, has_replaced: false, is_full: false, allowance, pool };
    let mut partitions = Vec::with_capacity(found.len());
    for (slot, found) in slots.iter().zip(found) {
        let partition_max = slot.part.as_ref().map_or(0, |part| part.bytes_max);
        partitions.push(fill(context, found, partition_max, &mut budget).await);
        if let Some(first_batch) = budget.missing {
            return Err(LoadError::NoMemory(first_batch));
        }
    }
    if budget.has_replaced && budget.used == 0 {
        return Err(LoadError::Replaced);
    }
    for (slot, receipt) in receipts {
        if let Some(loaded) = partitions[slot].as_ref().ok().filter(|it| !it.records.is_empty()) {
            receipt(loaded.records.len());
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
    let results = slots.iter().zip(&partitions).filter_map(|((slot, _), loaded)| {
        Some((slot.part.as_ref().ok()?.partition.topic, loaded.as_ref().err().copied()))
    });
    context.diagnostics.requests.load().count_fetch(results);
    let image = context.image();
    let mut builder = ResponseBuilder {
        me: context.settings.node_id,
        version: request_ctx.version,
        read_committed,
        hints: LeaderHints::new(&image, request_ctx.listener_name(context)),
        topics: Vec::new(),
        last_topic: None,
        events: Vec::new(),
        files: Vec::new(),
        throttled_bytes: [0; 2],
    };
    for ((slot, read_replica), loaded) in slots.into_iter().zip(partitions) {
        builder.add(slot, read_replica, loaded, &mut session_action);
    }
    let ResponseBuilder { hints, topics, events, files, throttled_bytes, .. } = builder;
    let session = session_action.into_session();
    let session_id = session.as_ref().map_or(0, FetchSession::id);
    let endpoint = |node: LeaderEndpoint| NodeEndpoint {
        node_id: node.id.0,
        host: node.host,
        port: i32::from(node.port),
        rack: node.rack,
    };
    let node_endpoints = hints.nodes().map(endpoint).collect();
    if let Some(throttle) = throttle {
        // The follower gets no throttle time. Its next fetch gets no records of these partitions instead.
        throttle.charge_all(&context.quotas, throttled_bytes, context.now()).await;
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

/// Collects the partitions of a response.
struct ResponseBuilder<'a> {
    me: BrokerId,
    version: i16,
    read_committed: bool,
    hints: LeaderHints<'a>,
    topics: Vec<FetchableTopicResponse>,
    last_topic: Option<TopicName>,
    events: Vec<Event>,
    /// The records that the connection sends from files.
    files: Vec<FileRecords>,
    /// Bytes of records that count against each replication throttle.
    throttled_bytes: [usize; 2],
}

impl ResponseBuilder<'_> {
    /// Adds a partition, unless the fetch is incremental and the partition is unchanged.
    fn add(
        &mut self,
        slot: FetchSlot,
        read_replica: Option<BrokerId>,
        loaded: Result<LoadedPartition, ErrorCode>,
        session_action: &mut SessionAction,
    ) {
        let mut data = PartitionData { partition_index: slot.index, ..PartitionData::default() };
        data.preferred_read_replica = read_replica.map_or(-1, |replica| replica.0);
        let is_idle = loaded.as_ref().is_ok_and(|loaded| loaded.is_idle);
        let served = loaded.as_ref().ok().and_then(|loaded| served_event(&slot, loaded));
        match loaded {
            Ok(loaded) => self.set_records(&mut data, &slot, loaded),
            Err(code) => self.set_error(&mut data, &slot, code),
        }
        let topic = slot.topic;
        let is_included = match session_action {
            SessionAction::Sessionless => true,
            SessionAction::Create(session) => {
                session.record_response(&topic, &data, is_idle);
                true
            }
            SessionAction::Continue(session) => session.record_response(&topic, &data, is_idle),
        };
        if !is_included {
            return;
        }
        self.events.extend(served);
        if self.last_topic.as_ref() != Some(&topic) {
            self.topics.push(FetchableTopicResponse {
                topic: topic.name.to_string(),
                topic_id: topic.id,
                ..FetchableTopicResponse::default()
            });
        }
        self.topics.last_mut().expect("just pushed").partitions.push(data);
        self.last_topic = Some(topic);
    }

    /// Sets a partition's records and offsets, and counts its bytes.
    fn set_records(&mut self, data: &mut PartitionData, slot: &FetchSlot, loaded: LoadedPartition) {
        if let Some(limit) = slot.throttled {
            self.throttled_bytes[limit as usize] += loaded.records.len();
        }
        if let (Ok(part), Some(traffic)) = (&slot.part, &loaded.traffic) {
            traffic.served(loaded.records.len(), part.replica.is_some());
        }
        data.high_watermark = loaded.high_watermark.0;
        data.last_stable_offset = loaded.last_stable.0;
        data.log_start_offset = loaded.log_start.0;
        let from = slot.part.as_ref().map_or(loaded.to, |part| part.from);
        data.aborted_transactions = (self.read_committed && loaded.diverging.is_none())
            .then(|| list_aborted(&loaded.aborted, from, loaded.to));
        data.records = loaded.records;
        self.files.extend(loaded.file);
        if let Some(EpochEnd { epoch, end }) = loaded.diverging {
            data.diverging_epoch = EpochEndOffset { epoch: epoch.0, end_offset: end.0 };
        }
    }

    /// Sets a partition's error, and its current leader if the client has an outdated one.
    fn set_error(&mut self, data: &mut PartitionData, slot: &FetchSlot, code: ErrorCode) {
        data.error_code = error_for_version(code, self.version) as i16;
        data.high_watermark = -1;
        // Kafka returns an empty list only for a partition that it does not know.
        data.aborted_transactions = slot.part.is_err().then(Vec::new);
        if matches!(code, ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch)
            && self.version >= HINTS_FROM
            && let Some((leader, epoch)) = slot.part.ok().and_then(|part| self.hints.leader(part.partition))
            // franz-go requests no metadata after a hint, so it would not find this broker's successor.
            && (leader != self.me || code == ErrorCode::FencedLeaderEpoch)
        {
            data.current_leader = LeaderIdAndEpoch { leader_id: leader.0, leader_epoch: epoch.0 };
        }
    }
}

/// The event for the records that a consumer gets from one partition, if it gets any.
fn served_event(slot: &FetchSlot, loaded: &LoadedPartition) -> Option<Event> {
    let part = slot.part.as_ref().ok().filter(|part| part.replica.is_none() && !loaded.records.is_empty())?;
    let LoadedPartition { to, high_watermark, .. } = *loaded;
    Some(Event::Served { partition: part.partition, from: part.from, to, high_watermark })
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
        divergence,
        is_isolated,
        is_idle,
        traffic,
        records,
        aborted,
        ..
    } = found?;
    let diverging = match divergence {
        Some(LogDivergence::Beyond) => return Err(ErrorCode::OffsetOutOfRange),
        Some(LogDivergence::At(end)) => Some(end),
        None if is_isolated => return Err(ErrorCode::NotLeaderOrFollower),
        None => None,
    };
    let (used, left) = (budget.used, budget.allowance.bytes_max.saturating_sub(budget.used));
    let fits = |bytes: usize| used == 0 || bytes <= left;
    // A partition often has less than its limit, so it is read while the response is at most half full.
    let may_fit = !budget.is_full && used <= left;
    let mut records = match records {
        Records::Disk { bytes_max, read } if fits(bytes_max) || may_fit => {
            let _open = context.cold_reads.acquire().await;
            read.await?
        }
        records => records,
    };
    budget.has_replaced |= matches!(records, Records::Replaced);
    let len = records.extent().map_or(0, |(len, _)| len);
    // Each shard applies the limit separately and gives a first batch whole, but only the first batch of the
    // response may exceed a limit.
    if !fits(len) || used > 0 && len > partition_max {
        budget.is_full |= !fits(len);
        records = Records::None;
    } else if !budget.allowance.stretch(budget.pool, used + len) {
        budget.missing = (used == 0).then_some(len);
        records = Records::None;
    }
    let (records, file, to) = match records {
        Records::Memory { pieces, to, .. } => (RecordBytes::from(pieces), None, to),
        Records::File { records, to } => (RecordBytes::gap(len), Some(records), to),
        Records::None
        | Records::Disk { .. }
        | Records::Remote { .. }
        | Records::Throttled(_)
        | Records::Replaced => (RecordBytes::new(), None, Offset::ZERO),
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
