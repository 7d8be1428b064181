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
const FIRST: i32 = 1;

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
struct Wanted {
    topic: TopicName,
    partition: FetchPartition,
    told: Option<Told>,
}

/// The offsets that were last sent for a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Told {
    high_watermark: Offset,
    log_start: Offset,
}

/// A fetch session: the partitions that a client fetches repeatedly.
#[derive(Debug)]
pub struct Session {
    id: i32,
    /// The expected epoch of the next request.
    epoch: i32,
    /// Whether topics are named by id.
    by_id: bool,
    /// The partitions in the order in which they are served. A partition that returned records moves to the
    /// end.
    turns: BTreeMap<u64, Wanted>,
    /// Each partition's key in `order`. Invariant: it contains exactly the partitions in `order`.
    places: BTreeMap<(TopicName, i32), u64>,
    next: u64,
}

/// A fetch request, resolved against its session.
#[derive(Debug)]
pub struct Ask {
    /// Each partition, in the order in which they are served.
    pub partitions: Vec<(TopicName, FetchPartition)>,
    /// What happens to the session.
    pub keep: Keep,
}

/// What happens to the session when the response is sent.
#[derive(Debug)]
pub enum Keep {
    /// There is no session. The response contains all partitions.
    Nothing,
    /// A session is created if a slot is free. The response contains all partitions.
    Begin(Session),
    /// The session continues. The response contains only the partitions that changed.
    Continue(Session),
}

impl Session {
    fn begin(id: i32, by_id: bool, partitions: &[(TopicName, FetchPartition)]) -> Session {
        let mut session =
            Session { id, epoch: FIRST, by_id, turns: BTreeMap::new(), places: BTreeMap::new(), next: 0 };
        for (topic, partition) in partitions {
            session.want(topic.clone(), partition.clone());
        }
        session
    }

    /// The session ID, never 0.
    pub fn id(&self) -> i32 {
        self.id
    }

    /// The number of partitions in the session.
    pub fn len(&self) -> usize {
        self.turns.len()
    }

    /// Whether the session has no partitions.
    pub fn is_empty(&self) -> bool {
        self.turns.is_empty()
    }

    /// Adds or updates a partition. An update clears the last sent offsets, because the client may have
    /// ignored them: they came with a diverging epoch, or after it had sent another request.
    fn want(&mut self, topic: TopicName, partition: FetchPartition) {
        let key = (topic.clone(), partition.partition);
        match self.places.get(&key) {
            Some(place) => {
                let wanted = self.turns.get_mut(place).expect("it has a place");
                (wanted.partition, wanted.told) = (partition, None);
            }
            None => {
                self.places.insert(key, self.next);
                self.turns.insert(self.next, Wanted { topic, partition, told: None });
                self.next += 1;
            }
        }
    }

    fn forget(&mut self, topic: &TopicName, partition: i32) {
        if let Some(place) = self.places.remove(&(topic.clone(), partition)) {
            self.turns.remove(&place);
        }
    }

    /// Records the response data of one partition. Returns whether it must be sent, because it has records or
    /// has changed.
    pub fn answered(&mut self, topic: &TopicName, data: &PartitionData) -> bool {
        let key = (topic.clone(), data.partition_index);
        let Some(place) = self.places.get(&key).copied() else { return true };
        let wanted = self.turns.get_mut(&place).expect("it has a place");
        let told =
            Told { high_watermark: Offset(data.high_watermark), log_start: Offset(data.log_start_offset) };
        let news =
            data.error_code != 0 || data.diverging_epoch.epoch >= 0 || data.preferred_read_replica >= 0;
        let changed = wanted.told != Some(told);
        // The first response after an error must include the partition.
        wanted.told = Some(told).filter(|_| data.error_code == 0);
        if data.records.is_empty() {
            return news || changed;
        }
        let wanted = self.turns.remove(&place).expect("it has a place");
        self.places.insert(key, self.next);
        self.turns.insert(self.next, wanted);
        self.next += 1;
        true
    }
}

/// Resolves a request against the connection's session. The session ends unless it is returned. `id` is the
/// ID for a new session.
///
/// Errors apply to the whole request: FETCH_SESSION_ID_NOT_FOUND, INVALID_FETCH_SESSION_EPOCH,
/// FETCH_SESSION_TOPIC_ID_ERROR.
pub fn ask(
    session: Option<Session>,
    request: &mut FetchRequest,
    version: i16,
    id: i32,
) -> Result<Ask, (ErrorCode, Option<Session>)> {
    let by_id = version >= 13;
    let named = named(request);
    match request.session_epoch {
        -1 => return Ok(Ask { partitions: named, keep: Keep::Nothing }),
        0 => {
            let begin = !named.is_empty() && named.len() <= PARTITIONS_MAX;
            let keep = if begin { Keep::Begin(Session::begin(id, by_id, &named)) } else { Keep::Nothing };
            return Ok(Ask { partitions: named, keep });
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
    session.epoch = if session.epoch == i32::MAX { FIRST } else { session.epoch + 1 };
    for (topic, partition) in named {
        session.want(topic, partition);
    }
    for forgotten in std::mem::take(&mut request.forgotten_topics_data) {
        let topic = TopicName { name: forgotten.topic.into(), id: forgotten.topic_id };
        for partition in forgotten.partitions {
            session.forget(&topic, partition);
        }
    }
    let turns = session.turns.values();
    let partitions = turns.map(|wanted| (wanted.topic.clone(), wanted.partition.clone())).collect();
    if session.is_empty() || session.len() > PARTITIONS_MAX {
        return Ok(Ask { partitions, keep: Keep::Nothing });
    }
    Ok(Ask { partitions, keep: Keep::Continue(session) })
}

/// The partitions that a request names. As in Kafka, the last entry of a repeated partition takes the place of the first.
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
