//! Tests activation, registration, elections, and the committed and speculative images.

#[path = "controller_registration_test.rs"]
mod registration;

use super::*;
use crate::fixture::{Fixture, registration};
use crate::{
    AlterPartition, AlterPartitions, Atomicity, LeaderRecovery, NodeEndpoint, ReplicaChange, features,
};
use model::{LeaderEpoch, PartitionEpoch, PartitionIndex, Uuid};
use records::metadata::{
    AbortTransactionRecord, BeginTransactionRecord, ConfigRecord, EndTransactionRecord, FeatureLevelRecord,
    RegisterControllerRecord,
};

fn replicated(fixture: &mut Fixture, name: &str, factor: i16) {
    let mut topic = fixture.topic(name);
    (topic.partitions, topic.replication_factor) = (1, factor);
    fixture.create(vec![topic]).unwrap().remove(0).1.unwrap();
}

/// Leader, leader epoch, partition epoch and ISR of partition 0.
fn state(fixture: &Fixture, name: &str) -> (Option<i32>, i32, i32, Vec<i32>) {
    let partition = fixture.image().topic_named(name).unwrap().partition(PartitionIndex(0)).unwrap();
    let isr = partition.isr.iter().map(|id| id.0).collect();
    (partition.leader.map(|id| id.0), partition.leader_epoch.0, partition.partition_epoch.0, isr)
}

/// The eligible leader replicas of partition 0.
fn eligible(fixture: &Fixture, name: &str) -> Vec<i32> {
    let partition = fixture.image().topic_named(name).unwrap().partition(PartitionIndex(0)).unwrap();
    partition.elr.iter().map(|id| id.0).collect()
}

#[test]
fn first_leader_writes_bootstrap_records_in_transaction() {
    let fixture = Fixture::new();
    let records: Vec<_> = fixture.log.iter().map(|(_, record)| record.clone()).collect();
    let begin = BeginTransactionRecord { name: Some("Bootstrap records".to_owned()) };
    let level = |name: &str, feature_level| {
        MetadataRecord::FeatureLevel(FeatureLevelRecord { name: name.to_owned(), feature_level })
    };
    let config = ConfigRecord {
        resource_type: 4,
        resource_name: String::new(),
        name: "min.insync.replicas".to_owned(),
        value: Some("1".to_owned()),
    };
    assert_eq!(
        records,
        [
            MetadataRecord::BeginTransaction(begin),
            level("metadata.version", 30),
            level("eligible.leader.replicas.version", 1),
            level("transaction.version", 2),
            level("group.version", 1),
            level("share.version", 1),
            level("streams.version", 1),
            MetadataRecord::Config(config),
            MetadataRecord::EndTransaction(EndTransactionRecord {}),
        ]
    );
    let image = fixture.controller.committed();
    let finalized: Vec<_> = image.finalized_features().collect();
    assert_eq!(
        finalized,
        [
            ("eligible.leader.replicas.version", 1),
            ("group.version", 1),
            ("metadata.version", 30),
            ("share.version", 1),
            ("streams.version", 1),
            ("transaction.version", 2)
        ]
    );
    assert_eq!(image.finalized_features_epoch(), 9);
    for (name, level) in image.finalized_features() {
        assert!(features::supported()[name].contains(level));
    }
}

#[test]
fn later_leader_writes_nothing_unless_transaction_is_open() {
    let mut fixture = Fixture::new();
    fixture.resign();
    fixture.end = fixture.end.plus(1);
    fixture.controller.follow_to(fixture.end);
    assert_eq!(fixture.controller.became_leader(Instant(0), LeaderEpoch(2)).records, []);

    let mut fixture = Fixture::standby();
    let begin = MetadataRecord::BeginTransaction(BeginTransactionRecord { name: None });
    let level = FeatureLevelRecord { name: "metadata.version".to_owned(), feature_level: 30 };
    fixture.controller.follow(Offset(1), &[begin.clone(), level.into()]).unwrap();
    assert!(!fixture.controller.committed().is_bootstrapped(), "an open transaction is not visible");
    let records = fixture.controller.became_leader(Instant(0), LeaderEpoch(2)).records;
    let abort = AbortTransactionRecord { reason: Some("Controller failover".to_owned()) };
    assert_eq!(records[0], MetadataRecord::AbortTransaction(abort));
    assert_eq!(records[1..], Fixture::new().log.into_iter().map(|(_, record)| record).collect::<Vec<_>>());
    fixture.controller.appended(Offset(3), &records).unwrap();
    fixture.controller.committed_to(Offset(3 + records.len() as i64));
    assert!(
        fixture.controller.committed().is_bootstrapped()
            && fixture.controller.committed().transaction().is_none()
    );
}

