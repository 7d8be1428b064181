//! Assignment of replicas to a shard, changes of their role and config, and their removal.

use super::open::{Open, RoleState, ends};
use super::opening::reply;
use super::replica::{Assignment, Corrupt, Leaving, Replica};
use super::state::{Change, Replicas};
use crate::messages::replica::{AssignReplica, FetchAssignment, RemoveReplica, Role};
use crate::store::{CorruptLog, MissingPrefix, OpenedLog, Stage, Store};
use log::PartitionName;
use model::config::TopicConfig;
use model::{Instant, LeaderEpoch, Offset, PartitionKey};
use protocol::ErrorCode;
use replica::Step;
use runtime::{Disk, Event};

impl Replicas {
    /// Ends a leadership now if the assignment that ends it has to wait in the partition's queue.
    pub fn resign_early<D: Disk>(&mut self, store: &Store<D>, assignment: &AssignReplica) {
        let key = assignment.partition;
        if matches!(assignment.role, Role::Follower { .. })
            && store.has_operations(key)
            && let Some(open) = self.map.open_mut(key).filter(|it| it.leader().is_ok())
        {
            open.is_resigning = true;
            self.changes.push_back(Change::Resigned(
                key,
                ErrorCode::NotLeaderOrFollower,
                open.high_watermark(),
            ));
        }
    }

    /// Adds a replica or changes its role, in the partition's turn.
    pub fn assign<D: Disk>(&mut self, store: &mut Store<D>, assignment: AssignReplica, now: Instant) {
        let AssignReplica {
            partition: key,
            topic,
            role,
            has_others,
            is_lost,
            config,
            is_tiered,
            traffic,
            done,
        } = assignment;
        if let Err(code) = store.check() {
            return reply([done], Err(code));
        }
        let Some(open) = self.map.open(key) else {
            let assignment = Assignment { topic, role, has_others, is_lost, config, is_tiered, traffic };
            return self.enqueue(key, assignment, done, now);
        };
        // Apply the role first. It has both the ISR and its minimum size, whereas the config alone could
        // apply a new minimum to the old ISR.
        let (is_new, role) = (role.epoch() > open.epoch(), self.role_until_resumed(store, key, role));
        self.change_role(store, key, role, is_new, now);
        self.configure(store, key, config, now);
        reply([done], Ok(()));
    }

