//! The harness's steps in a secured run: the setup before the fault phase, and the checks of I73 after it.

use super::{PhaseFailed, Run};
use crate::workload::{Client, security};
use model::time::Duration;
use sim_scenario::scenario::security::is_secured;
use sim_scenario::scenario::{Audit, ClientKind};
use tokio::sync::oneshot;

impl Run {
    /// Gives the workload's user its ACLs, or the restricted users' topics their first records.
    pub(super) async fn prepare_security(&self) -> Result<(), PhaseFailed> {
        if !is_secured(&self.scenario.brokers.configs) {
            return Ok(());
        }
        let (context, audited) = (self.quiesce_context(), self.scenario.audits_security());
        let (sender, prepared) = oneshot::channel();
        self.harness.boot(move |runtime| async move {
            let client = &mut Client::of_harness("security", context, runtime);
            let prepared = if audited {
                security::fill_topics(client).await
            } else {
                security::grant_workload(client).await
            };
            let _ = sender.send(prepared);
        });
        self.harness.ended().await;
        if prepared.await != Ok(true) {
            self.recorder.stuck("the secured cluster could not be prepared for the workload");
            return Err(PhaseFailed);
        }
        Ok(())
    }

    /// Lets each security client check, from its own machine, that every node serves it.
    pub(super) async fn check_security(&self, round: u32) {
        let multi_node = self.brokers.len() > 1;
        let check = security::Recovery {
            round,
            controllers: if multi_node { self.scenario.topology.voters().len() } else { 0 },
            limit: Duration::from_millis(self.scenario.quiesce_ms),
        };
        let mut running = Vec::new();
        for (spec, node) in self.client_machines() {
            let ClientKind::Auditor { audit: audit @ (Audit::SecurityAdmin | Audit::RestrictedUser), number } =
                spec.kind
            else {
                continue;
            };
            let (name, context) = (spec.name.clone(), self.client_context(u64::MAX));
            node.boot(move |runtime| check.run(Client::of_harness(&name, context, runtime), audit, number));
            running.push(node);
        }
        for node in running {
            node.ended().await;
        }
    }
}