#[test]
fn transaction_is_visible_only_after_its_end() {
    let topic = |name: &str, id| {
        let record = records::metadata::TopicRecord {
            name: name.to_owned(),
            topic_id: Uuid::from_random_bits(id, id),
        };
        MetadataRecord::Topic(record)
    };
    let begin = MetadataRecord::BeginTransaction(BeginTransactionRecord { name: None });
    let mut image = Fixture::with_brokers(&[1]).image().clone();
    let before = image.clone();
    let replay = |image: &mut ClusterImage, record: MetadataRecord| {
        let at = image.end();
        image.replay(at, &record).unwrap();
    };
    replay(&mut image, begin.clone());
    replay(&mut image, topic("a", 1));
    assert_eq!(image.visible(), &before);
    assert_eq!(image.transaction().unwrap().start, before.end());
    replay(&mut image, AbortTransactionRecord { reason: None }.into());
    let mut skipped = before.clone();
    skipped.skip_to(image.end());
    assert_eq!(image, skipped, "an aborted transaction only advances the offset");
    replay(&mut image, begin.clone());
    replay(&mut image, topic("b", 2));
    replay(&mut image, EndTransactionRecord {}.into());
    assert!(image.visible().topic_named("a").is_none() && image.visible().topic_named("b").is_some());
    replay(&mut image, begin.clone());
    assert_eq!(image.replay(image.end(), &begin), Err(ReplayError::Transaction));
}

#[test]
fn standby_rejects_requests_with_not_controller() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let topic = fixture.topic("orders");
    fixture.resign();
    assert_eq!(fixture.create(vec![topic]).unwrap_err().reason, Reason::NotController);
    let mut fixture = Fixture::standby();
    let request = fixture.registration(1);
    let rejection = fixture.controller.register_broker(&request, fixture.end, false).unwrap_err();
    assert_eq!(rejection.to_string(), "NotController: Node 1 is not the active controller.");
}

#[test]
fn committed_image_advances_batch_by_batch() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let committed = fixture.controller.committed().clone();
    replicated(&mut fixture, "first", 1);
    let after_first = fixture.end;
    replicated(&mut fixture, "second", 1);
    assert_eq!(fixture.controller.committed(), &committed);
    assert_eq!(fixture.controller.pending(), 2);
    assert!(!fixture.controller.committed_to(Offset(after_first.0 - 1)));
    assert!(fixture.controller.committed_to(after_first));
    assert!(fixture.controller.committed().topic_named("first").is_some());
    assert!(fixture.controller.committed().topic_named("second").is_none());
    fixture.resign();
    assert!(fixture.image().topic_named("second").is_none(), "resigning discards uncommitted records");
    assert_eq!(fixture.image(), fixture.controller.committed());
    assert_eq!(fixture.image(), &fixture.replayed());
}

#[test]
fn restarted_broker_leads_again_in_new_epoch() {
    let mut fixture = Fixture::with_brokers(&[1]);
    replicated(&mut fixture, "orders", 1);
    assert_eq!(state(&fixture, "orders"), (Some(1), 0, 0, vec![1]));
    let first = fixture.epoch_of(1);
    let second = fixture.restart(1);
    assert!(second > first, "a new incarnation has a new epoch");
    assert!(fixture.image().broker(BrokerId(1)).unwrap().fenced);
    assert_eq!(state(&fixture, "orders"), (None, 1, 1, vec![]));
    assert_eq!(eligible(&fixture, "orders"), [1], "broker 1 has all committed records");
    let stale = fixture.controller.fence_dead_broker(BrokerId(1), first).unwrap_err();
    let expected = format!("StaleBrokerEpoch: Expected broker epoch {second}, but got broker epoch {first}");
    assert_eq!(stale.to_string(), expected);
    fixture.unfence(1);
    assert_eq!(state(&fixture, "orders"), (Some(1), 2, 2, vec![1]));
    let records = fixture.log.len();
    fixture.unfence(1);
    assert_eq!(fixture.log.len(), records, "unfencing an unfenced broker writes nothing");
}

