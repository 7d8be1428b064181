//! The shard's environment: its clients, its follower, its leader and its controller.

use super::expected::{Expected, Record, parse};
use super::node::Node;
use crate::check::{Checked, Required};
use log::PartitionName;
use memory_disk::MemoryRuntime;
use model::config::{BrokerSettings, Layers, Overrides, TopicConfig};
use model::time::Duration;
use model::{
    BrokerId, EpochEnd, LeaderEpoch, Offset, PartitionEpoch, PartitionIndex, PartitionKey, Timestamp,
};
use model::{TopicId, Uuid};
use protocol::ErrorCode;
use records::batch::BatchBuilder;
use replica::{Isr, Leadership};
use runtime::{Acks, Runtime};
use shard::messages::cleanup::{DeletePart, DeleteRecords, Deleted};
use shard::messages::fetch::{Fetch, FetchPart, PartitionRead, Records, ReplicaFetch, ServingReplicas};
use shard::messages::replica::{
    AssignReplica, ContinuationSender, FetchContinuation, FetchPosition, RemoveReplica, ReplicatedData,
    ReplicatedPart, ReplicatedPayload, Role,
};
use shard::messages::{Message, Produce, ProducePart, Produced};
use storage::dir_rename::{RenameTo, rename_dirs};
use tokio::sync::mpsc;
use tokio::sync::oneshot::{self, error::TryRecvError};

pub(super) const PARTITIONS: usize = 3;
const ME: BrokerId = BrokerId(1);
const OTHER: BrokerId = BrokerId(2);
const RETENTION_MS: u64 = 3_000;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Setup {
    pub(super) is_durable: bool,
    pub(super) has_journal: bool,
    pub(super) has_retention: bool,
    /// Whether the other broker is in the ISR of the partitions that this one leads.
    pub(super) has_follower: bool,
    pub(super) open_files_max: usize,
}

type Reply<T> = oneshot::Receiver<T>;

#[derive(Default)]
struct Partition {
    expected: Expected,
    epoch: LeaderEpoch,
    removal: Option<Reply<Result<(), ErrorCode>>>,
    /// Whether the directory has the log of a removed replica.
    is_stale: bool,
    /// Each new replica has another directory, because the disk in memory renames one without its files.
    removals: u32,
    /// The fetcher's position, and the reply to the response that the shard is applying.
    position: Option<FetchPosition>,
    applying: Option<mpsc::UnboundedReceiver<FetchContinuation>>,
    /// The first offset that the leader has sent in this epoch.
    replicated_from: Option<Offset>,
    diverges_at: Option<Offset>,
}

/// A produce request. Each part has its partition, its record and the partition's losses so far.
struct Request {
    parts: Vec<(usize, Record, u64)>,
    awaits_all: bool,
    done: Reply<Vec<Produced>>,
}

pub(crate) struct Broker {
    setup: Setup,
    settings: BrokerSettings,
    config: TopicConfig,
    pub(super) node: Node,
    partitions: [Partition; PARTITIONS],
    requests: Vec<Request>,
    assignments: Vec<Reply<Result<(), ErrorCode>>>,
    deletions: Vec<Reply<Vec<Deleted>>>,
    last_record: Timestamp,
    pub(super) effects: u64,
}

fn key(at: usize) -> PartitionKey {
    PartitionKey { topic: TopicId(Uuid([1; 16])), index: PartitionIndex(at as i32) }
}

/// The record that the leader of `epoch` has at `offset`. It has long expired.
fn leaders_record(epoch: LeaderEpoch, offset: Offset) -> Record {
    Record(Timestamp(i64::from(epoch.0) * 1_000_000 + offset.0))
}

/// The response, if there is one yet. Fails if the shard has dropped the channel.
fn response<T>(reply: &mut Reply<T>) -> Checked<Option<T>> {
    match reply.try_recv() {
        Err(TryRecvError::Closed) => fail!("a request gets no response"),
        result => Ok(result.ok()),
    }
}

fn drop_answered<T>(replies: &mut Vec<Reply<T>>) -> Checked {
    for mut reply in std::mem::take(replies) {
        replies.extend(response(&mut reply)?.is_none().then_some(reply));
    }
    Ok(())
}

