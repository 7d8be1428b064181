//! One model of the records, over all replicas, log directories and the bucket.
//!
//! The leaders report each batch before they write it, and the metadata log gives the topics and their
//! configs. So the model knows every log that was written, and compares with it each response, disk and
//! object. Its three rules are the checkers `records_kept`, `one_log` and `all_served`.
//! `docs/simulator/records.md` explains them.

pub mod all_served;
#[cfg(test)]
pub(crate) mod builder;
mod catalog;
pub(crate) mod client_records;
mod deletions;
mod exchanges;
mod lookups;
mod losses;
pub(crate) mod one_log;
mod partition;
mod queries;
mod reads;
pub(crate) mod records_kept;
pub(crate) mod truncation_detection;
mod writes;
mod written;

pub use exchanges::{Exchange, Request};
pub use losses::Harm;
pub(crate) use queries::Visible;

use super::audits::{Audited, Observation};
use super::log_dirs;
use super::quorum::committed::METADATA;
use super::support::conditions::Conditions;
use super::support::leaders::Leaders;
use super::support::placement::{LostDisk, Placement};
use super::tiers::{self, copies::Copies};
use super::{Replayed, Report, Rule, Seen, TopicPartition};
use crate::history::{Call, Note, Value};
use crate::oracle::bucket::{ObjectKind, ObjectName};
use bytes::Bytes;
use catalog::Catalog;
use controller::{Changes, ResourceKind};
use model::time::Duration;
use model::{BrokerId, Instant, Offset, PartitionKey, TopicId};
use partition::Partition;
use runtime::{Event, OfflineReason};
use std::collections::BTreeMap;
use std::ops::Range;
use written::Contents;

/// What the harness tells the model.
#[derive(Clone, Debug)]
pub enum Observed {
    /// A fault has changed files of this node, which need not belong to a replica.
    FilesChanged(BrokerId),
    /// A fault has harmed a replica.
    Harmed(BrokerId, PartitionKey, Harm),
    /// The operator salvages a log, and so gives up the records at these offsets.
    Salvaged(PartitionKey, Range<i64>),
    /// A broker's wall clock has shown this time, in milliseconds.
    WallClock(i64),
    /// The harness has changed the values in these batches on every disk.
    Rewritten(TopicPartition, Bytes),
    /// The harness has evaluated a rule of [`all_served`]. The text describes a violation.
    Compared(Rule, Option<String>),
}

/// The state of the model.
#[derive(Debug, Default)]
pub struct Records {
    catalog: Catalog,
    partitions: BTreeMap<PartitionKey, Partition>,
    /// The IDs that each topic name has had.
    ids: BTreeMap<String, Vec<TopicId>>,
    /// The highest offset in a DeleteRecords request.
    requested_starts: BTreeMap<TopicPartition, Offset>,
    /// Whether clients that write no history may have deleted any record.
    has_unknown_clients: bool,
    verdicts: Verdicts,
}

/// The rule that a response violates, and what the response has.
type Check<T = ()> = Result<T, (Rule, String)>;

/// What the checks of all partitions share, and their results for the current observation.
#[derive(Debug, Default)]
struct Verdicts {
    now: Instant,
    /// The latest time that a broker's wall clock has shown.
    wall_ms: i64,
    /// How much more time may have passed on a wall clock than on the true one.
    clock_error: Duration,
    /// The bytes by which a broker may overestimate the remote segments of the current partition.
    remote_size_error: u64,
    /// By digest: how often a batch was sent without getting a definite error.
    attempts: BTreeMap<u64, usize>,
    evaluated: Vec<Rule>,
    violations: Vec<(Rule, String)>,
    /// The records whose markers were committed since the checkers of transactions last asked.
    decided: Vec<Decided>,
}

/// A record of a transaction whose marker is committed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Decided {
    pub(crate) value: Value,
    pub(crate) offset: i64,
    pub(crate) marker: i64,
    pub(crate) commits: bool,
}

/// The parts of the [`Context`](super::Context) that the model reads.
pub(super) struct Surroundings<'a> {
    pub(super) conditions: &'a Conditions,
    pub(super) placement: &'a Placement,
    pub(super) leaders: &'a Leaders,
    pub(super) bucket: &'a Copies,
    pub(super) names: &'a mut BTreeMap<TopicId, String>,
}