#[test]
fn unclean_restart_removes_broker_from_elr() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    replicated(&mut fixture, "orders", 2);
    replicated(&mut fixture, "alone", 1);
    let summary = |fixture: &Fixture, name| {
        let (leader, _, _, isr) = state(fixture, name);
        (leader, isr, eligible(fixture, name))
    };
    fixture.fence(2);
    fixture.fence(1);
    assert_eq!(summary(&fixture, "orders"), (None, vec![], vec![1]));
    fixture.register(1);
    assert_eq!(summary(&fixture, "orders"), (None, vec![], vec![]));
    fixture.unfence(2);
    assert_eq!(summary(&fixture, "orders"), (None, vec![], vec![]), "broker 2 may lack committed records");
    fixture.unfence(1);
    assert_eq!(
        summary(&fixture, "orders"),
        (None, vec![], vec![]),
        "broker 2 may have records that broker 1 lost"
    );
    fixture.recover();
    assert_eq!(summary(&fixture, "orders"), (Some(1), vec![1], vec![]), "broker 1 is the last known leader");
    let partition = fixture.image().topic_named("orders").unwrap().partition(PartitionIndex(0)).unwrap();
    assert_eq!(partition.recovery, LeaderRecovery::Recovering);
    assert_eq!(partition.last_known_elr, []);
    let (leader, isr, elr) = summary(&fixture, "alone");
    assert!(leader == Some(1) || leader == Some(2));
    assert_eq!((isr.len(), elr.len()), (1, 0));
}

#[test]
fn last_isr_member_stays_in_isr_without_elr_feature() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let level = FeatureLevelRecord { name: features::ELIGIBLE_LEADER_REPLICAS.to_owned(), feature_level: 0 };
    fixture.append(Decision::atomic(vec![level.into()], ()));
    replicated(&mut fixture, "orders", 1);
    fixture.register(1);
    assert_eq!(state(&fixture, "orders"), (None, 1, 1, vec![1]), "the last of the ISR stays in it");
    fixture.unfence(1);
    assert_eq!(state(&fixture, "orders"), (Some(1), 2, 2, vec![1]));
}

#[test]
fn unsupported_client_feature_is_replayed_but_blocks_registration() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let level = |name: &str, feature_level| FeatureLevelRecord { name: name.to_owned(), feature_level };
    for name in features::CLIENT_FEATURES {
        fixture.append(Decision::atomic(vec![level(name, 3).into()], ()));
        let request = fixture.registration(2);
        let rejected = fixture.controller.register_broker(&request, fixture.end, false);
        assert_eq!(rejected.unwrap_err().reason, Reason::UnsupportedVersion);
        fixture.append(Decision::atomic(vec![level(name, 0).into()], ()));
    }
    fixture.register(2);
    let mut standby = Fixture::standby();
    let unknown = standby.controller.follow(Offset(0), &[level("some.version", 1).into()]);
    assert!(unknown.is_err(), "an unknown feature may change the record format");
}

#[test]
fn replica_in_missing_directory_is_not_elected() {
    let mut fixture = Fixture::with_brokers(&[1]);
    replicated(&mut fixture, "orders", 1);
    let mut request = fixture.registration(1);
    request.previous_epoch = Some(fixture.epoch_of(1));
    request.directories = vec![crate::fixture::directory(7)];
    let decision = fixture.controller.register_broker(&request, fixture.end, false).unwrap();
    fixture.append(decision);
    fixture.unfence(1);
    assert_eq!(state(&fixture, "orders"), (None, 1, 1, vec![]));
    assert_eq!(eligible(&fixture, "orders"), [1]);
}

#[test]
fn replica_rebuilt_in_new_directory_can_lead() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    replicated(&mut fixture, "orders", 2);
    let mut request = fixture.registration(1);
    request.directories = vec![crate::fixture::directory(7)];
    let decision = fixture.controller.register_broker(&request, fixture.end, false).unwrap();
    fixture.append(decision);
    let directories = |fixture: &Fixture| {
        let topic = fixture.image().topic_named("orders").unwrap();
        let partition = topic.partition(PartitionIndex(0)).unwrap();
        [BrokerId(1), BrokerId(2)].map(|id| partition.directory(id).unwrap())
    };
    assert_eq!(directories(&fixture), [1, 2].map(crate::fixture::directory), "the replica is incomplete");
    fixture.unfence(1);
    assert_eq!(state(&fixture, "orders"), (Some(2), 1, 1, vec![2]));
    let alter = AlterPartition {
        key: fixture.image().topic_named("orders").unwrap().key(PartitionIndex(0)),
        leader_epoch: LeaderEpoch(1),
        partition_epoch: PartitionEpoch(1),
        isr: [2, 1].map(|id| (BrokerId(id), None)).to_vec(),
        recovery: LeaderRecovery::Recovered,
    };
    let epoch = fixture.epoch_of(2);
    let alter = AlterPartitions { leader: BrokerId(2), epoch, partitions: vec![alter] };
    let decision = fixture.controller.alter_partitions(&alter).unwrap();
    fixture.append(decision);
    assert_eq!(directories(&fixture), [7, 2].map(crate::fixture::directory));
    fixture.fence(2);
    assert_eq!(
        state(&fixture, "orders"),
        (Some(1), 2, 3, vec![1]),
        "the rebuilt replica has all committed records"
    );
}

