//! Plans one round of the balancer from an image and the brokers' reports.

use super::round::{BalancerRound, PlannedChange};
use super::status::BalancerStatus;
use crate::image::ClusterImage;
use balancer::{
    Action, Cluster, Directory, DirectoryState, Goal, Move, Pace, Plan, Presence, RunningMove, Scope,
    Settings, State, StoredLog,
};
use model::limits::limits;
use model::time::Duration;
use model::{BrokerId, CollectByInsert, Instant, PartitionIndex, PartitionKey};
use std::collections::BTreeMap;
use std::sync::Arc;

/// Time that a broker gets to delete a replica that has moved away.
const DELETION_TIME: Duration = Duration::from_secs(10);

/// One directory of a DescribeLogDirs response.
#[derive(Clone, Debug)]
pub struct DirectoryReport {
    /// Its path, capacity and state.
    pub directory: Directory,
    /// The logs, by topic.
    pub logs: Vec<(String, Vec<ReportedLog>)>,
}

/// A log's partition index, its size, and whether it is a future replica.
type ReportedLog = (i32, u64, bool);

/// The directory in which a broker is to have a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirectoryRequest {
    /// The broker.
    pub broker: BrokerId,
    /// The replica's partition.
    pub key: PartitionKey,
    /// The directory's path.
    pub path: String,
}

/// What a round is planned from.
pub struct RoundInput {
    /// The cluster's metadata.
    pub image: Arc<ClusterImage>,
    /// The controller's settings.
    pub controller: Arc<crate::Settings>,
    /// The balancer's settings.
    pub settings: Settings,
    /// The brokers that have been offline for the rebuild delay.
    pub lost: Vec<BrokerId>,
    /// The decommissioned brokers to unregister.
    pub removable: Vec<BrokerId>,
    /// Whether no broker has joined within the join delay.
    pub is_settled: bool,
    /// The directories of the brokers that have responded.
    pub reports: BTreeMap<BrokerId, Vec<DirectoryReport>>,
    /// The current time.
    pub now: Instant,
}

/// What a round knows of the earlier ones.
#[derive(Default)]
pub struct BalancerMemory {
    /// Whether the last round had moves.
    is_balancing: bool,
    /// Since when each broker has reported an offline directory.
    offline_directories: BTreeMap<BrokerId, Instant>,
    /// The replicas that have left or are leaving, by broker and partition. Size limit: the moves of a few
    /// seconds.
    leaving: BTreeMap<(i32, PartitionKey), Leaving>,
    /// Until when the plans avoid a refused move between directories, by broker and partition. `None` stands
    /// for all of a broker's replicas. Size limit: the moves of one interval.
    refused: BTreeMap<(BrokerId, Option<PartitionKey>), Instant>,
    /// The last obstacle that a round has returned.
    obstacle: Option<String>,
}

struct Leaving {
    log: StoredLog,
    last_seen: Instant,
}

/// A planned round.
pub struct RoundOutcome {
    /// The changes to commit.
    pub round: BalancerRound,
    /// To send before the round commits: the directories of new replicas, and cancellations.
    pub first_requests: Vec<DirectoryRequest>,
    /// To send once the round has recorded them.
    pub directory_moves: Vec<DirectoryRequest>,
    /// The values of the balancer's metrics.
    pub status: BalancerStatus,
    /// The bytes that each move of the round copies.
    pub copies: Vec<(PartitionKey, u64)>,
    /// Whether moves are running or waiting, so that the next round should follow soon.
    pub is_busy: bool,
    /// The first obstacle, if it is new.
    pub obstacle: Option<String>,
}

