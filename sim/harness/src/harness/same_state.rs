//! Compares the state of the idle cluster before the power loss on all machines with its state afterwards.

use super::Run;
use crate::workload::{Client, Facts, cluster_state};
use sim_checkers::checkers::audits::{Audited, Observation};
use tokio::sync::oneshot;

/// Interval between attempts to get a consistent description.
const RETRY_MS: u64 = 1_000;
/// Larger clusters are not described, because each broker would list every partition.
const BROKERS_MAX: usize = 10;

impl Run {
    /// Describes the cluster once it is stable. Returns `None` after a violation, and in the scenarios in
    /// which the state may change: with permanent packet loss, disks that lose data, or offsets that expire.
    pub(super) async fn describe_cluster(&self) -> Option<Facts> {
        let scenario = &self.scenario;
        if scenario.net.link.loss_ppm > 0
            || scenario.disk.lies
            || scenario.brokers.configs.contains_key("offsets.retention.minutes")
            || self.brokers.len() > BROKERS_MAX
        {
            return None;
        }
        let (context, (sender, described)) = (self.quiesce_context(), oneshot::channel());
        self.harness.boot(move |runtime| async move {
            let mut client = Client::of_harness("describer", context, runtime);
            // A description misses a group whose coordinator moves meanwhile, so two must agree.
            let (mut previous, mut result) = (None, cluster_state(&mut client).await);
            while (result.is_err() || result.as_ref().ok() != previous.as_ref()) && !client.over() {
                if result.is_err() {
                    client.rest_ms(RETRY_MS).await;
                }
                previous = std::mem::replace(&mut result, cluster_state(&mut client).await).ok();
            }
            let _ = sender.send(result);
        });
        self.harness.ended().await;
        described.await.ok()?.map_err(|why| self.state_differs(why)).ok()
    }

    /// Reports the first fact that the restart has changed. The read-back adds a marker topic.
    pub(super) async fn compare_cluster(&self, before: Option<Facts>, marker: &str) {
        let Some(before) = before else { return };
        let Some(after) = self.describe_cluster().await else { return };
        let (began, what) = (self.world.now_nanos(), Observation::StateCompared);
        self.recorder.audited(&Audited { client: "harness", began, what });
        if let Some(fact) = before.symmetric_difference(&after).find(|fact| !fact.contains(marker)) {
            let when = if before.contains(fact) { "before" } else { "after" };
            self.state_differs(format!("only {when} the restart, {fact}"));
        }
    }

    fn state_differs(&self, what: String) {
        let (began, what) = (self.world.now_nanos(), Observation::StateDiffers(what));
        self.recorder.audited(&Audited { client: "harness", began, what });
    }
}
