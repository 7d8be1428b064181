//! Incremental fetch sessions (KIP-227). The client lists its partitions once; after that, requests and
//! responses contain only changes.
//!
//! ```text
//! request epoch   connection's session   result
//! -1              any                    no session; full response
//! 0               any                    new session with the listed partitions; full response
//! n               same ID, expects n     listed partitions added, forgotten ones removed; expects n + 1
//! n               another, or none       error
//! ```
//!
//! A session belongs to the connection that created it and ends with it. A client that continues it on
//! another connection gets FETCH_SESSION_ID_NOT_FOUND and creates a new one. A connection serves one fetch at
//! a time, so there is one copy of a session, and it records exactly what has been sent.

use model::{Offset, Uuid};
use protocol::ErrorCode;
use protocol::messages::fetch::{FetchPartition, FetchRequest, PartitionData};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Maximum partitions in a session. A larger session is closed, and its client must send full fetches.
pub const PARTITIONS_MAX: usize = 200_000;

/// The first epoch of a session. The epoch also wraps around to this value.
const INITIAL_EPOCH: i32 = 1;

/// A topic as a request identifies it: by name or by ID, with the other field empty.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicName {
    /// The name, before version 13. All partitions share one copy, because it may be as long as the request.
    pub name: Arc<str>,
    /// The ID, from version 13 on.
    pub id: Uuid,
}

/// A partition of a session.
#[derive(Clone, Debug)]
struct CachedPartition {
    topic: TopicName,
    partition: FetchPartition,
    last_sent: Option<SentOffsets>,
}

/// The offsets that were last sent for a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SentOffsets {
    high_watermark: Offset,
    log_start: Offset,
}

/// A fetch session: the partitions that a client fetches repeatedly.
#[derive(Debug)]
pub struct FetchSession {
    id: i32,
    /// The expected epoch of the next request.
    epoch: i32,
    /// Whether topics are named by id.
    by_id: bool,
    /// The partitions in the order in which they are served. A partition that returned records moves to the
    /// end.
    order: BTreeMap<u64, CachedPartition>,
    /// Each partition's key in `order`. Invariant: it contains exactly the partitions in `order`.
    positions: BTreeMap<(TopicName, i32), u64>,
    next: u64,
}

/// A fetch request, resolved against its session.
#[derive(Debug)]
pub struct ResolvedFetch {
    /// Each partition, in the order in which they are served.
    pub partitions: Vec<(TopicName, FetchPartition)>,
    /// What happens to the session.
    pub session_action: SessionAction,
}

/// What happens to the session when the response is sent.
#[derive(Debug)]
pub enum SessionAction {
    /// There is no session. The response contains all partitions.
    Sessionless,
    /// A session is created if a slot is free. The response contains all partitions.
    Create(FetchSession),
    /// The session continues. The response contains only the partitions that changed.
    Continue(FetchSession),
}

impl FetchSession {
    fn begin(id: i32, by_id: bool, partitions: &[(TopicName, FetchPartition)]) -> FetchSession {
        let mut session = FetchSession {
            id,
            epoch: INITIAL_EPOCH,
            by_id,
            order: BTreeMap::new(),
            positions: BTreeMap::new(),
            next: 0,
        };
        for (topic, partition) in partitions {
            session.upsert(topic.clone(), partition.clone());
        }
        session
    }

    /// The session ID, never 0.
    pub fn id(&self) -> i32 {
        self.id
    }

    /// The number of partitions in the session.
    pub fn len(&self) -> usize {
        self.order.len()
    }

    /// Whether the session has no partitions.
    pub fn is_empty(&self) -> bool {
        self.order.is_empty()
    }

    /// Adds or updates a partition. An update clears the last sent offsets, because the client may have
    /// ignored them: they came with a diverging epoch, or after it had sent another request.
    fn upsert(&mut self, topic: TopicName, partition: FetchPartition) {
        let key = (topic.clone(), partition.partition);
        match self.positions.get(&key) {
            Some(position) => {
                let cached = self.order.get_mut(position).expect("an indexed partition is in the session");
                (cached.partition, cached.last_sent) = (partition, None);
            }
            None => {
                self.positions.insert(key, self.next);
                self.order.insert(self.next, CachedPartition { topic, partition, last_sent: None });
                self.next += 1;
            }
        }
    }

