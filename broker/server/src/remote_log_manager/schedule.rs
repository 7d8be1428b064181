//! Decides when each job of each partition runs.
//!
//! Each kind of job has four turns at a time, which go in the order of the requests. Jobs whose last run has
//! failed share three of them. A job's failure ends with its next success, or when the job is no longer this
//! broker's.

use model::time::Duration;
use model::{Instant, PartitionKey};
use shard::messages::tiered::LogSummary;
use std::collections::{BTreeMap, BTreeSet};

/// The backoff after a job's first failure. It doubles up to the maximum.
const BACKOFF_MIN: Duration = Duration::from_millis(500);
const BACKOFF_MAX: Duration = Duration::from_secs(10);
/// A follower asks to skip only as often as it fetches. Its job keeps its failures for this long.
const SKIP_REQUEST_LIFETIME: Duration = Duration::from_secs(10);

/// The kinds of jobs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Job {
    /// The leader uploads a segment.
    Copy,
    /// Each replica applies local retention, and looks for a gap that another replica can fill.
    Offload,
    /// The leader applies total retention to its log start offset. It sends no request to the store.
    Expire,
    /// The leader deletes the remote segments that its log no longer needs.
    Delete,
    /// The leader compares its log with the remote segments, and those with the store's objects.
    Inspect,
    /// A follower continues after the remote segments.
    Skip,
    /// An elected replica that has lost records does the same.
    Resume,
    /// Each replica ends the remote prefix of a topic that is no longer tiered.
    Untier,
    /// The leader of a partition of the metadata topic reads it, to find the former tiered partitions.
    Load,
    /// That leader deletes the segments of one of them.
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
    /// In the order of their discriminants.
    pub(super) const ALL: &[Job] = &[
        Job::Copy,
        Job::Offload,
        Job::Expire,
        Job::Delete,
        Job::Inspect,
        Job::Skip,
        Job::Resume,
        Job::Untier,
        Job::Load,
        Job::Purge,
    ];

    pub(super) fn purpose(self) -> &'static str {
        match self {
            Job::Copy => "copy a segment to the object store",
            Job::Offload => "delete local segments that the object store has",
            Job::Expire => "apply retention to remote segments",
            Job::Delete => "delete remote segments",
            Job::Inspect => "check the remote segments",
            Job::Skip => "continue a follower's log after its remote segments",
            Job::Resume => "continue a leader's log after its remote segments",
            Job::Untier => "give up the remote records of a former tiered topic",
            Job::Load => "read the list of remote segments",
            Job::Purge => "delete the remote segments of former tiered topics",
        }
    }

    /// Whether this change of a log may give the job work.
    fn is_woken_by(self, before: &LogSummary, after: &LogSummary) -> bool {
        match self {
            Job::Expire | Job::Delete | Job::Inspect => {
                (before.led_in, before.start) != (after.led_in, after.start)
            }
            _ => before != after,
        }
    }
}

#[derive(Default)]
struct Entry {
    is_running: bool,
    due: Instant,
    failures: u32,
    /// The job is this broker's until a listing after this time omits it.
    assigned_until: Instant,
    /// The log when the job last began.
    seen: Option<LogSummary>,
}

pub(super) struct Schedule {
    interval: Duration,
    listed_at: Instant,
    /// Size limit: the jobs of the last listing, and those that still run.
    entries: BTreeMap<(Job, PartitionKey), Entry>,
}

impl Schedule {
    pub(super) fn new(interval: Duration) -> Schedule {
        Schedule { interval, listed_at: Instant::default(), entries: BTreeMap::new() }
    }

    /// The jobs to start, each with whether its last run has failed. The leaders of the logs in `skipping`
    /// have asked for that. `others` are the jobs that need no local log.
    pub(super) fn take_due(
        &mut self,
        logs: &BTreeMap<PartitionKey, LogSummary>,
        skipping: &BTreeSet<PartitionKey>,
        others: impl Iterator<Item = (Job, PartitionKey)>,
        now: Instant,
    ) -> Vec<(Job, PartitionKey, bool)> {
        let mut wanted = BTreeMap::from_iter(others.map(|id| (id, None)));
        for (key, log) in logs {
            let jobs: &[Job] = match log.led_in {
                None if log.elected_in.is_some() => &[Job::Resume],
                _ if !log.is_tiered => &[Job::Untier],
                Some(_) => &[Job::Copy, Job::Offload, Job::Expire, Job::Delete, Job::Inspect],
                None if skipping.contains(key) => &[Job::Skip],
                None => &[Job::Offload],
            };
            wanted.extend(jobs.iter().map(|job| ((*job, *key), Some(*log))));
        }
        let mut due = Vec::new();
        for ((job, key), log) in wanted {
            let entry = self.entries.entry((job, key)).or_default();
            entry.assigned_until = if job == Job::Skip { now + SKIP_REQUEST_LIFETIME } else { now };
            let is_woken =
                entry.seen.zip(log).is_some_and(|(before, after)| job.is_woken_by(&before, &after));
            if !entry.is_running && (now >= entry.due || (is_woken && entry.failures == 0)) {
                (entry.is_running, entry.seen) = (true, log);
                due.push((job, key, entry.failures > 0));
            }
        }
        self.listed_at = now;
        self.entries.retain(|_, entry| entry.is_running || entry.assigned_until >= now);
        due
    }

    /// Whether the job is still this broker's. One that runs may not be, for example after an election.
    pub(super) fn is_assigned(&self, job: Job, key: PartitionKey) -> bool {
        self.entries.get(&(job, key)).is_some_and(|entry| entry.assigned_until >= self.listed_at)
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
