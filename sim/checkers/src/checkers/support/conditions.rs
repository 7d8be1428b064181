//! The conditions of a run: the scenario's settings, and the [faults](super::faults) so far.
//!
//! A fault can delay any response, and a new leader starts its timers again. So a checker applies an upper
//! time limit only to a period without either, and by default only once the harness has seen the cluster
//! recover. A safety rule stays on, and asks for the fault or the leader change that explains an exception.

use super::faults::{FaultKind, Faults};
use super::round::Round;
use super::snapshot_downloads::SnapshotDownloads;
use crate::checkers::Seen;
use crate::checkers::log_dirs::{self, Observed};
use crate::history::Note;
use crate::time::{Duration, Instant, START, earlier_by};
use model::BrokerId;
use runtime::Event;
use sim_runtime::runtime::Scheduler;
use sim_scenario::scenario::settings::RunSettings;
use sim_scenario::scenario::{AdminTask, ClientKind, ClientSpec, Scenario};
use std::collections::{BTreeMap, BTreeSet};

/// Time that a broker may take beyond a timeout, for the network, its disk and its scheduler.
pub const SLACK: Duration = Duration::from_millis(SLACK_MS);
pub const SLACK_MS: u64 = 3_000;

/// The name of the fault that a scenario's scheduler is, if its delays exceed timeouts.
const SCHEDULER: &str = "delayed tasks";
/// The name of the fault that stalled and hostile clients are.
const OVERLOAD: &str = "overload";
/// The name of the fault that small replica fetches on a wide-area network are. A follower may get only one
/// batch per round trip, which is less than the producers send.
const SLOW_REPLICATION: &str = "slow replication";
/// The largest size limit of a replica fetch, and the least latency, that make replication slow.
const SLOW_REPLICATION_BYTES_MAX: u64 = 16 << 10;
const SLOW_REPLICATION_LATENCY_US_MIN: u64 = 2_000;
/// The largest `controller.quorum.fetch.snapshot.max.bytes` that makes a snapshot download slow.
const SLOW_DOWNLOAD_BYTES_MAX: u64 = 16;

/// What the scenario says about the run, and what has disturbed it.
#[derive(Clone, Debug, Default)]
pub struct Conditions {
    /// Whether clients change or test ACLs and credentials, so that the checkers follow their records.
    pub tracks_security: bool,
    /// The nodes that can become voters; none if the quorum is static.
    pub dynamic_controllers: Vec<i32>,
    /// The topics of another program's clients, whose records the history lacks.
    pub user_topics: BTreeSet<String>,
    /// The topics that are tiered, or may become so.
    pub tiered_topics: BTreeSet<String>,
    /// The brokers' static configs.
    pub configs: BTreeMap<String, String>,
    pub settings: RunSettings,
    /// See [`Scenario::isolates_one_disk`].
    pub(crate) isolates_one_disk: bool,
    /// Whether one start without a disk is all that happens.
    pub(crate) starts_without_one_disk: bool,
    pub administrators: BTreeSet<AdminTask>,
    pub faults: Faults,
    /// The epoch in which each broker has last started.
    pub broker_epochs: BTreeMap<BrokerId, i64>,
    /// The nodes that have served clients. A node that is only a controller does not report its start.
    brokers: BTreeSet<BrokerId>,
    /// When the last of them first did so.
    pub(crate) brokers_joined_at: Instant,
    /// The time of the last leader change of any partition.
    leader_changed_at: Instant,
    /// Present if snapshot downloads are slow.
    downloads: Option<SnapshotDownloads>,
    /// Whether the recovery from a fault may take until the long time limit.
    may_recover_slowly: bool,
    /// The time that passes only on the wall clocks, while the power is off.
    downtime: Duration,
    /// When the harness has seen the cluster recover.
    recovered_at: Instant,
}

impl Conditions {
    /// The conditions at the start of a scenario.
    pub fn of(scenario: &Scenario) -> Conditions {
        let overloads =
            |kind: &ClientKind| matches!(kind, ClientKind::Staller { .. } | ClientKind::Hostile { .. });
        let mut faults = Faults::default();
        if scenario.clients.iter().any(|client| overloads(&client.kind)) {
            faults.begin(OVERLOAD, FaultKind::Overload, None, START);
        }
        if scenario.scheduler.is_some_and(Scheduler::may_time_out) {
            faults.begin(SCHEDULER, FaultKind::Delay, None, START);
        }
        Conditions {
            faults,
            may_recover_slowly: !scenario.has_tight_limits(),
            tracks_security: scenario.audits_security(),
            dynamic_controllers: scenario.dynamic_controllers(),
            tiered_topics: scenario.tiered_topics(),
            configs: scenario.brokers.configs.clone(),
            settings: scenario.settings,
            downtime: Duration::from_secs(3_600) * scenario.extremes.downtime_h as u32,
            isolates_one_disk: scenario.isolates_one_disk(),
            starts_without_one_disk: scenario.starts_without_one_disk(),
            administrators: scenario.clients.iter().filter_map(ClientSpec::admin_task).collect(),
            ..Conditions::default()
        }
        .with_fetch_limits(scenario.net.link.latency.min_us)
    }

