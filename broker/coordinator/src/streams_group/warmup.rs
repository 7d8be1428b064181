//! Warm-up tasks: the owner of a stateful task keeps it until the next owner has restored its state.
//!
//! The stored targets are the assignor's. Each member's [`Moves`] say how its tasks differ from its target in
//! one assignment epoch. So a task has one owner in an epoch, and the end of a warm-up starts a new epoch.
//!
//! The moves are not in the log. A new coordinator derives them from the current assignments. One that
//! assigns no warm-up tasks, such as Kafka 4.4, moves the members straight to their targets.

use super::group::{Config, StreamsGroup};
use super::members::Member;
use super::messages::{Role, TaskId, Tasks};
use crate::classic::members::millis;
use crate::step_context::StepContext;
use model::Instant;
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

/// A member's part in the moves of stateful tasks between processes.
#[derive(Clone, Debug, Default)]
pub(super) struct Moves {
    /// The active and standby tasks that it keeps until another member has warmed up.
    pub(super) kept: Tasks,
    /// The active tasks of its target that still run in another process.
    incoming: BTreeMap<TaskId, Stage>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Stage {
    /// The group already has `streams.num.warmup.replicas` warm-up tasks.
    Queued,
    Restoring(Progress),
    /// The owner must revoke the task.
    Released,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
struct Progress {
    lowest_lag: Option<i64>,
    /// When the warm-up ends unless the lag decreases. `None` until the member's next heartbeat.
    deadline: Option<Instant>,
    outcome: Option<Outcome>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Outcome {
    CaughtUp,
    /// The warm-up has timed out, or the whole changelog is within the acceptable lag. The other tasks of the
    /// subtopology are probably alike, so the queued ones move without a warm-up.
    Useless,
}

/// A member with its ID.
type Named<'a> = (&'a String, &'a Member);

/// A task that runs in another process than the one of its target.
struct Move<'a> {
    task: &'a TaskId,
    from: Named<'a>,
    to: Named<'a>,
    /// The members that have a standby of the task.
    standbys: Vec<Named<'a>>,
    stage: Stage,
}

impl Moves {
    pub(super) fn is_empty(&self) -> bool {
        self.kept.is_empty() && self.incoming.values().all(|stage| *stage == Stage::Released)
    }

    fn kept_active(&self) -> impl Iterator<Item = &TaskId> {
        with_role(&self.kept, Role::Active)
    }
}

impl Progress {
    /// Applies what the member has last reported about its warm-up task.
    fn update(&mut self, lag: Option<i64>, end_offset: Option<i64>, config: &Config, now: Instant) {
        let timeout = millis((config.session_timeout.as_millis() / 2) as i32);
        if lag.is_some_and(|lag| self.lowest_lag.is_none_or(|lowest| lag < lowest)) {
            let interval = millis(config.task_offset_interval_ms);
            (self.lowest_lag, self.deadline) = (lag, Some(now + interval + interval + timeout));
        }
        if config.accepts(lag) {
            self.outcome =
                Some(if config.accepts(end_offset) { Outcome::Useless } else { Outcome::CaughtUp });
        } else if now >= *self.deadline.get_or_insert(now + timeout) {
            self.outcome = Some(Outcome::Useless);
        }
    }
}

impl Config {
    fn accepts(&self, lag: Option<i64>) -> bool {
        lag.is_some_and(|lag| lag <= self.acceptable_lag)
    }
}

impl Member {
    /// The tasks that the member should have in this assignment epoch.
    pub(super) fn interim_target(&self) -> Cow<'_, Tasks> {
        let mut tasks = Cow::Borrowed(&self.target);
        for (task, stage) in self.moves.incoming.iter().filter(|it| *it.1 != Stage::Released) {
            tasks.to_mut().remove(&(Role::Active, task.clone()));
            tasks.to_mut().extend((*stage != Stage::Queued).then(|| (Role::Warmup, task.clone())));
        }
        for (role, task) in &self.moves.kept {
            tasks.to_mut().remove(&(Role::Standby, task.clone()));
            tasks.to_mut().insert((*role, task.clone()));
        }
        tasks
    }

    /// Whether the coordinator needs the member's task offsets sooner than the configured interval.
    pub(super) fn must_report_soon(&self) -> bool {
        let lacks_lag = |stage: &Stage| matches!(stage, Stage::Restoring(it) if it.lowest_lag.is_none());
        self.moves.kept_active().next().is_some() || self.moves.incoming.values().any(lacks_lag)
    }

    /// Kafka Streams reports an end offset of `i64::MAX` until it has read a record of each of the task's
    /// changelogs. For an empty changelog, it never does.
    fn lag(&self, task: &TaskId) -> Option<i64> {
        let known = |at: usize| self.offsets[at].get(task).filter(|it| (0..i64::MAX).contains(*it));
        Some(known(1)? - known(0)?)
    }

    /// Whether the member cannot process an active task yet. It reports no end offset for a running task.
    fn is_restoring(&self, task: &TaskId, config: &Config) -> bool {
        self.offsets[1].contains_key(task) && !config.accepts(self.lag(task))
    }

    fn has(&self, role: Role, task: &TaskId) -> bool {
        self.current.assigned.contains_key(&(role, task.clone()))
    }

    fn process(&self) -> &str {
        &self.metadata.process_id
    }
}

impl Move<'_> {
    /// Whether a warm-up can shorten the time in which no member processes the task.
    fn needs_warmup(&self, config: &Config) -> bool {
        let is_ready = |(_, it): &Named| {
            it.process() == self.to.1.process()
                && it.lag(self.task).is_none_or(|lag| lag <= config.acceptable_lag)
        };
        self.to.1.reports_offsets
            && !self.from.1.is_restoring(self.task, config)
            && !self.standbys.iter().any(is_ready)
    }

