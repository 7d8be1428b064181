//! The state of a replica whose log is open.

use super::handover::Handover;
use super::repair::LogRepair;
use crate::messages::replica::{FetchPosition, Role};
use crate::topic_stats::TopicStats;
use log::{Damage, Log};
use model::config::Durability;
use model::limits::limits;
use model::time::Duration;
use model::{BrokerId, DurableEnd, Instant, LeaderEpoch, Offset, PartitionEpoch, PartitionKey};
use protocol::ErrorCode;
use replica::{
    Acks, AdmitError, Advance, DivergentRecords, Ends, Follower, Leader, LeaderConfig, Leadership, Step,
};
use runtime::{Disk, Event};
use std::ops::Range;
use std::sync::Arc;
use sync::Generation;

#[derive(Debug)]
pub struct Open {
    pub(super) role: RoleState,
    /// Set while a leader's change to follower waits for an earlier operation. Other tasks already know of
    /// the change, so the replica serves nothing as the leader.
    pub(super) is_resigning: bool,
    /// A leadership that waits until the log has been compared with its remote segments. Meanwhile the
    /// replica is a follower of this broker, and gets its data from `remote_log_manager::resume`.
    pub(super) elected: Option<Leadership>,
    /// The mode of the replication state. It stays durable until the write buffer is empty, because the page
    /// cache mode would acknowledge the buffered records.
    pub(super) durability: Durability,
    /// The partition epoch of the last ISR event. Every ISR change has a new epoch.
    isr_observed: Option<PartitionEpoch>,
    /// It may have ended since the last check of the ISR.
    pub(super) handover: Option<Handover>,
    pub(super) divergent: Option<(DivergentRecords, DivergentCopy)>,
    /// The generation of a copy in another log directory. Compaction pauses while it is current. It is
    /// dropped when the log's files change in another way than by appends and removals.
    pub(super) copy: Generation,
    /// Until when the move of the log waits for it to settle.
    pub(super) settles_until: Option<Instant>,
    pub(super) repair: Option<Box<LogRepair>>,
    /// Set if the log has to be replicated again. Meanwhile it serves everything but the corrupt records.
    pub(super) damage: Option<Damage>,
    /// Whether the log has the mark of `store::outdated_logs`.
    pub(super) may_be_outdated: bool,
    /// The content of the log's `lost_offsets`, if it has that mark.
    pub(super) lost: Option<Vec<Range<Offset>>>,
    traffic: Arc<TopicStats>,
}

#[derive(Debug)]
pub(super) enum RoleState {
    /// The ISR and high watermark, in the epoch that is stamped on every batch.
    Leader(Leader),
    Follower(Follower),
}

/// The copy of the records that a follower has to truncate (`storage::set_aside`).
///
/// ```text
/// the logs diverge ─▶ Copying ─┬─▶ Done ───▶ the follower fetches again, and truncates
///                              └─▶ Failed ─▶ it fetches again after a backoff, and repeats the request
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DivergentCopy {
    Copying,
    Done,
    Failed,
}

impl Open {
    /// A replica that has no role in `epoch` yet.
    pub(super) fn new(
        epoch: LeaderEpoch,
        durability: Durability,
        (ends, high_watermark): (Ends, Offset),
        traffic: Arc<TopicStats>,
    ) -> Open {
        Open {
            role: RoleState::Follower(Follower::new(epoch, None, durability, ends, high_watermark)),
            is_resigning: false,
            elected: None,
            durability,
            isr_observed: None,
            handover: None,
            divergent: None,
            copy: Generation::default(),
            settles_until: None,
            repair: None,
            damage: None,
            may_be_outdated: false,
            lost: None,
            traffic,
        }
    }

    /// The leader epoch of the current role.
    pub fn epoch(&self) -> LeaderEpoch {
        match &self.role {
            RoleState::Leader(leader) => leader.epoch(),
            RoleState::Follower(follower) => follower.epoch(),
        }
    }

    pub fn high_watermark(&self) -> Offset {
        match &self.role {
            RoleState::Leader(leader) => leader.high_watermark(),
            RoleState::Follower(follower) => follower.high_watermark(),
        }
    }

