//! Lets the balancer converge after the faults, and then puts one broker into maintenance. In all other
//! phases after the faults the balancer is off.

use super::{Phase, PhaseResult, Round, Run};
use crate::workload::administrators::configure_balancer;
use model::BrokerId;
use model::time::Duration;
use sim_checkers::checkers::Rule;
use sim_checkers::checkers::admin::balancing::{CONVERGES, MAINTENANCE, Observed};
use sim_checkers::oracle::assignments::Assignments;
use sim_scenario::scenario::AdminTask;

const CHECK_EVERY: Duration = Duration::from_secs(1);
/// The time without a move after which the balancer has converged. It is above the scenarios' join delays and
/// intervals, and the time for which the balancer counts a deleted replica as free space.
const QUIET: Duration = Duration::from_secs(15);

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    match phase {
        _ if !run.scenario.has_administrator(AdminTask::Balance) => Ok(()),
        Phase::AfterHealing => run.configure_balancer(false, None).await,
        Phase::Check(Round::Healing) => {
            run.configure_balancer(true, None).await?;
            run.wait_for_balance().await;
            let broker = run.scenario.broker_ids()[0];
            run.configure_balancer(false, Some(broker)).await?;
            run.wait_for(MAINTENANCE, || run.assignments()?.needless_leadership(BrokerId(broker))).await;
            run.configure_balancer(false, None).await?;
            run.wait_for(CONVERGES, || run.assignments()?.running_move()).await;
            Ok(())
        }
        _ => Ok(()),
    }
}

impl Run {
    /// Withdraws the administrator's requests. No topic can be created if all healthy brokers are
    /// decommissioned.
    pub(super) async fn withdraw_balancer_requests(&self) {
        if self.scenario.has_administrator(AdminTask::Balance) {
            // The caller reports a cluster that commits no metadata.
            self.as_client("balancer-admin", |client| configure_balancer(client, false, None)).await;
        }
    }

    async fn configure_balancer(&self, is_enabled: bool, maintenance: Option<i32>) -> PhaseResult {
        let configured = self
            .as_client("balancer-admin", move |client| configure_balancer(client, is_enabled, maintenance));
        configured.await.ok_or_else(|| self.stuck("the balancer's configs could not be changed"))
    }

    /// The latest metadata on any node's disk.
    fn assignments(&self) -> Option<Assignments> {
        self.brokers
            .iter()
            .filter_map(|broker| Assignments::of(&broker.metadata()))
            .max_by_key(Assignments::end)
    }

    async fn wait_for_balance(&self) {
        let (mut last, mut since) = (self.assignments(), self.now());
        let unsettled = || {
            let Some(now) = self.assignments() else {
                return Some("no node has readable metadata".to_owned());
            };
            let change = now.running_move().or_else(|| now.difference(last.as_ref()?));
            if change.is_some() {
                since = self.now();
            }
            last = Some(now);
            change.or_else(|| {
                (self.now() < since + QUIET).then(|| "the balancer has just moved a replica".to_owned())
            })
        };
        self.wait_for(CONVERGES, unsettled).await;
    }

    /// Waits until `undone` returns `None`, and otherwise reports its last result.
    async fn wait_for(&self, rule: Rule, mut undone: impl FnMut() -> Option<String>) {
        let (began, mut last) = (self.now(), undone());
        while last.is_some() && self.now() < began + self.limit() + QUIET {
            self.world.sleep(CHECK_EVERY).await;
            last = undone();
        }
        let waited_s = (self.now() - began).as_secs();
        self.recorder
            .balancer(Observed::Compared(rule, last.map(|what| format!("after {waited_s} s, {what}"))));
    }
}
