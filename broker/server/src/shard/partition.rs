//! One partition as its shard owns it: the log, the replication state, and the validation and offset
//! assignment of produced batches.

use super::corruption::Damage;
use super::error_codes;
use super::fetch::tail_cache::{Entry, TailCache};
use super::messages::{Placed, ProducePart, Refused};
use super::produce::sequence_gate::{Early, History};
use super::replica::messages::{Position, Role};
use super::replica::missing_prefix::LostStart;
use super::replica::open_log::{Opened, log_config};
use super::replica::open_queue::Wanted;
use crate::support::topic_stats::Traffic;
use bytes::{Bytes, BytesMut};
use log::producers::{Draft, Verdict};
use log::{AppendBatch, AppendError, Log, PartitionName, SyncDone};
use model::config::{TimestampType, TopicConfig};
use model::time::Duration;
use model::{BrokerId, DurableEnd, Instant, LeaderEpoch, Offset, PartitionEpoch, PartitionKey, Timestamp};
use protocol::ErrorCode;
use records::batch::{BatchHeader, HEADER_LEN, ProduceRules, Produced, validate};
use replica::{Acks, Advance, Ends, Follower, Leader, Rules, Step};
use runtime::{Disk, Event};
use std::sync::Arc;

/// Batches shorter than this are copied into one buffer with their new header. For longer ones only the
/// header is copied, and the rest stays in the request's buffer.
const COPY_BELOW: usize = 32 * 1024;

/// The minimum value of `segment.bytes`.
const SEGMENT_BYTES_MIN: u32 = 1024 * 1024;

/// A partition of which this broker has a replica.
pub struct Partition<D: Disk> {
    pub(super) host: Host,
    /// Its identity.
    pub key: PartitionKey,
    /// Its name, which is also its directory's name.
    pub name: PartitionName,
    /// Its log.
    pub log: Log<D>,
    /// The replication state for this broker's role.
    tenure: Tenure,
    /// Batches rejected by this leader that the producers will retry.
    early: Early,
    /// Whether the log may have lost a producer's state: before it was opened, or by expiry since.
    pub(super) forgot_producers: bool,
    /// The partition epoch of the last ISR event. Every ISR change has a new epoch.
    in_sync_told: Option<PartitionEpoch>,
    /// The last checkpointed high watermark.
    pub(super) watermark_noted: Option<Offset>,
    /// A pending log start offset, which is checkpointed or about to be.
    pub(super) moving_to: Option<Offset>,
    /// Set while the log may have lost its prefix.
    lost_start: Option<LostStart>,
    /// Its topic's configuration.
    pub config: TopicConfig,
    /// Its topic's counters.
    pub traffic: Arc<Traffic>,
    /// Token that is dropped when the log is closed or truncated. After that, other records may have the same
    /// directory name or offsets.
    pub(super) open: Arc<()>,
}

/// Settings and handles common to all partitions of a broker.
#[derive(Clone, Debug)]
pub struct Host {
    /// The broker.
    pub me: BrokerId,
    /// `replica.lag.time.max.ms`.
    pub lag_max: Duration,
    /// Reports of corrupt logs.
    pub damage: Damage,
}

/// The replication state for a partition's current role.
enum Tenure {
    /// The ISR and high watermark, in the epoch that is stamped on every batch.
    Leader(Leader),
    Follower(Follower),
}

/// The result of an append.
pub struct Appended {
    /// One result for each part, in order.
    pub results: Vec<Result<Placed, Refused>>,
    /// The batches that were written, if any.
    pub new: Option<New>,
    /// The effects on the high watermark and the ISR.
    pub step: Step,
}

/// Batches that were appended.
#[derive(Clone, Copy, Debug)]
pub struct New {
    /// Offset of the first record.
    pub base: Offset,
    /// CRC-32C of the last batch.
    pub crc: u32,
    /// Whether the append rolled a segment.
    pub rolled: bool,
}

/// The result of validating one batch.
enum Placing {
    /// A new batch, with its final header, its bytes and its response.
    New { header: BatchHeader, entry: Entry, placed: Placed },
    /// A duplicate of a batch that is in the log or in this write, with its response.
    Known(Placed),
}