    /// The leader state, or NOT_LEADER_OR_FOLLOWER.
    pub fn leader(&self) -> Result<&Leader, ErrorCode> {
        match &self.role {
            RoleState::Leader(leader) if !self.is_resigning => Ok(leader),
            _ => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    pub(super) fn leader_mut(&mut self) -> Result<&mut Leader, ErrorCode> {
        match &mut self.role {
            RoleState::Leader(leader) if !self.is_resigning => Ok(leader),
            _ => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    /// The follower state during an operation of a follower. A new role waits for that.
    pub(super) fn follower_mut(&mut self) -> &mut Follower {
        let RoleState::Follower(follower) = &mut self.role else {
            panic!("a leader applies a leader's response")
        };
        follower
    }

    /// Whether another broker has a replica.
    pub fn has_other_replicas(&self) -> bool {
        // A follower always has another replica: its leader.
        self.leader().map_or(true, |leader| leader.isr().replicas().count() > 1)
    }

    /// Checks `min.insync.replicas` for a batch with acks=all. Leadership is checked later.
    pub fn admit(&self) -> Result<(), AdmitError> {
        if let RoleState::Leader(leader) = &self.role { leader.admit(Acks::All) } else { Ok(()) }
    }

    /// Offset below which this leader's own log meets `acks=1`.
    pub fn local_end(&self) -> Offset {
        self.leader().map_or(Offset::ZERO, |leader| leader.acknowledged_below(Acks::Leader))
    }

    /// The epoch of a leadership that waits for the comparison with the remote segments.
    pub fn elected_in(&self) -> Option<LeaderEpoch> {
        self.elected.as_ref().map(|leadership| leadership.epoch)
    }

    pub fn lost_offsets(&self) -> Option<&Vec<Range<Offset>>> {
        self.lost.as_ref()
    }

    /// Its topic's counters.
    pub fn traffic(&self) -> &Arc<TopicStats> {
        &self.traffic
    }

    /// Whether the log is being copied to another log directory.
    pub fn is_moving(&self) -> bool {
        self.copy.is_current()
    }

    /// Whether segments are damaged or suspected.
    pub fn is_under_repair(&self) -> bool {
        self.repair.is_some()
    }

    /// Whether the log waits to be replicated again.
    pub fn is_corrupt(&self) -> bool {
        self.damage.is_some()
    }

    /// Whether time alone may change its ISR or high watermark, or end its handover.
    pub(super) fn needs_tick(&self) -> bool {
        matches!(&self.role, RoleState::Leader(leader) if !leader.is_idle() || self.handover.is_some())
    }

    /// The leader and the fetch position. `None` for a leader, or while the follower must not fetch.
    pub(super) fn position<D: Disk>(&self, log: &Log<D>) -> Option<(BrokerId, FetchPosition)> {
        let RoleState::Follower(follower) = &self.role else { return None };
        // This limits the bytes above the durable end. An append during a segment's fsync would also slow
        // that.
        let is_short = || log.awaits_only_journal() && log.journal_backlog() < limits().ticket_bytes;
        let position = FetchPosition {
            epoch: follower.epoch(),
            from: follower.position().or_else(|| follower.early_position().filter(|_| is_short()))?,
            durable: follower.position().unwrap_or(follower.ends().durable.0),
            last: log.latest_epoch().unwrap_or(LeaderEpoch::UNKNOWN),
            start: log.log_start(),
        };
        Some((follower.leader().filter(|_| self.elected.is_none())?, position))
    }

    /// The ISR event, if this broker leads and the partition epoch has changed since the last call.
    pub(super) fn isr_event(&mut self, partition: PartitionKey) -> Option<Event> {
        let RoleState::Leader(leader) = &self.role else {
            self.isr_observed = None;
            return None;
        };
        let partition_epoch = leader.partition_epoch();
        if self.isr_observed.replace(partition_epoch) == Some(partition_epoch) {
            return None;
        }
        let members = leader.isr().members().collect();
        Some(Event::InSync { partition, epoch: leader.epoch(), partition_epoch, members })
    }

    /// Applies a role. A leader may continue in a later epoch or with a new ISR. The high watermark carries
    /// over.
    pub(super) fn set_role<D: Disk>(
        &mut self,
        role: Role,
        log: &Log<D>,
        (me, lag_max): (BrokerId, Duration),
        now: Instant,
    ) -> Step {
        let (before, committed, durability) = (self.epoch(), self.high_watermark(), self.durability);
        assert!(role.epoch() >= before, "{}: {role:?} comes after epoch {before}", log.dir().display());
        match (role, &mut self.role) {
            (Role::Leader(leadership), RoleState::Leader(leader)) if leadership.epoch == before => {
                leader.isr_changed(leadership.isr, leadership.partition_epoch, now)
            }
            (Role::Leader(leadership), RoleState::Leader(leader)) => leader.bump_epoch(leadership, now),
            (Role::Leader(leadership), RoleState::Follower(_)) => {
                let (rules, ends) =
                    (LeaderConfig { durability, lag_max }, Ends { start: log.log_start(), ..ends(log) });
                let leader = Leader::new(me, leadership, rules, ends, committed, now);
                let to = leader.high_watermark();
                self.role = RoleState::Leader(leader);
                // Consumers that fetched from this replica as a follower wait for the high watermark too.
                Step { advance: (to > committed).then_some(Advance { from: committed, to }), propose: None }
            }
            (Role::Follower { epoch, leader }, _) => {
                (self.is_resigning, self.handover) = (false, None);
                self.role =
                    RoleState::Follower(Follower::new(epoch, leader, durability, ends(log), committed));
                Step::default()
            }
        }
    }

    /// Passes the configured mode to the replication state, once the write buffer allows that.
    pub(super) fn set_mode(&mut self, durability: Durability, buffered_bytes: u64, now: Instant) -> Step {
        if durability == self.durability || (durability != Durability::Durable && buffered_bytes > 0) {
            return Step::default();
        }
        self.durability = durability;
        match &mut self.role {
            RoleState::Leader(leader) => leader.durability_changed(durability, now),
            RoleState::Follower(follower) => {
                follower.durability_changed(durability);
                Step::default()
            }
        }
    }

    /// Passes the log's new durable end to the replication state.
    pub(super) fn synced(&mut self, end: DurableEnd, now: Instant) -> Step {
        match &mut self.role {
            RoleState::Leader(leader) => leader.local_synced(end, now),
            RoleState::Follower(follower) => {
                follower.synced(end);
                Step::default()
            }
        }
    }
}

/// The log's local start offset, durable end and log end.
pub(super) fn ends<D: Disk>(log: &Log<D>) -> Ends {
    Ends { start: log.start(), durable: log.durable_end(), log: log.end() }
}
