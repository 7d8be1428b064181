//! The harness's steps in a secured run: the setup before the fault phase, and the checks of I73 after it.

use super::{NEVER, Phase, PhaseResult, Round, Run};
use crate::workload::{Client, security};
use sim_scenario::scenario::security::is_secured;
use sim_scenario::scenario::{Audit, ClientKind};

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    match phase {
        Phase::Prepare if is_secured(&run.scenario.brokers.configs) => run.prepare_security().await?,
        Phase::Check(round @ (Round::Healing | Round::PowerLoss)) => run.check_security(round).await,
        _ => {}
    }
    Ok(())
}

impl Run {
    /// Gives the workload's user its ACLs, or the restricted users' topics their first records.
    async fn prepare_security(&self) -> PhaseResult {
        let audited = self.scenario.audits_security();
        let prepared = self.as_client("security", move |mut client| async move {
            let client = &mut client;
            if audited { security::fill_topics(client).await } else { security::grant_workload(client).await }
        });
        if !prepared.await {
            return Err(self.stuck("the secured cluster could not be prepared for the workload"));
        }
        Ok(())
    }

    /// Lets each security client check, from its own machine, that every node serves it.
    async fn check_security(&self, round: Round) {
        let multi_node = self.brokers.len() > 1;
        let check = security::Recovery {
            round: round as u32,
            controllers: if multi_node { self.scenario.topology.voters().len() } else { 0 },
            limit: self.limit(),
        };
        let mut running = Vec::new();
        for (spec, node) in self.client_machines() {
            let ClientKind::Auditor { audit: audit @ (Audit::SecurityAdmin | Audit::RestrictedUser), number } =
                spec.kind
            else {
                continue;
            };
            let (name, context) = (spec.name.clone(), self.client_context(NEVER));
            node.boot(move |runtime| check.run(Client::of_harness(&name, context, runtime), audit, number));
            running.push(node);
        }
        for node in running {
            node.ended().await;
        }
    }
}