    /// Makes a replica open. It starts from the checkpointed high watermark.
    pub(super) fn add<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        Assignment { topic, role, config, is_tiered, traffic, .. }: Assignment,
        mut opened: OpenedLog<D>,
        now: Instant,
    ) {
        let mut open =
            Open::new(role.epoch(), config.durability(), (ends(&opened.log), opened.high_watermark), traffic);
        (open.may_be_outdated, open.lost) = (opened.may_be_outdated, opened.lost.take());
        let damaged = Vec::from_iter(opened.log.damaged_segments());
        store.add((key, PartitionName::new(&*topic, key.index)), opened, (config, is_tiered), now);
        self.map.0.insert(key, Replica::Open(Box::new(open)));
        self.changes.push_back(Change::Opened(key));
        let role = self.role_until_resumed(store, key, role);
        let _initial = self.set_role(store, key, &role, now);
        store.report_offsets(key);
        self.report_role(store, key, Some(&role), Step::default());
        damaged.into_iter().for_each(|segment| self.suspect(store, key, segment.offsets.start, now));
        self.unopened.remove(key);
    }

    /// The role to take now in place of an assigned one. A tiered log that may lack records which the object
    /// store has does not lead yet. A replica that shares the ISR with another one is complete, and in the
    /// first epoch no leader has copied anything.
    fn role_until_resumed<D: Disk>(&mut self, store: &Store<D>, key: PartitionKey, role: Role) -> Role {
        let (Some(open), Some(log)) = (self.map.open_mut(key), store.log(key)) else { return role };
        let was_elected = open.elected.take().is_some();
        let Role::Leader(leadership) = &role else { return role };
        let is_empty = log.end().0 == Offset::ZERO && leadership.epoch > LeaderEpoch(0);
        let may_lack_records = open.lost.is_some() || (is_empty && leadership.isr.len() == 1);
        let is_new = log.is_tiered() && self.has_remote && matches!(open.role, RoleState::Follower(_));
        if !(was_elected || (is_new && may_lack_records)) {
            return role;
        }
        open.elected = Some(leadership.clone());
        Role::Follower { epoch: leadership.epoch, leader: Some(self.me) }
    }

    /// Begins to lead after the comparison with the remote segments, if the replica is still elected in
    /// `epoch`.
    pub fn lead_resumed<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        epoch: LeaderEpoch,
        now: Instant,
    ) {
        let elected = self.map.open_mut(key).and_then(|open| open.elected.take_if(|it| it.epoch == epoch));
        if let Some(leadership) = elected {
            self.change_role(store, key, Role::Leader(leadership), true, now);
        }
    }

    /// Records that the mark `lost_offsets` has been removed.
    pub fn clear_lost_offsets(&mut self, key: PartitionKey) {
        self.map.open_mut(key).into_iter().for_each(|open| open.lost = None);
    }

    fn change_role<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        role: Role,
        is_new: bool,
        now: Instant,
    ) {
        let Some(open) = self.map.open(key) else { return };
        let (led, before, committed) =
            (matches!(open.role, RoleState::Leader(_)), open.epoch(), open.high_watermark());
        let step = self.set_role(store, key, &role, now);
        self.changes.push_back(Change::Altered(key));
        if let Role::Follower { leader, .. } = role {
            self.changes.extend(led.then_some(Change::Resigned(
                key,
                ErrorCode::NotLeaderOrFollower,
                committed,
            )));
            self.changes.push_back(Change::Following(key));
            if led && leader.is_none() {
                self.changes.push_back(Change::Event(Event::Resigned { partition: key, epoch: before }));
            }
        }
        self.report_role(store, key, is_new.then_some(&role), step);
    }

    fn set_role<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        role: &Role,
        now: Instant,
    ) -> Step {
        let Some(open) = self.map.open_mut(key) else { return Step::default() };
        if let Role::Leader(leadership) = role {
            if matches!(open.role, RoleState::Follower(_)) || leadership.epoch > open.epoch() {
                store.begin_epoch(key, leadership.epoch);
            }
            // An only replica has nothing to compare its log start with.
            let only = store.log_mut(key).filter(|_| leadership.isr.replicas().count() == 1);
            only.and_then(|log| log.missing_prefix().as_mut()).into_iter().for_each(MissingPrefix::accept);
        }
        let broker = (self.me, self.isr_checks.lag_max());
        store.log(key).map_or_else(Step::default, |log| open.set_role(role.clone(), log, broker, now))
    }

    /// Reports a role, and `new` also as events.
    fn report_role<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        new: Option<&Role>,
        step: Step,
    ) {
        self.unmark_if_current(store, key, None);
        self.untier_without_store(store, key, None);
        let Some(mut replica) = self.get_mut(store, key) else { return };
        let (partition, to) = (key, replica.open.high_watermark());
        let mut report = |event| replica.changes.push_back(Change::Event(event));
        match new.filter(|_| replica.open.elected.is_none()) {
            Some(Role::Leader(leadership)) => {
                report(Event::BecameLeader { partition, epoch: leadership.epoch });
                replica.open.isr_event(key).into_iter().for_each(&mut report);
                report(Event::HighWatermark { partition, to });
            }
            Some(&Role::Follower { epoch, leader: Some(leader) }) => {
                report(Event::BecameFollower { partition, epoch, leader });
            }
            Some(Role::Follower { leader: None, .. }) | None => {}
        }
        replica.update_fetcher();
        replica.changed(step);
    }

    /// Applies a topic's new config, in the partition's turn.
    pub fn configure<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        config: TopicConfig,
        now: Instant,
    ) {
        let min = config.min_insync_replicas as usize;
        let assignment = match self.map.0.get_mut(&key) {
            Some(Replica::Opening(opening)) => Some(&mut opening.assignment),
            Some(Replica::Corrupt(corrupt)) => corrupt.found.as_mut().map(|(assignment, _)| assignment),
            _ => None,
        };
        if let Some(assignment) = assignment {
            if let Role::Leader(leadership) = &mut assignment.role {
                leadership.isr = leadership.isr.clone().with_min(min);
            }
            assignment.config = config;
        } else if store.log(key).is_some_and(|log| *log.topic_config() != config) {
            store.configure(key, config);
            let Some(mut replica) = self.get_mut(store, key) else { return };
            let mut step = replica.change_durability(|_| Step::default(), now);
            if let RoleState::Leader(leader) = &mut replica.open.role {
                step = step.then(leader.min_changed(min, now));
            }
            replica.changed(step);
        }
    }

    /// Removes a replica in any state. The reply is sent once its files are unused.
    pub fn remove<D: Disk>(&mut self, store: &mut Store<D>, removal: RemoveReplica) {
        let RemoveReplica { partition: key, is_corrupt, done } = removal;
        if let Err(code) = store.check() {
            return reply([done], Err(code));
        }
        let mut leaving = Leaving { done, topic: None, corruption: None };
        match self.map.0.remove(&key) {
            Some(Replica::Open(open)) => {
                if !is_corrupt {
                    // The comparison of a removed log with the leader's needs the latest value.
                    store.report_high_watermarks([(key, open.high_watermark())]);
                }
                let closed = store.remove(key).zip(open.damage).filter(|_| is_corrupt);
                leaving.corruption = closed.map(|(log, damage)| {
                    let closed_at =
                        Some((log.recovery_point(), log.start_before_loss().unwrap_or(log.log_start())));
                    CorruptLog { stage: Stage::Searching(damage), closed_at, ..CorruptLog::default() }
                });
            }
            Some(Replica::Opening(opening)) => {
                opening.turn.and_then(|turn| self.open_queue.remove(&turn));
                leaving.topic = Some(opening.assignment.topic);
                reply(opening.waiting, Err(ErrorCode::NotLeaderOrFollower));
            }
            Some(Replica::Leaving(_)) => panic!("{key} is removed twice"),
            Some(Replica::Corrupt(_)) | None => {}
        }
        self.map.0.insert(key, Replica::Leaving(Box::new(leaving)));
        self.leaving.push(key);
        self.unopened.remove(key);
        self.changes.extend([
            Change::Fetch(FetchAssignment { partition: key, from: None }),
            Change::Resigned(key, ErrorCode::NotLeaderOrFollower, Offset::ZERO),
            Change::Removed(key),
        ]);
    }

    /// Replies to the removals whose files are no longer in use. After a failure of the directory, fails all.
    pub fn complete_removals<D: Disk>(&mut self, store: &Store<D>) {
        for key in self.leaving.extract_if(.., |key| store.check().is_err() || !store.uses_files(*key)) {
            let Some(Replica::Leaving(leaving)) = self.map.0.remove(&key) else {
                panic!("{key} is not leaving")
            };
            if let Some(log) = leaving.corruption.filter(|_| store.check().is_ok()) {
                self.map.0.insert(key, Replica::Corrupt(Box::new(Corrupt { log, found: None })));
            }
            reply([leaving.done], store.check());
        }
    }
}