    fn outcome(&self) -> Option<Outcome> {
        if let Stage::Restoring(progress) = self.stage { progress.outcome } else { None }
    }
}

impl StreamsGroup {
    /// Checks a member's warm-ups after its heartbeat, and bumps the group epoch if the moves must change.
    pub(super) fn check_warmups(&mut self, id: &str, context: &mut StepContext) {
        let mut moves = std::mem::take(self.members.moves(id));
        let member = &self.members[id];
        for (task, stage) in &mut moves.incoming {
            if let Stage::Restoring(progress @ Progress { outcome: None, .. }) = stage {
                let lag = member.lag(task).filter(|_| member.has(Role::Warmup, task));
                progress.update(lag, member.offsets[1].get(task).copied(), &self.config, context.now);
                self.has_stale_moves |= progress.outcome.is_some();
            }
        }
        self.has_stale_moves |= moves.kept_active().any(|task| member.is_restoring(task, &self.config));
        *self.members.moves(id) = moves;
        if self.has_stale_moves && self.assignment_epoch == self.metadata.epoch {
            self.update_epoch(true, context);
            self.warmup_epoch = Some(self.metadata.epoch);
        }
    }

    /// Decides the moves of a new assignment epoch.
    pub(super) fn plan_moves(&mut self) {
        let mut moves = if self.config.warmups > 0 { self.pending_moves() } else { Vec::new() };
        moves.retain(|it| it.needs_warmup(&self.config));
        advance(&mut moves, self.config.warmups);
        let mut by_member = self.moves_by_member(&moves);
        for id in Vec::from_iter(self.members.keys().cloned()) {
            *self.members.moves(&id) = by_member.remove(&id).unwrap_or_default();
        }
        self.has_stale_moves = false;
    }

    /// Continues the warm-ups of the previous coordinator. It may have decided differently, so the next
    /// heartbeat starts a new epoch.
    pub(super) fn resume_moves(&mut self) {
        let was_kept = |it: &&Move| it.from.1.current.epoch == self.metadata.epoch;
        let has_warmup = |it: &Named| with_role(it.1.current.owned(), Role::Warmup).next().is_some();
        let moves = self.pending_moves();
        let waiting =
            moves.iter().filter(was_kept).map(|it| it.to).chain(self.members.iter().filter(has_warmup));
        for id in BTreeSet::from_iter(waiting.map(|(id, _)| id.clone())) {
            self.members.update(&id, |member| member.reports_offsets = true);
        }
        self.plan_moves();
        let exceeds_target = |it: &Member| {
            let is_extra = |(role, task): &(Role, TaskId)| {
                [*role, Role::Active].iter().all(|role| !it.target.contains(&(*role, task.clone())))
            };
            it.current.epoch == self.assignment_epoch && it.current.assigned.keys().any(is_extra)
        };
        self.has_stale_moves = self.members.values().any(|it| !it.moves.is_empty() || exceeds_target(it));
    }

