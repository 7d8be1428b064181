//! The balancer's task on the active controller (`docs/operate/balancing.md`).
//!
//! ```text
//! a commit or a timer ─▶ move leaders for maintenance and after restarts
//!                     ─▶ add replicas to the cluster's own topics, store the default minimum ISR
//!                     ─▶ if a round is due: describe the log directories ─▶ plan ─▶ commit a few moves
//! ```
//!
//! The plan is computed on another thread, from a committed image, so the metadata task only validates its
//! few moves. What must survive a failover is in the metadata (`balancer::State`). The timers begin again.
//! Without work, the task has no timer and sends no request.

mod absences;
mod log_dirs;
mod replication_defaults;
mod returning_leaders;

use super::Handle;
use crate::node_security::NodeSecurity;
use absences::Absences;
use balancer::{RunningMove, Scope, Settings, State};
use controller::{
    BalancerMemory, BalancerStatus, ClusterImage, PlannedChange, RoundInput, RoundOutcome, plan_round,
};
use log_dirs::LogDirClient;
use model::config::BrokerSettings;
use model::limits::limits;
use model::time::Duration;
use model::{BrokerId, Instant, LeaderEpoch, PartitionKey};
use replication_defaults::ReplicationDefaults;
use returning_leaders::ReturningLeaders;
use runtime::Runtime;
use std::sync::Arc;
use sync::{Counter, Snapshot};
use tokio::sync::Notify;
use tracing::{debug, info, warn};

/// Minimum interval between two reactions to commits.
const PAUSE: Duration = Duration::from_millis(100);
/// Interval between rounds while moves run or a requested one is blocked.
const BUSY_INTERVAL: Duration = Duration::from_secs(2);
/// Time for which a decommissioned broker is offline before it is unregistered. After a shorter restart it is
/// still decommissioned.
const REMOVAL_DELAY: Duration = Duration::from_secs(30);

/// What the task reports for the metrics.
pub struct BalancerMetrics {
    pub status: Snapshot<BalancerStatus>,
    /// The sizes of the replicas whose moves this node has started.
    pub started_bytes: Counter,
}

impl Default for BalancerMetrics {
    fn default() -> BalancerMetrics {
        BalancerMetrics {
            status: Snapshot::new(BalancerStatus::default()),
            started_bytes: Counter::default(),
        }
    }
}

pub(super) struct Balancer<R: Runtime> {
    rt: R,
    metadata: Handle,
    settings: Arc<controller::Settings>,
    log_dirs: LogDirClient<R>,
    /// `None` on a standby.
    term: Option<Term>,
}

/// The state of one period as the active controller.
struct Term {
    epoch: LeaderEpoch,
    absences: Absences,
    returning: ReturningLeaders,
    defaults: ReplicationDefaults,
    memory: BalancerMemory,
    /// What the last round has seen, and when the next is due without a change.
    last: Option<(Conditions, Instant)>,
    /// The earliest time of the next round. Rounds take at most half of the time.
    not_before: Instant,
}

/// A change of any of these starts a round.
#[derive(Clone, PartialEq)]
struct Conditions {
    settings: Settings,
    state: State,
    online: Vec<BrokerId>,
    lost: Vec<BrokerId>,
    /// The decommissioned brokers that are due to be unregistered.
    removable: Vec<BrokerId>,
    /// Whether no broker has joined within the join delay.
    is_settled: bool,
    /// The number of the balancer's moves whose partition is being reassigned.
    reassigning: usize,
}

impl<R: Runtime> Balancer<R> {
    pub(super) fn new(rt: R, settings: &BrokerSettings, security: NodeSecurity, metadata: Handle) -> Self {
        let log_dirs = LogDirClient::new(rt.clone(), settings, security);
        Balancer {
            rt,
            metadata,
            settings: Arc::new(controller::Settings::of(settings)),
            log_dirs,
            term: None,
        }
    }

