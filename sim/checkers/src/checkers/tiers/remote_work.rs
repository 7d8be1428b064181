//! Invariant I132: after the faults have healed, the brokers finish their work on both tiers.
//!
//! The harness describes the cluster until `undone` finds nothing, or until the time limit. The checker
//! judges the last description.

use super::Observed;
use super::copies::Copy;
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use crate::oracle::cleanup::{LogSummary, Rules};
use model::{BrokerId, Offset, PartitionIndex, PartitionKey, TopicId, Uuid};
use records::remote_log::RemoteLogRecord;
use sim_scenario::scenario::tiering::ENABLE;
use std::collections::BTreeMap;
use std::ops::Range;

const REFERENCED: Rule = Rule::new(
    "referenced",
    "Each object belongs to a segment in `__remote_log_metadata`, and each finished copy there has its objects.",
);
const DELETED: Rule = Rule::new(
    "deleted",
    "No segment remains whose deletion has started, whose topic is deleted or not tiered, that is below the log \
     start offset, or that is unfinished and has been copied again.",
);
const COPIED: Rule = Rule::new("copied", "The leader copies all its closed segments.");
const LOCAL_RETENTION: Rule = Rule::new(
    "local_retention",
    "Each replica applies local retention to the copied segments, and rolls an expired active segment.",
);
const TOTAL_RETENTION: Rule =
    Rule::new("total_retention", "Total retention deletes the oldest remote segments.");
const NO_ERROR: Rule = Rule::new(
    "no_error",
    "No broker reports that it fails to use the store, unless a tiered log may have lost records.",
);

/// The states in the records of `__remote_log_metadata`.
const COPY_STARTED: i8 = 0;
const COPY_FINISHED: i8 = 1;
const DELETE_STARTED: i8 = 2;
const DELETE_FINISHED: i8 = 3;
/// The longest interval of the retention check that the harness waits for.
const INTERVAL_MAX_MS: i64 = 15_000;

/// A description of the cluster.
#[derive(Clone, Debug, Default)]
pub struct State {
    /// The records of `__remote_log_metadata`, in the order of each partition.
    pub records: Vec<RemoteLogRecord>,
    /// The existing partitions of the topics that may be tiered.
    pub partitions: BTreeMap<PartitionKey, PartitionState>,
    /// The errors with which brokers say that they fail to use the store.
    pub errors: BTreeMap<BrokerId, String>,
    /// The wall clock, or `None` if a broker may distrust its own.
    pub now_ms: Option<i64>,
}

/// One partition in a [`State`].
#[derive(Clone, Debug)]
pub struct PartitionState {
    /// The overrides of its topic's configs.
    pub configs: BTreeMap<String, String>,
    /// The leader and its log start offset; `None` if all replicas are lost.
    pub leader: Option<(BrokerId, Offset)>,
    /// The segments on each replica's disk.
    pub replicas: BTreeMap<BrokerId, LogSummary>,
}

/// A segment in `__remote_log_metadata`.
struct Listed {
    offsets: Range<Offset>,
    state: i8,
}

/// The segments that are not deleted.
type Catalog = BTreeMap<(PartitionKey, Uuid), Listed>;
/// The rule that undone work violates, and a description.
type Check = Result<(), (Rule, String)>;

/// The `remote_work` checker.
pub(crate) struct RemoteWork;

impl Checker for RemoteWork {
    identify!(
        "remote_work",
        "I132",
        [REFERENCED, DELETED, COPIED, LOCAL_RETENTION, TOTAL_RETENTION, NO_ERROR]
    );

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some(Observed::Settled(state)) = super::observed(seen) else { return };
        let mut work = Work { state, context, catalog: replay(&state.records), evaluated: Vec::new() };
        let result = work.check();
        work.evaluated.into_iter().for_each(|rule| report.evaluated(rule));
        if let Err((rule, what)) = result {
            report.violation(format!("{what} (rule {})", rule.name()));
        }
    }
}

/// Whether the brokers have work left in this state.
pub(crate) fn undone(state: &State, context: &Context) -> bool {
    Work { state, context, catalog: replay(&state.records), evaluated: Vec::new() }.check().is_err()
}

/// Whether the brokers must list all objects again if the list is lost. They keep the objects of an
/// unfinished copy or of another history without a record.
pub(crate) fn is_described(state: &State, context: &Context) -> bool {
    let work = Work { state, context, catalog: replay(&state.records), evaluated: Vec::new() };
    work.catalog.iter().all(|((key, _), it)| it.state == COPY_FINISHED && !work.may_have_diverged(*key))
}

