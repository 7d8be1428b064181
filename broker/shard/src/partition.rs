//! One partition as its shard owns it: the log and the replication state.

use super::corruption::CorruptionReporter;
use super::error_codes;
use super::fetch::follower_reads::FollowerReads;
use super::fetch::watchers::Watchers;
use super::messages::AppendRejection;
use super::operations::log_slot::LogSlot;
use super::produce::sequence_gate::SequenceGate;
use super::produce::verification::Verifications;
use super::replica::messages::{FetchPosition, Role};
use super::replica::missing_prefix::MissingPrefix;
use super::replica::open_log::{OpenedLog, log_config};
use super::replica::open_queue::PendingReplica;
use crate::file_records::FileRangeLimit;
use crate::remote_reads::RemoteReads;
use crate::topic_stats::TopicStats;
use log::{Log, PartitionName};
use model::config::{Durability, TopicConfig};
use model::time::Duration;
use model::{BrokerId, DurableEnd, Instant, LeaderEpoch, Offset, PartitionEpoch, PartitionKey};
use protocol::ErrorCode;
use records::batch::BatchHeader;
use replica::{Acks, Advance, Ends, Follower, Leader, LeaderConfig, Leadership, Step};
use runtime::{Disk, Event};
use std::sync::Arc;
use sync::{Generation, Generations};

/// A partition of which this broker has a replica.
pub struct Partition<D: Disk> {
    pub(super) host: BrokerEnv,
    /// Its identity.
    pub key: PartitionKey,
    /// Its name, which is also its directory's name.
    pub name: PartitionName,
    /// Its log.
    pub(super) log: LogSlot<D>,
    /// The replication state for this broker's role.
    state: RoleState,
    /// Set while a leader's change to follower waits for an earlier operation. Other tasks already know of
    /// the change, so the replica serves nothing as the leader.
    pub(super) is_resigning: bool,
    /// Batches rejected by this replica that the producers will retry.
    pub(super) sequence_gate: SequenceGate,
    /// The verification guards that this leader has issued.
    pub(super) verifications: Verifications,
    /// The partition epoch of the last ISR event. Every ISR change has a new epoch.
    isr_observed: Option<PartitionEpoch>,
    /// The last checkpointed high watermark.
    pub(super) checkpointed_watermark: Option<Offset>,
    /// A pending log start offset, which is checkpointed or about to be.
    pub(super) pending_log_start: Option<Offset>,
    /// The mode of the replication state. It stays durable until the write buffer is empty, because the page
    /// cache mode would acknowledge the buffered records.
    pub(super) durability: Durability,
    /// Set while the log may have lost its prefix.
    pub(super) missing_prefix: Option<MissingPrefix>,
    /// Whether the log has the mark of `outdated_logs`.
    pub(super) may_be_outdated: bool,
    /// The sessions of followers, which watch the log end.
    pub(super) end_watchers: Watchers,
    /// The sessions of consumers, which watch the high watermark. The last stable offset moves only with it
    /// or with the log start offset.
    pub(super) committed_watchers: Watchers,
    /// The followers' latest reads from the segments.
    pub(super) follower_reads: FollowerReads,
    /// Its topic's configuration.
    pub config: TopicConfig,
    /// Whether its topic was tiered when the log was opened, or at the last listing of the tiered logs.
    pub(super) is_tiered: bool,
    /// The content of the log's `lost_offsets`, if it has that mark.
    pub(super) lost: Option<Vec<std::ops::Range<Offset>>>,
    /// A leadership that waits until the log has been compared with its remote segments.
    pub(super) elected: Option<Leadership>,
    /// Its topic's counters.
    pub traffic: Arc<TopicStats>,
    /// Token that is dropped when the log is closed or truncated. After that, other records may have the same
    /// directory name or offsets.
    pub(super) open: Generations,
    /// The token of a copy in another log directory. Compaction pauses while it lives. It is replaced when
    /// the log's files change in another way than by appends and removals.
    pub(super) copy: Generation,
}

/// Settings and handles common to all partitions of a broker.
#[derive(Clone)]
pub struct BrokerEnv {
    /// The broker.
    pub me: BrokerId,
    /// `replica.lag.time.max.ms`.
    pub lag_max: Duration,
    /// Whether the broker has a journal.
    pub has_journal: bool,
    /// Reports of corrupt logs.
    pub corruption: CorruptionReporter,
    /// The limit on records that responses send from files.
    pub file_ranges: FileRangeLimit,
    /// The object store, if the broker has one.
    pub remote: Option<Arc<dyn RemoteReads>>,
}

