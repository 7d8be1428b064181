//! The sync rounds of one shard: one at a time, each over everything that was dirty when it began.
//!
//! This is the group commit. While a round is on its way appends go on, and the next round covers all of them. One task carries out all
//! rounds of a shard: one for each would cost more than what it does besides.
//!
//! A round that somebody waits for says so when it is late (`stall`).

use crate::shard::partition::Partition;
use crate::storage::disk_stall::{Stall, TELL_EVERY};
use crate::support::deadline_timer::Timer;
use log::{SyncDone, SyncTicket};
use model::PartitionKey;
use model::config::Durability;
use model::time::Duration;
use runtime::{Disk, DiskError, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use tokio::sync::mpsc;

/// What a round made durable, or why it did not: then none of it may be trusted.
pub type Outcome = Result<Vec<(PartitionKey, SyncDone)>, DiskError>;

/// What is dirty, and the round on its way.
pub struct Syncs<R: Runtime> {
    /// Partitions with something to sync that no round has begun to cover.
    dirty: BTreeSet<PartitionKey>,
    /// To the task that carries rounds out.
    rounds: mpsc::Sender<Round<R::Disk>>,
    /// And back.
    outcomes: mpsc::Receiver<Outcome>,
    /// Whether a round is on its way: at most one is.
    under_way: bool,
    /// What it covers.
    covered: BTreeSet<PartitionKey>,
}

/// A round. Everything in it was appended before it began.
struct Round<D: Disk> {
    keys: Vec<PartitionKey>,
    tickets: Vec<SyncTicket<D>>,
    /// Whether somebody waits for it.
    awaited: bool,
}

impl<R: Runtime> Syncs<R> {
    /// Nothing dirty, no round. One that takes longer than `late_after` is told of in `stall`.
    pub fn new(rt: &R, stall: Stall, late_after: Duration) -> Syncs<R> {
        let (rounds, inbox) = mpsc::channel(1);
        let (done, outcomes) = mpsc::channel(1);
        rt.spawn_detached("syncs", carry_out(rt.clone(), inbox, done, stall, late_after));
        Syncs { dirty: BTreeSet::new(), rounds, outcomes, under_way: false, covered: BTreeSet::new() }
    }

    /// `partition` has something to sync.
    pub fn mark(&mut self, partition: PartitionKey) {
        self.dirty.insert(partition);
    }

    /// Starts a round over everything dirty, unless one is on its way or nothing is.
    pub fn start(&mut self, partitions: &mut BTreeMap<PartitionKey, Box<Partition<R::Disk>>>) {
        if self.under_way {
            return;
        }
        let (mut keys, mut tickets) = (Vec::new(), Vec::new());
        // Of topics that leave durability to the page cache nobody waits for a sync.
        let mut awaited = false;
        for key in std::mem::take(&mut self.dirty) {
            let Some(partition) = partitions.get_mut(&key) else { continue };
            if let Some(ticket) = partition.log.begin_sync() {
                keys.push(key);
                tickets.push(ticket);
                awaited |= partition.config.durability() == Durability::Durable;
            }
        }
        if keys.is_empty() {
            return;
        }
        self.covered = keys.iter().copied().collect();
        self.under_way = self.rounds.try_send(Round { keys, tickets, awaited }).is_ok();
        assert!(self.under_way, "nobody else sends rounds, and nobody aborts the task that carries them out");
    }

    /// Whether the round on its way covers `partition`: then its files are in use.
    pub fn covers(&self, partition: PartitionKey) -> bool {
        self.covered.contains(&partition)
    }

    /// Whether a round is on its way.
    pub fn under_way(&self) -> bool {
        self.under_way
    }

    /// Waits for the round, which must be on its way. Safe to drop and call again before it is done.
    pub async fn done(&mut self) -> Outcome {
        assert!(self.under_way, "asked for a sync round that is not there");
        let outcome = self.outcomes.recv().await.expect("nobody aborts the task that carries rounds out");
        self.under_way = false;
        self.covered.clear();
        outcome
    }
}

async fn carry_out<R: Runtime>(
    rt: R,
    mut rounds: mpsc::Receiver<Round<R::Disk>>,
    outcomes: mpsc::Sender<Outcome>,
    stall: Stall,
    late_after: Duration,
) {
    let mut timer = Timer::new(&rt);
    while let Some(Round { keys, tickets, awaited }) = rounds.recv().await {
        let mut late = rt.now() + late_after;
        let mut round = pin!(log::sync_round(rt.disk(), tickets));
        let done = loop {
            tokio::select! { biased;
                done = &mut round => break done,
                () = timer.until(late), if awaited => {
                    stall.tell(rt.now());
                    late = rt.now() + TELL_EVERY;
                }
            }
        };
        let outcome = done.map(|done| keys.into_iter().zip(done).collect());
        // The shard is gone only when the process is.
        let _ = outcomes.send(outcome).await;
    }
}
