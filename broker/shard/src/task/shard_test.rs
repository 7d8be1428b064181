//! Tests a running shard on a disk in memory.

use super::*;
use crate::messages::fetch::{Fetch, FetchPart, Records, ReplicaFetch, ServingReplicas};
use crate::messages::moves::CloseRequest;
use crate::messages::produce::{BeginHandovers, PlannedChange};
use crate::messages::replica::{AssignReplica, RemoveReplica, Role};
use crate::messages::{Produce, ProducePart, Produced};
use memory_disk::MemoryRuntime;
use model::config::{Layers, Overrides, TopicConfig};
use model::time::Duration;
use model::{BrokerId, LeaderEpoch, Offset, PartitionEpoch, PartitionIndex, TopicId, Uuid};
use records::batch::BatchBuilder;
use replica::{Isr, Leadership};
use runtime::Acks;
use storage::dir_failure::LogDirFailure;
use storage::disk_space::DiskSpaceMonitor;
use storage::fd_permits::FdPermits;
use storage::log_dir::OpenDirectory;
use storage::set_aside::accepted_losses::AcceptedLosses;
use sync::{Budget, Generations};
use tokio::sync::oneshot::{self, Receiver};

const ME: BrokerId = BrokerId(1);
const OTHER: BrokerId = BrokerId(2);
const KEY: PartitionKey = PartitionKey { topic: TopicId(Uuid([1; 16])), index: PartitionIndex(0) };

struct Fixture {
    rt: MemoryRuntime,
    config: TopicConfig,
    inbox: mpsc::Sender<Message>,
}

impl Fixture {
    /// A shard that leads one partition with this ISR.
    fn leading(isr: &[BrokerId]) -> Fixture {
        let pairs = [("tidemark.disk.reserve.bytes", "0"), ("tidemark.journal.bytes", "0")];
        let (rt, mut settings) = (MemoryRuntime::default(), BrokerSettings::from_pairs(pairs).unwrap().0);
        (settings.node_id, settings.shards) = (ME, 1);
        let (disk, failure) = (rt.disk().clone(), LogDirFailure::default());
        let mut directory = rt.block_on(log::Directory::open(disk.clone())).unwrap();
        rt.block_on(directory.begin(None, Uuid::ZERO)).unwrap();
        let space = rt.block_on(DiskSpaceMonitor::start(&rt, (&disk, String::new()), &settings, &failure));
        let opened = OpenDirectory { disk, directory, failure, space };
        let dir = LogDir::start(&rt, &settings, 0, opened, FdPermits::new(1024), AcceptedLosses::new(ME));
        let handles = ShardHandles {
            assignments: AssignmentSender::new().0,
            proposals: ProposalSender::new().0,
            open_files_max: 100,
            file_ranges: FileRangeLimit::default(),
            corruption: CorruptionReporter::new().0,
            pauses: Pauses::default(),
            has_other_dirs: false,
            remote: None,
        };
        let (tail, (inbox, messages)) = (TailCache::new(Arc::new(Budget::new(0))), mpsc::channel(INBOX_MAX));
        let shard = Shard::new(rt.clone(), &settings, tail, Arc::new(dir), handles);
        rt.spawn_detached("shard", async move { drop(shard.run(messages).await) });
        let config = TopicConfig::in_force(&Layers::fixed(&settings.given, &Overrides::default()));
        let fixture = Fixture { rt, config, inbox };
        let (epoch, partition_epoch) = (LeaderEpoch(1), PartitionEpoch(1));
        let leadership = Leadership { epoch, isr: Isr::new(&[ME, OTHER], isr, 1), partition_epoch };
        assert_eq!(fixture.assign(Role::Leader(leadership)), Ok(()));
        fixture
    }

    /// Sends a message, and runs the shard until it waits.
    fn send<T>(&self, message: impl FnOnce(oneshot::Sender<T>) -> Message) -> Receiver<T> {
        let (reply, response) = oneshot::channel();
        assert!(self.inbox.try_send(message(reply)).is_ok());
        self.rt.run_tasks();
        response
    }

    fn call<T>(&self, message: impl FnOnce(oneshot::Sender<T>) -> Message) -> T {
        self.rt.block_on(self.send(message)).unwrap()
    }

