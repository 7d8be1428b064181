//! Follows reassignments until they complete.

use super::blockers::Watch;
use super::directory_moves::brokers_of;
use super::directory_plan::{find, locate, of_broker};
use super::{assignment_json, topics_of};
use crate::commands::admin::directories::move_blocker;
use crate::commands::admin::progress_bar::{ProgressBar, Totals};
use crate::commands::admin::report::{Report, comma_list, count};
use crate::exit::Exit;
use client::admin::{
    Admin, AdminError, Assignment, CopyProgress, DirectoryAssignment, DirectoryMove, LogDirDescriptions,
    Reassignment, TopicPartition, assignment_of,
};
use model::CollectByInsert;
use model::time::Duration;
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The time that a broker's metadata may take to show a change that the controller has made.
const METADATA_DELAY_MAX: Duration = Duration::from_secs(3);
/// The time for which the command reconnects if its broker fails.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(60);
const HINT: &str = "after Ctrl-C the reassignments continue; resume with `tidemark reassign wait`";

/// The state of a plan.
struct Progress {
    partitions: usize,
    running: usize,
    /// The last sizes of each partition that the command has seen in progress.
    copies: BTreeMap<TopicPartition, CopyProgress>,
}

/// Waits until no partition of `plan` is being reassigned. Reports a failure for each partition that then has
/// other replicas, because its reassignment was cancelled or replaced.
pub async fn follow(rt: &TokioRuntime, admin: &mut Admin, mut plan: Assignment) -> Result<Report, Exit> {
    let mut progress = Progress { partitions: plan.len(), running: 0, copies: BTreeMap::new() };
    let (mut display, mut watch) = (ProgressBar::new(rt.now(), HINT), Watch::default());
    let (mut last_response, mut last_running) = (rt.now(), rt.now());
    let actual = loop {
        match poll(admin, &plan, &mut progress).await {
            Ok(Polled::Running(running)) => {
                (last_response, last_running) = (rt.now(), rt.now());
                // The next poll reports a failed connection.
                let causes = watch.new_causes(rt.now(), admin, &running).await.unwrap_or_default();
                causes.iter().for_each(|cause| display.notice(cause));
                display.show(&progress.totals(), rt.now());
            }
            Ok(Polled::Ended(actual)) => {
                last_response = rt.now();
                let is_as_planned = plan.iter().all(|(at, replicas)| actual.get(at) == Some(replicas));
                if is_as_planned || rt.now() >= last_running + METADATA_DELAY_MAX {
                    break actual;
                }
            }
            Err(error) if error.is_denied() || rt.now() >= last_response + RECONNECT_TIMEOUT => {
                return Err(Exit::Client(format!("{}; the reassignments continue", Exit::from(error))));
            }
            Err(_) => {
                if let Ok(connected) = admin.connect_again().await {
                    *admin = connected;
                }
            }
        }
        rt.sleep_until(rt.now() + POLL_INTERVAL).await;
    };
    drop(display);

    let mut failures = Vec::new();
    plan.retain(|at, planned| {
        match actual.get(at) {
            Some(replicas) if replicas == planned => return true,
            Some(replicas) => {
                failures.push(format!(
                    "{at} has the replicas {}, not {}",
                    comma_list(replicas),
                    comma_list(planned)
                ));
            }
            None => failures.push(format!("partition {at} does not exist")),
        }
        false
    });
    let line = format!("completed {}", count(plan.len(), "reassignment"));
    Ok(Report::lines([line], json!({"completed": assignment_json(&plan)})).with_failures(failures))
}

