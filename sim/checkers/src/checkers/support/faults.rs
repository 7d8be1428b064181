//! The faults of a run, each with its kind, its target, its start and the end of its effect.
//!
//! An effect outlasts its fault: TCP retransmits after a backoff, requests between brokers reach their
//! timeouts, and followers catch up.

use super::conditions::SLACK;
use crate::time::{Duration, Instant, NEVER, START};
use model::BrokerId;
use sim_scenario::scenario::{Action, ClockFault, DiskFault, LinkFault};

/// Time in which a cluster recovers from a fault that has healed.
pub(crate) const RECOVERY: Duration = Duration::from_secs(10);
/// The name of the fault that a throttled connection is.
const THROTTLING: &str = "throttling";
/// The longest operation of a healthy disk.
const DISK_OPERATION_MS_MAX: u64 = 80;

/// What a fault can cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// A process is shutting down, is down, or is starting.
    Process,
    /// A process, its tasks or its disk are paused or slow.
    Delay,
    /// Packets are lost or delayed, or connections break.
    Network,
    /// Disk operations fail, or the disk is full.
    DiskError,
    /// A disk loses or corrupts fsynced data.
    DataLoss,
    /// A wall clock jumps.
    ClockJump,
    /// The wall clock and the monotonic clock run at a wrong rate.
    ClockDrift,
    /// Stalled or hostile clients may exhaust the memory pools.
    Overload,
    /// A quota delays the requests of clients.
    Throttle,
    /// Requests to the bucket fail, or are slow.
    Bucket,
}

/// The faults so far, in the order of their starts.
#[derive(Clone, Debug, Default)]
pub struct Faults(Vec<Effect>);

#[derive(Clone, Debug)]
struct Effect {
    name: String,
    kind: FaultKind,
    /// `None` if the fault affects all brokers.
    broker: Option<BrokerId>,
    start: Instant,
    /// How long the effect lasts after the fault has healed.
    recovery: Duration,
    /// `None` until the fault has healed.
    end: Option<Instant>,
    clock: Option<ClockFault>,
}

impl Effect {
    /// An effect that has not healed, with the usual recovery.
    fn new(name: &str, kind: FaultKind, broker: Option<BrokerId>, start: Instant) -> Effect {
        Effect { name: name.to_owned(), kind, broker, start, recovery: RECOVERY, end: None, clock: None }
    }

    fn end(&self) -> Instant {
        self.end.unwrap_or(NEVER)
    }

    fn heal(&mut self, now: Instant) {
        // The retransmission timeout doubles, so it grows to about the length of the outage.
        let backoff = if self.kind == FaultKind::Network { now - self.start } else { Duration::ZERO };
        self.end.get_or_insert(now + backoff + self.recovery);
    }
}

impl Faults {
    /// Records the start of a fault, unless one of this name has not healed yet.
    pub fn begin(&mut self, name: &str, kind: FaultKind, broker: Option<BrokerId>, now: Instant) {
        if !self.0.iter().any(|it| it.end.is_none() && it.name == name) {
            self.0.push(Effect::new(name, kind, broker, now));
        }
    }

    /// Records the start of one of the scenario's faults.
    pub fn inject(&mut self, name: &str, action: &Action, broker: BrokerId, now: Instant) {
        let (kind, further_ms) = classify(action);
        let broker = (!matches!(action, Action::Partition { .. })).then_some(broker);
        let recovery = RECOVERY + Duration::from_millis(further_ms);
        let clock = if let Action::Clock { fault, .. } = action { Some(*fault) } else { None };
        self.0.push(Effect { recovery, clock, ..Effect::new(name, kind, broker, now) });
    }

    /// Records that a fault has healed.
    pub fn heal(&mut self, name: &str, now: Instant) {
        self.0.iter_mut().filter(|it| it.name == name).for_each(|it| it.heal(now));
    }

    /// Records the time at which the network has last lost a packet by chance.
    pub fn packet_lost(&mut self, at: Instant) {
        const NAME: &str = "packet loss";
        let end = Some(at + RECOVERY);
        match self.0.iter_mut().rfind(|it| it.name == NAME).filter(|last| last.end() >= at) {
            Some(last) => last.end = end,
            None => {
                let index = self.0.partition_point(|it| it.start <= at);
                self.0.insert(index, Effect { end, ..Effect::new(NAME, FaultKind::Network, None, at) });
            }
        }
    }

    /// Records that a quota keeps a broker from reading a connection until the time `until`.
    pub fn throttled(&mut self, now: Instant, until: Instant) {
        let end = Some(until + SLACK);
        match self.0.iter_mut().rfind(|it| it.name == THROTTLING).filter(|last| last.end() >= now) {
            Some(last) => last.end = last.end.max(end),
            None => {
                let effect = Effect::new(THROTTLING, FaultKind::Throttle, None, now);
                self.0.push(Effect { recovery: SLACK, end, ..effect });
            }
        }
    }

    /// The time by which the brokers have handled the requests that quotas have delayed so far.
    pub fn throttled_until(&self) -> Instant {
        self.0.iter().rfind(|it| it.name == THROTTLING).map_or(START, Effect::end)
    }