    fn assign(&self, role: Role) -> Result<(), ErrorCode> {
        let (topic, config, traffic) = ("topic".into(), self.config.clone(), Arc::default());
        let (partition, has_others, is_lost, is_tiered) = (KEY, true, false, false);
        self.call(|done| {
            let assignment = AssignReplica {
                partition,
                topic,
                role,
                has_others,
                is_lost,
                config,
                is_tiered,
                traffic,
                done,
            };
            Message::AssignReplica(Box::new(assignment))
        })
    }

    fn produce(&self, acks: Acks) -> Receiver<Vec<Produced>> {
        self.send(|done| self.request(acks, done))
    }

    fn request(&self, acks: Acks, done: oneshot::Sender<Vec<Produced>>) -> Message {
        let mut builder = BatchBuilder::produced();
        builder.push(Timestamp(self.rt.wall_ms()), None, Some(b"value"));
        let (slot, keeps_alive, zstd, validated, faults_max, led_in, base_offset, transaction) =
            Default::default();
        let (partition, batch) = (KEY, builder.build());
        let parts = vec![ProducePart {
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
        }];
        let (deadline, applied) = (self.rt.now() + Duration::from_secs(5), oneshot::channel().0);
        Message::Produce(Produce {
            parts,
            acks,
            has_request_quota: false,
            deadline,
            applied,
            memory: None,
            done,
        })
    }

    /// The base offset, or the error.
    fn result(&self, response: Receiver<Vec<Produced>>) -> Result<Offset, ErrorCode> {
        self.rt.block_on(response).unwrap().remove(0).result.map(|it| it.base).map_err(|it| it.code)
    }

    /// The offset after the records that a fetch returns.
    fn fetch(&self, from: i64, replica: Option<ReplicaFetch>) -> Result<Option<Offset>, ErrorCode> {
        let parts = vec![FetchPart {
            replica,
            ..FetchPart::local(KEY, Offset(from), 1 << 20, ServingReplicas::Leader)
        }];
        let mut fetched = self
            .call(|reply| Message::Fetch(Fetch { parts, bytes_max: 1 << 20, watchers: Vec::new(), reply }));
        let Records::Disk { read, .. } = fetched.remove(0).result?.records else { return Ok(None) };
        Ok(self.rt.block_on(read)?.extent().map(|(_, to)| to))
    }

    fn fetch_as_follower(&self, from: i64) {
        let replica = ReplicaFetch {
            id: OTHER,
            broker: None,
            start: Offset::ZERO,
            durable: None,
            is_report: false,
            throttled: false,
        };
        self.fetch(from, Some(replica)).unwrap();
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        self.rt.end_tasks();
    }
}

#[test]
fn record_is_acknowledged_and_served_once_the_follower_has_it() {
    let shard = Fixture::leading(&[ME, OTHER]);
    let mut response = shard.produce(Acks::All);
    shard.fetch_as_follower(0);
    assert!(response.try_recv().is_err());
    assert_eq!(shard.fetch(0, None), Ok(None));

    shard.fetch_as_follower(1);
    assert_eq!(shard.result(response), Ok(Offset(0)));
    assert_eq!(shard.fetch(0, None), Ok(Some(Offset(1))));
}

#[test]
fn uncommitted_request_times_out_or_fails_with_the_leadership() {
    let shard = Fixture::leading(&[ME, OTHER]);
    assert_eq!(shard.result(shard.produce(Acks::All)), Err(ErrorCode::RequestTimedOut));

    let response = shard.produce(Acks::All);
    assert_eq!(shard.assign(Role::Follower { epoch: LeaderEpoch(2), leader: Some(OTHER) }), Ok(()));
    assert_eq!(shard.result(response), Err(ErrorCode::NotLeaderOrFollower));
}

#[test]
fn removed_replica_is_unknown_until_it_is_assigned_again() {
    let shard = Fixture::leading(&[ME, OTHER]);
    let response = shard.produce(Acks::All);
    let removal = |done| Message::RemoveReplica(RemoveReplica { partition: KEY, is_corrupt: false, done });
    assert_eq!(shard.call(removal), Ok(()));
    assert_eq!(shard.result(response), Err(ErrorCode::NotLeaderOrFollower));
    assert!(shard.call(Message::GetLogStats).is_empty());

    assert_eq!(shard.assign(Role::Follower { epoch: LeaderEpoch(2), leader: None }), Ok(()));
    assert_eq!(shard.call(Message::GetLogStats).len(), 1);
}

