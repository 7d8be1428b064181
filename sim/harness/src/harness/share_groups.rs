//! The harness's checks of the share group: it must consume all records after the faults, and again after a
//! power loss on all machines.

use super::{PhaseFailed, Run};
use crate::workload::share::{configure, drain, leave_in_flight, start};
use sim_scenario::scenario::Audit;

impl Run {
    /// Sets the group's configs. Call it first, so that a broker that knows the topics has the configs too.
    pub(super) async fn configure_share_group(&self) -> Result<(), PhaseFailed> {
        if !self.scenario.audits(Audit::ShareMember) {
            return Ok(());
        }
        let read_committed = self.scenario.audits(Audit::ShareTransactions);
        let run = move |mut client| async move { configure(&mut client, read_committed).await };
        self.as_client("share-admin".into(), run).await.map_err(|why| self.share_group_failed(&why))
    }

    /// Lets a group with `share.auto.offset.reset=latest` start while its topics are empty. It must then get
    /// every record, also those of added partitions.
    pub(super) async fn start_share_group(&self) -> Result<(), PhaseFailed> {
        if !self.scenario.audits(Audit::ShareMember) || !self.scenario.settings.share_starts_at_latest() {
            return Ok(());
        }
        let run = |mut client| async move { start(&mut client).await };
        self.as_client("share-starter".into(), run).await.map_err(|why| self.share_group_failed(&why))
    }

    /// Only the first round resets start offsets.
    pub(super) async fn drain_share_group(&self, round: u32) -> Result<(), PhaseFailed> {
        if !self.scenario.audits(Audit::ShareMember) {
            return Ok(());
        }
        let run = move |mut client| async move { drain(&mut client, round == 1).await };
        self.as_client(format!("share-reader{round}"), run).await.map_err(|why| self.share_group_failed(&why))
    }

    pub(super) async fn leave_records_in_flight(&self) {
        if self.scenario.audits(Audit::ShareMember) {
            let run = |mut client| async move { leave_in_flight(&mut client).await };
            self.as_client("share-worker".into(), run).await;
        }
    }

    fn share_group_failed(&self, why: &str) -> PhaseFailed {
        self.recorder.stuck(&format!("the share group makes no progress: {why}"));
        PhaseFailed
    }
}
