//! Holds the inputs for the simulation, and paces it to real time.
//!
//! The simulation's thread cannot read the real clock or wait with a timeout. So a clock thread adds the
//! elapsed time to a budget, and each tick takes its length from that.

use crate::bridge::{Input, Step, TICK};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::{Duration, Instant, SystemTime};

/// A simulation that is further behind does not catch up. Otherwise a busy machine would expire the
/// application's sessions.
const BUDGET_MAX: Duration = Duration::from_millis(50);
/// The cluster's wall clock jumps once it is this far behind.
const WALL_LAG_MS_MAX: i64 = 100;
/// The clock thread runs with every tick for this long after an input, and then at this interval.
const IDLE_INTERVAL: Duration = Duration::from_millis(5);

#[derive(Default)]
pub(super) struct Inbox {
    state: Mutex<State>,
    has_budget: Condvar,
    has_input: Condvar,
}

#[derive(Default)]
struct State {
    /// The windows of the connections bound their data.
    inputs: Vec<Input>,
    budget: Duration,
    /// The real time at the last addition to the budget.
    wall_ms: i64,
    since_input: Duration,
    failure: Option<String>,
}

pub(super) fn wall_ms() -> i64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as i64
}

impl Inbox {
    pub(super) fn with_clock() -> Arc<Inbox> {
        let inbox = Arc::new(Inbox::default());
        let clock = inbox.clone();
        std::thread::spawn(move || clock.count_time());
        inbox
    }

    fn count_time(&self) {
        let (mut state, mut last) = (self.lock(), Instant::now());
        loop {
            let interval = if state.since_input < IDLE_INTERVAL { TICK } else { IDLE_INTERVAL };
            state.since_input += interval;
            state = self.has_input.wait_timeout(state, interval).expect("a panic ends the process").0;
            let elapsed = last.elapsed();
            last += elapsed;
            (state.budget, state.wall_ms) = (BUDGET_MAX.min(state.budget + elapsed), wall_ms());
            self.has_budget.notify_one();
        }
    }

    pub(super) fn push(&self, input: Input) {
        let mut state = self.lock();
        state.inputs.push(input);
        if std::mem::take(&mut state.since_input) > IDLE_INTERVAL {
            self.has_input.notify_one();
        }
    }

    /// Blocks until the budget allows a tick, and returns the inputs. `wall_ms` is the cluster's wall clock.
    pub(super) fn tick(&self, wall_ms: i64) -> Vec<Input> {
        let waited = self.has_budget.wait_while(self.lock(), |state| state.budget < TICK);
        let mut state = waited.expect("a panic ends the process");
        state.budget -= TICK;
        let lag_ms = state.wall_ms - wall_ms - state.budget.as_millis() as i64;
        if lag_ms > WALL_LAG_MS_MAX {
            state.inputs.insert(0, Input::ClockJump(lag_ms));
        }
        std::mem::take(&mut state.inputs)
    }

    /// Ends the run because of an error of the host.
    pub(super) fn fail(&self, why: String) {
        self.lock().failure.get_or_insert(why);
        self.push(Input::Step(Step::Finish(None)));
    }

    pub(super) fn failure(&self) -> Option<String> {
        self.lock().failure.clone()
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("a panic ends the process")
    }
}

#[cfg(test)]
#[path = "inbox_test.rs"]
mod tests;