fn replay(records: &[RemoteLogRecord]) -> Catalog {
    let mut catalog = Catalog::new();
    for record in records {
        let named = record.partition();
        let key = PartitionKey { topic: TopicId(named.id), index: PartitionIndex(named.partition) };
        match record {
            RemoteLogRecord::Segment(it) => {
                let offsets = Offset(it.start_offset)..Offset(it.end_offset + 1);
                catalog
                    .entry((key, it.remote_log_segment_id.id))
                    .or_insert(Listed { offsets, state: COPY_STARTED });
            }
            RemoteLogRecord::Update(it) => {
                // The late record of a former leader does not undo a later state.
                let listed = catalog.entry((key, it.remote_log_segment_id.id));
                listed.and_modify(|listed| listed.state = listed.state.max(it.remote_log_segment_state));
            }
            RemoteLogRecord::PartitionDelete(_) => {}
        }
    }
    catalog.retain(|_, listed| listed.state != DELETE_FINISHED);
    catalog
}

struct Work<'a> {
    state: &'a State,
    context: &'a Context,
    catalog: Catalog,
    evaluated: Vec<Rule>,
}

impl Work<'_> {
    fn check(&mut self) -> Check {
        self.check_references()?;
        self.check_deletions()?;
        for (key, partition) in &self.state.partitions {
            if let Some((leader, start)) = partition.leader.filter(|_| partition.is_set(ENABLE))
                && let Some(log) = partition.replicas.get(&leader)
            {
                self.check_copies(*key, partition, start, log)?;
                self.check_total_retention(*key, partition, start, log)?;
            }
        }
        self.check_errors()
    }

    fn check_errors(&mut self) -> Check {
        if self.state.partitions.keys().any(|key| self.may_have_diverged(*key)) {
            return Ok(());
        }
        self.evaluated.push(NO_ERROR);
        let first = self.state.errors.first_key_value();
        first.map_or(Ok(()), |(broker, error)| {
            Err((NO_ERROR, format!("broker {broker} still reports: {error}")))
        })
    }

    fn require(&mut self, rule: Rule, key: PartitionKey, violation: Option<String>) -> Check {
        self.evaluated.push(rule);
        violation.map_or(Ok(()), |what| Err((rule, format!("{}: {what}", self.context.name(key)))))
    }

    /// Only a leader deletes the objects of an existing topic.
    fn is_leaderless(&self, key: PartitionKey) -> bool {
        self.state.partitions.get(&key).is_some_and(|partition| partition.leader.is_none())
    }

    fn check_references(&mut self) -> Check {
        let bucket = &self.context.bucket;
        for (key, id, copy) in bucket.all() {
            let is_stray = !self.catalog.contains_key(&(key, id)) && !self.is_leaderless(key);
            let kinds = copy.objects.keys();
            self.require(
                REFERENCED,
                key,
                is_stray.then(|| format!("no segment refers to the objects {kinds:?} of {id}")),
            )?;
        }
        for (key, id) in
            Vec::from_iter(self.catalog.iter().filter(|it| it.1.state == COPY_FINISHED).map(|it| *it.0))
        {
            let offsets = &self.catalog[&(key, id)].offsets;
            let is_stored =
                bucket.complete(key).any(|(other, copy)| other == id && copy.offsets() == *offsets);
            let what =
                (!is_stored).then(|| format!("the bucket lacks the finished copy {id} of {offsets:?}"));
            self.require(REFERENCED, key, what)?;
        }
        Ok(())
    }

    fn check_deletions(&mut self) -> Check {
        let verdict = |(&(key, id), Listed { offsets, state }): (&(PartitionKey, Uuid), &Listed)| {
            let why = match self.state.partitions.get(&key).filter(|it| it.is_set(ENABLE)).map(|it| it.leader)
            {
                None => Some("its topic is deleted or not tiered"),
                Some(None) => None,
                Some(_) if *state == DELETE_STARTED => Some("its deletion has started"),
                Some(Some((_, start))) if offsets.end <= start => Some("it is below the log start offset"),
                Some(Some((_, start))) => {
                    let is_covered = self.finished_end(key, offsets.start.max(start)) >= offsets.end;
                    (*state == COPY_STARTED && is_covered && !self.may_have_diverged(key))
                        .then_some("it is unfinished, and other segments have its offsets")
                }
            };
            (key, why.map(|why| format!("remote segment {id} of {offsets:?} remains, although {why}")))
        };
        Vec::from_iter(self.catalog.iter().map(verdict))
            .into_iter()
            .try_for_each(|(key, it)| self.require(DELETED, key, it))
    }

    fn check_copies(
        &mut self,
        key: PartitionKey,
        partition: &PartitionState,
        start: Offset,
        log: &LogSummary,
    ) -> Check {
        let is_delayed = partition.configs.keys().any(|name| name.starts_with("remote.copy.lag."));
        let Some(active) =
            log.segments.last().filter(|_| !is_delayed && !partition.is_set("remote.log.copy.disable"))
        else {
            return Ok(());
        };
        let end = self.finished_end(key, start);
        let what = (end.0 < active.base)
            .then(|| format!("offset {end} is not copied, and the active segment begins at {}", active.base));
        self.require(COPIED, key, what)?;
        let rules = self.rules(partition, "local.");
        for (broker, log) in partition.replicas.iter().filter(|_| rules.deletes_files) {
            // A follower's oldest segment may reach into the leader's active one.
            let is_copied = log.segments.first().is_some_and(|oldest| oldest.end <= active.base);
            let rules = Rules { retention_bytes: rules.retention_bytes.filter(|_| is_copied), ..rules };
            self.require(
                LOCAL_RETENTION,
                key,
                rules.undone(log).map(|what| format!("on broker {broker}, local {what}")),
            )?;
        }
        Ok(())
    }

    fn check_total_retention(
        &mut self,
        key: PartitionKey,
        partition: &PartitionState,
        start: Offset,
        log: &LogSummary,
    ) -> Check {
        let (rules, bucket) = (self.rules(partition, ""), &self.context.bucket);
        let is_finished = |id| self.catalog.get(&(key, id)).is_some_and(|it| it.state == COPY_FINISHED);
        let copies =
            Vec::from_iter(bucket.complete(key).filter(|(id, _)| is_finished(*id)).map(|(_, copy)| copy));
        let oldest = copies
            .iter()
            .filter(|copy| copy.offsets().contains(&start))
            .max_by_key(|copy| copy.offsets().end);
        let has_limit = rules.retention_bytes.is_some() || rules.expired_ms.is_some();
        let Some(oldest) =
            oldest.filter(|it| has_limit && it.offsets().end.0 <= log.start && !self.may_have_diverged(key))
        else {
            return Ok(());
        };
        let end = oldest.offsets().end;
        let (remote_bytes, error) = (bucket.bytes(key, end..Offset(log.start)), bucket.size_error(key));
        let following = remote_bytes + log.segments.iter().map(|segment| segment.bytes).sum::<u64>();
        let what = if rules.retention_bytes.is_some_and(|limit| following > limit + error) {
            Some(format!(
                "retention.bytes has not deleted the offsets below {end}, which {following} bytes follow"
            ))
        } else {
            let is_expired = rules.expired_ms.is_some_and(|due| latest_ms(oldest) < due);
            is_expired.then(|| format!("retention.ms has not deleted the expired offsets below {end}"))
        };
        self.require(TOTAL_RETENTION, key, what)
    }

    /// The retention that the configs with this prefix ask for.
    fn rules(&self, partition: &PartitionState, prefix: &str) -> Rules {
        let mut configs = partition.configs.clone();
        for name in ["retention.bytes", "retention.ms"] {
            configs.extend(
                partition.configs.get(&format!("{prefix}{name}")).map(|it| (name.to_owned(), it.clone())),
            );
        }
        Rules::of(&configs, &self.context.conditions.configs, INTERVAL_MAX_MS, self.state.now_ms)
    }

    /// The end of the consecutive finished copies from an offset on.
    fn finished_end(&self, key: PartitionKey, from: Offset) -> Offset {
        let finished = self.catalog.iter().filter(|((of, _), it)| *of == key && it.state == COPY_FINISHED);
        let mut ranges = Vec::from_iter(finished.map(|(_, it)| &it.offsets));
        ranges.sort_by_key(|range| range.start);
        ranges.iter().fold(from, |to, range| if range.contains(&to) { range.end } else { to })
    }

    fn may_have_diverged(&self, key: PartitionKey) -> bool {
        self.context.records.may_have_diverged(key)
    }
}

impl PartitionState {
    fn is_set(&self, flag: &str) -> bool {
        self.configs.get(flag).is_some_and(|value| value == "true")
    }
}

fn latest_ms(copy: &Copy) -> i64 {
    copy.batches.iter().map(|(_, stored)| stored.latest_ms).max().unwrap_or(i64::MAX)
}
