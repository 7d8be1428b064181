//! The test fixture: a controller and its log. Decisions are appended immediately and committed on demand.

use crate::brokers::registration;
use crate::{
    AlterConfigs, AlterPartition, AlterPartitions, AlteredConfig, AlteredResource, ApiError,
    AssignDirectories, BrokerHeartbeat, BrokerRegistration, ClusterImage, Controller, CreateTopics, Decision,
    ElectLeaders, ElectionOutcomes, HeartbeatReply, LeaderRecovery, NewTopic, NodeEndpoint, Permits, Reason,
    ReplicaAssignment, ResourceKind, Settings, TimedAction, TopicDraws, TopicOutcome, features,
};
use model::config::Overrides;
use model::time::Duration;
use model::{
    BrokerEpoch, BrokerId, ClusterId, DirectoryId, Instant, LeaderEpoch, Offset, PartitionIndex,
    PartitionKey, Uuid,
};
use records::metadata::MetadataRecord;
use std::sync::Arc;

/// A controller, its log and a source of random values.
pub struct Fixture {
    pub controller: Controller,
    /// The appended records with their offsets. Resigning removes the uncommitted ones.
    pub log: Vec<(Offset, MetadataRecord)>,
    pub end: Offset,
    pub epoch: LeaderEpoch,
    pub random_counter: u64,
    /// The current time.
    pub now: Instant,
    /// The maximum batch size for decisions that can be split.
    pub batch_max: usize,
}

impl Fixture {
    /// An active controller whose bootstrap records are committed.
    pub fn new() -> Fixture {
        let mut fixture = Fixture::standby();
        fixture.lead();
        fixture.commit();
        fixture
    }

    /// The settings with Kafka's defaults for replication.
    pub fn settings() -> Settings {
        let fixed = [("min.insync.replicas".into(), "1".into())].into();
        Settings { default_replication_factor: Some(1), fixed, ..Fixture::settings_without_defaults() }
    }

    pub fn settings_without_defaults() -> Settings {
        Settings {
            node: BrokerId(1),
            num_partitions: 2,
            default_replication_factor: None,
            fixed: Overrides::new(),
            session_timeout: Duration::from_secs(9),
            delete_topics: true,
            leader_balance: Some(Duration::from_secs(300)),
        }
    }

    pub fn standby() -> Fixture {
        let controller = Controller::new(cluster_id(), Fixture::settings());
        Fixture {
            controller,
            log: Vec::new(),
            end: Offset::ZERO,
            epoch: LeaderEpoch(0),
            random_counter: 0,
            now: Instant(0),
            batch_max: 2,
        }
    }

    /// An active controller with these brokers registered and unfenced.
    pub fn with_brokers(ids: &[i32]) -> Fixture {
        let mut fixture = Fixture::new();
        ids.iter().for_each(|id| fixture.join(*id));
        fixture.commit();
        fixture
    }

    /// Like `with_brokers`, with no setting for the replication factor or the minimum ISR.
    pub fn without_defaults(ids: &[i32]) -> Fixture {
        let controller = Controller::new(cluster_id(), Fixture::settings_without_defaults());
        let mut fixture = Fixture { controller, ..Fixture::standby() };
        fixture.lead();
        ids.iter().for_each(|id| fixture.join(*id));
        fixture
    }

    pub fn join(&mut self, id: i32) {
        self.register(id);
        self.unfence(id);
    }

    /// Sets or deletes a config of a topic, or with `None` of all brokers.
    pub fn set_config(&mut self, topic: Option<&str>, name: &str, value: Option<&str>) {
        let (operation, value) = (i8::from(value.is_none()), value.map(str::to_owned));
        let resource = AlteredResource {
            kind: if topic.is_some() { ResourceKind::Topic } else { ResourceKind::Broker }.code(),
            name: topic.unwrap_or_default().to_owned(),
            configs: vec![AlteredConfig { name: name.to_owned(), operation, value }],
        };
        let request = AlterConfigs { resources: vec![resource], replaces: false, validate_only: false };
        let decision = self.controller.alter_configs(&request).unwrap();
        self.append(decision).remove(0).unwrap();
    }

    /// Wins an election: skips the control record's offset, then appends the activation records.
    pub fn lead(&mut self) {
        self.epoch = self.epoch.next();
        self.end = self.end.plus(1);
        self.controller.follow_to(self.end);
        let decision = self.controller.became_leader(self.now, self.epoch);
        self.append(decision);
    }

    /// Appends a decision, after checking that its records survive encoding and decoding.
    pub fn append<T>(&mut self, decision: Decision<T>) -> T {
        let bytes = decision.records.iter().map(|record| record.encode().unwrap());
        let records: Vec<_> = bytes.map(|bytes| MetadataRecord::decode(bytes).unwrap()).collect();
        assert_eq!(records, decision.records, "records survive encoding and decoding");
        for batch in decision.batches(self.batch_max) {
            self.controller.appended(self.end, batch).unwrap();
            self.image().assert_invariants();
            for record in batch {
                self.log.push((self.end, record.clone()));
                self.end = self.end.plus(1);
            }
        }
        decision.reply
    }

