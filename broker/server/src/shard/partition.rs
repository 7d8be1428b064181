//! One partition as its shard owns it: the log, the replica core, and the rules by which a batch is placed.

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

/// Batches shorter than this are copied into one buffer with their new header; of longer ones only the header
/// is copied, and the rest stays where the socket put it.
const COPY_BELOW: usize = 32 * 1024;

/// The least that `segment.bytes` can be.
const SEGMENT_BYTES_MIN: u32 = 1024 * 1024;

/// A partition of which this broker has a replica.
pub struct Partition<D: Disk> {
    pub(super) host: Host,
    /// Its identity.
    pub key: PartitionKey,
    /// Its name, which is its directory's.
    pub name: PartitionName,
    /// Its log.
    pub log: Log<D>,
    /// What this broker is to it.
    tenure: Tenure,
    /// Batches that it has refused as its leader, and that may come again.
    early: Early,
    /// Whether the log may have forgotten a producer: before it was opened, or by expiry since.
    pub(super) forgot_producers: bool,
    /// As of which epoch of the partition it was last told who is in sync. Each change has another one.
    in_sync_told: Option<PartitionEpoch>,
    /// How far it was committed when that was written down last.
    pub(super) watermark_noted: Option<Offset>,
    /// Where its log is about to begin: the checkpoint says so already, or will.
    pub(super) moving_to: Option<Offset>,
    /// While the disk may have lost the beginning of its log.
    lost_start: Option<LostStart>,
    /// Its topic's configuration.
    pub config: TopicConfig,
    /// What is counted of its topic.
    pub traffic: Arc<Traffic>,
    /// Lives as long as the log is open here, and is not cut: afterwards there may be other records under its directory's
    /// name, or at the same offsets.
    pub(super) open: Arc<()>,
}

/// What is the same for all partitions of a broker.
#[derive(Clone, Debug)]
pub struct Host {
    /// The broker.
    pub me: BrokerId,
    /// `replica.lag.time.max.ms`.
    pub lag_max: Duration,
    /// Where it is told what is damaged.
    pub damage: Damage,
}

/// What a broker is to a partition, with what only that role needs.
enum Tenure {
    /// Who is in sync and what is committed, in the epoch that is stamped on every batch.
    Leader(Leader),
    Follower(Follower),
}

/// What an append did.
pub struct Appended {
    /// One answer for each part, in order.
    pub results: Vec<Result<Placed, Refused>>,
    /// What is in the log now that was not before.
    pub new: Option<New>,
    /// What follows for the partition's other replicas, and for whoever waits.
    pub step: Step,
}

/// Batches that were appended.
#[derive(Clone, Copy, Debug)]
pub struct New {
    /// Offset of the first record.
    pub base: Offset,
    /// CRC-32C of the last batch.
    pub crc: u32,
    /// Whether a segment was closed on the way.
    pub rolled: bool,
}

/// What becomes of a batch.
enum Placing {
    /// It goes into the log: its final offsets and bytes, and how it is answered then.
    New { header: BatchHeader, entry: Entry, placed: Placed },
    /// It is in the log, or about to be: how it is answered. It has come a second time.
    Known(Placed),
}