/// Plans the next few moves. The time that it takes grows with the cluster.
pub fn plan_round(input: &RoundInput, memory: &mut BalancerMemory) -> RoundOutcome {
    let (image, state) = (&*input.image, input.image.balancer_state());
    let mut cluster = image.planner_input(&input.controller, |id| input.lost.contains(&id));
    input.reports.iter().for_each(|(id, directories)| add_report(&mut cluster, id.0, directories));
    let running = state.apply_to(&mut cluster, |id| image.topic(id).map(|topic| &*topic.name));
    memory.mark_lost_replicas(&mut cluster, input);
    memory.mark_refused_replicas(&mut cluster, input);
    memory.count_deletions(&mut cluster, &running, input.now);

    let goal = goal(input, &state, memory);
    let plan = balancer::plan(&cluster, &goal);
    let obsolete = balancer::obsolete_moves(&cluster, &running, &goal.scope);
    let total = limits().balancer_moves.saturating_sub(state.running.len());
    let started =
        balancer::next_moves(&cluster, &plan, Pace { per_broker: input.settings.moves_per_broker, total });
    memory.is_balancing = !started.is_empty() || !running.is_empty();
    // A broker may only be slow or restarting, and the requested run should still balance it.
    let is_complete =
        !plan.is_paused() && image.brokers().all(|it| !it.is_active() || input.reports.contains_key(&it.id));
    let round = BalancerRound {
        changes: Vec::new(),
        ended: ended_directory_moves(&cluster, &state, &running),
        removed: input.removable.clone(),
        ends_run: state.runs_once && !memory.is_balancing && is_complete,
    };
    let mut outcome = RoundOutcome {
        round,
        first_requests: Vec::new(),
        directory_moves: Vec::new(),
        copies: Vec::new(),
        status: BalancerStatus::of(&cluster, &plan, &started),
        is_busy: memory.is_balancing || state.runs_once || !plan.blocked.is_empty(),
        obstacle: memory.new_obstacle(&cluster, &plan),
    };
    obsolete.iter().for_each(|(at, running)| outcome.cancel(image, &cluster, *at, running));
    started
        .chunk_by(|a, b| a.partition == b.partition)
        .for_each(|moves| outcome.start(image, &cluster, moves));
    outcome
}

/// Balancing waits after a broker has joined, because more may follow and its replicas are catching up.
fn goal(input: &RoundInput, state: &State, memory: &BalancerMemory) -> Goal {
    let scope = match state.scope(input.settings.is_enabled) {
        Scope::All if !input.is_settled && !state.runs_once => Scope::Repairs,
        scope => scope,
    };
    Goal { scope, is_balancing: memory.is_balancing || state.runs_once, ..input.settings.goal.clone() }
}

fn add_report(cluster: &mut Cluster, id: i32, reports: &[DirectoryReport]) {
    let Some(broker) = cluster.broker_mut(id).filter(|it| it.presence == Presence::Online) else { return };
    broker.directories = reports.iter().map(|report| report.directory.clone()).collect();
    for (directory, report) in reports.iter().enumerate() {
        for (topic, logs) in &report.logs {
            for &(index, bytes, is_future) in logs {
                cluster.add_log(id, (topic, index), StoredLog { directory, bytes }, is_future);
            }
        }
    }
}

/// A broker that has not described its directories continues its moves later, unless it is lost.
fn ended_directory_moves(
    cluster: &Cluster,
    state: &State,
    running: &[(usize, RunningMove)],
) -> Vec<RunningMove> {
    let has_ended = |it: &&RunningMove| {
        let is_known =
            |broker: &balancer::Broker| !broker.directories.is_empty() || broker.presence == Presence::Lost;
        it.is_between_directories()
            && cluster.broker(it.to).is_none_or(is_known)
            && running.iter().all(|(_, other)| other != *it)
    };
    state.running.iter().filter(has_ended).copied().collect()
}

fn key_of(image: &ClusterImage, partition: &balancer::Partition) -> PartitionKey {
    image
        .topic_named(&partition.topic)
        .expect("the cluster is from this image")
        .key(PartitionIndex(partition.index))
}

impl BalancerMemory {
    /// After a broker has refused to move one replica between its directories, or with `None` any replica.
    pub fn avoid_directory_move(&mut self, broker: BrokerId, key: Option<PartitionKey>, until: Instant) {
        self.refused.insert((broker, key), until);
    }

    fn mark_refused_replicas(&mut self, cluster: &mut Cluster, input: &RoundInput) {
        self.refused.retain(|_, until| input.now < *until);
        if self.refused.is_empty() {
            return;
        }
        for partition in &mut cluster.partitions {
            let keys = [None, Some(key_of(&input.image, partition))];
            for replica in &mut partition.replicas {
                let broker = BrokerId(replica.broker);
                replica.keeps_directory = keys.iter().any(|key| self.refused.contains_key(&(broker, *key)));
            }
        }
    }