    /// Allows for the configs that limit what a follower gets per round trip.
    fn with_fetch_limits(mut self, latency_us: u64) -> Conditions {
        if self.config("controller.quorum.fetch.snapshot.max.bytes", u64::MAX) <= SLOW_DOWNLOAD_BYTES_MAX {
            self.downloads = Some(SnapshotDownloads::default());
        }
        let is_small = |key| self.config(key, u64::MAX) <= SLOW_REPLICATION_BYTES_MAX;
        if (is_small("replica.fetch.max.bytes") || is_small("replica.fetch.response.max.bytes"))
            && latency_us >= SLOW_REPLICATION_LATENCY_US_MIN
        {
            self.faults.begin(SLOW_REPLICATION, FaultKind::Delay, None, START);
        }
        self
    }

    /// A numeric broker config, or `default` if the scenario does not set it.
    pub fn config(&self, key: &str, default: u64) -> u64 {
        self.configs.get(key).and_then(|value| value.parse().ok()).unwrap_or(default)
    }

    /// A broker config in milliseconds, or `default_ms` if the scenario does not set it.
    pub(crate) fn duration(&self, key: &str, default_ms: u64) -> Duration {
        Duration::from_millis(self.config(key, default_ms))
    }

    /// Follows the processes, the leader changes and the phases.
    pub(crate) fn observe(&mut self, now: Instant, seen: &Seen<'_>) {
        let down = |broker: &i32| format!("b{broker} is down");
        let offline = |broker: &i32| format!("b{broker} has an offline directory");
        if let Some(Observed::Offline { broker, .. }) = log_dirs::observed(seen) {
            self.faults.begin(&offline(&broker.0), FaultKind::DiskError, Some(*broker), now);
        }
        if let (Some(downloads), Seen::Event { broker, event }) = (&mut self.downloads, seen) {
            downloads.observe(now, *broker, event, &mut self.faults);
        }
        match seen {
            Seen::Note(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }) => {
                self.faults.begin(&down(broker), FaultKind::Process, Some(BrokerId(*broker)), now);
                self.faults.heal(&offline(broker), now);
            }
            Seen::Note(Note::Starting { broker }) if !self.brokers.contains(&BrokerId(*broker)) => {
                self.faults.heal(&down(broker), now)
            }
            Seen::Event { broker, event: Event::Started { epoch, .. } } => {
                self.broker_epochs.insert(*broker, epoch.0);
                if self.brokers.insert(*broker) {
                    self.brokers_joined_at = now;
                }
                self.faults.heal(&down(&broker.0), now);
            }
            Seen::Event {
                event: Event::BecameLeader { epoch, .. } | Event::BecameFollower { epoch, .. },
                ..
            } if epoch.0 > 0 => self.leader_changed_at = now,
            // A replica is unavailable during its switch to another log directory.
            Seen::Event { event: Event::Moved { .. }, .. } => self.leader_changed_at = now,
            Seen::Note(Note::RestEnds) => self.recovered_at = now,
            // The fault phase and its clients have ended.
            Seen::Note(Note::ReadAll { round }) if *round == Round::Healing as u32 => {
                [OVERLOAD, SCHEDULER, SLOW_REPLICATION]
                    .into_iter()
                    .for_each(|name| self.faults.heal(name, now));
            }
            _ => {}
        }
    }

    /// Records that the cluster has recovered from all faults at `now`.
    pub fn recovered(&mut self, now: Instant) {
        self.faults.end_all(now);
        self.recovered_at = now;
    }

    /// Whether upper time limits apply to the period since `time`.
    pub(crate) fn is_timed_since(&self, time: Instant) -> bool {
        self.undisturbed_since(time) && !self.may_be_recovering(time)
    }

    /// Whether the cluster may still be recovering at `time` from a fault, however long ago it healed.
    pub(crate) fn may_be_recovering(&self, time: Instant) -> bool {
        let healthy_at = if time < self.recovered_at { START } else { self.recovered_at };
        self.may_recover_slowly && self.faults.any_since(healthy_at)
    }

    /// Whether no fault has had an effect and no leader has changed since `time`. No exemption from a safety
    /// rule applies to such a period.
    pub(crate) fn undisturbed_since(&self, time: Instant) -> bool {
        self.leader_changed_at <= time && !self.faults.any_since(time)
    }

    /// Whether clients may have exhausted a memory pool since `time`.
    pub(crate) fn overloaded_since(&self, time: Instant) -> bool {
        self.faults.kinds_since(&[FaultKind::Overload], time)
    }

    /// Whether retention and expiry may be late at `time`. A broker ignores a forward jump of its wall clock
    /// for an hour, also the one that ends a backward jump.
    pub(crate) fn expiry_may_lag(&self, time: Instant) -> bool {
        !self.faults.wall_clock_error(earlier_by(time, Duration::from_secs(3_600)), time).is_zero()
            || self.may_be_recovering(time)
    }

    /// How much more time may have passed on a wall clock than on the true one.
    pub(crate) fn wall_clock_error(&self, now: Instant) -> Duration {
        self.faults.wall_clock_error(START, now) + self.downtime
    }

    /// Whether something that was due at `due` has had `allowed` without a disturbance before `now`.
    pub(crate) fn is_overdue(&self, due: Instant, allowed: Duration, now: Instant) -> bool {
        due + allowed < now && self.undisturbed_since(earlier_by(now, allowed))
    }
}

#[cfg(test)]
#[path = "conditions_test.rs"]
mod tests;
