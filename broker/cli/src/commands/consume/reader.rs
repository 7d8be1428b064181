//! Reads partitions for `tidemark consume`, each from a start to an optional end, and reports long waits.

use super::{Consume, ConsumeFailure, Isolation, POLL_TIMEOUT};
use crate::commands::bootstrap::{self, Target};
use crate::commands::progress::Waits;
use crate::output::eprintln_escaped;
use client::consumer::{Consumed, Consumer, ConsumerConfig, Reset, Start};
use client::group::{Offsets, TopicPartition};
use model::CollectByInsert;
use model::time::{Duration, Instant};
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use std::collections::{BTreeMap, BTreeSet};

/// The time without a record after which the reader reports the partitions that have not reached their ends.
const STALLED_AFTER: Duration = Duration::from_secs(10);
/// How long the reader waits for the transactions that were open at its ends. The coordinator writes the
/// markers of a transaction only after it has acknowledged the commit.
const MARKERS_TIMEOUT: Duration = Duration::from_secs(2);

/// An offset for each partition.
pub type Positions = BTreeMap<TopicPartition, i64>;

/// A condition that the reader waits for. A topic is given by its index in [`Reader::topics`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Wait {
    Broker,
    Topic(usize),
    Leader(usize, i32),
    /// The partition has not reached its end, and no record has arrived for [`STALLED_AFTER`].
    Records(usize, i32),
    /// The partition is at its last stable offset, and has later records.
    Transaction(usize, i32),
    NewRecords,
}

/// A consumer with the exit conditions of the command.
pub struct Reader<'a> {
    rt: TokioRuntime,
    options: &'a Consume,
    target: Target,
    consumer: Consumer,
    /// The selected partitions. In a group, those that existed when the command started.
    pub partitions: Vec<TopicPartition>,
    /// Their topics, in ascending order.
    pub topics: Vec<String>,
    /// The assigned partitions that have not reached their ends.
    reading: BTreeSet<TopicPartition>,
    /// The offset at which each partition ends, if that is known yet.
    pub ends: Positions,
    /// Whether [`Reader::ends`] is complete. A partition that is created later then has no records to read.
    has_ends: bool,
    /// When the last record arrived.
    last_record_at: Instant,
    /// No start position was given and no record has arrived, so the user may be expecting existing records.
    only_new: bool,
    waits: Waits<Wait>,
    /// When the waits were last examined, which takes time in proportion to the partitions.
    waits_checked_at: Instant,
}