impl<D: Disk> Partition<D> {
    /// Creates a partition for a newly opened log, starting from the checkpointed high watermark.
    pub fn new(
        host: Host,
        key: PartitionKey,
        wanted: &Wanted,
        opened: Opened<D>,
        now: Instant,
    ) -> Partition<D> {
        let Wanted { topic, role, config, traffic, .. } = wanted;
        let Opened { mut log, high_watermark, lost_start, .. } = opened;
        // The config may have changed while the log was being opened.
        log.set_config(log_config(config));
        let ends = ends(&log);
        let nobody = Follower::new(role.epoch(), None, config.durability(), ends, high_watermark);
        let tenure = Tenure::Follower(nobody);
        let (early, open) = (Early::default(), Arc::new(()));
        let mut partition = Partition {
            host,
            key,
            name: PartitionName::new(&**topic, key.index),
            forgot_producers: log.end().0 > Offset::ZERO,
            log,
            tenure,
            early,
            in_sync_told: None,
            watermark_noted: None,
            moving_to: None,
            lost_start,
            config: config.clone(),
            traffic: traffic.clone(),
            open,
        };
        let _initial = partition.play(role.clone(), now);
        partition
    }

    /// Applies a role. A leader may continue in a later epoch or with a new ISR. The high watermark carries
    /// over.
    pub fn play(&mut self, role: Role, now: Instant) -> Step {
        let (before, committed) = (self.epoch(), self.high_watermark());
        assert!(role.epoch() >= before, "{}: {role:?} comes after epoch {before}", self.key);
        let ends = ends(&self.log);
        match (role, &mut self.tenure) {
            (Role::Leader(leadership), Tenure::Leader(leader)) if leadership.epoch == before => {
                leader.isr_told(leadership.isr, leadership.partition_epoch, now)
            }
            (Role::Leader(leadership), Tenure::Leader(leader)) => {
                self.log.begin_epoch(leadership.epoch);
                leader.lead_on(leadership, now)
            }
            (Role::Leader(leadership), Tenure::Follower(_)) => {
                self.log.begin_epoch(leadership.epoch);
                self.lost_start.iter_mut().for_each(LostStart::believe);
                self.early = Early::new(leadership.epoch, self.log.end().0, now);
                let rules = Rules { durability: self.config.durability(), lag_max: self.host.lag_max };
                let leader = Leader::new(self.host.me, leadership, rules, ends, committed, now);
                let to = leader.high_watermark();
                self.tenure = Tenure::Leader(leader);
                // Consumers that fetched from this replica as a follower wait for the high watermark too.
                let advance = (to > committed).then_some(Advance { from: committed, to });
                Step { advance, propose: None }
            }
            (Role::Follower { epoch, leader }, _) => {
                let durability = self.config.durability();
                self.tenure = Tenure::Follower(Follower::new(epoch, leader, durability, ends, committed));
                self.early = Early::default();
                Step::default()
            }
        }
    }

    /// Compares the log start with the leader's `start`, and reports corruption if this log has lost records
    /// that the leader has.
    pub(super) fn compare_start(&mut self, start: Offset) {
        match &mut self.lost_start {
            Some(lost) if lost.is_confirmed(self.log.start(), start) => {
                lost.tell(&self.host.damage, self.key)
            }
            _ => self.lost_start = None,
        }
    }

    /// The log start offset to keep in the checkpoint, if the log may have lost its prefix.
    pub(super) fn start_before_loss(&self) -> Option<Offset> {
        self.lost_start.as_ref()?.to_note(self.log.start())
    }

    /// The leader epoch of the current role.
    pub fn epoch(&self) -> LeaderEpoch {
        match &self.tenure {
            Tenure::Leader(leader) => leader.epoch(),
            Tenure::Follower(follower) => follower.epoch(),
        }
    }

    /// This replica's high watermark.
    pub fn high_watermark(&self) -> Offset {
        match &self.tenure {
            Tenure::Leader(leader) => leader.high_watermark(),
            Tenure::Follower(follower) => follower.high_watermark(),
        }
    }