impl Broker {
    pub(super) fn start(setup: Setup) -> Checked<Broker> {
        let pairs = [
            ("node.id", "1"),
            ("tidemark.disk.reserve.bytes", "0"),
            ("tidemark.write.buffer.min.rate", "0"),
            ("log.retention.check.interval.ms", "1000"),
            ("log.initial.task.delay.ms", "0"),
        ];
        let mut settings = BrokerSettings::from_pairs(pairs).required()?.0;
        settings.journal_bytes = if setup.has_journal { 64 * 8192 } else { 0 };
        (settings.shards, settings.recovery_point_bytes) = (1, 8192);
        let mut config = TopicConfig::in_force(&Layers::fixed(&settings.given, &Overrides::default()));
        (config.segment_bytes, config.file_delete_delay_ms) = (1024, 0);
        config.retention_ms = setup.has_retention.then_some(RETENTION_MS);
        config.flush_messages = if setup.is_durable { 1 } else { i64::MAX as u64 };
        let node = Node::start(&MemoryRuntime::default(), &settings, setup.open_files_max);
        let (partitions, requests, assignments, deletions, last_record, effects) = Default::default();
        let mut broker = Broker {
            setup,
            settings,
            config,
            node,
            partitions,
            requests,
            assignments,
            deletions,
            last_record,
            effects,
        };
        (0..PARTITIONS).for_each(|at| _ = broker.assign(at, at > 0));
        broker.node.settle();
        Ok(broker)
    }

    /// Checks that every request gets its response, and that a power loss keeps the acknowledged records.
    pub(super) fn check_at_end(&mut self) -> Checked {
        self.node.rt.disk().set_space(None);
        for ms in [0, 10, 1_000, 1_000, 30_000, 30_000] {
            self.node.sleep(Duration::from_millis(ms));
            self.node.settle();
            self.take_responses()?;
        }
        let is_waiting = self.partitions.iter().any(|it| it.removal.is_some() || it.applying.is_some());
        let unanswered = self.requests.len() + self.assignments.len() + self.deletions.len();
        ensure!(unanswered == 0 && !is_waiting, "a request still waits");
        self.setup.has_follower = false;
        self.restart(0);
        (0..PARTITIONS).for_each(|at| _ = self.assign(at, true));
        self.node.settle();
        for at in 0..PARTITIONS {
            let (mut from, end) = self.offsets(at).required()?;
            let expired =
                if self.setup.has_retention { self.node.rt.wall_ms() - RETENTION_MS as i64 } else { 0 };
            self.partitions[at].expected.check_range(from, end, Timestamp(expired))?;
            while from < end {
                let read = self.read(at, from)?;
                ensure!(read > 0, "the log cannot be read at {from}");
                from = from.plus(read as i64);
            }
        }
        Ok(())
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        self.node.rt.end_tasks();
    }
}

/// The operations. Each returns whether it has taken effect.
impl Broker {
    pub(super) fn lose_power(&mut self, seed: u64) -> bool {
        self.restart(seed);
        (0..PARTITIONS).filter(|&at| self.assign(at, (seed >> at) & 1 == 1)).count() > 0
    }

    fn restart(&mut self, seed: u64) {
        let rt = self.node.rt.clone();
        rt.end_tasks();
        rt.disk().power_loss(seed);
        self.node = Node::start(&rt, &self.settings, self.setup.open_files_max);
        (self.requests, self.assignments, self.deletions) = Default::default();
        for partition in &mut self.partitions {
            (partition.removal, partition.position, partition.applying) = (None, None, None);
            if !self.setup.is_durable {
                partition.expected.lose_from(Offset::ZERO);
            }
        }
    }

    pub(super) fn assign(&mut self, at: usize, leads: bool) -> bool {
        let (partition, Node { rt, dir, .. }) = (&mut self.partitions[at], &self.node);
        let names = vec![PartitionName::new(format!("topic{}", partition.removals), key(at).index)];
        let rename = || rt.block_on(rename_dirs(&dir.disk, &dir.checkpoints, names, RenameTo::Stray));
        if partition.removal.is_some()
            || (partition.is_stale && (dir.failure.has_failed() || rename().is_err()))
        {
            return false;
        }
        partition.removals += u32::from(std::mem::take(&mut partition.is_stale));
        partition.epoch = LeaderEpoch(partition.epoch.0 + 1);
        (partition.position, partition.replicated_from, partition.diverges_at) = (None, None, None);
        let (epoch, members) =
            (partition.epoch, if self.setup.has_follower { &[ME, OTHER][..] } else { &[ME] });
        let (isr, partition_epoch) = (Isr::new(&[ME, OTHER], members, 1), PartitionEpoch(epoch.0));
        let leader = Role::Leader(Leadership { epoch, isr, partition_epoch });
        let (done, reply) = oneshot::channel();
        self.assignments.push(reply);
        self.node.send(Message::AssignReplica(Box::new(AssignReplica {
            partition: key(at),
            topic: format!("topic{}", partition.removals).into(),
            role: if leads { leader } else { Role::Follower { epoch, leader: Some(OTHER) } },
            has_others: true,
            is_lost: false,
            config: self.config.clone(),
            is_tiered: false,
            traffic: Default::default(),
            done,
        })));
        true
    }

