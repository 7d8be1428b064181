//! Runs the clients and checks that another program adds to a scenario.

use super::{Phase, PhaseFailed, PhaseResult, Round, Run};
use crate::workload::Client;
use client::Security;
use model::time::{Duration, Instant};
use sim_runtime::runtime::{Boxed, NodeHandle};
use sim_scenario::scenario::TopicSpec;
use std::net::SocketAddr;
use std::sync::Arc;

/// The time that a check gets, and that a client gets after the faults.
const TIMEOUT: Duration = Duration::from_secs(300);

/// What a program adds to one run.
#[derive(Default)]
pub struct Extension {
    /// The harness creates these topics, but cannot interpret their records.
    pub topics: Vec<TopicSpec>,
    /// They run during the faults.
    pub clients: Vec<Program>,
    /// They run in order after the power loss.
    pub checks: Vec<Program>,
}

/// A client or a check.
#[derive(Clone)]
pub struct Program {
    /// The name of its violations.
    pub name: String,
    /// It gets the brokers' addresses and its login. An error is a violation.
    pub main: Arc<ProgramMain>,
}

type ProgramMain = dyn Fn(Client, &[SocketAddr], Security) -> Boxed<Result<(), String>> + Send + Sync;

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    let Extension { clients, checks, .. } = &run.extension;
    match phase {
        Phase::BeforeFaults => {
            let until = run.now() + Duration::from_millis(run.scenario.duration_ms);
            clients.iter().for_each(|client| run.start_program(client, until));
        }
        Phase::AfterHealing => run.wait_for_programs(clients).await?,
        Phase::Check(Round::PowerLoss) => {
            for check in checks {
                run.start_program(check, run.now());
                run.wait_for_programs(std::slice::from_ref(check)).await?;
            }
        }
        _ => {}
    }
    Ok(())
}

impl Run {
    /// The prefix keeps the machine apart from those of the scenario.
    pub(super) fn machine_of(&self, program: &Program) -> NodeHandle {
        self.world.node(&format!("app.{}", program.name))
    }

    fn start_program(&self, program: &Program, until: Instant) {
        let (machine, context) = (self.machine_of(program), self.client_context(until));
        self.recorder.name_machines();
        let (Program { name, main }, client_name) = (program.clone(), machine.name());
        machine.boot(move |runtime| async move {
            let client = Client::of_harness(&client_name, context.clone(), runtime);
            let security = client.security().await;
            if let Err(what) = main(client, &context.brokers, security).await {
                context.recorder.user_violation(&name, what);
            }
        });
    }

    async fn wait_for_programs(&self, programs: &[Program]) -> PhaseResult {
        let deadline = self.now() + TIMEOUT;
        while let Some(running) = programs.iter().find(|program| self.machine_of(program).is_up()) {
            if self.now() >= deadline {
                let what = format!("did not return within {} s", TIMEOUT.as_secs());
                self.recorder.user_violation(&running.name, what);
                break;
            }
            self.world.sleep(Duration::from_millis(100)).await;
        }
        if programs.is_empty() || self.recorder.violations().is_empty() { Ok(()) } else { Err(PhaseFailed) }
    }
}
