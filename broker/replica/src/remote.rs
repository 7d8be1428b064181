//! The leader's state for one follower: its offsets, when it was last caught up, and its broker epoch.
//!
//! A follower is caught up when it fetches from the leader's log end. Under constant load that never happens,
//! so a follower that reaches the log end of its previous fetch counts as caught up at the time of that
//! fetch. If it fetches during its fsync, that counts only once it reports those records as durable.

use model::time::Duration;
use model::{BrokerEpoch, Instant, LogEnd, Offset};

/// Time since its last fetch for which a follower counts as about to join the ISR. This is twice the default
/// `replica.fetch.wait.max.ms`; under load a fetch does not wait at all.
const JOIN_TIMEOUT: Duration = Duration::from_secs(1);

/// The follower's state as reported by one fetch request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fetched {
    /// The fetch offset, which is the follower's log end offset. The leader has checked that the earlier
    /// records do not diverge.
    pub from: Offset,
    /// The offset below which its records are as durable as the topic's mode requires. At most `from`.
    pub durable: Offset,
    /// The follower's log start offset.
    pub start: Offset,
    /// The follower's broker epoch; `None` before version 15 of Fetch.
    pub broker: Option<BrokerEpoch>,
    /// Whether the follower may join the ISR. In the leader's metadata image it must be unfenced, not
    /// shutting down, and registered with this broker epoch (KIP-841, KIP-903).
    pub eligible: bool,
}

/// The leader's state for one follower.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FollowerProgress {
    /// The end of the follower's durable records; `None` until it has fetched in this epoch.
    end: Option<Offset>,
    start: Offset,
    broker: Option<BrokerEpoch>,
    eligible: bool,
    /// When the follower was last caught up. ISR members count as caught up when an epoch begins.
    caught_up: Option<Instant>,
    /// Time of the last fetch, and the leader's log end at that time.
    last: Option<(Instant, LogEnd)>,
    /// The oldest log end of the leader that the follower has fetched and not made durable, with its time.
    unconfirmed: Option<(Offset, Instant)>,
    /// The last fetch that has shown the follower to be caught up, unless it has fallen behind since.
    kept_pace_at: Option<Instant>,
}

impl FollowerProgress {
    /// A follower that has not fetched in this epoch.
    pub(crate) fn new(in_sync: bool, now: Instant) -> FollowerProgress {
        FollowerProgress {
            end: None,
            start: Offset::ZERO,
            broker: None,
            eligible: false,
            caught_up: in_sync.then_some(now),
            last: None,
            unconfirmed: None,
            kept_pace_at: None,
        }
    }

    /// The end of the follower's durable records, if it has fetched.
    pub(crate) fn end(&self) -> Option<Offset> {
        self.end
    }

    /// The follower's log start offset, if it has fetched.
    pub(crate) fn start(&self) -> Option<Offset> {
        self.end.map(|_| self.start)
    }

    /// The broker epoch of the last fetch.
    pub(crate) fn broker(&self) -> Option<BrokerEpoch> {
        self.broker
    }

    /// Time of the last fetch in this epoch.
    pub(crate) fn last_fetch(&self) -> Option<Instant> {
        self.last.map(|(at, _)| at)
    }

    /// Time of the last fetch. For an ISR member that has not fetched, the start of the epoch.
    pub(crate) fn last_contact(&self) -> Option<Instant> {
        self.last_fetch().max(self.caught_up)
    }

    /// Sets whether the follower may join the ISR.
    pub(crate) fn set_eligible(&mut self, eligible: bool) {
        self.eligible = eligible;
    }

    /// Whether `broker` is older than a broker epoch that has already fetched.
    pub(crate) fn is_stale_epoch(&self, broker: Option<BrokerEpoch>) -> bool {
        matches!((self.broker, broker), (Some(known), Some(requested)) if requested < known)
    }

    /// Records a fetch. `log` is the leader's log end.
    pub(crate) fn fetched(&mut self, fetched: &Fetched, log: LogEnd, now: Instant) {
        if self.broker.is_some() && fetched.broker != self.broker {
            // The state of the previous incarnation does not apply to this one's log.
            *self = FollowerProgress::new(false, now);
        }
        let reached = if fetched.from >= log.0 {
            Some((log.0, now))
        } else {
            self.last.filter(|(_, end)| fetched.from >= end.0).map(|(at, end)| (end.0, at))
        };
        let is_durable = |(end, _): &(Offset, Instant)| fetched.durable >= *end;
        let earlier = self.unconfirmed.take_if(|it| is_durable(it));
        let caught_up = reached.filter(is_durable).or(earlier).map(|(_, at)| at);
        self.unconfirmed = self.unconfirmed.or(reached.filter(|it| !is_durable(it)));
        self.kept_pace_at = reached.and(caught_up.map(|_| now).or(self.kept_pace_at));
        self.caught_up = self.caught_up.max(caught_up);
        self.end = Some(fetched.durable);
        self.start = fetched.start;
        self.broker = fetched.broker.or(self.broker);
        self.eligible = fetched.eligible;
        self.last = Some((now, log));
    }

    /// Whether the follower is eligible for the ISR and close to catching up.
    pub(crate) fn is_about_to_join(&self, now: Instant) -> bool {
        self.join_deadline().is_some_and(|end| now < end)
    }

    /// When the follower stops counting as about to join, unless it fetches again.
    pub(crate) fn join_deadline(&self) -> Option<Instant> {
        self.kept_pace_at.filter(|_| self.eligible).map(|at| at + JOIN_TIMEOUT)
    }

    /// Whether the follower is at the log end, or was caught up at most `lag_max` ago.
    pub(crate) fn is_caught_up(&self, log: LogEnd, now: Instant, lag_max: Duration) -> bool {
        self.end == Some(log.0) || self.caught_up.is_some_and(|at| now.since(at) <= lag_max)
    }
}
