//! Thresholds at which a silent broker is probed, leaves its ISRs or is considered dead.
//!
//! A live broker sends heartbeats and fetches the metadata log, with fetches that wait at most half a second.
//! Probes are cheap and harmless, so the thresholds are tight. Silence alone fences a broker only after
//! `broker.session.timeout.ms`. A follower that is silent and also fails its probes leaves its ISRs in little
//! more than a second. That covers a paused process or a dead machine, neither of which resets connections.

use controller::Broker;
use model::Instant;
use model::time::Duration;
use std::sync::Arc;

/// Time without a metadata fetch after which a broker is silent.
pub(super) const NO_FETCH_MAX: Duration = Duration::from_millis(600);
/// Time without a metadata fetch after which a broker that fails two probes is unresponsive. It exceeds one
/// TCP retransmission.
const UNRESPONSIVE_FETCH_MAX: Duration = Duration::from_millis(1100);
/// Time without a metadata fetch after which a broker is lost, if its probe is inconclusive and its heartbeat
/// is overdue too. It exceeds several TCP retransmissions.
const LOST_FETCH_MAX: Duration = Duration::from_millis(1500);
/// How late a heartbeat may be.
const LATE_MAX: Duration = Duration::from_millis(500);

/// The active controller's contact times for an unfenced broker.
#[derive(Clone, Debug)]
pub(crate) struct BrokerContact {
    /// The broker's registration.
    pub broker: Arc<Broker>,
    /// Time of the last heartbeat, or of this controller's election.
    pub(crate) last_heartbeat: Option<Instant>,
    /// Time of the last metadata fetch.
    pub fetched: Option<Instant>,
}

impl BrokerContact {
    /// Whether a fetch or a heartbeat is overdue. `since` is when this controller became active.
    pub(crate) fn is_silent(&self, now: Instant, since: Instant, heartbeat_every: Duration) -> bool {
        now > self.silent_after(since, heartbeat_every)
    }

    /// When the broker becomes silent if it makes no further contact.
    pub(crate) fn silent_after(&self, since: Instant, heartbeat_every: Duration) -> Instant {
        let (last_heartbeat, fetched) = self.last_contacts(since);
        (fetched + NO_FETCH_MAX).min(last_heartbeat + overdue(heartbeat_every))
    }

    /// Whether the broker has not fetched for long and has sent no heartbeat since its probe `began`. If the
    /// probe also timed out, the broker leaves its ISRs.
    pub(crate) fn is_unresponsive(&self, now: Instant, since: Instant, began: Instant) -> bool {
        let (_, fetched) = self.last_contacts(since);
        now > fetched + UNRESPONSIVE_FETCH_MAX && self.has_no_heartbeat_after(began)
    }

    /// Whether the last heartbeat arrived no later than `time`.
    pub(crate) fn has_no_heartbeat_after(&self, time: Instant) -> bool {
        self.last_heartbeat.is_none_or(|last_heartbeat| last_heartbeat <= time)
    }

    /// Whether the broker has made contact after `since`.
    pub(crate) fn is_back(&self, since: Instant) -> bool {
        self.last_heartbeat.max(self.fetched).is_some_and(|last| last > since)
    }

    /// Whether both fetches and heartbeats have been missing so long that the controller acts even without a
    /// conclusive probe.
    pub(crate) fn is_lost(&self, now: Instant, since: Instant, heartbeat_every: Duration) -> bool {
        let (last_heartbeat, fetched) = self.last_contacts(since);
        now > fetched + LOST_FETCH_MAX && now > last_heartbeat + overdue(heartbeat_every)
    }

    /// Times of the last heartbeat and the last metadata fetch, each no earlier than `since`.
    fn last_contacts(&self, since: Instant) -> (Instant, Instant) {
        let last = |at: Option<Instant>| at.map_or(since, |at| at.max(since));
        (last(self.last_heartbeat), last(self.fetched))
    }
}

/// How long after a heartbeat the next one is overdue.
fn overdue(heartbeat_every: Duration) -> Duration {
    heartbeat_every + LATE_MAX
}

#[cfg(test)]
#[path = "suspicion_test.rs"]
mod tests;