    /// Runs for the life of the process. `committed` is notified of each commit of the active controller.
    pub(super) async fn run(mut self, committed: Arc<Notify>) {
        let mut next: Option<Instant> = None;
        loop {
            tokio::select! { biased;
                () = committed.notified() => {}
                () = self.rt.sleep_until(next.unwrap_or_default()), if next.is_some() => {}
            }
            next = self.step().await;
            self.rt.sleep_until(self.rt.now() + PAUSE).await;
        }
    }

    /// Returns when to take the next step if nothing commits earlier.
    async fn step(&mut self) -> Option<Instant> {
        let leadership = self.metadata.leadership();
        let term = self.term.take().filter(|term| term.epoch == leadership.epoch);
        if leadership.leader != Some(self.settings.node) {
            self.log_dirs.disconnect();
            self.metadata.balancer.status.publish(BalancerStatus::default());
            return None;
        }
        let (image, now) = (self.metadata.committed_image(), self.rt.now());
        let mut term = term.unwrap_or_else(|| Term::new(leadership.epoch, now));
        let settings = Settings::resolve(&image.layers_below(self.settings.node, &self.settings.fixed));
        let state = image.balancer_state();
        term.absences.observe(&image, now);
        let returns_leaders = settings.is_enabled || self.settings.leader_balance.is_some();
        term.returning.observe(&image, &state, returns_leaders.then_some(now + settings.join_delay), now);
        self.move_leaders(&mut term, &image, &state).await;
        let retry = term.defaults.update(&self.rt, &self.metadata, &self.settings, &mut self.log_dirs).await;

        let conditions = term.conditions(&image, settings, state, now);
        let mut deadlines = vec![term.returning.next_deadline(now), retry];
        if conditions.state.scope(conditions.settings.is_enabled) == Scope::Drains
            && conditions.state.decommissioned.is_empty()
            && conditions.state.running.is_empty()
        {
            (term.last, term.memory) = (None, BalancerMemory::default());
            self.log_dirs.disconnect();
            self.metadata.balancer.status.publish(BalancerStatus::default());
        } else {
            let Settings { join_delay, rebuild_delay, .. } = conditions.settings;
            deadlines.push(term.absences.next_deadline(&[join_delay, rebuild_delay, REMOVAL_DELAY], now));
            deadlines.push(Some(self.round_if_due(&mut term, conditions).await));
        }
        self.term = Some(term);
        deadlines.into_iter().flatten().min()
    }

    async fn move_leaders(&mut self, term: &mut Term, image: &ClusterImage, state: &State) {
        if state.maintenance.iter().any(|id| *id >= 0 && image.leads_any(BrokerId(*id))) {
            match self.metadata.change_leaders(|controller| controller.relieve_maintenance()).await {
                Ok(0) | Err(_) => {}
                Ok(leaders) => info!(leaders, "moved leaders away from a broker in maintenance"),
            }
        }
        if let Some(request) = term.returning.take_due(image, self.rt.now(), limits().preferred_elections) {
            // After an error, the periodic preferred election returns them.
            let outcomes = self.metadata.elect_leaders(request).await.unwrap_or_default();
            let leaders = outcomes.iter().flat_map(|(_, topic)| topic).filter(|(_, it)| it.is_ok()).count();
            if leaders > 0 {
                info!(leaders, "returned leaders to a broker that is back");
            }
        }
    }

    /// Returns when the next round is due.
    async fn round_if_due(&mut self, term: &mut Term, conditions: Conditions) -> Instant {
        let began = self.rt.now();
        let unchanged = term.last.as_ref().filter(|(last, _)| *last == conditions);
        let due = unchanged.map_or(term.not_before, |(_, due)| term.not_before.max(*due));
        if began < due {
            return due;
        }
        let is_busy = self.round(term, &conditions).await;
        if !is_busy {
            self.log_dirs.disconnect();
        }
        let (now, interval) = (self.rt.now(), conditions.settings.interval);
        let due = now + if is_busy { interval.min(BUSY_INTERVAL) } else { interval };
        (term.not_before, term.last) = (now + now.since(began), Some((conditions, due)));
        term.not_before.max(due)
    }