    fn remove(&mut self, topic: &TopicName, partition: i32) {
        if let Some(position) = self.positions.remove(&(topic.clone(), partition)) {
            self.order.remove(&position);
        }
    }

    /// Records the response data of one partition. Returns whether it must be sent, because it has records or
    /// has changed.
    pub fn record_response(&mut self, topic: &TopicName, data: &PartitionData) -> bool {
        let key = (topic.clone(), data.partition_index);
        let Some(position) = self.positions.get(&key).copied() else { return true };
        let cached = self.order.get_mut(&position).expect("an indexed partition is in the session");
        let offsets = SentOffsets {
            high_watermark: Offset(data.high_watermark),
            log_start: Offset(data.log_start_offset),
        };
        let must_send =
            data.error_code != 0 || data.diverging_epoch.epoch >= 0 || data.preferred_read_replica >= 0;
        let changed = cached.last_sent != Some(offsets);
        // The first response after an error must include the partition.
        cached.last_sent = Some(offsets).filter(|_| data.error_code == 0);
        if data.records.is_empty() {
            return must_send || changed;
        }
        let cached = self.order.remove(&position).expect("it has a place");
        self.positions.insert(key, self.next);
        self.order.insert(self.next, cached);
        self.next += 1;
        true
    }
}

/// Resolves a request against the connection's session. The session ends unless it is returned. `id` is the
/// ID for a new session.
///
/// Errors apply to the whole request: FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH,
/// FETCH_SESSION_TOPIC_ID_ERROR.
pub fn resolve(
    session: Option<FetchSession>,
    request: &mut FetchRequest,
    version: i16,
    id: i32,
) -> Result<ResolvedFetch, (ErrorCode, Option<FetchSession>)> {
    let by_id = version >= 13;
    let named = named(request);
    match request.session_epoch {
        -1 => return Ok(ResolvedFetch { partitions: named, session_action: SessionAction::Sessionless }),
        0 => {
            let begin = !named.is_empty() && named.len() <= PARTITIONS_MAX;
            let session_action = if begin {
                SessionAction::Create(FetchSession::begin(id, by_id, &named))
            } else {
                SessionAction::Sessionless
            };
            return Ok(ResolvedFetch { partitions: named, session_action });
        }
        _ => {}
    }
    let mut session = match session {
        Some(session) if session.id == request.session_id => session,
        other => return Err((ErrorCode::FetchSessionIdNotFound, other)),
    };
    if request.session_epoch != session.epoch {
        return Err((ErrorCode::InvalidFetchSessionEpoch, Some(session)));
    }
    if by_id != session.by_id {
        return Err((ErrorCode::FetchSessionTopicIdError, None));
    }
    session.epoch = if session.epoch == i32::MAX { INITIAL_EPOCH } else { session.epoch + 1 };
    for (topic, partition) in named {
        session.upsert(topic, partition);
    }
    for forgotten in std::mem::take(&mut request.forgotten_topics_data) {
        let topic = TopicName { name: forgotten.topic.into(), id: forgotten.topic_id };
        for partition in forgotten.partitions {
            session.remove(&topic, partition);
        }
    }
    let in_order = session.order.values();
    let partitions = in_order.map(|cached| (cached.topic.clone(), cached.partition.clone())).collect();
    if session.is_empty() || session.len() > PARTITIONS_MAX {
        return Ok(ResolvedFetch { partitions, session_action: SessionAction::Sessionless });
    }
    Ok(ResolvedFetch { partitions, session_action: SessionAction::Continue(session) })
}

/// The partitions that a request names. As in Kafka, the last entry of a repeated partition takes the place
/// of the first.
fn named(request: &mut FetchRequest) -> Vec<(TopicName, FetchPartition)> {
    let mut named = Vec::new();
    let mut positions = BTreeMap::new();
    for topic in std::mem::take(&mut request.topics) {
        let name = TopicName { name: topic.topic.into(), id: topic.topic_id };
        // Names are compared once for each topic entry: they may be long.
        let positions: &mut BTreeMap<i32, usize> = positions.entry(name.clone()).or_default();
        for partition in topic.partitions {
            let position = *positions.entry(partition.partition).or_insert(named.len());
            match named.get_mut(position) {
                Some(first) => *first = (name.clone(), partition),
                None => named.push((name.clone(), partition)),
            }
        }
    }
    named
}

#[cfg(test)]
#[path = "session_test.rs"]
mod tests;