impl<D: Disk> Partition<D> {
    /// A partition whose log has just been opened. What is in it was committed as far as that was written down.
    pub fn new(
        host: Host,
        key: PartitionKey,
        wanted: &Wanted,
        opened: Opened<D>,
        now: Instant,
    ) -> Partition<D> {
        let Wanted { topic, role, config, traffic, .. } = wanted;
        let Opened { mut log, high_watermark, lost_start, .. } = opened;
        // It may have changed while the log was being opened.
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

    /// Takes a role. A leader leads on in a later epoch, or with other replicas in sync; what is committed stays so.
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
                // A follower's consumers wait for it, too.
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

    /// Its leader's log begins at `start`. If this one has lost what that one still has it is damaged.
    pub(super) fn compare_start(&mut self, start: Offset) {
        match &mut self.lost_start {
            Some(lost) if lost.is_confirmed(self.log.start(), start) => {
                lost.tell(&self.host.damage, self.key)
            }
            _ => self.lost_start = None,
        }
    }

    /// Where the checkpoint is to say that the log begins, if the disk may have lost what is between.
    pub(super) fn start_before_loss(&self) -> Option<Offset> {
        self.lost_start.as_ref()?.to_note(self.log.start())
    }

    /// The epoch of the role that is played.
    pub fn epoch(&self) -> LeaderEpoch {
        match &self.tenure {
            Tenure::Leader(leader) => leader.epoch(),
            Tenure::Follower(follower) => follower.epoch(),
        }
    }

    /// One past the last record that is known here to be committed.
    pub fn high_watermark(&self) -> Offset {
        match &self.tenure {
            Tenure::Leader(leader) => leader.high_watermark(),
            Tenure::Follower(follower) => follower.high_watermark(),
        }
    }

    /// What only the leader knows, or the refusal of whoever asks another replica for it.
    pub fn leader(&self) -> Result<&Leader, ErrorCode> {
        match &self.tenure {
            Tenure::Leader(leader) => Ok(leader),
            Tenure::Follower(_) => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    /// Whom it follows, and where it is; none for a leader, or while nothing may be fetched.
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

    /// Whether it is led here, and time alone may change who is in sync or what is committed.
    pub fn is_restless(&self) -> bool {
        matches!(&self.tenure, Tenure::Leader(leader) if !leader.is_at_rest())
    }

    /// The follower, if it follows that leader in that epoch.
    pub fn follower(&self, leader: BrokerId, epoch: LeaderEpoch) -> Option<&Follower> {
        match &self.tenure {
            Tenure::Follower(follower) => {
                Some(follower).filter(|of| of.leader() == Some(leader) && of.epoch() == epoch)
            }
            Tenure::Leader(_) => None,
        }
    }

    /// The follower, to be told what happened.
    pub fn following(&mut self) -> Option<&mut Follower> {
        match &mut self.tenure {
            Tenure::Follower(follower) => Some(follower),
            Tenure::Leader(_) => None,
        }
    }

    /// Who is in sync, where it is led here and the partition has changed since the last time.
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

    /// The ends of its log.
    pub fn ends(&self) -> Ends {
        ends(&self.log)
    }

    /// What is read of the log as it was is of no use from here on.
    pub fn renew(&mut self) {
        self.open = Arc::new(());
    }

    /// Its log may begin later than it did. Whether it does.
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

    /// The leader, to be told what happened.
    pub fn leader_mut(&mut self) -> Result<&mut Leader, ErrorCode> {
        match &mut self.tenure {
            Tenure::Leader(leader) => Ok(leader),
            Tenure::Follower(_) => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    /// Obeys another configuration from here on.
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

    /// Whether a batch may be appended that is to be acknowledged so. Who leads is asked later.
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

    /// Appends `parts`, one batch each, in order and as one write. On a disk error nobody's batch is in the log.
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
        // What one part leaves is what the next one is judged by, though nothing is written yet.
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
        // A replica that copies a trimmed or compacted log misses producers, and a full table drops a tenth of them.
        let is_whole = self.log.start() == Offset::ZERO && !self.config.cleanup.compact;
        let was_full = self.log.producers().len() > log::producers::PRODUCERS_MAX / 2;
        if is_whole && !was_full && !self.forgot_producers { History::Complete } else { History::Partial }
    }

    /// Everything below may be acknowledged to a producer that waits for the leader alone.
    pub fn local_line(&self) -> Offset {
        self.leader().map_or(Offset::ZERO, |leader| leader.acknowledged_below(Acks::Leader))
    }

    /// A sync of the log is done. How far it is durable, and what follows.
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

    /// Checks one batch and gives it its place in the log: base offset, epoch and, if the topic asks for it,
    /// the time. One that an idempotent producer sends again has its place already.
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
        // Shorter segments are those of tests (`internal.segment.bytes`), which may have one for each batch.
        if led_in.is_none() && batch.len() > self.config.segment_bytes.max(SEGMENT_BYTES_MIN) as usize {
            return Err(ErrorCode::RecordListTooLarge.into());
        }
        if header.is_transactional() {
            // The request names no transaction: that it might be somebody else's is what Kafka says.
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

/// What a topic with this configuration demands of a batch. `zstd`: whether its request's version may carry that.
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