    /// Returns whether moves are running or waiting.
    async fn round(&mut self, term: &mut Term, conditions: &Conditions) -> bool {
        let reports = self.log_dirs.describe(&self.metadata.committed_image()).await;
        let input = RoundInput {
            image: self.metadata.committed_image(),
            controller: self.settings.clone(),
            settings: conditions.settings.clone(),
            lost: conditions.lost.clone(),
            removable: conditions.removable.clone(),
            is_settled: conditions.is_settled,
            reports,
            now: self.rt.now(),
        };
        let began = self.rt.now();
        let (image, mut memory) = (input.image.clone(), std::mem::take(&mut term.memory));
        let (outcome, memory) = self.rt.compute(move || (plan_round(&input, &mut memory), memory)).await;
        term.memory = memory;
        let plan_seconds = self.rt.now().since(began).as_secs_f64();
        self.log_dirs.request(&image, &outcome.first_requests).await;
        let request = outcome.round.clone();
        let changed = match self.metadata.change_leaders(move |controller| controller.balance(&request)).await
        {
            Ok(changed) => changed,
            Err(rejection) => {
                debug!(%rejection, "a round of the balancer has failed");
                return true;
            }
        };
        let mut moves = outcome.directory_moves.clone();
        moves.retain(|request| changed.contains(&request.key));
        for (broker, key) in self.log_dirs.request(&image, &moves).await {
            // The next round must still know of the refusal.
            let until = self.rt.now() + conditions.settings.interval.max(2 * BUSY_INTERVAL);
            term.memory.avoid_directory_move(broker, key, until);
        }
        log(&outcome, &image, &changed);
        let copies = outcome.copies.iter().filter(|(key, _)| changed.contains(key));
        self.metadata.balancer.started_bytes.add(copies.map(|(_, bytes)| bytes).sum());
        self.metadata.balancer.status.publish(BalancerStatus { plan_seconds, ..outcome.status });
        outcome.is_busy
    }
}

impl Term {
    fn new(epoch: LeaderEpoch, now: Instant) -> Term {
        let (absences, returning, defaults, memory) = Default::default();
        Term { epoch, absences, returning, defaults, memory, last: None, not_before: now }
    }

    fn conditions(&self, image: &ClusterImage, settings: Settings, state: State, now: Instant) -> Conditions {
        let gone = self.absences.offline_for(REMOVAL_DELAY, now);
        let removable = state.decommissioned.iter().copied().map(BrokerId);
        let removable = removable
            .filter(|id| image.replicas_on(*id) == 0 && (gone.contains(id) || image.broker(*id).is_none()));
        let moving = state.running.iter().filter_map(|running| image.partition(running.partition));
        Conditions {
            online: image.brokers().filter(|broker| broker.is_active()).map(|broker| broker.id).collect(),
            lost: self.absences.offline_for(settings.rebuild_delay, now),
            removable: removable.collect(),
            is_settled: self.absences.have_been_online_for(settings.join_delay, now),
            reassigning: moving.filter(|partition| partition.is_moving()).count(),
            settings,
            state,
        }
    }
}

/// Logs the changes that the controller has made.
fn log(outcome: &RoundOutcome, image: &ClusterImage, changed: &[PartitionKey]) {
    let mut leaders = 0;
    for (key, _, change) in outcome.round.changes.iter().filter(|(key, ..)| changed.contains(key)) {
        let partition =
            format!("{}-{}", image.topic(key.topic).expect("the round is from this image").name, key.index);
        match change {
            PlannedChange::Start(moves) => {
                for RunningMove { from, to, reason, .. } in moves {
                    info!(partition, from, to, reason = reason.name(), "the balancer has started a move");
                }
            }
            PlannedChange::Cancel => info!(partition, "the balancer has cancelled a stuck or needless move"),
            PlannedChange::Lead(_) => leaders += 1,
        }
    }
    if leaders > 0 {
        info!(leaders, "the balancer has moved leaders");
    }
    for broker in &outcome.round.removed {
        info!(%broker, "unregistering a decommissioned broker");
    }
    if let Some(obstacle) = &outcome.obstacle {
        warn!("{obstacle}; `tidemark cluster balance` shows the balancer's state");
    }
}
