//! The harness's steps for the settings of a run: administrators and a quiet period in the fault phase, and
//! the checks of racks, UnregisterBroker and conformance after it.

use super::{PhaseFailed, Run};
use crate::workload::{ClientContext, QuietPeriod, administrators, conformance};
use sim_checkers::checkers::support::conditions::MS;
use sim_scenario::scenario::Scenario;
use sim_scenario::scenario::administrators::MACHINE;

/// The name of the machine on which all administrators run, if the scenario needs it.
pub(super) fn machine(scenario: &Scenario) -> Option<&'static str> {
    let has_administrator = scenario.clients.iter().any(|client| client.admin_task().is_some());
    (has_administrator || scenario.settings.quiet_for_ms > 0).then_some(MACHINE)
}

impl Run {
    /// The quiet period of a fault phase that begins at `begin`.
    pub(super) fn quiet_period(&self, begin: u64) -> QuietPeriod {
        let settings = self.scenario.settings;
        let at = |ms: u64| begin + ms.min(self.scenario.duration_ms) * MS;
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

    /// A broker reads a throttled connection again even if its client has stopped meanwhile.
    pub(super) async fn wait_for_throttled_requests(&self) {
        let until = || self.recorder.conditions(|run| run.faults.throttled_until());
        while self.world.now_nanos() < until() {
            self.world.sleep_until(until()).await;
        }
    }

    /// Call it when all brokers are registered.
    pub(super) async fn check_racks(&self) -> Result<(), PhaseFailed> {
        if self.scenario.settings.racks == 0 {
            return Ok(());
        }
        self.as_client("rack-admin".into(), administrators::check_racks)
            .await
            .map_err(|why| self.step_failed(&why))
    }

    /// Stops and unregisters a broker that the quorum can do without. It must then be able to register again,
    /// and no record may be lost.
    pub(super) async fn unregister_broker(&self) -> Result<(), PhaseFailed> {
        let (voters, ids) = (self.voters(), self.scenario.broker_ids());
        let is_spare = |id: i32| ids.contains(&id) && (voters.len() >= 3 || !voters.contains(&id));
        let spare = self.brokers.iter().rfind(|broker| is_spare(broker.id));
        let Some(broker) = spare.filter(|_| self.scenario.settings.unregister_broker) else {
            return Ok(());
        };
        let id = broker.id;
        self.world.note(format!("unregistering broker {id}"));
        if !broker.stopped().await {
            return Err(self.step_failed(&format!("broker {id} did not shut down")));
        }
        let unregistered =
            self.as_client("broker-admin".into(), move |client| administrators::unregister(client, id));
        unregistered.await.ok_or_else(|| self.step_failed(&format!("broker {id} stays registered")))?;
        broker.start();
        self.read_records(4).await
    }

    /// Call it after the last read-back. Permanent packet loss would break the models' time limits.
    pub(super) async fn check_conformance(&self) {
        if self.scenario.settings.conformance && self.scenario.net.link.loss_ppm == 0 {
            self.world.note("checking conformance");
            self.as_client("conformance-requests".into(), conformance::check_requests).await;
            // Retention treats a long downtime as a clock jump, which it ignores for an hour.
            let is_steady = self.scenario.has_steady_clocks() && self.scenario.extremes.downtime_h == 0;
            self.as_client("conformance".into(), move |client| conformance::run(client, is_steady)).await;
        }
    }

    fn step_failed(&self, why: &str) -> PhaseFailed {
        self.recorder.stuck(why);
        PhaseFailed
    }
}
