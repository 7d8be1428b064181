//! Logs that are to begin later, because of retention, DeleteRecords or their leader: one round at a time, in another task.
//!
//! ```text
//! wanted ──durable here──▶ noted in the log-start checkpoint ──▶ the start moves: readers, followers and waiters hear of it
//!                             └── no space ─▶ whole segments go first ─┘    │
//!                                                              garbage ◀────┘
//!                                                                 └──after file.delete.delay.ms──▶ files are removed
//! ```
//!
//! Fetches that are under way when a start moves read on for as long as the files are there. While a round is about a log,
//! that one may be appended to and synced, but is neither cut nor closed.

use crate::shard::Shard;
use crate::storage::checkpoints::Checkpoints;
use log::{PartitionName, Removal, Removed};
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use replica::Step;
use runtime::{DiskError, DiskErrorKind, Event, Fence, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use tracing::{debug, error, warn};

/// Logs that one round removes files of: each takes a few syncs of its directory.
const REMOVED_AT_ONCE_MAX: usize = 8;
/// After so long is tried again what found no space.
const REST: Duration = Duration::from_secs(1);

/// See the file's header.
pub(crate) struct Trims<R: Runtime> {
    /// Where logs are to begin. Bound: the shard's partitions.
    wanted: BTreeMap<PartitionKey, Offset>,
    /// No space was found for them: not before then.
    rests: Option<Instant>,
    /// What nobody reads any more: from when on which log's segments below an offset go. Bound: segments.
    garbage: BTreeMap<(Instant, PartitionKey), Offset>,
    /// At most one.
    round: Option<R::Task<Outcome>>,
    /// The logs that it is about.
    covered: BTreeSet<PartitionKey>,
}

/// How a round ended.
pub(crate) enum Outcome {
    /// The checkpoint says where these logs begin, or it could not be written.
    Noted(BTreeMap<PartitionKey, Offset>, Result<(), DiskError>),
    /// Files of these logs are gone: not all that were to go, where these are many.
    Removed(Vec<(PartitionKey, Offset)>, Result<Vec<Removed>, DiskError>),
}

impl<R: Runtime> Trims<R> {
    pub(crate) fn new() -> Trims<R> {
        Trims {
            wanted: BTreeMap::new(),
            rests: None,
            garbage: BTreeMap::new(),
            round: None,
            covered: BTreeSet::new(),
        }
    }

    /// A log is to begin at `to`, where it is committed.
    pub(crate) fn want(&mut self, key: PartitionKey, to: Offset) {
        let wanted = self.wanted.entry(key).or_insert(to);
        *wanted = to.max(*wanted);
    }

    /// A log that has just been opened has segments that nobody may read: a crash has saved them.
    pub(crate) fn sweep(&mut self, key: PartitionKey, below: Offset, now: Instant) {
        self.garbage.insert((now, key), below);
    }

    /// A log is gone, or another one by now.
    pub(crate) fn forget(&mut self, key: PartitionKey) {
        self.wanted.remove(&key);
    }

    /// Whether the round on its way is about `key`.
    pub(crate) fn covers(&self, key: PartitionKey) -> bool {
        self.covered.contains(&key)
    }

    /// Whether a round is on its way.
    pub(crate) fn under_way(&self) -> bool {
        self.round.is_some()
    }

    /// Waits for the round, which must be on its way. Safe to drop and call again before it is done.
    pub(crate) async fn done(&mut self) -> Outcome {
        let round = self.round.as_mut().expect("asked for a round that is not there");
        let outcome = round.await.expect("nobody aborts a round");
        self.round = None;
        self.covered.clear();
        outcome
    }

    /// When there is something to do though nothing happens.
    pub(crate) fn due(&self) -> Option<Instant> {
        let garbage = self.garbage.first_key_value().map(|((at, _), _)| *at);
        let rests = self.rests.filter(|_| !self.wanted.is_empty());
        rests.into_iter().chain(garbage).min().filter(|_| self.round.is_none())
    }

    fn note(
        &mut self,
        rt: &R,
        checkpoints: &Checkpoints,
        starts: Vec<(PartitionKey, PartitionName, Offset)>,
    ) {
        let by_key: BTreeMap<_, _> = starts.iter().map(|(key, _, to)| (*key, *to)).collect();
        self.covered = by_key.keys().copied().collect();
        let by_name = starts.into_iter().map(|(_, name, to)| (name, to)).collect();
        let checkpoints = checkpoints.clone();
        self.round = Some(rt.spawn("log starts", async move {
            let noted = checkpoints.note_starts(by_name).await;
            Outcome::Noted(by_key, noted)
        }));
    }

    /// Removes files of logs, if there are any to be removed: those below an offset.
    fn remove(&mut self, rt: &R, below: Vec<(PartitionKey, Offset)>, removals: Vec<Removal<R::Disk>>) {
        if removals.is_empty() {
            return;
        }
        self.covered = below.iter().map(|(key, _)| *key).collect();
        self.round = Some(rt.spawn("segment removals", async move {
            let mut removed = Vec::with_capacity(removals.len());
            for removal in removals {
                match removal.run().await {
                    Ok(done) => removed.push(done),
                    Err(error) => return Outcome::Removed(below, Err(error)),
                }
            }
            Outcome::Removed(below, Ok(removed))
        }));
    }
}

impl<R: Runtime> Shard<R> {
    /// Starts a round, if there is anything to do and none is on its way.
    pub(crate) fn start_trims(&mut self, now: Instant) {
        let idle = self.trims.wanted.is_empty() && self.trims.garbage.is_empty();
        if idle || self.trims.under_way() || self.fences.is_fenced() {
            return;
        }
        if self.trims.rests.is_none_or(|until| now >= until) {
            self.trims.rests = None;
            self.note_starts();
        }
        if !self.trims.under_way() {
            self.remove_garbage(now);
        }
    }

    /// Notes where logs are to begin that are durable up to there; the others are synced first.
    fn note_starts(&mut self) {
        let mut starts = Vec::new();
        // A start that was told never goes back.
        self.trims.wanted.retain(|key, to| *to > self.partitions[key].log.start());
        for (key, to) in &self.trims.wanted {
            let partition = self.partitions.get_mut(key).expect("what is left is forgotten");
            if partition.log.durable_end().0 < *to {
                self.syncs.mark(*key);
                continue;
            }
            partition.moving_to = Some(*to);
            starts.push((*key, partition.name.clone(), *to));
        }
        if starts.is_empty() {
            return;
        }
        for (key, _, _) in &starts {
            self.trims.wanted.remove(key);
        }
        self.trims.note(&self.rt, &self.checkpoints, starts);
    }

    /// Removes what nobody has read for `file.delete.delay.ms`; on a disk that is short of space, at once.
    fn remove_garbage(&mut self, now: Instant) {
        let now = if self.others.space.is_short() { Instant(u64::MAX) } else { now };
        let mut due: BTreeMap<PartitionKey, Offset> = BTreeMap::new();
        while due.len() < REMOVED_AT_ONCE_MAX
            && let Some(entry) = self.trims.garbage.first_entry()
            && entry.key().0 <= now
        {
            let ((_, key), below) = entry.remove_entry();
            let before = due.entry(key).or_insert(below);
            *before = below.max(*before);
        }
        let (mut of, mut removals) = (Vec::new(), Vec::new());
        for (key, below) in due {
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            // It may have begun anew since.
            let below = below.min(partition.log.start());
            if let Some(removal) = partition.log.begin_removal(below) {
                of.push((key, below));
                removals.push(removal);
            }
        }
        self.trims.remove(&self.rt, of, removals);
    }

    pub(crate) fn trimmed(&mut self, outcome: Outcome) {
        if self.fences.is_fenced() {
            return;
        }
        let now = self.rt.now();
        match outcome {
            Outcome::Noted(starts, Ok(())) => {
                for (key, to) in starts {
                    // It may have been left meanwhile.
                    let Some(partition) = self.partitions.get_mut(&key) else { continue };
                    partition.moving_to = None;
                    let needed = partition.log.first_needed();
                    partition.log.move_start(to);
                    if partition.log.first_needed() > needed {
                        let delay = Duration::from_millis(partition.config.file_delete_delay_ms);
                        self.trims.garbage.insert((now + delay, key), partition.log.first_needed());
                    }
                    self.start_moved(key);
                }
            }
            Outcome::Noted(starts, Err(error)) if error.kind == DiskErrorKind::NoSpace => {
                if self.full.met(now) {
                    warn!(%error, "the disk is full: segments that are over go before that is noted");
                }
                self.make_space(starts);
            }
            Outcome::Removed(of, Ok(removed)) => {
                for ((key, below), removed) in of.into_iter().zip(removed) {
                    let Some(partition) = self.partitions.get_mut(&key) else { continue };
                    partition.log.finish_removal(removed);
                    if partition.log.has_garbage() {
                        self.trims.garbage.insert((now, key), below);
                    }
                    self.start_moved(key);
                }
            }
            Outcome::Noted(_, Err(error)) | Outcome::Removed(_, Err(error)) => {
                error!(%error, "the beginnings of logs can't be removed");
                self.fence(Fence::WriteFailed);
            }
        }
    }

    /// There is no space to note where logs are to begin: whole segments go first, which says the same, and makes some.
    fn make_space(&mut self, starts: BTreeMap<PartitionKey, Offset>) {
        self.trims.rests = Some(self.rt.now() + REST);
        let (mut of, mut removals) = (Vec::new(), Vec::new());
        for (key, to) in starts {
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            partition.moving_to = None;
            self.trims.want(key, to);
            if let Some(removal) = partition.log.begin_removal(to) {
                of.push((key, to));
                removals.push(removal);
            }
        }
        self.trims.remove(&self.rt, of, removals);
    }

    /// Tells everybody where a log begins, if that has changed.
    fn start_moved(&mut self, key: PartitionKey) {
        let partition = self.partitions.get_mut(&key).expect("looked at by the caller");
        if !partition.start_moved() {
            return;
        }
        let start = partition.log.start();
        debug!(partition = %key, %start, "records before it are gone");
        self.tail.forget_below(key, start);
        self.rt.observe(Event::Trimmed { partition: key, start });
        if partition.position().is_some() {
            // The leader waits to hear of it.
            self.want(key);
        }
        self.moved(key, Step::default());
    }
}