    /// The stateful tasks that must change their process, each in the stage that it has reached.
    fn pending_moves(&self) -> Vec<Move<'_>> {
        let (mut owners, mut standbys) = (BTreeMap::new(), BTreeMap::<_, Vec<_>>::new());
        for member in self.members.iter() {
            for (role, task) in member.1.current.assigned.keys() {
                match role {
                    Role::Active => _ = owners.insert(task, member),
                    Role::Standby => standbys.entry(task).or_default().push(member),
                    Role::Warmup => {}
                }
            }
        }
        let mut moves = Vec::new();
        for to in self.members.iter() {
            for task in with_role(&to.1.target, Role::Active).filter(|task| self.plan.is_stateful(task)) {
                let Some(from) = owners.remove(task).filter(|it| it.1.process() != to.1.process()) else {
                    continue;
                };
                let stage = match to.1.moves.incoming.get(task) {
                    Some(stage) => *stage,
                    None if to.1.has(Role::Warmup, task) => Stage::Restoring(Progress::default()),
                    None => Stage::Queued,
                };
                moves.push(Move {
                    task,
                    from,
                    to,
                    standbys: standbys.remove(task).unwrap_or_default(),
                    stage,
                });
            }
        }
        moves
    }

    fn moves_by_member(&self, moves: &[Move]) -> BTreeMap<String, Moves> {
        let mut target_standbys = BTreeSet::new();
        for it in self.members.values().filter(|_| !moves.is_empty()) {
            target_standbys.extend(with_role(&it.target, Role::Standby).map(|task| (task, it.process())));
        }
        let mut by_member = BTreeMap::<String, Moves>::new();
        for &Move { task, from, to, ref standbys, stage } in moves {
            by_member.entry(to.0.clone()).or_default().incoming.insert(task.clone(), stage);
            if stage == Stage::Released {
                continue;
            }
            by_member.entry(from.0.clone()).or_default().kept.insert((Role::Active, task.clone()));
            // The target may replace a standby with one in the owner's process, which cannot start yet.
            let is_replaced = |(_, it): &&Named| {
                !target_standbys.contains(&(task, it.process()))
                    && (stage == Stage::Queued || it.process() != to.1.process())
            };
            for (id, _) in standbys.iter().filter(is_replaced).take(self.config.standbys) {
                by_member.entry((*id).clone()).or_default().kept.insert((Role::Standby, task.clone()));
            }
        }
        by_member
    }
}

/// Releases the tasks whose warm-ups have ended, and lets `limit` of the others restore.
fn advance(moves: &mut [Move], mut limit: usize) {
    let useless = moves.iter().filter(|it| it.outcome() == Some(Outcome::Useless));
    let skipped = BTreeSet::from_iter(useless.map(|it| it.task.subtopology.clone()));
    moves.sort_by_key(|it| (it.stage == Stage::Queued, it.task.partition));
    for it in moves {
        it.stage = match it.stage {
            Stage::Released | Stage::Restoring(Progress { outcome: Some(_), .. }) => Stage::Released,
            Stage::Queued if skipped.contains(&it.task.subtopology) => Stage::Released,
            _ if limit == 0 => Stage::Queued,
            Stage::Queued => Stage::Restoring(Progress::default()),
            restoring @ Stage::Restoring(_) => restoring,
        };
        limit -= usize::from(matches!(it.stage, Stage::Restoring(_)));
    }
}

fn with_role<'a>(
    tasks: impl IntoIterator<Item = &'a (Role, TaskId)>,
    role: Role,
) -> impl Iterator<Item = &'a TaskId> {
    tasks.into_iter().filter(move |it| it.0 == role).map(|it| &it.1)
}

#[cfg(test)]
#[path = "warmup_test.rs"]
mod tests;

#[cfg(test)]
#[path = "warmup_prop.rs"]
mod properties;