    pub(super) fn remove(&mut self, at: usize) -> bool {
        let (partition, (done, reply)) = (&mut self.partitions[at], oneshot::channel());
        if std::mem::replace(&mut partition.is_stale, true) {
            return false;
        }
        partition.expected.lose_from(Offset::ZERO);
        (partition.removal, partition.position, partition.replicated_from) = (Some(reply), None, None);
        self.node.send(Message::RemoveReplica(RemoveReplica { partition: key(at), is_corrupt: false, done }));
        true
    }

    pub(super) fn produce(
        &mut self,
        partitions: std::ops::Range<usize>,
        bytes: usize,
        awaits_all: bool,
    ) -> bool {
        let (mut parts, mut records) = (Vec::new(), Vec::new());
        for (slot, at) in partitions.map(|at| at % PARTITIONS).enumerate() {
            self.last_record = Timestamp((self.last_record.0 + 1).max(self.node.rt.wall_ms()));
            let batch = Record(self.last_record).batch(BatchBuilder::produced(), bytes);
            let (keeps_alive, validated, led_in, base_offset, transaction) = Default::default();
            let (partition, zstd, faults_max) = (key(at), true, 1);
            parts.push(ProducePart {
                slot,
                partition,
                batch,
                keeps_alive,
                zstd,
                validated,
                faults_max,
                led_in,
                base_offset,
                transaction,
            });
            records.push((at, Record(self.last_record), self.partitions[at].expected.losses));
        }
        let ((done, reply), (applied, _)) = (oneshot::channel(), oneshot::channel());
        let (acks, deadline) =
            (if awaits_all { Acks::All } else { Acks::Leader }, self.node.rt.now() + Duration::from_secs(2));
        self.requests.push(Request { parts: records, awaits_all, done: reply });
        self.node.send(Message::Produce(Produce {
            parts,
            acks,
            has_request_quota: false,
            deadline,
            applied,
            memory: None,
            done,
        }));
        true
    }

    pub(super) fn consume(&mut self, at: usize, back: i64) -> Checked<bool> {
        let Some((start, end)) = self.offsets(at).filter(|_| !self.partitions[at].is_stale) else {
            return Ok(false);
        };
        Ok(self.read(at, end.plus(-back).max(start))? > 0)
    }

    pub(super) fn fetch_as_follower(&mut self, at: usize, back: i64) -> bool {
        let Some((start, end)) = self.offsets(at).filter(|_| self.setup.has_follower) else { return false };
        let (from, replica) = (
            end.plus(-back).max(start),
            Some(ReplicaFetch {
                id: OTHER,
                broker: None,
                start,
                durable: None,
                is_report: false,
                throttled: false,
            }),
        );
        let is_served = self
            .fetch(FetchPart { replica, ..FetchPart::local(key(at), from, 0, ServingReplicas::Leader) })
            .is_ok();
        let replicated = &mut self.partitions[at].expected.replicated;
        *replicated = if is_served { from.max(*replicated) } else { *replicated };
        is_served
    }

    pub(super) fn diverge(&mut self, at: usize, back: i64) -> bool {
        let partition = &mut self.partitions[at];
        let Some(position) =
            partition.position.filter(|it| it.from > it.start && partition.applying.is_none())
        else {
            return false;
        };
        let to = *partition.diverges_at.get_or_insert(position.from.plus(-back).max(position.start));
        partition.expected.lose_from(to);
        self.replicate(at, 0, false)
    }

    pub(super) fn replicate(&mut self, at: usize, records: i64, commits: bool) -> bool {
        let partition = &mut self.partitions[at];
        let Some(FetchPosition { epoch, from, last, .. }) =
            partition.position.filter(|_| partition.applying.is_none())
        else {
            return false;
        };
        let batch = |offset| leaders_record(epoch, offset).batch(BatchBuilder::new(offset, epoch), 200);
        let found = match partition.diverges_at {
            Some(end) => ReplicatedPayload::Diverges(EpochEnd { epoch: last, end }),
            None => {
                partition.replicated_from = Some(partition.replicated_from.map_or(from, |it| it.min(from)));
                ReplicatedPayload::Records(
                    Vec::from_iter((0..records).map(|it| batch(from.plus(it)))).concat().into(),
                )
            }
        };
        let (high_watermark, log_start) = (if commits { from } else { Offset::ZERO }, Offset::ZERO);
        let part = ReplicatedPart {
            partition: key(at),
            leader: OTHER,
            epoch,
            from,
            high_watermark,
            log_start,
            found,
        };
        let (sender, receiver) = mpsc::unbounded_channel();
        let reply = ContinuationSender(Box::new(move |next| {
            next.into_iter().for_each(|(_, it)| _ = sender.send(it))
        }));
        partition.applying = Some(receiver);
        self.node.send(Message::ReplicatedData(ReplicatedData { parts: vec![part], reply }));
        true
    }