    fn mark_lost_replicas(&mut self, cluster: &mut Cluster, input: &RoundInput) {
        let failed = input
            .reports
            .iter()
            .filter(|(_, own)| own.iter().any(|it| it.directory.state == DirectoryState::Offline));
        let since = |id: &BrokerId| self.offline_directories.get(id).copied().unwrap_or(input.now);
        self.offline_directories = failed.map(|(id, _)| (*id, since(id))).collect_by_insert();
        let overdue = self
            .offline_directories
            .iter()
            .filter(|(_, it)| input.now.since(**it) >= input.settings.rebuild_delay);
        for broker in overdue.filter_map(|(id, _)| input.image.broker(*id)) {
            for partition in &mut cluster.partitions {
                let is_missing =
                    |it: &balancer::Replica| it.broker == broker.id.0 && it.log.is_none() && !it.is_in_sync;
                let Some(at) = partition.replicas.iter().position(is_missing) else { continue };
                let recorded = input.image.partition(key_of(&input.image, partition));
                partition.replicas[at].is_lost =
                    recorded.is_some_and(|it| !broker.has_online(it.directory(broker.id)));
            }
        }
    }

    /// Without this, a disk would still seem to be over its limit after the move that frees it.
    fn count_deletions(&mut self, cluster: &mut Cluster, running: &[(usize, RunningMove)], now: Instant) {
        for (at, running) in running {
            if let Some(log) = cluster.partitions[*at].replica(running.from).and_then(|replica| replica.log) {
                self.leaving.insert((running.from, running.partition), Leaving { log, last_seen: now });
            }
        }
        self.leaving.retain(|_, leaving| now.since(leaving.last_seen) < DELETION_TIME);
        for ((broker, _), Leaving { log, .. }) in self.leaving.iter().filter(|(_, it)| it.last_seen < now) {
            let directory = cluster.broker_mut(*broker).and_then(|it| it.directories.get_mut(log.directory));
            directory.into_iter().for_each(|directory| directory.freeing_bytes += log.bytes);
        }
    }

    fn new_obstacle(&mut self, cluster: &Cluster, plan: &Plan) -> Option<String> {
        let blocked = plan.blocked.first().map(|blocked| blocked.describe(cluster));
        let obstacle = blocked.or_else(|| plan.notices.first().map(ToString::to_string));
        let last = std::mem::replace(&mut self.obstacle, obstacle.clone());
        obstacle.filter(|obstacle| Some(obstacle) != last.as_ref())
    }
}

impl RoundOutcome {
    /// Starts the moves of one partition.
    fn start(&mut self, image: &ClusterImage, cluster: &Cluster, moves: &[Move]) {
        let key = key_of(image, &cluster.partitions[moves[0].partition]);
        let mut started = Vec::new();
        for planned in moves {
            let directories = &cluster.broker(planned.to()).expect("a move has a known target").directories;
            let request = |directory: usize| DirectoryRequest {
                broker: BrokerId(planned.to()),
                key,
                path: directories[directory].path.clone(),
            };
            match planned.action {
                Action::Lead { to } => return self.change(image, key, PlannedChange::Lead(BrokerId(to))),
                Action::Reassign { directory, .. } => {
                    self.first_requests.extend((directories.len() > 1).then(|| request(directory)));
                }
                Action::ChangeDirectory { directory } => self.directory_moves.push(request(directory)),
            }
            self.copies.push((key, planned.bytes(cluster)));
            started.push(RunningMove {
                partition: key,
                from: planned.from,
                to: planned.to(),
                reason: planned.reason,
            });
        }
        self.change(image, key, PlannedChange::Start(started));
    }

    fn cancel(&mut self, image: &ClusterImage, cluster: &Cluster, at: usize, running: &RunningMove) {
        let (key, broker) = (running.partition, BrokerId(running.from));
        if !running.is_between_directories() {
            return self.change(image, key, PlannedChange::Cancel);
        }
        // A request for the present directory cancels the move.
        let log = cluster.partitions[at].replica(broker.0).and_then(|replica| replica.log);
        if let Some((log, own)) = log.zip(cluster.broker(broker.0)) {
            self.first_requests.push(DirectoryRequest {
                broker,
                key,
                path: own.directories[log.directory].path.clone(),
            });
        }
    }

    fn change(&mut self, image: &ClusterImage, key: PartitionKey, change: PlannedChange) {
        if self.round.changes.iter().all(|(other, ..)| *other != key) {
            let epoch = image.partition(key).expect("the cluster is from this image").partition_epoch;
            self.round.changes.push((key, epoch, change));
        }
    }
}

#[cfg(test)]
#[path = "planning_test.rs"]
mod tests;