/// The replication state for a partition's current role.
enum RoleState {
    /// The ISR and high watermark, in the epoch that is stamped on every batch.
    Leader(Leader),
    Follower(Follower),
}

/// The offsets of a replica that a completed fsync may advance.
pub struct SyncProgress {
    /// The log's durable end.
    pub durable_end: DurableEnd,
    /// See [`Partition::position`].
    pub position: Option<(BrokerId, FetchPosition)>,
}

impl<D: Disk> Partition<D> {
    /// Creates a partition for a newly opened log, starting from the checkpointed high watermark.
    pub fn new(
        host: BrokerEnv,
        key: PartitionKey,
        pending: &PendingReplica,
        opened: OpenedLog<D>,
        now: Instant,
    ) -> Partition<D> {
        let PendingReplica { topic, role, config, traffic, .. } = pending;
        let OpenedLog { mut log, high_watermark, lost_start: missing_prefix, may_be_outdated, lost, .. } =
            opened;
        // The config may have changed while the log was being opened.
        log.set_config(log_config(config));
        log.use_journal(host.has_journal && config.durability() == Durability::Durable);
        let ends = ends(&log);
        let follower = Follower::new(role.epoch(), None, config.durability(), ends, high_watermark);
        let state = RoleState::Follower(follower);
        let (sequence_gate, open) = (SequenceGate::default(), Generations::default());
        let mut partition = Partition {
            host,
            key,
            name: PartitionName::new(&**topic, key.index),
            log: LogSlot::new(log),
            state,
            is_resigning: false,
            sequence_gate,
            verifications: Verifications::default(),
            isr_observed: None,
            checkpointed_watermark: None,
            pending_log_start: None,
            durability: config.durability(),
            missing_prefix,
            may_be_outdated,
            end_watchers: Watchers::default(),
            committed_watchers: Watchers::default(),
            follower_reads: FollowerReads::default(),
            config: config.clone(),
            is_tiered: pending.is_tiered,
            lost,
            elected: None,
            traffic: traffic.clone(),
            open,
            copy: Generation::default(),
        };
        let role = partition.role_until_resumed(role.clone());
        let _initial = partition.set_role(role, now);
        partition
    }

    /// Applies a role. A leader may continue in a later epoch or with a new ISR. The high watermark carries
    /// over.
    pub(crate) fn set_role(&mut self, role: Role, now: Instant) -> Step {
        let (before, committed) = (self.epoch(), self.high_watermark());
        assert!(role.epoch() >= before, "{}: {role:?} comes after epoch {before}", self.key);
        self.notify_watchers();
        // An only replica has nothing to compare its log start with.
        if matches!(&role, Role::Leader(leadership) if leadership.isr.replicas().count() == 1) {
            self.missing_prefix.iter_mut().for_each(MissingPrefix::accept);
        }
        let ends = ends(&self.log);
        match (role, &mut self.state) {
            (Role::Leader(leadership), RoleState::Leader(leader)) if leadership.epoch == before => {
                leader.isr_changed(leadership.isr, leadership.partition_epoch, now)
            }
            (Role::Leader(leadership), RoleState::Leader(leader)) => {
                self.log.attached().begin_epoch(leadership.epoch);
                leader.bump_epoch(leadership, now)
            }
            (Role::Leader(leadership), RoleState::Follower(_)) => {
                self.log.attached().begin_epoch(leadership.epoch);
                let rules = LeaderConfig { durability: self.durability, lag_max: self.host.lag_max };
                let ends = Ends { start: self.log.log_start(), ..ends };
                let leader = Leader::new(self.host.me, leadership, rules, ends, committed, now);
                let to = leader.high_watermark();
                self.state = RoleState::Leader(leader);
                // Consumers that fetched from this replica as a follower wait for the high watermark too.
                let advance = (to > committed).then_some(Advance { from: committed, to });
                Step { advance, propose: None }
            }
            (Role::Follower { epoch, leader }, _) => {
                let durability = self.durability;
                self.is_resigning = false;
                self.state = RoleState::Follower(Follower::new(epoch, leader, durability, ends, committed));
                self.verifications = Verifications::default();
                Step::default()
            }
        }
    }

    /// Compares the log start with the leader's `start`, if the log may have lost its first segments. Returns
    /// whether it has.
    pub(super) fn compare_start(&mut self, start: Offset) -> Option<bool> {
        let is_confirmed = self.missing_prefix.as_ref()?.is_confirmed(self.log.log_start(), start);
        self.missing_prefix.take_if(|_| !is_confirmed);
        Some(is_confirmed)
    }

