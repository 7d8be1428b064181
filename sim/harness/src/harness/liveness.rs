//! The liveness phase: after the fault phase, a minority of the brokers fails and does not recover until the
//! healthy majority has made progress.
//!
//! ```text
//! heal all faults → wait `after_ms` → outage begins → clients finish → a cut-off quorum leader has resigned
//!   → the healthy brokers make progress → cut-off brokers acknowledge nothing → outage ends
//! ```

use super::broker::Broker;
use super::chaos::Chaos;
use super::{NEVER, Run};
use crate::workload::Client;
use crate::workload::majority::{self, Demands, Scope};
use model::BrokerId;
use model::config::BrokerSettings;
use model::time::Duration;
use runtime::Task;
use sim_checkers::checkers::{Attempt, Finding};
use sim_checkers::oracle::metadata::DIR as METADATA_DIR;
use sim_runtime::runtime::SimTask;
use sim_scenario::ports::CONTROLLER_PORT;
use sim_scenario::scenario::liveness::{LivenessPhase, Outage};
use sim_scenario::scenario::{Action, Fault};
use std::path::Path;
use std::sync::Arc;

/// Interval at which the harness looks at the brokers' processes and roles.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Time in which a broker finishes or abandons a shutdown that a fault requested.
const STOP_MS: u64 = 30_000;
/// Time allowed, beyond the quorum's timeouts, for a resignation: disk operations that a fault slowed down
/// may still be running.
const RESIGN_SLACK_MS: u64 = 10_000;
/// The phase is skipped if the configured timeouts permit a failover to take longer than this.
const FAILOVER_MAX: Duration = Duration::from_secs(240);

/// An outage that has begun.
pub(super) struct ActiveOutage {
    demands: Demands,
    /// The task that keeps the healthy brokers running and the paused ones paused.
    supervisor: SimTask<()>,
    /// The tasks that wait for cut-off quorum leaders to resign.
    resignations: Vec<SimTask<()>>,
}

impl Run {
    /// The time limit of a wait that has its own limit in scenarios with tight limits.
    pub(super) fn limit_or(&self, tight: Duration) -> Duration {
        if self.scenario.has_tight_limits() { tight } else { self.limit() }
    }

    /// Begins the scenario's outage. Returns `None` if there is none, or if no progress would be guaranteed.
    pub(super) async fn begin_outage(&self, chaos: &Arc<Chaos>) -> Option<ActiveOutage> {
        let phase = self.scenario.liveness.as_ref()?;
        self.world.sleep(Duration::from_millis(phase.after_ms)).await;
        let phase = phase.placed(self.recorder.last_controller().map(|id| id.0));
        let topology = &self.scenario.topology;
        let configs = self.scenario.brokers.configs.clone();
        let (settings, _) =
            BrokerSettings::from_pairs(configs).expect("the brokers started with these configs");
        let (demands, failover) = self.demands(&phase, &settings);
        let skipped = if failover > FAILOVER_MAX {
            Some("the configured timeouts are too long")
        } else {
            let voters = phase.healthy(topology.voters());
            let votes = self.brokers.iter().filter(|broker| voters.contains(&broker.id)).all(can_vote);
            (!votes).then_some("a healthy voter has no quorum-state file, so it may not vote")
        };
        if let Some(why) = skipped {
            self.world.note(format!("no liveness phase: {why}"));
            return None;
        }
        self.world.note(format!("liveness phase: brokers {:?} must make progress", demands.healthy));
        phase.faults(&topology.brokers).iter().for_each(|fault| chaos.apply(fault));
        let supervisor = self.supervise(&phase);
        let cut_off = self.brokers.iter().filter(|broker| phase.faulty.contains(&broker.id));
        let cut_off = cut_off.filter(|broker| !self.is_reached_by_majority(broker));
        let resignations = cut_off.map(|broker| self.await_resignation(broker.id, &settings)).collect();
        Some(ActiveOutage { demands, supervisor, resignations })
    }

    /// Demands progress during the outage. The caller then heals it.
    pub(super) async fn check_liveness(&self, outage: ActiveOutage) {
        let ActiveOutage { demands, supervisor, resignations } = outage;
        self.withdraw_balancer_requests().await;
        let context = self.client_context(NEVER);
        let client = move |runtime| Client::of_harness("majority", context, runtime);
        self.harness.boot(move |runtime| majority::run(client(runtime), demands));
        self.harness.ended().await;
        for resignation in resignations {
            resignation.await.expect("the task is never aborted");
        }
        supervisor.abort();
        self.world.note("healing all faults");
    }

