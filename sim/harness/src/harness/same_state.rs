//! Compares the state of the idle cluster before the power loss on all machines with its state afterwards.

use super::readback::marker_name;
use super::{Phase, PhaseResult, Round, Run};
use crate::workload::{Facts, cluster_state};
use sim_checkers::checkers::audits::Observation;

/// Interval between attempts to get a consistent description.
const RETRY_MS: u64 = 1_000;
/// Larger clusters are not described, because each broker would list every partition.
const BROKERS_MAX: usize = 10;

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    match phase {
        Phase::Idle => _ = run.describe_cluster().await.map(|facts| run.kept.facts.set(facts)),
        Phase::ReadBack(round @ Round::PowerLoss) => run.compare_cluster(&marker_name(round)).await,
        _ => {}
    }
    Ok(())
}

impl Run {
    /// Describes the cluster once it is stable. Returns `None` after a violation, without a power loss, and
    /// if the state may change: with permanent packet loss, disks that lose data, or offsets that expire.
    async fn describe_cluster(&self) -> Option<Facts> {
        let scenario = &self.scenario;
        if scenario.settings.omit_power_loss
            || scenario.net.link.loss_ppm > 0
            || scenario.disk.lies
            || scenario.brokers.configs.contains_key("offsets.retention.minutes")
            || self.brokers.len() > BROKERS_MAX
        {
            return None;
        }
        let described = self.as_client("describer", |mut client| async move {
            // A description misses a group whose coordinator moves meanwhile, so two must agree.
            let (mut previous, mut result) = (None, cluster_state(&mut client).await);
            while (result.is_err() || result.as_ref().ok() != previous.as_ref()) && !client.over() {
                if result.is_err() {
                    client.rest_ms(RETRY_MS).await;
                }
                previous = std::mem::replace(&mut result, cluster_state(&mut client).await).ok();
            }
            result
        });
        described.await.map_err(|why| self.state_differs(why)).ok()
    }

    /// Reports the first fact that the restart has changed. The read-back adds a marker topic.
    async fn compare_cluster(&self, marker: &str) {
        let Some(before) = self.kept.facts.get() else { return };
        let Some(after) = self.describe_cluster().await else { return };
        self.observe(self.now(), Observation::StateCompared);
        if let Some(fact) = before.symmetric_difference(&after).find(|fact| !fact.contains(marker)) {
            let when = if before.contains(fact) { "before" } else { "after" };
            self.state_differs(format!("only {when} the restart, {fact}"));
        }
    }

    fn state_differs(&self, what: String) {
        self.observe(self.now(), Observation::StateDiffers(what));
    }
}