    pub(super) fn delete_records(&mut self, at: usize, back: i64) -> bool {
        let Some((_, end)) = self.offsets(at) else { return false };
        let (to, expected, (done, reply)) =
            (end.plus(-back), &mut self.partitions[at].expected, oneshot::channel());
        expected.deleted = expected.deleted.max(to);
        self.deletions.push(reply);
        let parts = vec![DeletePart { slot: 0, partition: key(at), to: Some(to) }];
        self.node.send(Message::DeleteRecords(DeleteRecords { parts, deadline: self.node.rt.now(), done }));
        true
    }
}

/// The observations.
impl Broker {
    /// The start and the end of an open log.
    fn offsets(&mut self, at: usize) -> Option<(Offset, Offset)> {
        let (reply, mut described) = oneshot::channel();
        self.node.send(Message::DescribeReplica(key(at), reply));
        described.try_recv().ok()?.map(|log| (Offset(log.log_start), Offset(log.log_end)))
    }

    fn fetch(&mut self, part: FetchPart) -> Result<PartitionRead, ErrorCode> {
        let (reply, mut fetched) = oneshot::channel();
        self.node.send(Message::Fetch(Fetch {
            parts: vec![part],
            bytes_max: 1 << 20,
            watchers: Vec::new(),
            reply,
        }));
        fetched.try_recv().expect("a shard serves a read at once").remove(0).result
    }

    /// Reads as a consumer, and returns the number of records.
    fn read(&mut self, at: usize, from: Offset) -> Checked<usize> {
        let Ok(found) = self.fetch(FetchPart::local(key(at), from, 1 << 20, ServingReplicas::Any)) else {
            return Ok(0);
        };
        let records = match found.records {
            Records::Disk { read, .. } => self.node.rt.block_on(read).unwrap_or(Records::None),
            records => records,
        };
        let Records::Memory { pieces, to, .. } = records else { return Ok(0) };
        ensure!(to <= found.high_watermark, "a consumer reads up to {to}, beyond {}", found.high_watermark);
        let records = parse(&pieces.concat());
        self.partitions[at].expected.check_read(from, &records)?;
        Ok(records.len())
    }

    pub(super) fn take_responses(&mut self) -> Checked {
        ensure!(!self.node.has_written_after_failure);
        drop_answered(&mut self.assignments)?;
        drop_answered(&mut self.deletions)?;
        for mut request in std::mem::take(&mut self.requests) {
            match response(&mut request.done)? {
                Some(results) => self.check_produced(&request, results)?,
                None => self.requests.push(request),
            }
        }
        while let Ok(assignment) = self.node.assignments.assignments.try_recv() {
            let partition = &mut self.partitions[assignment.partition.index.0 as usize];
            partition.fetches_from(assignment.from.map(|(_, position)| position))?;
        }
        for partition in &mut self.partitions {
            if partition.removal.as_mut().map(response).transpose()?.flatten().is_some() {
                partition.removal = None;
            }
            let Some(next) = partition.applying.as_mut().and_then(|it| it.try_recv().ok()) else { continue };
            partition.applying = None;
            match next {
                FetchContinuation::From(position) => partition.fetches_from(Some(position))?,
                FetchContinuation::Later
                | FetchContinuation::Same
                | FetchContinuation::Again
                | FetchContinuation::Stop => {}
            }
        }
        Ok(())
    }

    fn check_produced(&mut self, request: &Request, results: Vec<Produced>) -> Checked {
        let mut slots = Vec::from_iter(results.iter().map(|it| it.slot));
        slots.sort_unstable();
        ensure_eq!(slots, Vec::from_iter(0..request.parts.len()), "each part has one result");
        for Produced { slot, result } in results {
            let (at, record, losses) = request.parts[slot];
            let partition = &mut self.partitions[at];
            let Some(appended) =
                result.ok().filter(|_| partition.expected.losses == losses && !partition.is_stale)
            else {
                continue;
            };
            let is_replicated = !self.setup.has_follower || appended.end <= partition.expected.replicated;
            ensure!(is_replicated || !request.awaits_all, "the follower lacks {}", appended.base);
            partition.expected.acknowledge(appended.base, record)?;
        }
        Ok(())
    }
}

impl Partition {
    /// A follower's position acknowledges the records below its durable offset.
    fn fetches_from(&mut self, position: Option<FetchPosition>) -> Checked {
        let Some(position) = position.filter(|it| it.epoch == self.epoch && !self.is_stale) else {
            return Ok(());
        };
        self.position = Some(position);
        self.diverges_at.take_if(|to| position.from <= *to && self.applying.is_none());
        for offset in (self.replicated_from.unwrap_or(position.from).0..position.durable.0).map(Offset) {
            if self.diverges_at.is_none_or(|to| offset < to) {
                self.expected.acknowledge(offset, leaders_record(self.epoch, offset))?;
            }
        }
        Ok(())
    }
}
