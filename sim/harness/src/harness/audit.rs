//! The audit phase, in which the cluster has recovered from all faults and time limits apply.
//!
//! The harness waits for the cluster's periodic work, and runs the scenario's auditors once more. A scenario
//! without auditors, or with permanent packet loss, has no such phase.

use super::{NEVER, Phase, PhaseResult, Run};
use crate::workload::{self, Client};
use model::BrokerId;
use model::time::Duration;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::oracle::cleanup::Rules;
use sim_checkers::oracle::data_dir;
use sim_runtime::runtime::NodeHandle;
use sim_scenario::scenario::{Audit, ClientKind, ClientSpec};

/// How long the auditors start new requests.
const AUDIT: Duration = Duration::from_secs(12);
/// The tight time limit for periodic work.
const WAIT: Duration = Duration::from_secs(60);
/// The longest interval of periodic work that the harness waits for.
const INTERVAL_MAX_MS: i64 = 15_000;
/// Interval between the harness's checks.
const CHECK_EVERY: Duration = Duration::from_secs(2);

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    if phase == Phase::Idle {
        run.audit().await;
    }
    Ok(())
}

impl Run {
    async fn audit(&self) {
        let auditors = self.client_machines().filter_map(second_run);
        let auditors: Vec<(ClientSpec, &NodeHandle)> = auditors.collect();
        if auditors.is_empty() || self.scenario.net.link.loss_ppm > 0 {
            return;
        }
        self.world.note("starting the audit phase");
        // No broker can know that the network has dropped an idle connection, so its next request would time
        // out. A connection with lost data stays dropped, because the broker must replace it.
        self.world.net().restore_idle_connections();
        if self.scenario.audits(Audit::Cleanup) {
            self.wait_for_cleanup().await;
        }
        self.wait_for_cluster().await;
        self.recorder.recovered();
        let until = self.now() + AUDIT;
        for (spec, node) in auditors {
            let context = self.client_context(until);
            node.boot(move |runtime| workload::run(spec, context, runtime, Default::default()));
        }
        self.stop_clients(until).await;
        // The last requests of auditors that were killed must take effect before the cluster is described.
        self.world.sleep(CHECK_EVERY).await;
    }

    /// Waits until retention and compaction have no work left on any broker.
    async fn wait_for_cleanup(&self) {
        let began = self.now();
        let now_ms = self.scenario.has_steady_clocks().then(|| self.harness.clock().wall_ms());
        let (configs, reconfigured) = (&self.scenario.brokers.configs, self.recorder.reconfigured_topics());
        let topics = self.scenario.topology.topics.iter().filter(|topic| !reconfigured.contains(&topic.name));
        let rules: Vec<(&str, Rules)> = topics
            .map(|topic| (topic.name.as_str(), Rules::of(&topic.configs, configs, INTERVAL_MAX_MS, now_ms)))
            .collect();
        for broker in &self.brokers {
            let undone = || {
                let cleaned = |partition| self.recorder.cleaned(BrokerId(broker.id), partition);
                broker.all_files().flat_map(|files| data_dir::summaries(&files, cleaned)).find_map(|log| {
                    let (topic, _) = log.dir.rsplit_once('-')?;
                    let (_, rules) = rules.iter().find(|(name, _)| *name == topic)?;
                    Some(format!("on broker {}, in {}, {}", broker.id, log.dir, rules.undone(&log)?))
                })
            };
            while let Some(what) = undone() {
                if self.now() > began + self.limit_or(WAIT) {
                    let what = Observation::Overdue(what);
                    return self.observe(began, what);
                }
                self.world.sleep(CHECK_EVERY).await;
            }
            self.observe(began, Observation::WorkDone);
        }
    }

    /// Waits until the preferred replicas lead, and until the members of the fault phase have been removed.
    async fn wait_for_cluster(&self) {
        let began = self.now();
        let configs = &self.scenario.brokers.configs;
        let interval_s = configs.get("leader.imbalance.check.interval.seconds").and_then(|s| s.parse().ok());
        let is_automatic = interval_s.is_some_and(|s: i64| 1_000 * s <= INTERVAL_MAX_MS)
            && configs.get("auto.leader.rebalance.enable").is_none_or(|enabled| enabled == "true");
        let (elects, has_groups) =
            (self.scenario.audits(Audit::Elections), self.scenario.audits(Audit::Rebalances));
        let (context, deadline) = (self.client_context(NEVER), began + self.limit_or(WAIT));
        let overdue = self.as_process(move |_, runtime| async move {
            let world = context.world.clone();
            let mut client = Client::of_harness("auditor", context, runtime);
            loop {
                let mut undone = None;
                if elects {
                    undone = workload::misplaced_leader(&mut client).await;
                    if undone.is_some() && !is_automatic {
                        workload::elect_preferred(&mut client).await;
                    }
                }
                if has_groups && undone.is_none() {
                    undone = workload::group_with_members(&mut client).await;
                }
                if undone.is_none() || world.now() > deadline {
                    return undone;
                }
                client.rest_ms(CHECK_EVERY.as_millis() as u64).await;
            }
        });
        if let Some(what) = overdue.await {
            self.observe(began, Observation::Overdue(what));
        }
    }
}

/// An auditor as it runs in the audit phase; `None` for other clients.
fn second_run<'a>((spec, node): (&ClientSpec, &'a NodeHandle)) -> Option<(ClientSpec, &'a NodeHandle)> {
    let ClientKind::Auditor { audit, number } = spec.kind else { return None };
    Some((ClientSpec { kind: ClientKind::Auditor { audit, number: number + 1 }, ..spec.clone() }, node))
}
