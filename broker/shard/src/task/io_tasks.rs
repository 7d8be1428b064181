//! Runs a shard's I/O, and collects its outcomes.

use crate::store::{Io, IoFuture, Outcome, SyncGroup};
use model::Instant;
use runtime::{Disk, Runtime};
use scheduler::Priority;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use storage::deadline_timer::DeadlineTimer;
use storage::disk_stall::REPORT_INTERVAL;
use storage::journal::{Journal, JournalOutcome};
use storage::log_dir::LogDir;
use tokio::sync::mpsc;

pub(super) type Channel<T> = (mpsc::UnboundedSender<T>, mpsc::UnboundedReceiver<T>);

pub(super) struct IoTasks<R: Runtime> {
    rt: R,
    dir: Arc<LogDir<R::Disk>>,
    journal: Journal,
    /// The writes of appends, oldest first, each with the time at which it is overdue. The shard polls them
    /// itself, because a task for each would add two wakeups to every append.
    appends: Vec<(IoFuture<R::Disk>, Instant)>,
    /// One long-lived task for each priority, which keeps its timer between group commits.
    groups: [mpsc::Sender<SyncGroup<R::Disk>>; 3],
    /// Size limit: the scheduler limits the bytes of the outstanding tickets.
    journaled: Channel<JournalOutcome>,
    /// Size limit: the I/O that the store has planned.
    outcomes: Channel<Outcome<R::Disk>>,
}

impl<R: Runtime> IoTasks<R> {
    pub(super) fn new(rt: &R, dir: &Arc<LogDir<R::Disk>>) -> IoTasks<R> {
        let (journaled, outcomes) = (mpsc::unbounded_channel(), mpsc::unbounded_channel());
        let groups = Priority::ALL.map(|_| {
            let (groups, mut inbox) = mpsc::channel::<SyncGroup<R::Disk>>(1);
            let (own, dir, outcomes) = (rt.clone(), dir.clone(), outcomes.0.clone());
            let run = async move {
                let mut timer = DeadlineTimer::new(&own);
                while let Some(group) = inbox.recv().await {
                    let _ = outcomes.send(group.run(&own, &dir, &mut timer).await);
                }
            };
            rt.spawn_detached("syncs", rt.inline(run));
            groups
        });
        IoTasks {
            rt: rt.clone(),
            dir: dir.clone(),
            journal: dir.journal.clone(),
            appends: Vec::new(),
            groups,
            journaled,
            outcomes,
        }
    }

    /// The channel on which a task reports its outcome. It is closed once the shard has ended.
    pub(super) fn sender(&self) -> mpsc::UnboundedSender<Outcome<R::Disk>> {
        self.outcomes.0.clone()
    }

    pub(super) fn start(&mut self, io: Io<R::Disk>, now: Instant) {
        match io {
            Io::Appends(call) => self.appends.push((call, self.dir.stall.late_at(now))),
            Io::Journal(keys, tickets) => self.journal.write(keys, tickets, self.journaled.0.clone()),
            Io::GroupCommit(group) => {
                let task = &self.groups[group.priority as usize];
                // The end of the process can drop the task before the shard.
                assert!(task.try_send(group).is_ok() || task.is_closed(), "the fsync task is idle");
            }
            Io::Job(job) => {
                let (rt, dir, outcomes) = (self.rt.clone(), self.dir.clone(), self.sender());
                self.rt
                    .spawn_detached("log job", async move { _ = outcomes.send(job.finish(&rt, &dir).await) });
            }
            Io::Task(name, io) => {
                let outcomes = self.sender();
                self.rt.spawn_detached(name, async move { _ = outcomes.send(io.await) });
            }
        }
    }

    /// Reports a stalled disk if the oldest write of appends is overdue. Returns when it is next.
    pub(super) fn watch_appends(&mut self, now: Instant) -> Option<Instant> {
        let (_, late_at) = self.appends.first_mut()?;
        if now >= *late_at {
            self.dir.stall.report(now);
            *late_at = now + REPORT_INTERVAL;
        }
        Some(*late_at)
    }

    /// Waits for an outcome, and with `watches_journal` for a change of the journal's status. Cancel-safe.
    pub(super) async fn next(&mut self, watches_journal: bool) -> Outcome<R::Disk> {
        tokio::select! { biased;
            outcome = next_append(&mut self.appends) => outcome,
            Some(outcome) = self.journaled.1.recv() => Outcome::Journaled(outcome),
            Some(outcome) = self.outcomes.1.recv() => outcome,
            () = self.journal.changed(), if watches_journal => Outcome::None,
        }
    }
}

async fn next_append<D: Disk>(calls: &mut Vec<(IoFuture<D>, Instant)>) -> Outcome<D> {
    poll_fn(|cx| {
        for index in 0..calls.len() {
            if let Poll::Ready(outcome) = calls[index].0.as_mut().poll(cx) {
                drop(calls.remove(index));
                return Poll::Ready(outcome);
            }
        }
        Poll::Pending
    })
    .await
}
