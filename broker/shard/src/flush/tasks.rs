//! Runs a shard's requests to the journal, its group commits and its background writes, and collects their
//! outcomes. Appends continue meanwhile.

use crate::operations::jobs::JobDone;
use log::{JournalTicket, SyncDone, SyncTicket, WriteTicket};
use model::PartitionKey;
use runtime::{Disk, DiskError, FileWrite, Runtime};
use scheduler::Priority;
use std::sync::Arc;
use storage::deadline_timer::DeadlineTimer;
use storage::journal::{Journal, JournalOutcome};
use storage::log_dir::LogDir;
use tokio::sync::mpsc;

/// The I/O that one call of the scheduler has planned.
pub(super) struct Work<D: Disk> {
    pub(super) journal: (Vec<PartitionKey>, Vec<JournalTicket>),
    /// By priority.
    pub(super) groups: [SyncGroup<D>; 3],
    pub(super) writes: Vec<FileWrite<D::File>>,
    pub(super) write_tickets: Vec<(PartitionKey, WriteTicket)>,
    pub(super) checks_free_space: bool,
}

/// One group commit. All its data was appended before it began.
pub(super) struct SyncGroup<D: Disk> {
    pub(super) keys: Vec<PartitionKey>,
    pub(super) tickets: Vec<SyncTicket<D>>,
    /// Whether requests may wait for it, so that it reports when it is overdue.
    pub(super) is_awaited: bool,
}

impl<D: Disk> Work<D> {
    pub(super) fn new() -> Work<D> {
        let groups = [(); 3].map(|()| SyncGroup { keys: Vec::new(), tickets: Vec::new(), is_awaited: false });
        let (journal, writes, write_tickets) = Default::default();
        Work { journal, groups, writes, write_tickets, checks_free_space: false }
    }
}

/// The end of some I/O.
pub(crate) enum Outcome<D: Disk> {
    Journaled(JournalOutcome),
    JournalStatusChanged,
    /// After an error, none of the group's data may be trusted.
    Synced(Priority, Result<Vec<(PartitionKey, SyncDone)>, DiskError>),
    Written {
        tickets: Vec<(PartitionKey, WriteTicket)>,
        results: Vec<Result<(), DiskError>>,
        /// The free bytes of the disk, if they were checked.
        free: Option<u64>,
    },
    Job(Box<JobDone<D>>),
}

type Channel<T> = (mpsc::UnboundedSender<T>, mpsc::UnboundedReceiver<T>);

/// A shard's connection to the tasks that write its logs.
pub(crate) struct IoTasks<R: Runtime> {
    rt: R,
    disk: R::Disk,
    journal: Journal,
    /// One long-lived task for each priority, which keeps its timer between group commits.
    groups: [mpsc::Sender<SyncGroup<R::Disk>>; 3],
    /// Size limit: the scheduler limits the bytes of the outstanding tickets.
    journaled: Channel<JournalOutcome>,
    /// Size limit: three group commits, the background writes, and one job for each partition.
    outcomes: Channel<Outcome<R::Disk>>,
}

impl<R: Runtime> IoTasks<R> {
    pub fn new(rt: &R, dir: &Arc<LogDir<R::Disk>>) -> IoTasks<R> {
        let (journaled, outcomes) = (mpsc::unbounded_channel(), mpsc::unbounded_channel());
        let groups = Priority::ALL.map(|priority| {
            let (groups, inbox) = mpsc::channel(1);
            rt.spawn_detached(
                "syncs",
                run_group_commits(rt.clone(), dir.clone(), priority, inbox, outcomes.0.clone()),
            );
            groups
        });
        IoTasks {
            rt: rt.clone(),
            disk: dir.disk.clone(),
            journal: dir.journal.clone(),
            groups,
            journaled,
            outcomes,
        }
    }

    /// The channel on which a task reports its outcome.
    pub fn sender(&self) -> mpsc::UnboundedSender<Outcome<R::Disk>> {
        self.outcomes.0.clone()
    }

    pub(super) fn start(&self, work: Work<R::Disk>) {
        let Work { journal: (keys, tickets), groups, writes, write_tickets, checks_free_space } = work;
        if !keys.is_empty() {
            self.journal.write(keys, tickets, self.journaled.0.clone());
        }
        for (task, group) in self.groups.iter().zip(groups).filter(|(_, group)| !group.keys.is_empty()) {
            // The end of the process can drop the task before the shard.
            assert!(task.try_send(group).is_ok() || task.is_closed(), "the fsync task is idle");
        }
        if !writes.is_empty() || checks_free_space {
            let (disk, outcomes) = (self.disk.clone(), self.sender());
            self.rt.spawn_detached("writes", async move {
                let results = if writes.is_empty() { Vec::new() } else { disk.write_many(writes).await };
                let free = if checks_free_space { Some(disk.free().await.unwrap_or(0)) } else { None };
                // The shard ends only with the process.
                let _ = outcomes.send(Outcome::Written { tickets: write_tickets, results, free });
            });
        }
    }

    /// Waits for an outcome, and with `watches_journal` for a change of the journal's status. Cancel-safe.
    pub async fn next(&mut self, watches_journal: bool) -> Outcome<R::Disk> {
        tokio::select! { biased;
            Some(outcome) = self.journaled.1.recv() => Outcome::Journaled(outcome),
            Some(outcome) = self.outcomes.1.recv() => outcome,
            () = self.journal.changed(), if watches_journal => Outcome::JournalStatusChanged,
        }
    }
}

async fn run_group_commits<R: Runtime>(
    rt: R,
    dir: Arc<LogDir<R::Disk>>,
    priority: Priority,
    mut groups: mpsc::Receiver<SyncGroup<R::Disk>>,
    outcomes: mpsc::UnboundedSender<Outcome<R::Disk>>,
) {
    let mut timer = DeadlineTimer::new(&rt);
    while let Some(SyncGroup { keys, tickets, is_awaited }) = groups.recv().await {
        let sync = async {
            let descriptors = log::group_commit_descriptors(&tickets);
            let _share = dir
                .fd_permits
                .background_share(if priority == Priority::Urgent { 0 } else { descriptors })
                .await;
            let _permit = dir.fd_permits.group_commit(descriptors).await;
            let commit = Box::pin(log::group_commit(&dir.disk, tickets));
            match priority {
                Priority::Urgent => commit.await,
                Priority::Background | Priority::Sealed => dir.disk.in_background(commit).await,
            }
        };
        let done = if is_awaited { dir.stall.watch(&rt, &mut timer, sync).await } else { sync.await };
        // The shard ends only with the process.
        let _ =
            outcomes.send(Outcome::Synced(priority, done.map(|done| keys.into_iter().zip(done).collect())));
    }
}
