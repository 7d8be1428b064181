//! Waits after the faults until the moves between log directories have ended, and then compares the disks
//! with the metadata.

use super::{Broker, Phase, PhaseResult, Round, Run};
use crate::workload::administrators;
use model::BrokerId;
use model::time::Duration;
use sim_checkers::checkers::Rule;
use sim_checkers::checkers::log_dirs::Observed;
use sim_checkers::checkers::log_dirs::replica_dirs::{NO_FUTURE, ONE_DIRECTORY, RECORDED};
use sim_checkers::oracle::replica_dirs;
use sim_scenario::scenario::AdminTask;

const CHECK_EVERY: Duration = Duration::from_secs(1);

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    if !run.scenario.settings.has_several_disks() {
        return Ok(());
    }
    match phase {
        Phase::AfterHealing if run.scenario.has_administrator(AdminTask::MoveReplicas) => {
            let reset = run.as_client("log-dir-admin", administrators::remove_move_limits).await;
            reset.ok_or_else(|| run.stuck("the cordons and the throttle of moves could not be removed"))?;
        }
        Phase::Check(Round::Healing | Round::PowerLoss | Round::CleanRestart) => run.wait_for_moves().await,
        _ => {}
    }
    Ok(())
}

impl Run {
    async fn wait_for_moves(&self) {
        let deadline = self.now() + self.limit();
        while let Err((rule, what)) = self.check_moves().await {
            if self.now() > deadline {
                return self.recorder.log_dirs(Observed::Compared(rule, Some(what)));
            }
            self.world.sleep(CHECK_EVERY).await;
        }
        for rule in [ONE_DIRECTORY, RECORDED, NO_FUTURE] {
            self.recorder.log_dirs(Observed::Compared(rule, None));
        }
        self.recorder.log_dirs(Observed::MovesEnded);
    }

    async fn check_moves(&self) -> Result<(), (Rule, String)> {
        if self.scenario.has_administrator(AdminTask::MoveReplicas)
            && let Some(what) = self.as_client("log-dir-admin", administrators::unfinished_move).await
        {
            return Err((NO_FUTURE, what));
        }
        self.brokers.iter().try_for_each(check)
    }
}

fn check(broker: &Broker) -> Result<(), (Rule, String)> {
    match broker.has_several_disks() {
        true => replica_dirs::check(BrokerId(broker.id), &broker.roots(), &broker.metadata()),
        false => Ok(()),
    }
}