#[test]
fn last_leader_with_replaced_disk_is_not_elected() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    replicated(&mut fixture, "orders", 2);
    fixture.fence(2);
    fixture.replace_disk(1);
    assert_eq!(state(&fixture, "orders"), (None, 1, 2, vec![]), "a replica on an empty disk cannot lead");
    fixture.unfence(2);
    assert_eq!(state(&fixture, "orders"), (None, 1, 2, vec![]));
}

#[test]
fn leaders_are_elected_from_isr() {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
    replicated(&mut fixture, "orders", 3);
    fixture.fence(1);
    assert_eq!(state(&fixture, "orders"), (Some(2), 1, 1, vec![2, 3]));
    fixture.fence(3);
    assert_eq!(
        state(&fixture, "orders"),
        (Some(2), 1, 2, vec![2]),
        "shrinking the ISR keeps the leader epoch"
    );
    fixture.shut_down(2);
    assert_eq!(state(&fixture, "orders"), (None, 2, 3, vec![]));
    fixture.unfence(1);
    assert_eq!(state(&fixture, "orders"), (None, 2, 3, vec![]), "broker 1 may lack records");
    let epoch = fixture.restart(2);
    fixture.unfence(2);
    assert_eq!(fixture.epoch_of(2), epoch);
    assert_eq!(state(&fixture, "orders"), (Some(2), 3, 4, vec![2]));
}

#[test]
fn partial_fence_is_completed_by_next_controller() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    for name in ["a", "b", "c"] {
        replicated(&mut fixture, name, 2);
    }
    fixture.commit();
    let before = fixture.end;
    let decision = fixture.controller.fence_dead_broker(BrokerId(1), fixture.epoch_of(1)).unwrap();
    let sizes: Vec<_> = decision.batches(3).map(<[_]>::len).collect();
    assert_eq!((sizes, decision.atomicity), (vec![3, 1], Atomicity::Prefixes));
    fixture.append(decision);
    fixture.controller.committed_to(before.plus(2));
    fixture.resign();
    let leads = |fixture: &Fixture, id| -> usize {
        ["a", "b", "c"].iter().filter(|name| state(fixture, name).0 == Some(id)).count()
    };
    assert_eq!((leads(&fixture, 1), fixture.image().broker(BrokerId(1)).unwrap().fenced), (1, false));
    fixture.lead();
    fixture.fence(1);
    assert_eq!((leads(&fixture, 1), leads(&fixture, 2)), (0, 3));
    assert!(fixture.image().broker(BrokerId(1)).unwrap().fenced);
}

#[test]
fn partial_unfence_is_completed_by_next_heartbeat() {
    let mut fixture = Fixture::with_brokers(&[1]);
    for name in ["a", "b", "c"] {
        replicated(&mut fixture, name, 1);
    }
    fixture.fence(1);
    fixture.commit();
    let before = fixture.end;
    fixture.unfence(1);
    fixture.controller.committed_to(before.plus(2));
    fixture.resign();
    fixture.lead();
    let leads =
        |fixture: &Fixture| ["a", "b", "c"].iter().filter(|name| state(fixture, name).0 == Some(1)).count();
    assert_eq!((leads(&fixture), fixture.image().broker(BrokerId(1)).unwrap().fenced), (1, false));
    fixture.heartbeat(1);
    assert_eq!(leads(&fixture), 3);
}

#[test]
fn unclean_election_happens_if_topic_enables_it() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    let mut topic = fixture.topic("careless");
    (topic.partitions, topic.replication_factor) = (1, 2);
    topic.configs = vec![("unclean.leader.election.enable".to_owned(), Some("true".to_owned()))];
    fixture.create(vec![topic]).unwrap();
    fixture.fence(2);
    fixture.fence(1);
    assert_eq!(state(&fixture, "careless"), (None, 1, 2, vec![]));
    fixture.unfence(2);
    assert_eq!(state(&fixture, "careless"), (Some(2), 2, 3, vec![2]));
    let partition = fixture.image().topic_named("careless").unwrap().partition(PartitionIndex(0)).unwrap();
    assert_eq!(partition.recovery, LeaderRecovery::Recovering);
}