    /// The log start offset to report to a follower whose log begins at `theirs` and continues this one.
    pub(super) fn start_for_follower(&mut self, theirs: Offset, is_in_sync: bool) -> Offset {
        let ours = self.log.log_start();
        self.missing_prefix.as_mut().map_or(ours, |it| it.compare_follower(ours, theirs, is_in_sync))
    }

    /// Whether a follower has records before the log start, if the log may have lost its first segments.
    pub(super) fn lacks_start_of_follower(&self) -> Option<bool> {
        Some(self.missing_prefix.as_ref()?.is_confirmed_by_follower(self.log.log_start()))
    }

    /// The log start offset to keep in the checkpoint, if the log may have lost its prefix.
    pub(super) fn start_before_loss(&self) -> Option<Offset> {
        self.missing_prefix.as_ref()?.start_to_checkpoint(self.log.log_start())
    }

    /// The leader epoch of the current role.
    pub fn epoch(&self) -> LeaderEpoch {
        match &self.state {
            RoleState::Leader(leader) => leader.epoch(),
            RoleState::Follower(follower) => follower.epoch(),
        }
    }

    /// This replica's high watermark.
    pub fn high_watermark(&self) -> Offset {
        match &self.state {
            RoleState::Leader(leader) => leader.high_watermark(),
            RoleState::Follower(follower) => follower.high_watermark(),
        }
    }

    /// This replica's last stable offset.
    pub fn last_stable_offset(&self) -> Offset {
        self.log.last_stable_offset(self.high_watermark())
    }

    /// Lets the log drop the transactions that have become stable.
    pub(crate) fn forget_stable_transactions(&mut self) {
        // The cleaner also waits until a marker is durable.
        let needed = if self.config.cleanup.compact { self.log.durable_end().0 } else { self.log.end().0 };
        let below = self.high_watermark().min(needed);
        if let Some(log) = self.log.get_mut() {
            log.forget_unstable(below);
        }
    }

