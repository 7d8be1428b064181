//! How late living brokers have recently been, which shows how long a silence must last to mean a failure.
//!
//! On an overloaded machine or network, many brokers fetch late and the controller's own timers fire late.
//! The controller then waits longer before it acts on a broker's silence. One or two late brokers change
//! nothing, so a single failure is detected as fast as ever.

use super::suspicion::{BrokerContact, NO_FETCH_MAX};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant};
use std::collections::{BTreeMap, VecDeque};

/// The number of observations that must show a delay.
const OBSERVATIONS_MIN: usize = 3;
/// How long an observation counts.
const WINDOW: Duration = Duration::from_secs(20);
/// The allowance as a multiple of the observed delay, because the slowest broker is far later than the third.
const FACTOR: u32 = 10;
/// A timer that fires sooner than this after its deadline is not late.
const TIMER_LATE_MIN: Duration = Duration::from_millis(20);

/// The recent delays that the active controller has observed.
#[derive(Debug, Default)]
pub(super) struct Lateness {
    /// The last known fetch of each broker. Size limit: the registered brokers.
    fetched: BTreeMap<BrokerId, (BrokerEpoch, Instant)>,
    /// The longest recent delay of each broker, and its time.
    brokers: BTreeMap<BrokerId, (Duration, Instant)>,
    /// The latest delays of this node's timer, and their times.
    timers: VecDeque<(Duration, Instant)>,
}

impl Lateness {
    /// Records that a timer for `deadline` has fired at `now`.
    pub(super) fn timer_fired(&mut self, deadline: Instant, now: Instant) {
        if now >= deadline + TIMER_LATE_MIN {
            self.timers.push_front((now.since(deadline), now));
            self.timers.truncate(OBSERVATIONS_MIN);
        }
    }

    /// Records the last metadata fetch of each unfenced broker.
    pub(super) fn observe(&mut self, watched: &BTreeMap<BrokerId, BrokerContact>, now: Instant) {
        for (id, contact) in watched {
            contact.fetched.into_iter().for_each(|at| self.fetched(*id, contact.broker.epoch, at));
        }
        self.brokers.retain(|_, (_, at)| now < *at + WINDOW);
        self.timers.retain(|(_, at)| now < *at + WINDOW);
    }

    fn fetched(&mut self, id: BrokerId, epoch: BrokerEpoch, at: Instant) {
        if let Some((epoch_before, before)) = self.fetched.insert(id, (epoch, at))
            && epoch_before == epoch
            && at > before + NO_FETCH_MAX
        {
            let delay = at.since(before + NO_FETCH_MAX);
            let longest = self.brokers.entry(id).or_insert((delay, at));
            *longest = (delay, at).max(*longest);
        }
    }

    /// The time to add to each limit on a broker's silence. `broker.session.timeout.ms` applies regardless.
    pub(super) fn allowance(&self) -> Duration {
        let mut delays: Vec<Duration> =
            self.brokers.values().chain(&self.timers).map(|(delay, _)| *delay).collect();
        delays.sort_unstable();
        delays.iter().nth_back(OBSERVATIONS_MIN - 1).map_or(Duration::ZERO, |delay| *delay * FACTOR)
    }
}

#[cfg(test)]
#[path = "lateness_test.rs"]
mod tests;