#[test]
fn failed_fsync_fails_its_request_and_all_later_ones_without_further_io() {
    let shard = Fixture::leading(&[ME]);
    assert_eq!(shard.result(shard.produce(Acks::Leader)), Ok(Offset(0)));
    shard.rt.disk().fail_syncs(1);
    assert_eq!(shard.result(shard.produce(Acks::Leader)), Err(ErrorCode::KafkaStorageError));

    let operations = shard.rt.disk().operations();
    assert_eq!(shard.result(shard.produce(Acks::Leader)), Err(ErrorCode::KafkaStorageError));
    assert_eq!(shard.fetch(0, None), Err(ErrorCode::KafkaStorageError));
    assert!(!shard.call(Message::Stop));
    assert_eq!(shard.rt.disk().operations(), operations);
}

#[test]
fn handover_holds_acks_1_and_drains_when_the_follower_has_the_log() {
    let shard = Fixture::leading(&[ME, OTHER]);
    assert_eq!(shard.result(shard.produce(Acks::Leader)), Ok(Offset(0)));
    let changes = vec![PlannedChange { partition: KEY, proposal: None }];
    let mut drained = shard.send(|drained| Message::BeginHandovers(BeginHandovers { changes, drained }));
    let held = shard.produce(Acks::Leader);
    assert!(drained.try_recv().is_err());

    shard.fetch_as_follower(1);
    assert!(drained.try_recv().is_ok());
    assert_eq!(shard.assign(Role::Follower { epoch: LeaderEpoch(2), leader: Some(OTHER) }), Ok(()));
    assert_eq!(shard.result(held), Err(ErrorCode::NotLeaderOrFollower));
    assert_eq!(shard.call(Message::GetLogStats)[0].end.0, Offset(1));
}

#[test]
fn moving_log_is_released_with_its_committed_records() {
    let (shard, copies) = (Fixture::leading(&[ME, OTHER]), Generations::default());
    let step = |step| Message::Move(KEY, Box::new(step));
    let response = shard.produce(Acks::All);
    let round = shard.call(|reply| step(MoveStep::Round { copy: copies.current(), suspect: None, reply }));
    assert_eq!((round.is_continued, round.end), (false, Some(Offset(1))));

    let (copy, partition_epoch) = (copies.current(), PartitionEpoch(1));
    let mut released = shard.send(|reply| {
        step(MoveStep::Close(CloseRequest { copy, partition_epoch, has_waited: false, reply }))
    });
    assert!(released.try_recv().is_err());
    shard.fetch_as_follower(1);
    assert_eq!(released.try_recv().unwrap().log.high_watermark, Offset(1));
    assert_eq!(shard.result(response), Ok(Offset(0)));
    assert_eq!(shard.fetch(0, None), Err(ErrorCode::NotLeaderOrFollower));
}

#[test]
fn stop_does_not_wait_for_a_move_that_was_queued_behind_an_append() {
    let (shard, copies) = (Fixture::leading(&[ME, OTHER]), Generations::default());
    let step = |step| Message::Move(KEY, Box::new(step));
    shard.call(|reply| step(MoveStep::Round { copy: copies.current(), suspect: None, reply }));
    let (copy, partition_epoch, (reply, released)) =
        (copies.current(), PartitionEpoch(1), oneshot::channel());
    let close = step(MoveStep::Close(CloseRequest { copy, partition_epoch, has_waited: false, reply }));

    // The shard gets the three messages in one turn.
    assert!(shard.inbox.try_send(shard.request(Acks::All, oneshot::channel().0)).is_ok());
    assert!(shard.inbox.try_send(close).is_ok());
    assert!(shard.call(Message::Stop));
    assert!(shard.rt.block_on(released).is_err());
}

#[test]
fn stop_closes_the_logs_cleanly() {
    let shard = Fixture::leading(&[ME]);
    let response = shard.produce(Acks::All);
    assert!(shard.call(Message::Stop));
    assert_eq!(shard.rt.disk().open_files(), 0);
    assert_eq!(shard.result(response), Ok(Offset(0)));
}
