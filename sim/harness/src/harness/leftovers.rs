//! Waits until the nodes have removed the files that nothing accounts for. It reads the disks, because a
//! broker cannot report a file that it has forgotten. It runs before the final restarts, which clean up.

use super::{Phase, PhaseResult, Run};
use crate::workload::Session;
use model::time::Duration;
use sim_checkers::checkers::audits::Observation;
use sim_checkers::oracle::leftovers;
use sim_runtime::disk::DiskControl;
use std::collections::BTreeSet;

const CHECK_EVERY: Duration = Duration::from_secs(5);

pub(super) async fn hook(run: &Run, phase: Phase) -> PhaseResult {
    if phase == Phase::Idle && run.scenario.settings.account_for_files {
        run.wait_for_removals().await;
    }
    Ok(())
}

impl Run {
    /// Work in progress has temporary files, so a file counts only if every check finds it.
    async fn wait_for_removals(&self) {
        let began = self.now();
        let mut left: Option<BTreeSet<(i32, String)>> = None;
        while self.now() < began + self.limit() {
            if let Some(mut found) = self.leftovers().await {
                found.retain(|file| left.as_ref().is_none_or(|left| left.contains(file)));
                if left.insert(found).is_empty() {
                    return self.observe(began, Observation::WorkDone);
                }
            }
            self.world.sleep(CHECK_EVERY).await;
        }
        let what = match left.and_then(|mut left| left.pop_first()) {
            Some((node, path)) => format!("node {node} has not removed {path}"),
            None => "no broker lists the topics".to_owned(),
        };
        self.observe(began, Observation::Overdue(what));
    }

    async fn leftovers(&self) -> Option<BTreeSet<(i32, String)>> {
        let metadata = self.as_client("file-auditor", |mut client| async move {
            Session::open(&mut client).await?.refresh(&client).await.ok()
        });
        let (topics, mut found) = (metadata.await?.topics, BTreeSet::new());
        for broker in &self.brokers {
            let mut replicas = BTreeSet::new();
            for topic in &topics {
                let name = topic.name.as_deref()?;
                let own = topic.partitions.iter().filter(|it| it.replica_nodes.contains(&broker.id));
                replicas.extend(own.map(|it| format!("{name}-{}", it.partition_index)));
            }
            let left = broker.disks.iter().flat_map(|disk| leftovers::find(&paths(disk), &replicas));
            found.extend(left.map(|it| (broker.id, it)));
        }
        Some(found)
    }
}

fn paths(disk: &DiskControl) -> BTreeSet<String> {
    let disk = disk.live();
    let dirs = disk.dirs().filter(|dir| dir.parent().is_some()).map(|dir| format!("{}/", dir.display()));
    dirs.chain(disk.files().map(|(path, _)| path.display().to_string())).collect()
}
