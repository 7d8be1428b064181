//! A shard with its log directory. The machine takes the place of the shard's task: it decides when each I/O
//! is performed, and when the shard gets its outcome.

use memory_disk::{MemoryDisk, MemoryRuntime};
use model::Uuid;
use model::config::BrokerSettings;
use model::time::Duration;
use runtime::Runtime;
use shard::corruption::CorruptionReporter;
use shard::messages::Message;
use shard::outbox::{AssignmentReceiver, AssignmentSender, ProposalSender};
use shard::{Io, Outcome, Shard, ShardHandles, TailCache};
use std::sync::Arc;
use storage::deadline_timer::DeadlineTimer;
use storage::dir_failure::LogDirFailure;
use storage::disk_space::DiskSpaceMonitor;
use storage::fd_permits::FdPermits;
use storage::log_dir::{LogDir, OpenDirectory};
use storage::set_aside::accepted_losses::AcceptedLosses;
use sync::Budget;
use tokio::sync::mpsc;

type Channel<T> = (mpsc::UnboundedSender<T>, mpsc::UnboundedReceiver<T>);

/// One run of a process.
pub(super) struct Node {
    pub(super) rt: MemoryRuntime,
    pub(super) dir: Arc<LogDir<MemoryDisk>>,
    pub(super) assignments: AssignmentReceiver,
    shard: Shard<MemoryRuntime>,
    planned: Vec<Io<MemoryDisk>>,
    running: Channel<Outcome<MemoryDisk>>,
    ended: Vec<Outcome<MemoryDisk>>,
    /// Whether the shard has planned a write after the failure of its directory.
    pub(super) has_written_after_failure: bool,
}

impl Node {
    pub(super) fn start(rt: &MemoryRuntime, settings: &BrokerSettings, open_files_max: usize) -> Node {
        let (disk, failure) = (rt.disk().clone(), LogDirFailure::default());
        let opened = rt.block_on(async {
            let mut directory = log::Directory::open(disk.clone()).await.expect("the disk works");
            let space = DiskSpaceMonitor::start(rt, (&disk, String::new()), settings, &failure).await;
            directory.begin(None, Uuid::ZERO).await.expect("the disk works");
            OpenDirectory { disk, directory, failure, space }
        });
        let losses = AcceptedLosses::new(settings.node_id);
        let dir = Arc::new(LogDir::start(rt, settings, 0, opened, FdPermits::new(1024), losses));
        let (sender, assignments) = AssignmentSender::new();
        let handles = ShardHandles {
            assignments: sender,
            proposals: ProposalSender::new().0,
            open_files_max,
            file_ranges: Default::default(),
            corruption: CorruptionReporter::new().0,
            pauses: Default::default(),
            has_other_dirs: false,
            remote: None,
        };
        let tail = TailCache::new(Arc::new(Budget::new(4096)));
        let shard = Shard::new(rt.clone(), settings, tail, dir.clone(), handles);
        let (planned, running, ended) = (Vec::new(), mpsc::unbounded_channel(), Vec::new());
        Node {
            rt: rt.clone(),
            dir,
            assignments,
            shard,
            planned,
            running,
            ended,
            has_written_after_failure: false,
        }
    }

    pub(super) fn send(&mut self, message: Message) {
        self.turn(|shard| shard.receive(message));
    }

    fn turn(&mut self, input: impl FnOnce(&mut Shard<MemoryRuntime>)) {
        let has_failed = self.dir.failure.has_failed();
        input(&mut self.shard);
        let now = self.shard.advance();
        self.shard.end_turn(now);
        while let Some(io) = self.shard.next_io() {
            self.has_written_after_failure |=
                has_failed && !matches!(io, Io::Task("active files" | "retention", _));
            self.planned.push(io);
        }
    }

    /// Performs one of the planned I/Os, as far as it gets without a timer. Returns whether there was one.
    pub(super) fn perform(&mut self, choice: usize) -> bool {
        let Some(io) = take(&mut self.planned, choice, |io| matches!(io, Io::Journal(..))) else {
            return false;
        };
        let (rt, dir, ended) = (self.rt.clone(), self.dir.clone(), self.running.0.clone());
        self.rt.spawn_detached("io", async move {
            let _ = ended.send(match io {
                Io::Appends(io) | Io::Task(_, io) => io.await,
                Io::GroupCommit(group) => group.run(&rt, &dir, &mut DeadlineTimer::new(&rt)).await,
                Io::Job(job) => job.finish(&rt, &dir).await,
                Io::Journal(keys, tickets) => {
                    let (reply, mut outcome) = mpsc::unbounded_channel();
                    dir.journal.write(keys, tickets, reply);
                    Outcome::Journaled(outcome.recv().await.expect("the journal replies"))
                }
            });
        });
        self.rt.run_tasks();
        true
    }

    /// Gives the shard one of the outcomes. Returns whether there was one.
    pub(super) fn deliver(&mut self, choice: usize) -> bool {
        self.rt.run_tasks();
        self.ended.extend(std::iter::from_fn(|| self.running.1.try_recv().ok()));
        let outcome = take(&mut self.ended, choice, |outcome| matches!(outcome, Outcome::Journaled(_)));
        outcome.map(|outcome| self.turn(|shard| shard.io_ended(outcome))).is_some()
    }

    /// Lets time pass, without any of the shard's I/O. Returns whether work has become due.
    pub(super) fn sleep(&mut self, duration: Duration) -> bool {
        self.rt.run_until(self.rt.now() + duration);
        let is_due = self.shard.due() <= self.rt.now();
        self.turn(|_| ());
        is_due
    }

    /// Completes all I/O, and that which follows from it. Returns whether there was any.
    pub(super) fn settle(&mut self) -> bool {
        std::iter::from_fn(|| (self.perform(0) | self.deliver(0)).then_some(())).count() > 0
    }

    /// Fails the next fsync or write. Returns whether the directory is still in use.
    pub(super) fn fail_next(&self, fsync: bool) -> bool {
        if fsync {
            self.dir.disk.fail_syncs(1)
        } else {
            self.dir.disk.fail_writes(1)
        }
        !self.dir.failure.has_failed()
    }

    pub(super) fn set_full(&self, is_full: bool) -> bool {
        self.dir.disk.set_space(is_full.then_some(0));
        is_full
    }
}

/// Removes any item. Those that are `ordered` keep their order among themselves.
fn take<T>(items: &mut Vec<T>, choice: usize, ordered: impl Fn(&T) -> bool) -> Option<T> {
    let index = choice.checked_rem(items.len())?;
    Some(items.remove(if ordered(&items[index]) { items.iter().position(ordered)? } else { index }))
}
