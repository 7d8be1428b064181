//! The harness's read-back of the schema registry.

use super::{PhaseFailed, Run};
use crate::workload::{self, Client};
use sim_scenario::scenario::Audit;
use tokio::sync::oneshot;

impl Run {
    /// Shows the shared subjects to the checkers, if the scenario uses the registry.
    pub(super) async fn read_registry(&self, round: u32) -> Result<(), PhaseFailed> {
        if !self.scenario.audits(Audit::Registry) {
            return Ok(());
        }
        let (name, context) = (format!("registry-reader-{round}"), self.quiesce_context());
        let (sender, was_read) = oneshot::channel();
        self.harness.boot(move |runtime| async move {
            let _ = sender.send(workload::read_registry(Client::of_harness(&name, context, runtime)).await);
        });
        self.harness.ended().await;
        if was_read.await != Ok(true) {
            self.recorder.stuck("the schema registry does not respond");
            return Err(PhaseFailed);
        }
        Ok(())
    }
}