#[test]
fn producer_ids_are_allocated_in_blocks_for_current_broker_epoch() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    let mut next = |id| {
        let epoch = fixture.epoch_of(id);
        let decision = fixture.controller.allocate_producer_ids(BrokerId(id), epoch).unwrap();
        fixture.append(decision)
    };
    let block = |first| crate::ProducerIdBlock { first: model::ProducerId(first), size: 1000 };
    assert_eq!([next(1), next(2), next(1)], [block(0), block(1000), block(2000)]);
    let rejection = fixture.controller.allocate_producer_ids(BrokerId(1), BrokerEpoch(0)).unwrap_err();
    assert_eq!(rejection.reason, Reason::StaleBrokerEpoch);
    let last =
        records::metadata::ProducerIdsRecord { next_producer_id: i64::MAX - 999, ..Default::default() };
    fixture.append(Decision::atomic(vec![last.into()], ()));
    let epoch = fixture.epoch_of(1);
    let rejection = fixture.controller.allocate_producer_ids(BrokerId(1), epoch).unwrap_err();
    assert_eq!(rejection.reason, Reason::Unexpected);
}

#[test]
fn changes_list_effects_on_each_broker() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    replicated(&mut fixture, "kept", 2);
    replicated(&mut fixture, "untouched", 1);
    let before = fixture.image().clone();
    assert!(fixture.image().changes_since(&before).is_empty());
    let mut topic = fixture.topic("new");
    topic.partitions = 2;
    topic.configs = vec![("segment.ms".to_owned(), Some("5".to_owned()))];
    let new = fixture.create(vec![topic]).unwrap().remove(0).1.unwrap().id;
    fixture.fence(2);
    let changes = fixture.image().changes_since(&before);
    assert_eq!((changes.topics_created.as_slice(), changes.topics_removed.len()), (&[new][..], 0));
    assert_eq!(changes.configs, [crate::ConfigResource::topic("new")]);
    assert_eq!((changes.brokers.as_slice(), changes.features), (&[BrokerId(2)][..], false));
    let effects = |broker| -> Vec<(ReplicaChange, String)> {
        let mut effects: Vec<_> = changes
            .of(BrokerId(broker))
            .map(|(effect, change)| (effect, format!("{}-{}", change.topic, change.key.index)))
            .collect();
        effects.sort_by(|a, b| a.1.cmp(&b.1));
        effects
    };
    assert_eq!(
        effects(1),
        [(ReplicaChange::Changed, "kept-0".to_owned()), (ReplicaChange::Gained, "new-0".to_owned())]
    );
    assert_eq!(
        effects(2),
        [(ReplicaChange::Changed, "kept-0".to_owned()), (ReplicaChange::Gained, "new-1".to_owned())]
    );
    let back = before.changes_since(fixture.image());
    assert_eq!(back.topics_removed, [new]);
    assert_eq!(back.of(BrokerId(1)).filter(|(effect, _)| *effect == ReplicaChange::Lost).count(), 1);
}

#[test]
fn invalid_records_fail_replay_and_leave_image_unchanged() {
    let fixture = Fixture::with_brokers(&[1]);
    let end = fixture.end;
    let rejected = |record: MetadataRecord| {
        let mut image = fixture.image().clone();
        let error = image.replay(end, &record).unwrap_err();
        assert_eq!(&image, fixture.image());
        error.to_string()
    };
    let unknown_id = Uuid::ZERO;
    assert_eq!(
        rejected(records::metadata::RemoveTopicRecord { topic_id: unknown_id }.into()),
        format!("no topic has the id {unknown_id}")
    );
    let partition = records::metadata::PartitionRecord {
        partition_id: 0,
        topic_id: unknown_id,
        replicas: vec![1],
        directories: vec![unknown_id; 2],
        ..Default::default()
    };
    let expected = format!("partition {unknown_id}-0 does not have one directory per replica");
    assert_eq!(rejected(partition.into()), expected);
    let level = FeatureLevelRecord { name: "metadata.version".to_owned(), feature_level: 34 };
    assert_eq!(
        rejected(level.into()),
        "feature metadata.version is finalized at level 34, which is not supported"
    );
    assert_eq!(
        rejected(EndTransactionRecord {}.into()),
        "a metadata transaction is nested or ends without a begin record"
    );
    let acl = records::metadata::AccessControlEntryRecord::default();
    assert_eq!(rejected(acl.into()), "invalid value for AccessControlEntryRecord.ResourceType: 0");
}
