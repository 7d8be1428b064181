//! Decides when each job of each partition runs.

use crate::shard::tiered::LogSummary;
use model::time::Duration;
use model::{Instant, PartitionKey};
use std::collections::{BTreeMap, BTreeSet};

/// The backoff after a job's first failure. It doubles up to the maximum.
const BACKOFF_MIN: Duration = Duration::from_millis(500);
const BACKOFF_MAX: Duration = Duration::from_secs(10);

/// The kinds of jobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Job {
    /// The leader uploads a segment.
    Copy,
    /// Each replica applies local retention.
    Offload,
    /// The leader applies total retention, and deletes remote segments.
    Expire,
    /// A follower continues after the remote segments.
    Skip,
    /// An elected replica that has lost records does the same.
    Resume,
    /// The leader of a partition of the metadata topic deletes the segments of former tiered topics.
    Purge,
}

/// When a job that has succeeded runs again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// After the jobs that wait for their turn.
    Now,
    /// After the next listing, because it waits for something.
    Soon,
    /// After the interval, or when its log changes.
    Later,
}

impl Job {
    pub(super) const ALL: [Job; 6] =
        [Job::Copy, Job::Offload, Job::Expire, Job::Skip, Job::Resume, Job::Purge];

    pub(super) fn purpose(self) -> &'static str {
        match self {
            Job::Copy => "copy a segment to the object store",
            Job::Offload => "delete local segments that the object store has",
            Job::Expire => "apply retention to remote segments",
            Job::Skip => "continue a follower's log after its remote segments",
            Job::Resume => "continue a leader's log after its remote segments",
            Job::Purge => "delete the remote segments of former tiered topics",
        }
    }

    /// Whether this change of a log may give the job work.
    fn is_woken_by(self, before: &LogSummary, after: &LogSummary) -> bool {
        match self {
            Job::Expire => (before.led_in, before.start) != (after.led_in, after.start),
            _ => before != after,
        }
    }
}

#[derive(Default)]
struct Entry {
    is_running: bool,
    due: Instant,
    failures: u32,
    /// The log when the job last began.
    seen: Option<LogSummary>,
}

pub(super) struct Schedule {
    interval: Duration,
    /// Size limit: the jobs of the last listing, and those that still run.
    entries: BTreeMap<(Job, PartitionKey), Entry>,
}

impl Schedule {
    pub(super) fn new(interval: Duration) -> Schedule {
        Schedule { interval, entries: BTreeMap::new() }
    }

    /// The jobs to start. The leaders of the logs in `skipping` have asked for that, and this broker leads
    /// the `purging` partitions of the metadata topic.
    pub(super) fn take_due(
        &mut self,
        logs: &BTreeMap<PartitionKey, LogSummary>,
        skipping: &BTreeSet<PartitionKey>,
        purging: &[PartitionKey],
        now: Instant,
    ) -> Vec<(Job, PartitionKey)> {
        let mut wanted = BTreeMap::from_iter(purging.iter().map(|key| ((Job::Purge, *key), None)));
        for (key, log) in logs {
            let jobs: &[Job] = match log.led_in {
                Some(_) => &[Job::Copy, Job::Offload, Job::Expire],
                None if log.elected_in.is_some() => &[Job::Resume],
                None if skipping.contains(key) => &[Job::Skip],
                None => &[Job::Offload],
            };
            wanted.extend(jobs.iter().map(|job| ((*job, *key), Some(*log))));
        }
        // A follower asks to skip only as often as it fetches, and its failures count meanwhile.
        let is_failing = |key, entry: &Entry| entry.failures > 0 && logs.contains_key(&key);
        self.entries
            .retain(|id, entry| entry.is_running || is_failing(id.1, entry) || wanted.contains_key(id));
        let due = wanted.into_iter().filter(|(id @ (job, _), log)| {
            let entry = self.entries.entry(*id).or_default();
            let is_woken =
                entry.seen.zip(*log).is_some_and(|(before, after)| job.is_woken_by(&before, &after));
            let starts = !entry.is_running && (now >= entry.due || (is_woken && entry.failures == 0));
            if starts {
                (entry.is_running, entry.seen) = (true, *log);
            }
            starts
        });
        due.map(|(id, _)| id).collect()
    }

    /// Makes a job due that waits for its interval.
    pub(super) fn wake(&mut self, job: Job, key: PartitionKey) {
        if let Some(entry) = self.entries.get_mut(&(job, key)).filter(|it| it.failures == 0) {
            entry.due = Instant::default();
        }
    }

    /// Records the end of a job, with `None` for a failure. Returns its consecutive failures.
    pub(super) fn ended(&mut self, job: Job, key: PartitionKey, next: Option<Next>, now: Instant) -> u32 {
        let entry = self.entries.get_mut(&(job, key)).expect("a running job keeps its entry");
        let (delay, failures) = match next {
            Some(Next::Now | Next::Soon) => (Duration::ZERO, 0),
            Some(Next::Later) => (self.interval, 0),
            None => ((BACKOFF_MIN * (1 << entry.failures.min(16))).min(BACKOFF_MAX), entry.failures + 1),
        };
        (entry.is_running, entry.due, entry.failures) = (false, now + delay, failures);
        failures
    }
}
