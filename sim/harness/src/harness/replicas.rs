//! After each read-back, every replica must serve its whole log. After damage, the operator helps.

use super::{Phase, PhaseFailed, PhaseResult, Run};
use crate::workload::replica_reader::{self, Served, Unserved};
use model::time::Duration;
use sim_checkers::checkers::Rule;
use sim_checkers::checkers::records::Observed;
use sim_checkers::checkers::records::all_served::SERVED;

/// What the harness waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Goal {
    /// All nodes run, and all partitions have leaders.
    Leaders,
    /// Every replica has served its log.
    Records,
}

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    if let Phase::ReadBack(_) = phase { run.wait_for_replicas(Goal::Records).await } else { Ok(()) }
}

impl Run {
    pub(super) async fn wait_for_replicas(&self, goal: Goal) -> PhaseResult {
        let (began, mut served) = (self.now(), Served::new());
        loop {
            let result: Result<(), Unserved>;
            let is_running = self.restart_damaged_nodes().await;
            (result, served) = self
                .as_client("replica-reader", move |mut client| async move {
                    let result = match goal {
                        Goal::Leaders => replica_reader::partitions(&mut client).await.map(drop),
                        Goal::Records => replica_reader::read_all(&mut client, &mut served).await,
                    };
                    (result, served)
                })
                .await;
            let Err(unserved) = is_running.map_err(Unserved::from).and(result) else {
                return self.judge(SERVED, Ok(()));
            };
            let waited = self.now() - began;
            if waited > self.limit() {
                return self.judge(SERVED, Err(format!("{} for {} s", unserved.why, self.limit().as_secs())));
            }
            self.operate(waited, unserved.leaderless).await;
            self.world.sleep(Duration::from_millis(200) + waited / 4).await;
        }
    }

    /// Reports the result of a rule of `all_served`.
    pub(super) fn judge(&self, rule: Rule, result: Result<(), String>) -> PhaseResult {
        self.recorder.records(Observed::Compared(
            rule,
            result.clone().err().map(|what| self.kept.damage.explain(what)),
        ));
        result.map_err(|_| PhaseFailed)
    }
}