    pub fn commit(&mut self) -> bool {
        self.controller.committed_to(self.end)
    }

    pub fn resign(&mut self) {
        self.controller.resigned();
        let kept = self.controller.committed().end();
        self.log.retain(|(offset, _)| *offset < kept);
        self.end = self.end.max(kept);
    }

    pub fn next_random(&mut self) -> u64 {
        // The splitmix64 finalizer over a counter. Any well-distributed values will do.
        self.random_counter += 1;
        let mut z = self.random_counter.wrapping_mul(0x9e37_79b9_7f4a_7c15);
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    pub fn registration(&mut self, id: i32) -> BrokerRegistration {
        let incarnation = Uuid::from_random_bits(self.next_random(), self.next_random());
        registration(id, incarnation)
    }

    pub fn register(&mut self, id: i32) -> BrokerEpoch {
        let request = self.registration(id);
        let decision = self.controller.register_broker(&request, self.end, false).unwrap();
        self.append(decision)
    }

    /// Registers a new incarnation that has lost no records.
    pub fn restart(&mut self, id: i32) -> BrokerEpoch {
        let mut request = self.registration(id);
        request.previous_epoch = Some(self.epoch_of(id));
        let decision = self.controller.register_broker(&request, self.end, false).unwrap();
        self.append(decision)
    }

    /// Registers and unfences a new incarnation with an empty disk.
    pub fn replace_disk(&mut self, id: i32) {
        let mut request = self.registration(id);
        request.directories = vec![directory(7)];
        let decision = self.controller.register_broker(&request, self.end, false).unwrap();
        self.append(decision);
        self.unfence(id);
    }

    /// An active controller with these brokers unfenced, each with the directories `disk(id, 0..3)`.
    pub fn with_disks(ids: &[i32]) -> Fixture {
        let mut fixture = Fixture::new();
        for id in ids {
            fixture.restart_with(*id, &[0, 1, 2], false);
        }
        fixture.commit();
        fixture
    }

    /// Registers and unfences a new incarnation with these directories.
    pub fn restart_with(&mut self, id: i32, disks: &[u64], is_clean: bool) {
        let mut request = self.registration(id);
        request.directories = disks.iter().map(|index| disk(id, *index)).collect();
        request.previous_epoch = is_clean.then(|| self.epoch_of(id));
        let decision = self.controller.register_broker(&request, self.end, false).unwrap();
        self.append(decision);
        self.unfence(id);
    }

    /// Registers the same incarnation again, with these directories.
    pub fn amend(&mut self, id: i32, disks: &[u64]) -> BrokerEpoch {
        let mut request = registration(id, self.image().broker(BrokerId(id)).unwrap().incarnation);
        request.directories = disks.iter().map(|index| disk(id, *index)).collect();
        let decision = self.controller.register_broker(&request, self.end, true).unwrap();
        self.append(decision)
    }

    /// Sends a heartbeat that reports these directories as offline.
    pub fn report_offline(&mut self, id: i32, disks: &[u64]) -> HeartbeatReply {
        let last = Offset(self.end.0 - 1);
        self.heartbeat_with(id, |request| {
            request.metadata_offset = last;
            request.offline_directories = disks.iter().map(|index| disk(id, *index)).collect();
        })
    }

    /// Assigns a broker's replica to a directory.
    pub fn assign(&mut self, id: i32, key: PartitionKey, directory: DirectoryId) -> Result<(), Reason> {
        let directories = [(key, directory)].into();
        let request = AssignDirectories { broker: BrokerId(id), epoch: self.epoch_of(id), directories };
        let decision = self.controller.assign_directories(&request).unwrap();
        self.append(decision).remove(0).1.map_err(|error| error.reason)
    }

    /// Creates a topic with one partition on `replicas`.
    pub fn create_on(&mut self, name: &str, replicas: &[i32], configs: &[(&str, &str)]) -> PartitionKey {
        let mut topic = self.topic(name);
        topic.assignments = vec![ReplicaAssignment { partition: 0, brokers: replicas.to_vec() }];
        topic.configs =
            configs.iter().map(|(name, value)| (name.to_string(), Some(value.to_string()))).collect();
        self.create(vec![topic]).unwrap().remove(0).1.unwrap();
        self.image().topic_named(name).unwrap().key(PartitionIndex(0))
    }

    /// Asks, as the partition's leader, to add a replica to the ISR.
    pub fn expand_isr(&mut self, key: PartitionKey, id: i32) -> Result<(), Reason> {
        let partition = self.image().partition(key).unwrap();
        let leader = partition.leader.unwrap();
        let requested = AlterPartition {
            key,
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            isr: partition.isr.iter().chain([&BrokerId(id)]).map(|id| (*id, None)).collect(),
            recovery: LeaderRecovery::Recovered,
        };
        let request = AlterPartitions { leader, epoch: self.epoch_of(leader.0), partitions: vec![requested] };
        let decision = self.controller.alter_partitions(&request).unwrap();
        self.append(decision).remove(0).1.map(drop).map_err(|error| error.reason)
    }

    pub fn epoch_of(&self, id: i32) -> BrokerEpoch {
        self.image().broker(BrokerId(id)).unwrap().epoch
    }

    pub fn unfence(&mut self, id: i32) {
        let last = Offset(self.end.0 - 1);
        self.heartbeat_with(id, |request| request.metadata_offset = last);
    }

    pub fn fence(&mut self, id: i32) {
        let decision = self.controller.fence_dead_broker(BrokerId(id), self.epoch_of(id)).unwrap();
        self.append(decision);
    }

    pub fn shut_down(&mut self, id: i32) {
        let (broker, settings) = (BrokerId(id), Fixture::settings());
        let decision = registration::shut_down(self.image(), broker, self.epoch_of(id), &settings).unwrap();
        self.append(decision);
    }

    /// Sends a heartbeat from a broker that has applied all committed records.
    pub fn heartbeat(&mut self, id: i32) -> HeartbeatReply {
        self.heartbeat_with(id, |_| {})
    }

    pub fn heartbeat_with(&mut self, id: i32, change: impl FnOnce(&mut BrokerHeartbeat)) -> HeartbeatReply {
        let mut request = BrokerHeartbeat {
            id: BrokerId(id),
            epoch: self.epoch_of(id),
            metadata_offset: Offset(self.controller.committed().end().0 - 1),
            want_fence: false,
            want_shutdown: false,
            offline_directories: Vec::new(),
            cordoned_directories: None,
        };
        change(&mut request);
        let decision = self.controller.heartbeat(self.now, &request).unwrap();
        self.append(decision)
    }

    /// Runs the due unclean recoveries without any responses from replicas.
    pub fn recover(&mut self) {
        let decision = self.controller.recover(&self.controller.recoveries()).unwrap();
        self.append(decision);
    }

    /// Handles an ElectLeaders request without any responses from replicas.
    pub fn elect(&mut self, request: &ElectLeaders) -> Vec<ElectionOutcomes> {
        let decision = self.controller.elect_leaders(request, &self.controller.recoveries_for(request));
        self.append(decision.unwrap())
    }

    /// Advances the time and runs the due actions. Returns the brokers that were fenced.
    pub fn advance(&mut self, time: Duration) -> Vec<i32> {
        self.now = self.now + time;
        let mut fenced = Vec::new();
        while let Some(decision) = self.controller.expire(self.now) {
            if let TimedAction::Fenced(id, _) = self.append(decision) {
                fenced.push(id.0);
            }
        }
        fenced
    }

    pub fn image(&self) -> &ClusterImage {
        self.controller.speculative()
    }

    /// A new topic with default settings, for the test to adjust.
    pub fn topic(&mut self, name: &str) -> NewTopic {
        let draws = TopicDraws { id: [self.next_random(), self.next_random()], start: 0 };
        NewTopic {
            name: name.to_owned(),
            partitions: -1,
            replication_factor: -1,
            assignments: Vec::new(),
            configs: Vec::new(),
            draws,
        }
    }

    pub fn create(&mut self, topics: Vec<NewTopic>) -> Result<Vec<TopicOutcome>, ApiError> {
        let request = CreateTopics { topics, validate_only: false };
        let decision = self.controller.create_topics(&request, &mut Permits::unlimited())?;
        Ok(self.append(decision))
    }

    /// The image that results from replaying the whole log.
    pub fn replayed(&self) -> ClusterImage {
        let mut image = ClusterImage::new(cluster_id());
        for (offset, record) in &self.log {
            image.replay(*offset, record).unwrap();
        }
        image
    }
}

pub fn cluster_id() -> ClusterId {
    ClusterId(Arc::from("tide"))
}

pub fn registration(id: i32, incarnation: Uuid) -> BrokerRegistration {
    let endpoint = NodeEndpoint {
        name: "PLAINTEXT".to_owned(),
        host: format!("b{id}"),
        port: 9092,
        security_protocol: 0,
    };
    BrokerRegistration {
        id: BrokerId(id),
        cluster_id: cluster_id(),
        incarnation,
        endpoints: vec![endpoint],
        features: features::supported(),
        rack: None,
        directories: vec![directory(id)],
        previous_epoch: None,
    }
}

pub fn directory(id: i32) -> DirectoryId {
    DirectoryId(Uuid::from_random_bits(id as u64 + 1, 7))
}

/// One of a broker's several directories.
pub fn disk(id: i32, index: u64) -> DirectoryId {
    DirectoryId(Uuid::from_random_bits(id as u64 + 1, 100 + index))
}