    /// The leader state, or NOT_LEADER_OR_FOLLOWER.
    pub fn leader(&self) -> Result<&Leader, ErrorCode> {
        match &self.tenure {
            Tenure::Leader(leader) => Ok(leader),
            Tenure::Follower(_) => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    /// The leader and the fetch position. `None` for a leader, or while the follower must not fetch.
    pub fn position(&self) -> Option<(BrokerId, Position)> {
        let Tenure::Follower(follower) = &self.tenure else { return None };
        let position = Position {
            epoch: follower.epoch(),
            from: follower.position()?,
            last: self.log.latest_epoch().unwrap_or(LeaderEpoch::UNKNOWN),
            start: self.log.start(),
        };
        Some((follower.leader()?, position))
    }

    /// Whether this broker leads the partition and time alone may change its ISR or high watermark.
    pub fn is_restless(&self) -> bool {
        matches!(&self.tenure, Tenure::Leader(leader) if !leader.is_at_rest())
    }

    /// The follower state, if it follows `leader` in `epoch`.
    pub fn follower(&self, leader: BrokerId, epoch: LeaderEpoch) -> Option<&Follower> {
        match &self.tenure {
            Tenure::Follower(follower) => {
                Some(follower).filter(|of| of.leader() == Some(leader) && of.epoch() == epoch)
            }
            Tenure::Leader(_) => None,
        }
    }

    /// The mutable follower state, if this replica is a follower.
    pub fn following(&mut self) -> Option<&mut Follower> {
        match &mut self.tenure {
            Tenure::Follower(follower) => Some(follower),
            Tenure::Leader(_) => None,
        }
    }

    /// The ISR event, if this broker leads and the partition epoch has changed since the last call.
    pub fn in_sync_news(&mut self) -> Option<Event> {
        let Tenure::Leader(leader) = &self.tenure else {
            self.in_sync_told = None;
            return None;
        };
        let partition_epoch = leader.partition_epoch();
        if self.in_sync_told.replace(partition_epoch) == Some(partition_epoch) {
            return None;
        }
        let members = leader.isr().members().collect();
        Some(Event::InSync { partition: self.key, epoch: leader.epoch(), partition_epoch, members })
    }

    /// The log's start offset, durable end and log end.
    pub fn ends(&self) -> Ends {
        ends(&self.log)
    }

    /// Invalidates all reads in progress, before the log is truncated.
    pub fn renew(&mut self) {
        self.open = Arc::new(());
    }

    /// Passes the log start offset to the replication state. Returns whether it has changed.
    pub fn start_moved(&mut self) -> bool {
        let start = self.log.start();
        let before = match &mut self.tenure {
            Tenure::Leader(leader) => leader.ends().start,
            Tenure::Follower(follower) => follower.ends().start,
        };
        match &mut self.tenure {
            _ if before == start => return false,
            Tenure::Leader(leader) => leader.start_moved(start),
            Tenure::Follower(follower) => follower.start_moved(start),
        }
        true
    }

    /// The mutable leader state, or NOT_LEADER_OR_FOLLOWER.
    pub fn leader_mut(&mut self) -> Result<&mut Leader, ErrorCode> {
        match &mut self.tenure {
            Tenure::Leader(leader) => Ok(leader),
            Tenure::Follower(_) => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    /// Applies a new topic config.
    pub fn configure(&mut self, config: TopicConfig, now: Instant) -> Step {
        self.log.set_config(log_config(&config));
        let durability = config.durability();
        let min = config.min_insync_replicas as usize;
        self.config = config;
        match &mut self.tenure {
            Tenure::Leader(leader) => {
                leader.durability_changed(durability, now).then(leader.min_changed(min, now))
            }
            Tenure::Follower(follower) => {
                follower.durability_changed(durability);
                Step::default()
            }
        }
    }

    /// Checks `min.insync.replicas` for a batch with `acks`. Leadership is checked later.
    pub fn admit(&mut self, batch: &[u8], acks: Acks, now: Instant) -> Result<(), Refused> {
        let Tenure::Leader(leader) = &self.tenure else { return Ok(()) };
        leader.admit(acks).map_err(|refusal| {
            let code = error_codes::admission(refusal);
            if let Ok(header) = BatchHeader::parse(batch) {
                self.early.refused(&header, code, now);
            }
            error_codes::with_log_start(code.into(), self.log.start())
        })
    }

    /// Appends `parts`, one batch each, in order and as one write. After a disk error none of them is in the
    /// log.
    pub async fn append(
        &mut self,
        parts: Vec<ProducePart>,
        (now, wall): (Instant, Timestamp),
        tail: &mut TailCache,
    ) -> Result<Appended, AppendError> {
        if let Err(code) = self.leader() {
            let results = parts.iter().map(|_| Err(code.into())).collect();
            return Ok(Appended { results, new: None, step: Step::default() });
        }
        let base = self.log.end().0;
        let segment = self.log.active_base();
        let mut next = base;
        let mut results = Vec::with_capacity(parts.len());
        let (mut appends, mut entries) = (Vec::with_capacity(parts.len()), Vec::with_capacity(parts.len()));
        // Each part is validated against the producer state that the earlier parts leave, before anything is
        // written.
        let mut producers = self.log.producers().draft();
        let mut early = std::mem::take(&mut self.early);
        for part in parts {
            match self.place(part, next, (now, wall), &mut producers, &mut early) {
                Ok(Placing::New { header, entry, placed }) => {
                    next = placed.end;
                    let [head, rest] = entry.pieces.clone();
                    appends.push(AppendBatch { header, head, rest });
                    entries.push(entry);
                    results.push(Ok(placed));
                }
                Ok(Placing::Known(placed)) => results.push(Ok(placed)),
                Err(refused) => results.push(Err(error_codes::with_log_start(refused, self.log.start()))),
            }
        }
        self.early = early;
        let Some(last) = appends.last() else {
            return Ok(Appended { results, new: None, step: Step::default() });
        };
        let crc = last.header.crc;
        if let Err(error) = self.log.append_at(&appends, wall).await {
            for batch in &appends {
                self.early.refused(&batch.header, ErrorCode::KafkaStorageError, now);
            }
            return Err(error);
        }
        for batch in &appends {
            self.early.appended(&batch.header);
        }
        assert_eq!(self.log.end().0, next, "the log of {} ends elsewhere than its last batch", self.key);
        self.traffic.appended(&appends);
        for entry in entries {
            tail.push(self.key, entry, now);
        }
        let new = New { base, crc, rolled: self.log.active_base() != segment };
        let Tenure::Leader(leader) = &mut self.tenure else { unreachable!("looked at above") };
        let step = leader.local_appended(self.log.end(), now);
        Ok(Appended { results, new: Some(new), step })
    }

    /// Whether the log knows every producer that has written to the partition.
    fn producer_history(&self) -> History {
        // A replica that copies a log with a deleted prefix or a compacted log misses producers, and a full
        // table drops a tenth of them.
        let is_whole = self.log.start() == Offset::ZERO && !self.config.cleanup.compact;
        let was_full = self.log.producers().len() > log::producers::PRODUCERS_MAX / 2;
        if is_whole && !was_full && !self.forgot_producers { History::Complete } else { History::Partial }
    }

    /// Offset below which `acks=1` requests may be acknowledged.
    pub fn local_line(&self) -> Offset {
        self.leader().map_or(Offset::ZERO, |leader| leader.acknowledged_below(Acks::Leader))
    }

    /// Records a completed fsync. Returns the durable end and the effects.
    pub fn synced(&mut self, done: SyncDone, now: Instant) -> (DurableEnd, Step) {
        let end = self.log.finish_sync(done);
        let step = match &mut self.tenure {
            Tenure::Leader(leader) => leader.local_synced(end, now),
            Tenure::Follower(follower) => {
                follower.synced(end);
                Step::default()
            }
        };
        (end, step)
    }

    /// Validates one batch and assigns its base offset, its epoch and, for LogAppendTime, its timestamp. A
    /// duplicate from an idempotent producer keeps its original offsets.
    fn place(
        &self,
        part: ProducePart,
        base: Offset,
        (now, wall): (Instant, Timestamp),
        producers: &mut Draft<'_>,
        early: &mut Early,
    ) -> Result<Placing, Refused> {
        let ProducePart { batch, keeps_alive, validated, faults_max, led_in, .. } = part;
        if led_in.is_some_and(|epoch| epoch != self.epoch()) {
            return Err(ErrorCode::NotLeaderOrFollower.into());
        }
        let mut rules = produce_rules(&self.config, part.zstd, wall);
        if led_in.is_some() {
            rules.batch_bytes_max = usize::MAX;
        }
        let Produced { mut header, batch } = match validated {
            Some(Ok(header)) => Produced { header, batch },
            Some(Err(refused)) => {
                // The producer retries this batch, so its later ones have to wait.
                if let (ErrorCode::RequestTimedOut, Ok(header)) = (refused.code, BatchHeader::parse(&batch)) {
                    early.refused(&header, refused.code, now);
                }
                return Err(refused);
            }
            None => validate(&batch, &rules, faults_max).map_err(error_codes::rejected)?,
        };
        // Only tests have smaller segments (`internal.segment.bytes`), possibly one for each batch.
        if led_in.is_none() && batch.len() > self.config.segment_bytes.max(SEGMENT_BYTES_MIN) as usize {
            return Err(ErrorCode::RecordListTooLarge.into());
        }
        if header.is_transactional() {
            // The request has no transactional ID. Kafka reports that as an authorization failure.
            return Err(ErrorCode::TransactionalIdAuthorizationFailed.into());
        }
        let mut log_append_time = Timestamp::NONE;
        if self.config.timestamp_type == TimestampType::LogAppendTime {
            header.stamp_log_append_time(wall, &batch[HEADER_LEN..]);
            log_append_time = wall;
        }
        header.place(base, self.epoch());
        let log_start = self.log.start();
        early.judge(&header, producers.get(header.producer_id), self.producer_history(), now)?;
        let known = match producers.admit(&header).map_err(error_codes::producer)? {
            Verdict::Append => None,
            Verdict::Duplicate(kept) => Some(Placed {
                base: Some(kept.first_offset()),
                end: kept.last_offset.plus(1),
                log_append_time: kept.timestamp,
                log_start,
            }),
            Verdict::Written { below } => {
                Some(Placed { base: None, end: below, log_append_time: Timestamp::NONE, log_start })
            }
        };
        if let Some(placed) = known {
            return Ok(Placing::Known(placed));
        }
        let (pieces, keeps_alive) = if batch.len() < COPY_BELOW || batch.len() < keeps_alive / 2 {
            let mut copy = BytesMut::with_capacity(batch.len());
            copy.extend_from_slice(&header.to_bytes());
            copy.extend_from_slice(&batch[HEADER_LEN..]);
            ([copy.freeze(), Bytes::new()], batch.len())
        } else {
            let (head, body) = header.pieces(&batch);
            ([head, body], keeps_alive)
        };
        let end = header.next_offset();
        let placed = Placed { base: Some(base), end, log_append_time, log_start };
        Ok(Placing::New { header, entry: Entry { base, end, pieces, keeps_alive }, placed })
    }
}

/// The validation rules for a topic's batches. `zstd` is whether the request's version allows that codec.
pub fn produce_rules(config: &TopicConfig, zstd: bool, now: Timestamp) -> ProduceRules {
    ProduceRules {
        now,
        batch_bytes_max: config.max_message_bytes as usize,
        timestamp_type: config.timestamp_type,
        before_max_ms: i64::try_from(config.timestamp_before_max_ms).unwrap_or(i64::MAX),
        after_max_ms: i64::try_from(config.timestamp_after_max_ms).unwrap_or(i64::MAX),
        zstd,
        keys: config.cleanup.compact,
    }
}

fn ends<D: Disk>(log: &Log<D>) -> Ends {
    Ends { start: log.start(), durable: log.durable_end(), log: log.end() }
}