/// Waits until no replica of `plan` is moving between directories. Removes each replica from `plan` that is
/// then not in its target, and returns a failure for it.
pub async fn follow_directories(
    rt: &TokioRuntime,
    admin: &mut Admin,
    plan: &mut DirectoryAssignment,
) -> Result<Vec<String>, Exit> {
    let brokers = brokers_of(plan);
    let partitions: BTreeSet<&TopicPartition> = plan.keys().map(|(at, _)| at).collect_by_insert();
    let mut progress = Progress { partitions: partitions.len(), running: 0, copies: BTreeMap::new() };
    let (mut display, mut noticed) = (ProgressBar::new(rt.now(), HINT), BTreeSet::new());
    let (mut last_response, mut last_running) = (rt.now(), rt.now());
    let mut seen = BTreeMap::new();
    let all = loop {
        let all = admin.log_dirs_of_brokers(&brokers).await;
        let mut running = DirectoryMove::all(&all);
        running.retain(|at| plan.get(&at.replica()) == Some(&at.to));
        if let Some((broker, error)) = all.iter().find_map(|(id, own)| Some((id, own.as_ref().err()?))) {
            if error.is_denied() || rt.now() >= last_response + RECONNECT_TIMEOUT {
                return Err(Exit::Client(format!(
                    "broker {broker}: {}; the moves continue",
                    Exit::from(error.clone())
                )));
            }
            // A broker resumes its moves after a restart.
            last_running = rt.now();
            if let Ok(connected) = admin.connect_again().await {
                *admin = connected;
            }
        } else if running.is_empty() {
            last_response = rt.now();
            // A broker reports no log for a replica while it switches to the copy.
            let is_as_planned = plan.iter().all(|(replica, path)| misplaced(&all, replica, path).is_none());
            if is_as_planned || rt.now() >= last_running + METADATA_DELAY_MAX {
                break all;
            }
        } else {
            (last_response, last_running) = (rt.now(), rt.now());
            let causes =
                running.iter().filter_map(move_blocker).filter(|cause| noticed.insert(cause.clone()));
            causes.for_each(|cause| display.notice(&cause));
            progress.update_moves(&mut seen, &running);
            display.show(&progress.totals(), rt.now());
        }
        rt.sleep_until(rt.now() + POLL_INTERVAL).await;
    };
    let failures = plan.iter().filter_map(|(replica, path)| misplaced(&all, replica, path)).collect();
    plan.retain(|replica, path| misplaced(&all, replica, path).is_none());
    Ok(failures)
}

/// Says where a replica is, unless it is in the directory `path`.
fn misplaced(all: &LogDirDescriptions, replica: &(TopicPartition, i32), path: &str) -> Option<String> {
    let (at, broker) = replica;
    let target = match of_broker(all, *broker).and_then(|own| find(own, *broker, path)) {
        Ok(target) => target,
        Err(why) => return Some(format!("{at} has not moved: {why}")),
    };
    match locate(all, replica) {
        Some((actual, _)) if actual.path == target.path => None,
        Some((actual, _)) => Some(format!(
            "{at} is in {} on broker {broker}, not in {path}: its move was cancelled or redirected, or has failed",
            actual.path
        )),
        None => Some(format!(
            "{at} has no open log on broker {broker}: it was deleted or reassigned, or is offline"
        )),
    }
}

/// The state of a plan's reassignments.
enum Polled {
    /// Those that are in progress.
    Running(Vec<Reassignment>),
    /// None is in progress. Holds the replicas of the plan's topics.
    Ended(Assignment),
}

/// Lists the plan's reassignments, and updates `progress`.
async fn poll(admin: &mut Admin, plan: &Assignment, progress: &mut Progress) -> Result<Polled, AdminError> {
    let mut running = admin.reassignments().await?;
    running.retain(|at| plan.contains_key(&at.partition));
    if running.is_empty() {
        let topics = admin.topics_named(&topics_of(plan.keys())).await?;
        return Ok(Polled::Ended(assignment_of(&topics.into_values().flatten().collect::<Vec<_>>())));
    }
    let copies = admin.reassignment_progress(&running).await?;
    // The partitions that are no longer listed are complete.
    progress.copies.values_mut().for_each(|copy| copy.copied_bytes = copy.total_bytes);
    progress.running = running.len();
    progress.copies.extend(running.iter().map(|at| at.partition.clone()).zip(copies));
    Ok(Polled::Running(running))
}

impl Progress {
    /// Takes the sizes from the `running` moves. Those in `seen` that no longer run count as complete.
    fn update_moves(
        &mut self,
        seen: &mut BTreeMap<(TopicPartition, i32), CopyProgress>,
        running: &[DirectoryMove],
    ) {
        seen.values_mut().for_each(|copy| copy.copied_bytes = copy.total_bytes);
        seen.extend(running.iter().map(|at| (at.replica(), at.progress)));
        self.running = running.iter().map(|at| &at.partition).collect_by_insert::<BTreeSet<_>>().len();
        self.copies.clear();
        for ((at, _), copy) in seen.iter() {
            let sum = self.copies.entry(at.clone()).or_default();
            sum.copied_bytes += copy.copied_bytes;
            sum.total_bytes += copy.total_bytes;
        }
    }

    fn totals(&self) -> Totals {
        Totals {
            copied_bytes: self.copies.values().map(|copy| copy.copied_bytes).sum(),
            bytes: self.copies.values().map(|copy| copy.total_bytes).sum(),
            complete: self.partitions - self.running,
            count: self.partitions,
            unit: "partitions",
        }
    }
}

#[cfg(test)]
#[path = "progress_test.rs"]
mod tests;
