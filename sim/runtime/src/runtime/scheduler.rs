//! Schedulers that delay a process's tasks, to reach interleavings that a uniform random order rarely gives.
//!
//! madsim runs a random ready task, and a poll takes almost no simulated time. So a task that is woken nearly
//! always runs before the next packet or disk operation completes. A scheduler makes a woken task wait on the
//! clock first. Every wait is bounded, so the time limits of the checkers remain valid.

use super::process::Boxed;
use super::sleep::TrueSleep;
use super::{Process, Shared};
use crate::random::Stream;
use serde::{Deserialize, Serialize};
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};

/// Maximum delay of one poll, in microseconds.
const DELAY_US_MAX: u64 = 1_000_000;
/// Delays up to this many microseconds are too short to make a liveness probe time out.
const HARMLESS_US_MAX: u64 = 2_000;
/// After a delay, a starved task runs without one for up to this many times as long, so that it keeps up.
const RECOVERY_FACTOR: u64 = 4;
/// Number of priorities below the highest.
const LOW_PRIORITIES: u64 = 7;

/// How a process's tasks are delayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Scheduler {
    /// Some tasks repeatedly get no CPU for a while, as when their thread is preempted.
    Starve {
        /// The chance that a task is one of them.
        tasks_percent: u64,
        /// The longest delay, in microseconds.
        delay_us: u64,
    },
    /// Each task has a random priority that changes at random polls, as in probabilistic concurrency testing
    /// (PCT). Half of the tasks have the highest priority and run at once.
    Priorities {
        /// A woken task waits this many microseconds for each of the up to seven priorities above its own.
        step_us: u64,
        /// The mean number of polls after which a task's priority changes.
        change_every: u64,
    },
}

impl Scheduler {
    /// Whether the delays can make a running broker look unresponsive.
    pub fn may_time_out(self) -> bool {
        self.longest_delay_us() > HARMLESS_US_MAX
    }

    /// Checks that the delays are bounded.
    pub fn validate(self) -> Result<(), String> {
        match self {
            _ if self.longest_delay_us() > DELAY_US_MAX => {
                Err(format!("a delay may not exceed {DELAY_US_MAX} µs"))
            }
            Scheduler::Priorities { change_every: 0, .. } => Err("`change_every` must be at least 1".into()),
            Scheduler::Starve { .. } | Scheduler::Priorities { .. } => Ok(()),
        }
    }

    fn longest_delay_us(self) -> u64 {
        match self {
            Scheduler::Starve { delay_us, .. } => delay_us,
            Scheduler::Priorities { step_us, .. } => step_us.saturating_mul(LOW_PRIORITIES),
        }
    }
}

/// The scheduler of one process.
pub(super) struct ProcessScheduler {
    shared: Arc<Shared>,
    scheduler: Scheduler,
    stream: Mutex<Stream>,
}

impl ProcessScheduler {
    /// The scheduler of a new process; `None` if its machine has none.
    pub(super) fn of(process: &Process) -> Option<ProcessScheduler> {
        let state = process.shared.lock();
        let machine = state.machine(process.node);
        let scheduler = machine.scheduler?;
        let stream = Stream::new(state.seed, &format!("scheduler/{}/{}", machine.name, process.incarnation));
        Some(ProcessScheduler { shared: process.shared.clone(), scheduler, stream: Mutex::new(stream) })
    }

    /// Wraps a new task, unless the scheduler will never delay it.
    pub(super) fn schedule<T: 'static>(&self, name: &str, mut task: Boxed<T>) -> Boxed<T> {
        let mut stream = self.stream.lock().unwrap_or_else(PoisonError::into_inner).fork(stream_key(name));
        if matches!(self.scheduler, Scheduler::Starve { tasks_percent, .. } if stream.below(100) >= tasks_percent)
        {
            return task;
        }
        let (shared, scheduler, rank) = (self.shared.clone(), self.scheduler, rank(&mut stream));
        let mut delays = TaskDelays { shared, scheduler, stream, rank, undelayed_until: 0, sleep: None };
        Box::pin(poll_fn(move |cx| {
            ready!(delays.poll_turn(cx));
            task.as_mut().poll(cx)
        }))
    }
}

/// The delays of one task.
struct TaskDelays {
    shared: Arc<Shared>,
    scheduler: Scheduler,
    stream: Stream,
    /// Number of priorities above the task's own.
    rank: u64,
    /// True time, in nanoseconds, before which a starved task is not delayed again.
    undelayed_until: u64,
    /// The delay in progress.
    sleep: Option<TrueSleep>,
}

impl TaskDelays {
    /// Completes when the task may be polled once.
    fn poll_turn(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        if self.sleep.is_none() {
            let shared = self.shared.clone();
            let state = shared.lock();
            let at_nanos = if state.delays_tasks { self.next_turn(state.queue.now()) } else { None };
            drop(state);
            self.sleep = at_nanos.map(|at_nanos| TrueSleep { shared, at_nanos, key: None });
        }
        if let Some(sleep) = &mut self.sleep {
            ready!(Pin::new(sleep).poll(cx));
            self.sleep = None;
        }
        Poll::Ready(())
    }

    /// When a task that is woken at `now` runs; `None` if at once.
    fn next_turn(&mut self, now: u64) -> Option<u64> {
        match self.scheduler {
            Scheduler::Starve { .. } if now < self.undelayed_until => None,
            Scheduler::Starve { delay_us, .. } => {
                let delay = self.stream.between(0, delay_us * 1000);
                self.undelayed_until = now + delay + self.stream.between(delay, RECOVERY_FACTOR * delay);
                Some(now + delay)
            }
            Scheduler::Priorities { step_us, change_every } => {
                if self.stream.below(change_every) == 0 {
                    self.rank = rank(&mut self.stream);
                }
                (self.rank > 0).then(|| now + self.rank * step_us * 1000)
            }
        }
    }
}

/// A random number of higher priorities.
fn rank(stream: &mut Stream) -> u64 {
    stream.between(1, 2 * LOW_PRIORITIES).saturating_sub(LOW_PRIORITIES)
}

/// The key of a task's random stream. A renamed task keeps its key, so that stored scenarios keep their runs.
fn stream_key(task: &str) -> &str {
    match task {
        "metadata-publisher" => "applier",
        "remote-offsets" => "ends",
        "responder" => "answers",
        "alter-partition" => "alterations",
        "replica-repair" => "damage",
        other => other,
    }
}

#[cfg(test)]
#[path = "scheduler_test.rs"]
mod tests;