    /// Ends all effects, because the harness has seen the cluster recover.
    pub(super) fn end_all(&mut self, now: Instant) {
        self.0.iter_mut().for_each(|it| it.end = Some(it.end().min(now)));
    }

    /// Whether any fault has had an effect since `time`. An overload does not count, because it must delay
    /// only the requests that need the exhausted pool.
    pub(crate) fn any_since(&self, time: Instant) -> bool {
        self.since(time).any(|it| it.kind != FaultKind::Overload)
    }

    /// Whether a fault of one of these kinds has had an effect since `time`.
    pub(crate) fn kinds_since(&self, kinds: &[FaultKind], time: Instant) -> bool {
        self.since(time).any(|it| kinds.contains(&it.kind))
    }

    /// Like [`Faults::kinds_since`], for the faults of one broker.
    pub(crate) fn on_broker_since(&self, broker: BrokerId, kinds: &[FaultKind], time: Instant) -> bool {
        self.since(time).any(|it| kinds.contains(&it.kind) && it.broker.is_none_or(|id| id == broker))
    }

    /// Whether consecutive faults may have delayed a request from the time `from` to the time `until`.
    pub(crate) fn may_delay(&self, from: Instant, until: Instant) -> bool {
        let reaches = |end: Instant, it: &Effect| {
            if it.start <= end + SLACK { end.max(it.end()) } else { end }
        };
        self.since(from).fold(from, reaches) > until
    }

    /// The most by which a timer that started at `time` is wrong at `now`.
    pub(crate) fn timer_error(&self, time: Instant, now: Instant) -> Duration {
        let error = |it: &Effect| match it.clock? {
            ClockFault::Drift(ppm) => {
                Some((it.end().min(now) - it.start.max(time)) * ppm.unsigned_abs() / 1_000_000)
            }
            ClockFault::Jump(_) => None,
        };
        self.since(time).filter_map(error).sum()
    }

    /// The most by which two readings of wall clocks between `time` and `now` are wrong together. A clock
    /// keeps the error that a drift has built up.
    pub(crate) fn wall_clock_error(&self, time: Instant, now: Instant) -> Duration {
        let jump = |it: &Effect| match it.clock? {
            ClockFault::Jump(ms) => Some(Duration::from_millis(ms.unsigned_abs())),
            ClockFault::Drift(_) => None,
        };
        self.since(time).filter_map(jump).sum::<Duration>() + self.timer_error(START, now)
    }

    fn since(&self, time: Instant) -> impl Iterator<Item = &Effect> {
        self.0.iter().filter(move |it| it.end() > time)
    }
}

/// The kind of a fault, and the milliseconds by which its effect exceeds the usual recovery.
fn classify(action: &Action) -> (FaultKind, u64) {
    /// A broker notices such a fault only when it next uses the data or the connection.
    const UNTIL_RECOVERED: u64 = u64::MAX;
    match action {
        Action::Kill { .. } | Action::PowerLoss { .. } | Action::Stop { .. } | Action::Remount { .. } => {
            (FaultKind::Process, 0)
        }
        Action::Wipe { .. } | Action::Damage { .. } | Action::RollBack { .. } => {
            (FaultKind::DataLoss, UNTIL_RECOVERED)
        }
        Action::Pause { .. } => (FaultKind::Delay, 0),
        Action::Clock { fault: ClockFault::Jump(_), .. } => (FaultKind::ClockJump, 0),
        Action::Clock { fault: ClockFault::Drift(_), .. } => (FaultKind::ClockDrift, 0),
        Action::Fail { .. } => (FaultKind::DiskError, 0),
        Action::Disk { fault, .. } => match fault {
            DiskFault::Lies | DiskFault::Rots | DiskFault::CorruptJournal => {
                (FaultKind::DataLoss, UNTIL_RECOVERED)
            }
            DiskFault::Slow(times) => (FaultKind::Delay, u64::from(*times) * DISK_OPERATION_MS_MAX),
            DiskFault::HungSync | DiskFault::HungWrite | DiskFault::Hung => (FaultKind::Delay, 0),
            DiskFault::SyncErrors(_)
            | DiskFault::WriteErrors(_)
            | DiskFault::ReadErrors(_)
            | DiskFault::Failed
            | DiskFault::Absent
            | DiskFault::Full(_) => (FaultKind::DiskError, 0),
        },
        Action::Link { fault, .. } | Action::Peers { fault, .. } => match fault {
            LinkFault::Forget => (FaultKind::Network, UNTIL_RECOVERED),
            LinkFault::Delay(ms) | LinkFault::DelayResponses { ms, .. } => (FaultKind::Network, *ms),
            _ => (FaultKind::Network, 0),
        },
        Action::Partition { .. } => (FaultKind::Network, 0),
        // A request that hangs outlasts its fault, and its timeout doubles with each attempt.
        Action::Bucket { for_ms, .. } => (FaultKind::Bucket, *for_ms),
    }
}

#[cfg(test)]
#[path = "faults_test.rs"]
mod tests;
