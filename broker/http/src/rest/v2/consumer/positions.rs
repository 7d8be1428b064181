//! An instance's assigned partitions, and the records that it has fetched but not delivered.
//!
//! A partition's position is the offset after its last *delivered* record. So a commit never covers a record
//! that the client has not been sent.

use super::offsets::{Committed, Offsets};
use super::settings::Settings;
use crate::error::ApiError;
use crate::rest::error;
use crate::rest::reader::{self, Reader};
use crate::session::Session;
use client::consumer::{ConsumeError, Consumed, Progress, Reset, Start};
use client::group::TopicPartition;
use model::CollectByInsert;
use model::time::{Duration, Instant};
use std::collections::{BTreeMap, VecDeque};

/// `fetch.max.wait.ms`. A seek waits behind a fetch for at most this time.
const FETCH_WAIT: Duration = Duration::from_millis(250);

pub(super) struct Positions {
    reader: Reader,
    reset: Reset,
    /// Where the reader started each partition. `None` until the committed offset is known.
    starts: BTreeMap<TopicPartition, Option<Start>>,
    pub undelivered: VecDeque<Consumed>,
}

impl Positions {
    pub fn new(session: &Session, settings: &Settings) -> Positions {
        Positions {
            reader: reader::reader(session, settings.isolation, settings.reset, FETCH_WAIT),
            reset: settings.reset,
            starts: BTreeMap::new(),
            undelivered: VecDeque::new(),
        }
    }

    pub fn assigned(&self) -> Vec<TopicPartition> {
        self.starts.keys().cloned().collect()
    }

    pub fn is_assigned(&self, key: &TopicPartition) -> bool {
        self.starts.contains_key(key)
    }

    /// The partitions whose committed offsets are needed.
    pub fn unstarted(&self) -> Vec<TopicPartition> {
        self.starts.iter().filter(|(_, start)| start.is_none()).map(|(key, _)| key.clone()).collect()
    }

    /// Assigns a partition. One that is already assigned keeps its position.
    pub fn add(&mut self, key: TopicPartition) {
        self.starts.entry(key).or_default();
    }

    pub fn remove(&mut self, keys: &[TopicPartition]) {
        for key in keys {
            self.starts.remove(key);
            self.reader.unassign(&key.0, key.1);
        }
        let Positions { undelivered, starts, .. } = self;
        undelivered.retain(|record| starts.contains_key(&key_of(record)));
    }

    /// Starts a partition at its committed offset, or where `auto.offset.reset` says.
    pub fn resume(&mut self, key: TopicPartition, committed: Option<Progress>) -> Result<(), ApiError> {
        let start = match (committed, self.reset) {
            (Some(progress), _) => Start::After(progress),
            (None, Reset::Earliest) => Start::Earliest,
            (None, Reset::Latest) => Start::Latest,
            (None, Reset::Error) => {
                let message =
                    format!("Undefined offset with no reset policy for partition {}-{}", key.0, key.1);
                return Err(ApiError::coded(error::KAFKA_ERROR, message));
            }
        };
        self.start(key, start)
    }

    /// Moves the positions, and waits until `deadline` for their offsets, so that a seek to the end does not
    /// skip records that are written after it.
    pub async fn seek(
        &mut self,
        starts: Vec<(TopicPartition, Start)>,
        deadline: Instant,
    ) -> Result<(), ApiError> {
        if let Some(((topic, partition), _)) = starts.iter().find(|(key, _)| !self.is_assigned(key)) {
            return Err(error::illegal_state(format!(
                "No current assignment for partition {topic}-{partition}"
            )));
        }
        self.remove(&starts.iter().map(|(key, _)| key.clone()).collect::<Vec<_>>());
        for (key, start) in starts {
            self.start(key, start)?;
        }
        // A partition that has no offset at the deadline gets it during a later read.
        self.reader.located(deadline).await.map(drop).map_err(|cause| self.restart(&cause))
    }

    /// Adds records to `undelivered`, or none at `deadline`. This method is cancel-safe.
    pub async fn fetch(&mut self, deadline: Instant) -> Result<(), ApiError> {
        let records = self.reader.poll(deadline).await.map_err(|cause| self.restart(&cause))?;
        self.undelivered.extend(records);
        Ok(())
    }

    pub fn is_at_end(&self) -> bool {
        self.reader.is_at_end()
    }

    /// The positions that are known.
    pub fn offsets(&self) -> Offsets {
        let mut positions: BTreeMap<TopicPartition, Progress> = self
            .starts
            .keys()
            .filter_map(|key| Some((key.clone(), self.fetched_to(key)?)))
            .collect_by_insert();
        for record in self.undelivered.iter().rev() {
            positions.insert(key_of(record), Progress { offset: record.offset, leader_epoch: -1 });
        }
        positions
            .into_iter()
            .map(|(key, progress)| (key, Committed { progress, metadata: String::new() }))
            .collect_by_insert()
    }

    fn start(&mut self, key: TopicPartition, start: Start) -> Result<(), ApiError> {
        let is_tracked = self.reader.assign(&key.0, key.1, start);
        self.starts.insert(key, is_tracked.then_some(start));
        match is_tracked {
            true => Ok(()),
            false => Err(error::illegal_state("The instance has read too many topics. Create a new one.")),
        }
    }

    /// The reader's position. A partition that an error stopped before its start was resolved has none.
    fn fetched_to(&self, key: &TopicPartition) -> Option<Progress> {
        if !matches!((*self.starts.get(key)?)?, Start::At(_) | Start::After(_)) {
            self.reader.resolved_start(&key.0, key.1)?;
        }
        self.reader.progress(&key.0, key.1)
    }

    /// An error stops its partition. Starts it again, so that the next read succeeds or repeats the error.
    fn restart(&mut self, cause: &ConsumeError) -> ApiError {
        let key = (cause.topic.clone(), cause.partition);
        let start = self.fetched_to(&key).map(Start::After).or(self.starts.get(&key).copied().flatten());
        start.and_then(|start| self.start(key, start).err()).unwrap_or_else(|| error::unconsumed(cause))
    }
}

fn key_of(record: &Consumed) -> TopicPartition {
    (record.topic.clone(), record.partition)
}