    /// Also returns how long the configured timeouts permit a failover to take.
    fn demands(&self, phase: &LivenessPhase, settings: &BrokerSettings) -> (Demands, Duration) {
        let scope = match phase.outage {
            Outage::Links(_) => Scope::Quorum,
            Outage::HungSync | Outage::Full => Scope::DiskFailure,
            Outage::Kill | Outage::PowerLoss | Outage::Pause => Scope::Down,
            Outage::Cut
            | Outage::CutInbound
            | Outage::CutOutbound
            | Outage::CutController
            | Outage::Breaks => Scope::CutOff,
        };
        // A leader resigns after 1.5 fetch timeouts, and its successor then waits for the broker sessions.
        let quorum = &settings.quorum;
        let failover_ms =
            2 * quorum.fetch_timeout_ms + 2 * quorum.election_timeout_ms + settings.session_timeout_ms;
        // A broker with a failed disk keeps fetching, so only the lag time removes it from an ISR.
        let lag_ms =
            if scope == Scope::DiskFailure { settings.replication.lag_ms_max.saturating_mul(2) } else { 0 };
        let stops = |fault: &Fault| matches!(fault.action, Action::Stop { .. });
        let stop_ms = if self.scenario.faults.iter().any(stops) { STOP_MS } else { 0 };
        let configured = self.scenario.brokers.configs.get("min.insync.replicas");
        let unset = if self.scenario.settings.grows { 2 } else { 1 };
        let (shortest, longest) =
            (settings.groups.session_timeout_ms_min, settings.groups.session_timeout_ms_max);
        let failover = Duration::from_millis(lag_ms.saturating_add(failover_ms + stop_ms));
        let demands = Demands {
            scope,
            healthy: phase.healthy(self.scenario.broker_ids()),
            only_kills: self.scenario.has_tight_limits()
                && self.scenario.has_sound_disks()
                && self.scenario.faults.iter().all(|fault| matches!(fault.action, Action::Kill { .. })),
            limit: self.limit_or(self.limit() + failover),
            default_min_insync: configured.and_then(|min| min.parse().ok()).unwrap_or(unset),
            session_timeout_ms: shortest.max(6_000).min(longest),
        };
        (demands, failover)
    }

    /// Restarts brokers that the fault phase left shutting down, and pauses a faulty broker's new process.
    fn supervise(&self, phase: &LivenessPhase) -> SimTask<()> {
        let (world, brokers, phase) = (self.world.clone(), self.brokers.clone(), phase.clone());
        self.world.spawn(async move {
            loop {
                for broker in &brokers {
                    match (phase.faulty.contains(&broker.id), &phase.outage) {
                        (true, Outage::Kill | Outage::PowerLoss) => {}
                        (true, Outage::Pause) => broker.node.pause(),
                        _ if broker.node.is_up() => {}
                        _ => broker.start(),
                    }
                }
                world.sleep(POLL_INTERVAL).await;
            }
        })
    }

    /// Whether a majority of the voters, including the broker itself, can fetch the metadata log from it.
    fn is_reached_by_majority(&self, leader: &Broker) -> bool {
        let (voters, net) = (self.scenario.topology.voters(), self.world.net());
        let reaches = |voter: &&Broker| net.reaches(voter.node.id(), leader.node.id(), CONTROLLER_PORT);
        2 * self.brokers[..voters.len()].iter().filter(reaches).count() > voters.len()
    }

    /// Reports if a broker leads the metadata quorum in its current epoch beyond the time limit.
    fn await_resignation(&self, broker: i32, settings: &BrokerSettings) -> SimTask<()> {
        let (world, recorder) = (self.world.clone(), self.recorder.clone());
        // The check-quorum timeout, on a clock that ran at half speed when the timer was set.
        let for_ms =
            3 * settings.quorum.fetch_timeout_ms + settings.quorum.request_timeout_ms + RESIGN_SLACK_MS;
        let deadline = self.now() + Duration::from_millis(for_ms);
        self.world.spawn(async move {
            let Some(epoch) = recorder.quorum_leadership(BrokerId(broker)) else { return };
            recorder.attempted(Attempt::Resignation);
            while recorder.quorum_leadership(BrokerId(broker)) == Some(epoch) {
                if world.now() > deadline {
                    return recorder.found(&Finding::StillLeads { broker, epoch, for_ms });
                }
                world.sleep(POLL_INTERVAL).await;
            }
        })
    }
}

/// Whether a voter has its `quorum-state` file. Without it, the voter first needs a leader to catch up from.
fn can_vote(voter: &Broker) -> bool {
    voter.node.disk().live().read(Path::new(&format!("{METADATA_DIR}0/quorum-state"))).is_some()
}