impl<'a> Reader<'a> {
    /// Creates a reader without assigned partitions.
    pub fn new(
        rt: TokioRuntime,
        target: Target,
        options: &'a Consume,
        partitions: Vec<TopicPartition>,
    ) -> Reader<'a> {
        let topics: BTreeSet<&String> = partitions.iter().map(|(topic, _)| topic).collect_by_insert();
        Reader {
            consumer: consumer(&rt, &target, options.isolation_level),
            topics: topics.into_iter().cloned().collect(),
            partitions,
            reading: BTreeSet::new(),
            ends: Positions::new(),
            has_ends: false,
            last_record_at: rt.now(),
            only_new: options.group.is_none() && options.start().is_none(),
            waits: Waits::new(),
            waits_checked_at: rt.now(),
            rt,
            options,
            target,
        }
    }

    /// Lists the offsets of `start` from the partitions' leaders. The high watermark in a fetch response is
    /// not used, because it can be stale right after an election.
    pub async fn locate(&mut self, start: Start) -> Result<Positions, ConsumeFailure> {
        self.locate_in(&self.partitions.clone(), start, self.options.isolation_level).await
    }

    /// Like [`Reader::locate`], for these partitions and this isolation level.
    pub async fn locate_in(
        &mut self,
        partitions: &[TopicPartition],
        start: Start,
        isolation: Isolation,
    ) -> Result<Positions, ConsumeFailure> {
        let mut locator = consumer(&self.rt, &self.target, isolation);
        for (topic, partition) in partitions {
            locator.locate(topic, *partition, start);
        }
        while !locator.located(self.rt.now() + POLL_TIMEOUT).await.map_err(ConsumeFailure::Consumer)? {
            let waits = self.waits_of(&locator, partitions.iter());
            self.report(&waits);
            self.check_idle_timeout()?;
        }
        let located = |key: &TopicPartition| (key.clone(), locator.position(&key.0, key.1).expect("located"));
        Ok(partitions.iter().map(located).collect_by_insert())
    }

    /// Lists the partitions' ends if they are due: at once with `--exit-at-end` or `--last`, and otherwise
    /// when `--to-time` has passed.
    pub async fn locate_ends(&mut self) -> Result<(), ConsumeFailure> {
        if self.options.has_end_by(self.rt.wall_ms()) && !self.has_ends {
            let end = self.options.to_time.map_or(Start::Latest, Start::Time);
            self.ends = self.locate_in(&self.partitions.clone(), end, Isolation::ReadUncommitted).await?;
            if self.options.isolation_level == Isolation::ReadCommitted {
                self.end_before_open_transactions().await?;
            }
            self.has_ends = true;
        }
        Ok(())
    }

    /// Lowers each end to the last stable offset, and reports where that leaves out records.
    async fn end_before_open_transactions(&mut self) -> Result<(), ConsumeFailure> {
        let (mut partitions, deadline) = (self.partitions.clone(), self.rt.now() + MARKERS_TIMEOUT);
        loop {
            let mut stable = self.locate_in(&partitions, Start::Latest, Isolation::ReadCommitted).await?;
            stable.retain(|key, offset| *offset < self.ends[key]);
            if stable.is_empty() || self.rt.now() >= deadline {
                for (key, offset) in stable {
                    eprintln_escaped!("{}", held_back_message(&key.0, key.1, offset));
                    self.ends.insert(key, offset);
                }
                return Ok(());
            }
            partitions = stable.into_keys().collect();
            self.rt.sleep_until(self.rt.now() + POLL_TIMEOUT).await;
            self.last_record_at = self.rt.now();
        }
    }

    /// Starts to read a partition.
    pub fn assign(&mut self, key: &TopicPartition, start: Start) {
        if self.has_ends && !self.ends.contains_key(key) {
            return;
        }
        let is_tracked = self.consumer.assign(&key.0, key.1, start);
        assert!(is_tracked, "the command limits the number of topics");
        self.reading.insert(key.clone());
    }

    /// Starts to read the partitions that its topics have gained, each from its first record.
    pub fn assign_added_partitions(&mut self) {
        if self.has_ends || !self.options.partition.is_empty() {
            return;
        }
        let metadata = self.consumer.metadata();
        let known = || self.topics.iter().filter_map(|name| Some((name, metadata.topic(name)?)));
        if known().map(|(_, topic)| topic.partitions.len()).sum::<usize>() <= self.partitions.len() {
            return;
        }
        let selected: BTreeSet<&TopicPartition> = self.partitions.iter().collect_by_insert();
        let all =
            known().flat_map(|(name, topic)| topic.partitions.keys().map(|index| (name.clone(), *index)));
        let added: Vec<TopicPartition> = all.filter(|key| !selected.contains(key)).collect();
        for key in added {
            self.assign(&key, Start::Earliest);
            self.partitions.push(key);
        }
    }

    /// Stops reading a partition.
    pub fn unassign(&mut self, key: &TopicPartition) {
        self.consumer.unassign(&key.0, key.1);
        self.reading.remove(key);
    }

    /// Whether every assigned partition has reached its end.
    pub fn is_finished(&self) -> bool {
        self.reading.is_empty()
    }

    /// Whether the partitions' ends are known.
    pub fn has_ends(&self) -> bool {
        self.has_ends
    }

    /// The offsets that were listed for partitions whose start was not an offset.
    pub fn resolved_starts(&self) -> Offsets {
        let start = |key: &TopicPartition| Some((key.clone(), self.consumer.resolved_start(&key.0, key.1)?));
        self.reading.iter().filter_map(start).collect_by_insert()
    }

    /// The next records before the partitions' ends, or none after [`POLL_TIMEOUT`]. This function is
    /// cancel-safe.
    pub async fn poll(&mut self) -> Result<Vec<Consumed>, ConsumeFailure> {
        let polled = self.consumer.poll(self.rt.now() + POLL_TIMEOUT).await;
        let mut records = polled.map_err(ConsumeFailure::Consumer)?;
        if !records.is_empty() {
            (self.last_record_at, self.only_new) = (self.rt.now(), false);
        }
        if self.has_ends || self.options.to_time.is_some() {
            records.retain(|record| {
                let key = (record.topic.clone(), record.partition);
                if !self.has_ends && self.options.to_time.is_some_and(|end| record.timestamp_ms >= end) {
                    self.ends.entry(key.clone()).or_insert(record.offset);
                }
                self.ends.get(&key).is_none_or(|end| record.offset < *end)
            });
        }
        if self.rt.now() - self.waits_checked_at >= POLL_TIMEOUT {
            self.waits_checked_at = self.rt.now();
            let waits = self.waits_of(&self.consumer, self.reading.iter());
            self.report(&waits);
        }
        Ok(records)
    }

    /// Unassigns the partitions that have reached their ends. Returns the positions of those that stopped
    /// exactly there, which may be after a transaction marker. Call it when all polled records are printed.
    pub fn unassign_finished(&mut self) -> Offsets {
        let (consumer, mut finished) = (&mut self.consumer, Offsets::new());
        self.reading.retain(|key| {
            let (topic, partition) = (&key.0, key.1);
            let end = self.ends.get(key).copied().or(self.has_ends.then_some(0));
            let (Some(end), Some(at)) = (end, consumer.progress(topic, partition)) else { return true };
            // For a start past the end, wait for a fetch response, which reports an offset out of range.
            if at.offset < end || at.offset > end && consumer.high_watermark(topic, partition).is_none() {
                return true;
            }
            finished.extend((at.offset == end).then(|| (key.clone(), at)));
            consumer.unassign(topic, partition);
            false
        });
        finished
    }

    /// Excludes the time for which the output of these records has blocked from `--timeout-ms`.
    pub fn printed(&mut self, records: &[Consumed]) {
        if !records.is_empty() {
            self.last_record_at = self.rt.now();
        }
    }

    /// Fails if no record has arrived for `--timeout-ms`.
    pub fn check_idle_timeout(&mut self) -> Result<(), ConsumeFailure> {
        match self.options.timeout_ms.map(Duration::from_millis) {
            Some(timeout) if self.rt.now() - self.last_record_at >= timeout => {
                let mut waits = self.waits_of(&self.consumer, self.reading.iter());
                waits.retain(|wait| matches!(wait, Wait::Transaction(..)));
                let unreported = self.waits.unreported(&waits);
                self.print_waits(unreported);
                let has_end = self.options.has_end_by(self.rt.wall_ms());
                Err(if has_end {
                    ConsumeFailure::Incomplete("--timeout-ms expired")
                } else {
                    ConsumeFailure::Idle
                })
            }
            _ => Ok(()),
        }
    }

    fn waits_of<'k>(
        &self,
        consumer: &Consumer,
        partitions: impl Iterator<Item = &'k TopicPartition>,
    ) -> BTreeSet<Wait> {
        let metadata = consumer.metadata();
        let is_stalled = self.has_ends && self.rt.now() - self.last_record_at >= STALLED_AFTER;
        let wait = |(topic, partition): &TopicPartition| {
            let index = self.topics.binary_search(topic).ok()?;
            match metadata.topic(topic) {
                _ if !metadata.is_known() => Some(Wait::Broker),
                Some(known) if metadata.unknown_for(topic).is_none() => {
                    let is_led = known.partitions.get(partition).is_some_and(|leader| leader.node.is_some());
                    let stall = is_stalled.then_some(Wait::Records(index, *partition));
                    let is_held = consumer.last_stable_offset(topic, *partition).is_some_and(|stable| {
                        consumer.position(topic, *partition) >= Some(stable)
                            && consumer.high_watermark(topic, *partition) > Some(stable)
                    });
                    let held = is_held.then_some(Wait::Transaction(index, *partition));
                    if is_led { held.or(stall) } else { Some(Wait::Leader(index, *partition)) }
                }
                _ => Some(Wait::Topic(index)),
            }
        };
        let mut waits: BTreeSet<Wait> = partitions.filter_map(wait).collect_by_insert();
        if waits.is_empty() && self.only_new {
            waits.insert(Wait::NewRecords);
        }
        waits
    }

    /// Prints progress messages for long waits.
    fn report(&mut self, waits: &BTreeSet<Wait>) {
        let due = self.waits.update(waits, self.rt.now());
        self.print_waits(due);
    }

    fn print_waits(&self, waits: Vec<Wait>) {
        for wait in waits {
            let message = match wait {
                Wait::Broker => {
                    format!("waiting for a broker to respond at {}", bootstrap::brokers(&self.target.cluster))
                }
                Wait::Topic(topic) => bootstrap::waiting_for(&self.topics[topic]),
                Wait::Leader(topic, index) => {
                    format!(
                        "partition {index} of topic {} has no leader: waiting for one",
                        self.topics[topic]
                    )
                }
                Wait::Records(topic, index) => format!(
                    "waiting for the remaining records of partition {index} of topic {}: `tidemark status` shows \
                     whether a broker cannot read them",
                    self.topics[topic]
                ),
                Wait::Transaction(topic, index) => {
                    let offset = self.consumer.last_stable_offset(&self.topics[topic], index);
                    held_back_message(&self.topics[topic], index, offset.expect("the wait is current"))
                }
                Wait::NewRecords => {
                    "waiting for new records: use --from-beginning to read the existing records too"
                        .to_owned()
                }
            };
            eprintln_escaped!("{message}");
        }
    }
}

fn held_back_message(topic: &str, partition: i32, offset: i64) -> String {
    format!(
        "an open transaction holds back the records of partition {partition} of topic {topic} from offset \
         {offset}: --isolation-level read_uncommitted prints them"
    )
}

/// A consumer that never resets a position by itself, because that would skip records without a message.
fn consumer(rt: &TokioRuntime, target: &Target, isolation: Isolation) -> Consumer {
    let config = ConsumerConfig { reset: Reset::Error, ..ConsumerConfig::default() };
    let (cluster, security) = (target.cluster.clone(), target.security.clone());
    Consumer::secured(rt.clone(), cluster, security, config, isolation.into())
}
