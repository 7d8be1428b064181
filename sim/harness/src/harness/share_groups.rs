//! The harness's checks of the share group: it must consume all records after the faults, and again after a
//! power loss on all machines.

use super::{Phase, PhaseResult, Round, Run};
use crate::workload::share::{configure, drain, leave_in_flight, start};
use sim_scenario::scenario::Audit;

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    let result = match phase {
        _ if !run.scenario.audits(Audit::ShareMember) => Ok(()),
        // A broker that knows the topics then has the group's configs too.
        Phase::Start => {
            let read_committed = run.scenario.audits(Audit::ShareTransactions);
            let main = move |mut client| async move { configure(&mut client, read_committed).await };
            run.as_client("share-admin", main).await
        }
        // The topics are empty, so the group must get every record, also those of added partitions.
        Phase::BeforeFaults if run.scenario.settings.share_starts_at_latest() => {
            run.as_client("share-starter", |mut client| async move { start(&mut client).await }).await
        }
        Phase::Check(round @ Round::Healing) | Phase::ReadBack(round @ Round::PowerLoss) => {
            let resets_offsets = round == Round::Healing;
            let main = move |mut client| async move { drain(&mut client, resets_offsets).await };
            run.as_client(&format!("share-reader{round}"), main).await
        }
        Phase::BeforePowerLoss => {
            let main = |mut client| async move { leave_in_flight(&mut client).await };
            run.as_client("share-worker", main).await;
            Ok(())
        }
        _ => Ok(()),
    };
    result.map_err(|why| run.stuck(format!("the share group makes no progress: {why}")))
}