impl Surroundings<'_> {
    fn has_stable_leader(&self, key: PartitionKey, since: Instant) -> bool {
        self.leaders.of(key.topic, Some(key.index.0)).all(|it| it.stable_leader(since).is_some())
    }
}

impl Verdicts {
    fn require(&mut self, rule: Rule, holds: bool, what: impl FnOnce() -> String) {
        self.evaluated.push(rule);
        self.violations.extend((!holds).then(|| (rule, what())));
    }

    fn fail(&mut self, rule: Rule, what: String) {
        self.require(rule, false, || what);
    }
}

impl Records {
    /// Sets the brokers' static configs.
    pub fn set_defaults(&mut self, configs: &BTreeMap<String, String>) {
        self.catalog.defaults =
            configs.iter().map(|(key, value)| (key[..].into(), value[..].into())).collect();
    }

    pub(super) fn permit_all_deletions(&mut self) {
        self.has_unknown_clients = true;
    }

    /// Reports the results of these rules for the current observation.
    fn report(&self, rules: &[Rule], report: &mut Report) {
        let is_own = |rule: &Rule| rules.iter().any(|own| own.name() == rule.name());
        self.verdicts.evaluated.iter().copied().filter(is_own).for_each(|rule| report.evaluated(rule));
        for (_, what) in self.verdicts.violations.iter().filter(|(rule, _)| is_own(rule)) {
            report.violation(what.clone());
        }
    }

    pub(super) fn take_decided(&mut self) -> Vec<Decided> {
        std::mem::take(&mut self.verdicts.decided)
    }