    /// The leader state, or NOT_LEADER_OR_FOLLOWER.
    pub fn leader(&self) -> Result<&Leader, ErrorCode> {
        match &self.state {
            RoleState::Leader(leader) if !self.is_resigning => Ok(leader),
            _ => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    /// Whether another broker has a replica.
    pub(crate) fn has_other_replicas(&self) -> bool {
        // A follower always has another replica: its leader.
        self.leader().map_or(true, |leader| leader.isr().replicas().count() > 1)
    }

    /// The current durable end and fetch position.
    pub(crate) fn sync_progress(&self) -> SyncProgress {
        SyncProgress { durable_end: self.log.durable_end(), position: self.position() }
    }

    /// The leader and the fetch position. `None` for a leader, or while the follower must not fetch.
    pub fn position(&self) -> Option<(BrokerId, FetchPosition)> {
        let RoleState::Follower(follower) = &self.state else { return None };
        let position = FetchPosition {
            epoch: follower.epoch(),
            from: follower.position()?,
            last: self.log.latest_epoch().unwrap_or(LeaderEpoch::UNKNOWN),
            start: self.log.log_start(),
        };
        Some((follower.leader().filter(|_| self.elected.is_none())?, position))
    }

    /// Whether this broker leads the partition and time alone may change its ISR or high watermark.
    pub(crate) fn needs_tick(&self) -> bool {
        matches!(&self.state, RoleState::Leader(leader) if !leader.is_idle())
    }

    /// The follower state, if it follows `leader` in `epoch`.
    pub fn follower(&self, leader: BrokerId, epoch: LeaderEpoch) -> Option<&Follower> {
        match &self.state {
            RoleState::Follower(follower) => {
                Some(follower).filter(|of| of.leader() == Some(leader) && of.epoch() == epoch)
            }
            RoleState::Leader(_) => None,
        }
    }

    /// The mutable follower state, if this replica is a follower.
    pub(crate) fn follower_mut(&mut self) -> Option<&mut Follower> {
        match &mut self.state {
            RoleState::Follower(follower) => Some(follower),
            RoleState::Leader(_) => None,
        }
    }

    /// The ISR event, if this broker leads and the partition epoch has changed since the last call.
    pub(crate) fn isr_event(&mut self) -> Option<Event> {
        let RoleState::Leader(leader) = &self.state else {
            self.isr_observed = None;
            return None;
        };
        let partition_epoch = leader.partition_epoch();
        if self.isr_observed.replace(partition_epoch) == Some(partition_epoch) {
            return None;
        }
        let members = leader.isr().members().collect();
        Some(Event::InSync { partition: self.key, epoch: leader.epoch(), partition_epoch, members })
    }

    /// The log's local start offset, durable end and log end.
    pub fn ends(&self) -> Ends {
        ends(&self.log)
    }

    /// Invalidates all reads in progress, before the log is truncated. Returns their token.
    pub(crate) fn invalidate_reads(&mut self) -> Generation {
        self.notify_watchers();
        self.copy = Generation::default();
        let before = self.open.current();
        self.open.advance();
        before
    }

    /// A token for a read of the log's files. It is dead once the log is closed or its truncation has begun.
    pub(super) fn read_token(&self) -> Generation {
        if self.log.is_truncating() { Generation::default() } else { self.open.current() }
    }

    /// Passes the start offset to the replication state: the log's to a leader, which reports it, and the
    /// local one to a follower, which cannot truncate below it. Returns whether the log start offset differs
    /// from `before`.
    pub(crate) fn start_moved(&mut self, before: Offset) -> bool {
        match &mut self.state {
            RoleState::Leader(leader) => leader.start_moved(self.log.log_start()),
            RoleState::Follower(follower) => follower.start_moved(self.log.start()),
        }
        let has_moved = self.log.log_start() != before;
        if has_moved {
            self.notify_watchers();
        }
        has_moved
    }

    /// The mutable leader state, or NOT_LEADER_OR_FOLLOWER.
    pub(crate) fn leader_mut(&mut self) -> Result<&mut Leader, ErrorCode> {
        match &mut self.state {
            RoleState::Leader(leader) if !self.is_resigning => Ok(leader),
            _ => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    /// Applies a new topic config.
    pub fn configure(&mut self, config: TopicConfig, now: Instant) -> Step {
        self.log.attached().set_config(log_config(&config));
        self.log.attached().use_journal(self.host.has_journal && config.durability() == Durability::Durable);
        let min = config.min_insync_replicas as usize;
        self.config = config;
        let step = self.apply_durability(now);
        match &mut self.state {
            RoleState::Leader(leader) => step.then(leader.min_changed(min, now)),
            RoleState::Follower(_) => step,
        }
    }

    /// Passes the configured mode to the replication state, once the write buffer allows that.
    fn apply_durability(&mut self, now: Instant) -> Step {
        let durability = self.config.durability();
        if durability == self.durability
            || (durability != Durability::Durable && self.log.buffered_bytes() > 0)
        {
            return Step::default();
        }
        self.durability = durability;
        match &mut self.state {
            RoleState::Leader(leader) => leader.durability_changed(durability, now),
            RoleState::Follower(follower) => {
                follower.durability_changed(durability);
                Step::default()
            }
        }
    }

    /// Checks `min.insync.replicas` for a batch with `acks`. Leadership is checked later.
    pub fn admit(&mut self, batch: &[u8], acks: Acks, now: Instant) -> Result<(), AppendRejection> {
        let RoleState::Leader(leader) = &self.state else { return Ok(()) };
        leader.admit(acks).map_err(|refusal| {
            let code = error_codes::admission(refusal);
            if let Ok(header) = BatchHeader::parse(batch) {
                self.sequence_gate.rejected(&header, code, now);
            }
            error_codes::with_log_start(code.into(), self.log.log_start())
        })
    }

    /// Records that `batch` was rejected with the retriable error `code` before it reached the log.
    pub(crate) fn expect_retry(&mut self, batch: &[u8], code: ErrorCode, now: Instant) {
        if let Ok(header) = BatchHeader::parse(batch) {
            self.sequence_gate.rejected(&header, code, now);
        }
    }

    /// Offset below which this leader's own log meets `acks=1`.
    pub(crate) fn local_end(&self) -> Offset {
        self.leader().map_or(Offset::ZERO, |leader| leader.acknowledged_below(Acks::Leader))
    }

    /// Passes the end of a leader's append to the replication state, also if the leader is resigning.
    pub(super) fn leader_appended(&mut self, now: Instant) -> Step {
        let RoleState::Leader(leader) = &mut self.state else { panic!("a new role waits for the append") };
        leader.local_appended(self.log.end(), now)
    }

    /// Passes the log's new durable end to the replication state.
    pub(crate) fn synced(&mut self, end: DurableEnd, now: Instant) -> Step {
        let step = match &mut self.state {
            RoleState::Leader(leader) => leader.local_synced(end, now),
            RoleState::Follower(follower) => {
                follower.synced(end);
                Step::default()
            }
        };
        step.then(self.apply_durability(now))
    }
}

fn ends<D: Disk>(log: &Log<D>) -> Ends {
    Ends { start: log.start(), durable: log.durable_end(), log: log.end() }
}
