//! The harness's steps for the settings of a run: administrators and a quiet period in the fault phase, and
//! unclean elections and the checks of reassignments, racks, UnregisterBroker and conformance after it.

use super::{Phase, PhaseResult, Round, Run};
use crate::workload::{self, ClientContext, QuietPeriod, administrators, conformance};
use model::time::{Duration, Instant};
use sim_scenario::scenario::administrators::MACHINE;
use sim_scenario::scenario::transactions::TransactionalClient;
use sim_scenario::scenario::{AdminTask, ClientKind, ClientSpec, Scenario};

/// The name of the machine on which all administrators run, if the scenario needs it.
pub(super) fn machine(scenario: &Scenario) -> Option<&'static str> {
    let has_administrator = scenario.clients.iter().any(|client| client.admin_task().is_some());
    (has_administrator || scenario.settings.quiet_for_ms > 0).then_some(MACHINE)
}

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    match phase {
        Phase::AfterHealing => {
            run.wait_for_throttled_requests().await;
            if run.scenario.brokers.operated {
                run.as_client("operator", workload::run_unclean_elections).await;
            }
        }
        Phase::Check(Round::Healing) => {
            run.wait_for_reassignments().await?;
            if run.scenario.settings.racks > 0 {
                run.as_client("rack-admin", administrators::check_racks)
                    .await
                    .map_err(|why| run.stuck(why))?;
            }
        }
        Phase::Check(Round::CleanRestart) => {
            run.unregister_broker().await?;
            run.check_conformance().await;
        }
        _ => {}
    }
    Ok(())
}

impl Run {
    /// The quiet period of a fault phase that begins at `begin`.
    pub(super) fn quiet_period(&self, begin: Instant) -> QuietPeriod {
        let settings = self.scenario.settings;
        let at = |ms: u64| begin + Duration::from_millis(ms.min(self.scenario.duration_ms));
        QuietPeriod {
            from: at(settings.quiet_from_ms),
            until: at(settings.quiet_from_ms + settings.quiet_for_ms),
        }
    }

    pub(super) fn start_administrators(&self, context: &ClientContext, quiet: QuietPeriod) {
        if let Some(name) = machine(&self.scenario) {
            let specs = self.scenario.clients.iter().filter(|client| client.admin_task().is_some());
            let (specs, context) = (specs.cloned().collect(), context.clone());
            self.world
                .node(name)
                .boot(move |runtime| administrators::run_all(specs, context, runtime, quiet));
        }
    }

    /// A broker reads a throttled connection again even if its client has stopped meanwhile. Those requests
    /// must not change the topics during the read-back.
    async fn wait_for_throttled_requests(&self) {
        let until = || self.recorder.conditions(|run| run.faults.throttled_until());
        while self.world.now() < until() {
            self.world.sleep_until(until().0).await;
        }
    }

    /// Waits until all reassignments have completed.
    async fn wait_for_reassignments(&self) -> PhaseResult {
        let moves = |client: &ClientSpec| {
            matches!(
                client.kind,
                ClientKind::Reassigner { .. } | ClientKind::Transactional(TransactionalClient::Reassigner)
            )
        };
        let has_mover = [AdminTask::Reassign, AdminTask::Balance]
            .into_iter()
            .any(|it| self.scenario.has_administrator(it));
        if !has_mover && !self.scenario.clients.iter().any(moves) {
            return Ok(());
        }
        let completed = self.as_client("mover", workload::wait_for_reassignments).await;
        completed.map_err(|why| self.stuck(format!("reassignments did not complete: {why}")))
    }

    /// Stops and unregisters a broker that the quorum can do without. It must then be able to register again,
    /// and no record may be lost.
    async fn unregister_broker(&self) -> PhaseResult {
        let (voters, ids) = (self.voters(), self.scenario.broker_ids());
        let is_spare = |id: i32| ids.contains(&id) && (voters.len() >= 3 || !voters.contains(&id));
        let spare = self.brokers.iter().rfind(|broker| is_spare(broker.id));
        let Some(broker) = spare.filter(|_| self.scenario.settings.unregister_broker) else {
            return Ok(());
        };
        let id = broker.id;
        self.world.note(format!("unregistering broker {id}"));
        if !broker.stopped().await {
            return Err(self.stuck(format!("broker {id} did not shut down")));
        }
        let unregistered =
            self.as_client("broker-admin", move |client| administrators::unregister(client, id));
        unregistered.await.ok_or_else(|| self.stuck(format!("broker {id} stays registered")))?;
        broker.start();
        self.read_records(Round::Registration).await
    }

    /// Permanent packet loss would break the models' time limits.
    async fn check_conformance(&self) {
        if self.scenario.settings.conformance && self.scenario.net.link.loss_ppm == 0 {
            self.world.note("checking conformance");
            self.as_client("conformance-requests", conformance::check_requests).await;
            // Retention treats a long downtime as a clock jump, which it ignores for an hour.
            let is_steady = self.scenario.has_steady_clocks() && self.scenario.extremes.downtime_h == 0;
            self.as_client("conformance", move |client| conformance::run(client, is_steady)).await;
        }
    }
}