    /// Processes an observation, before the checkers do.
    pub(super) fn observe(&mut self, now: Instant, seen: &Seen<'_>, mut surroundings: Surroundings<'_>) {
        self.verdicts.now = now;
        self.verdicts.evaluated.clear();
        self.verdicts.violations.clear();
        self.verdicts.clock_error = surroundings.conditions.wall_clock_error(now);
        if let Some(disk) = LostDisk::of(seen) {
            let harm = if disk.has_lied { Harm::RolledBack } else { Harm::Removed };
            self.harm(disk.broker, &harm, |key| disk.had(disk.broker, key));
        }
        match *seen {
            Seen::Event { broker, event } => self.on_event(broker, event, &mut surroundings),
            Seen::Sent(request) => self.on_request(request),
            Seen::Answered(exchange) => _ = self.on_response(exchange, &surroundings),
            Seen::Replayed { broker, logs, .. } => {
                logs.iter().for_each(|(key, log)| _ = self.on_disk(broker, *key, log));
            }
            Seen::Note(
                note @ &(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }),
            ) => {
                self.partitions.values_mut().for_each(|it| it.process_ended(BrokerId(broker)));
                self.harm(BrokerId(broker), &Harm::PageCache, |_| matches!(note, Note::PowerLost { .. }));
            }
            Seen::Invoked(operation) => {
                if let Call::DeleteRecords { topic, partition, to } = &operation.call {
                    self.request_start((topic.clone(), *partition), Offset(*to));
                }
            }
            Seen::Audited(Audited { what, .. }) => _ = self.on_observation(what, &surroundings),
            _ => {}
        }
    }

    fn on_event(&mut self, broker: BrokerId, event: &Event, surroundings: &mut Surroundings<'_>) {
        use OfflineReason::{SyncFailed, Unreadable, WriteFailed};
        match *event {
            Event::Appending { partition: METADATA, ref batches } => self.catalog.appending(broker, batches),
            Event::HighWatermark { partition: METADATA, to } => {
                while let Some(changes) = self.catalog.replay_next(broker, to) {
                    self.on_metadata(changes, surroundings.names);
                }
            }
            // It is unknown what part of the page cache reaches the disk after such a failure.
            Event::Fenced(SyncFailed | WriteFailed | Unreadable) => {
                self.harm(broker, &Harm::PageCache, |_| true)
            }
            Event::DirectoryFailed { directory, why } => {
                let disk = surroundings.conditions.settings.disk_of(directory);
                let is_offline = |key| surroundings.placement.may_be_on(disk, broker, key);
                let offline = self.partitions.iter_mut().filter(|(key, _)| is_offline(**key));
                offline.for_each(|(_, partition)| partition.process_ended(broker));
                self.harm(broker, &Harm::PageCache, |key| {
                    is_offline(key) && matches!(why, SyncFailed | WriteFailed | Unreadable)
                });
            }
            _ => {
                let Some(key) = partition_of(event) else { return };
                if matches!(event, Event::Trimmed { .. }) {
                    self.verdicts.remote_size_error = surroundings.bucket.size_error(key);
                }
                if let Some(partition) = self.partitions.get_mut(&key) {
                    partition.on_event(broker, event, &mut self.verdicts);
                }
                self.verdicts.remote_size_error = 0;
            }
        }
    }

    fn on_metadata(&mut self, changes: Changes, names: &mut BTreeMap<TopicId, String>) {
        let mut reconfigured = Vec::new();
        for change in &changes.partitions {
            let (key, name) = (change.key, change.topic.to_string());
            let partition = self.partitions.entry(key).or_default();
            if change.before.is_none() {
                let ids = self.ids.entry(name.clone()).or_default();
                ids.extend((!ids.contains(&key.topic)).then_some(key.topic));
                partition.name = format!("{name}-{}", key.index);
                partition.deleted_below =
                    self.requested_starts.get(&(name.clone(), key.index.0)).copied().unwrap_or_default();
                names.insert(key.topic, name);
                reconfigured.push(key.topic);
            }
            partition.policy.is_released |= change.after.is_none() || self.has_unknown_clients;
            partition.assigned = change.after.iter().flat_map(|it| it.replicas.clone()).collect();
            let factor = partition.assigned.len();
            partition.is_replicated |= factor > 1;
            partition.fewest_replicas = Some(partition.fewest_replicas.map_or(factor, |it| it.min(factor)));
            let removed = partition.replicas.iter_mut().filter(|(id, _)| !partition.assigned.contains(id));
            removed.for_each(|(_, replica)| replica.start = Offset::ZERO);
        }
        let image = self.catalog.image.visible();
        for resource in &changes.configs {
            match resource.kind {
                ResourceKind::Topic => reconfigured.extend(image.topic_named(&resource.name).map(|it| it.id)),
                ResourceKind::Broker => reconfigured.extend(image.topics().map(|it| it.id)),
                _ => {}
            }
        }
        reconfigured.dedup();
        for topic in reconfigured.into_iter().filter_map(|id| image.topic(id)) {
            for index in topic.partitions.keys() {
                let partition = self.partitions.get_mut(&topic.key(*index)).expect("its change was seen");
                self.catalog.widen(&mut partition.policy, topic);
            }
        }
        for change in &changes.partitions {
            let partition = self.partitions.get_mut(&change.key).expect("its change was seen");
            if let Some((before, after)) = change.before.as_ref().zip(change.after.as_ref())
                && after.leader.is_some_and(|id| !before.isr.contains(&id) && !before.elr.contains(&id))
                && partition.policy.elects_uncleanly
            {
                partition.unclean_epochs.insert(after.leader_epoch);
            }
        }
    }

    fn harm(&mut self, broker: BrokerId, harm: &Harm, is_reached: impl Fn(PartitionKey) -> bool) {
        let reached = self.partitions.iter_mut().filter(|(key, _)| is_reached(**key));
        reached.for_each(|(_, partition)| partition.harm(broker, harm.clone()));
    }

    fn request_start(&mut self, tp: TopicPartition, start: Offset) {
        for key in Vec::from_iter(self.keys_of(&tp)) {
            self.partitions.entry(key).and_modify(|it| it.deleted_below = it.deleted_below.max(start));
        }
        let highest = self.requested_starts.entry(tp).or_default();
        *highest = start.max(*highest);
    }

    /// Checks a log on the disk of a broker that is about to start.
    fn on_disk(&mut self, broker: BrokerId, key: PartitionKey, log: &Replayed) -> Option<()> {
        // A restored `partition.metadata` can give a log the ID of a deleted topic.
        let partition = self.partitions.get_mut(&key).filter(|it| !it.assigned.is_empty())?;
        let last = log.batches.last().and_then(|it| partition.written.find(it.end, it.epoch, it.crc));
        partition.replica(broker).stored = last.map(|it| it.tip);
        if !partition.replica(broker).has_lost_files() {
            self.verdicts.evaluated.extend([one_log::BATCHES, records_kept::GAPS]);
            let (rule, what) =
                partition.check_batches(None, log.contents.iter().cloned().map(Ok), &self.verdicts).err()?;
            self.verdicts.fail(rule, format!("{}: the disk of broker {broker} has {what}", partition.name));
        }
        Some(())
    }

    fn on_observation(&mut self, what: &Observation, surroundings: &Surroundings<'_>) -> Option<()> {
        match what {
            Observation::Records(Observed::Harmed(broker, key, harm)) => {
                self.partitions.get_mut(key)?.harm(*broker, harm.clone())
            }
            Observation::Records(Observed::Salvaged(key, offsets)) => {
                let partition = self.partitions.get_mut(key).filter(|_| !offsets.is_empty())?;
                partition.lose(Offset(offsets.start));
                partition.salvaged = offsets.clone();
            }
            Observation::Records(Observed::WallClock(ms)) => {
                self.verdicts.wall_ms = self.verdicts.wall_ms.max(*ms)
            }
            Observation::Records(Observed::Rewritten(tp, bytes)) => {
                let key = self.keys_of(tp).last()?;
                let written = &mut self.partitions.get_mut(&key)?.written;
                for contents in
                    records::batch::split(bytes.clone()).filter_map(|it| Contents::decode(&it.ok()?).ok())
                {
                    let tip =
                        written.find(contents.header.next_offset(), contents.header.leader_epoch, 0)?.tip;
                    written.last_mut(tip)?.contents = contents;
                }
            }
            Observation::LogDirs(log_dirs::Observed::SecondLog { broker, partition }) => {
                self.partitions.get_mut(partition)?.replica(*broker).has_earlier_log = true;
            }
            Observation::Tiers(tiers::Observed::Checkpointed(broker, key, start)) => {
                self.verdicts.remote_size_error = surroundings.bucket.size_error(*key);
                self.partitions.get_mut(key)?.check_start(*broker, *start, &mut self.verdicts);
                self.verdicts.remote_size_error = 0;
            }
            Observation::Tiers(tiers::Observed::Stored(name, bytes)) if name.kind == ObjectKind::Log => {
                let partition = self.partitions.get(&name.partition)?;
                let (rule, what) =
                    partition.check_committed(Some(name.start), bytes.clone(), &mut self.verdicts).err()?;
                self.verdicts
                    .fail(rule, format!("{}: remote segment {} has {what}", partition.name, name.segment));
            }
            Observation::Tiers(tiers::Observed::Deleted(name)) => {
                self.check_deleted_object(name, surroundings.bucket)?
            }
            _ => {}
        }
        Some(())
    }

    fn check_deleted_object(&mut self, name: &ObjectName, bucket: &Copies) -> Option<()> {
        let partition = self.partitions.get(&name.partition).filter(|it| !it.may_have_diverged())?;
        let copy = bucket.copy(name).filter(|copy| copy.is_complete())?;
        let missing = bucket.first_missing(name.partition, copy.offsets(), Some(name.segment));
        self.verdicts.require(records_kept::OBJECTS, missing.is_none(), || {
            format!(
                "{}: remote segment {} was deleted, but no other has offset {}, and the log start offset is {}",
                partition.name,
                name.segment,
                missing.unwrap_or_default(),
                bucket.needed_from(name.partition)
            )
        });
        Some(())
    }
}

/// The partition of an event about one replica.
fn partition_of(event: &Event) -> Option<PartitionKey> {
    match *event {
        Event::Appending { partition, .. }
        | Event::Appended { partition, .. }
        | Event::Synced { partition, .. }
        | Event::Truncated { partition, .. }
        | Event::Recovered { partition, .. }
        | Event::Left { partition }
        | Event::BecameFollower { partition, .. }
        | Event::BecameLeader { partition, .. }
        | Event::InSync { partition, .. }
        | Event::HighWatermark { partition, .. }
        | Event::Trimmed { partition, .. }
        | Event::LeaderLacksCommitted { partition, .. } => Some(partition),
        _ => None,
    }
}
