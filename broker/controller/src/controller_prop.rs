//! Property test: after any sequence of decisions, commits, resignations and elections, the images match the
//! log (I15).

use super::*;
use crate::fixture::{Fixture, cluster_id};
use crate::partitions::election::ElectionRulesCache;
use crate::topics::create_topics::ReplicaAssignment;
use crate::{
    AlterConfigs, AlterPartition, AlterPartitions, AlteredConfig, AlteredResource, Changes, ConfigResource,
    ElectionKind, LeaderRecovery, LoseReplicas, MorePartitions, PartitionChange, ReassignPartitions,
    ReassignedPartition, ReplicaChange, ResourceKind,
};
use model::{PartitionEpoch, PartitionIndex, PartitionKey, TopicId};
use proptest::prelude::*;
use std::collections::BTreeMap;

/// One step of a test case.
#[derive(Clone, Debug)]
enum Step {
    Register {
        id: i32,
        lossless: bool,
    },
    Unfence(i32),
    Fence(i32),
    ShutDown(i32),
    Heartbeat {
        id: i32,
        applied: u8,
        want_fence: bool,
        want_shutdown: bool,
    },
    Contact(i32),
    FoundDead(i32),
    AdvanceTime(u64),
    Create {
        name: usize,
        partitions: i32,
        factor: i16,
        start: u64,
        unclean: bool,
    },
    Assign {
        name: usize,
        brokers: Vec<i32>,
    },
    Remove(usize),
    Grow {
        name: usize,
        count: i32,
        start: u64,
    },
    Unregister(i32),
    ProducerIds(i32),
    Elect {
        unclean: bool,
    },
    Alter {
        name: usize,
        mask: u8,
        stale: bool,
    },
    /// A broker loses its replica of a topic's first partition.
    Lose {
        name: usize,
        id: i32,
    },
    /// Reassigns a topic's first partition, or cancels its reassignment for `None`.
    Reassign {
        name: usize,
        brokers: Option<Vec<i32>>,
    },
    /// Alters the configs of one topic, or the cluster defaults for `None`.
    Configure {
        name: Option<usize>,
        min_isr: u8,
        unclean: bool,
    },
    Commit(u8),
    Recover,
    Resign,
    Lead,
}

const NAMES: [&str; 6] = ["a", "b.c", "b_c", "d", "e.f", "__consumer_offsets"];

fn step() -> impl Strategy<Value = Step> {
    let broker = 1..5i32;
    let name = 0..NAMES.len();
    prop_oneof![
        3 => (broker.clone(), any::<bool>()).prop_map(|(id, lossless)| Step::Register { id, lossless }),
        3 => broker.clone().prop_map(Step::Unfence),
        2 => broker.clone().prop_map(Step::Fence),
        1 => broker.clone().prop_map(Step::ShutDown),
        6 => (broker.clone(), any::<u8>(), prop::bool::weighted(0.1), prop::bool::weighted(0.2))
            .prop_map(|(id, applied, want_fence, want_shutdown)| Step::Heartbeat { id, applied, want_fence, want_shutdown }),
        1 => broker.clone().prop_map(Step::Contact),
        1 => broker.clone().prop_map(Step::FoundDead),
        2 => (0..12u64).prop_map(Step::AdvanceTime),
        4 => (name.clone(), -1..5i32, -1..4i16, any::<u64>(), any::<bool>())
            .prop_map(|(name, partitions, factor, start, unclean)| Step::Create { name, partitions, factor, start, unclean }),
        1 => (name.clone(), prop::collection::vec(1..6i32, 0..4)).prop_map(|(name, brokers)| Step::Assign { name, brokers }),
        1 => name.clone().prop_map(Step::Remove),
        1 => (name, 0..8i32, any::<u64>()).prop_map(|(name, count, start)| Step::Grow { name, count, start }),
        1 => broker.clone().prop_map(Step::Unregister),
        1 => broker.prop_map(Step::ProducerIds),
        1 => any::<bool>().prop_map(|unclean| Step::Elect { unclean }),
        4 => (0..NAMES.len(), any::<u8>(), prop::bool::weighted(0.1))
            .prop_map(|(name, mask, stale)| Step::Alter { name, mask, stale }),
        2 => (0..NAMES.len(), 1..5i32).prop_map(|(name, id)| Step::Lose { name, id }),
        2 => (0..NAMES.len(), prop::option::weighted(0.8, prop::collection::vec(1..6i32, 1..4)))
            .prop_map(|(name, brokers)| Step::Reassign { name, brokers }),
        2 => (prop::option::of(0..NAMES.len()), 1..4u8, prop::bool::weighted(0.2))
            .prop_map(|(name, min_isr, unclean)| Step::Configure { name, min_isr, unclean }),
        4 => any::<u8>().prop_map(Step::Commit),
        3 => Just(Step::Recover),
        1 => Just(Step::Resign),
        2 => Just(Step::Lead),
    ]
}

/// Applies a step if it is possible. The request may be rejected, but an accepted one must have its specified
/// effect.
fn apply(fixture: &mut Fixture, step: &Step) {
    let registered = |fixture: &Fixture, id: &i32| fixture.image().broker(BrokerId(*id)).is_some();
    match step {
        Step::Lead if fixture.controller.active().is_none() => fixture.lead(),
        Step::Commit(share) => {
            let from = fixture.controller.committed().end().0;
            let to = from + (fixture.end.0 - from) * i64::from(*share) / 255;
            fixture.controller.committed_to(Offset(to));
        }
        _ if fixture.controller.active().is_none() => {}
        Step::Resign => {
            let committed = fixture.controller.committed().clone();
            fixture.resign();
            assert_eq!(fixture.image(), &committed, "resigning reverts to the committed image");
        }
        Step::Register { id, lossless } => {
            let restarts = *lossless && registered(fixture, id);
            let epoch = if restarts { fixture.restart(*id) } else { fixture.register(*id) };
            let eligible = fixture.image().partitions_eligible_on(BrokerId(*id)).count();
            assert!(restarts || eligible == 0, "a broker that may have lost records is in no ELR");
            let broker = fixture.image().broker(BrokerId(*id)).unwrap();
            assert!(broker.fenced && broker.epoch == epoch);
            assert_eq!(led_by(fixture, *id), 0, "a new incarnation leads nothing");
        }
        Step::Unfence(id) if registered(fixture, id) => fixture.unfence(*id),
        Step::Fence(id) if registered(fixture, id) => {
            fixture.fence(*id);
            assert_eq!(led_by(fixture, *id), 0, "a fenced broker leads nothing");
        }
        Step::ShutDown(id) if registered(fixture, id) => {
            fixture.shut_down(*id);
            assert_eq!(led_by(fixture, *id), 0, "a broker in controlled shutdown leads nothing");
        }
        Step::Heartbeat { id, applied, want_fence, want_shutdown } if registered(fixture, id) => {
            let end = fixture.controller.committed().end().0;
            let reply = fixture.heartbeat_with(*id, |request| {
                request.metadata_offset = Offset(end * i64::from(*applied) / 255 - 1);
                (request.want_fence, request.want_shutdown) = (*want_fence, *want_shutdown);
            });
            check_heartbeat(fixture, *id, reply);
        }
        Step::Contact(id) if registered(fixture, id) => {
            fixture.controller.record_contact(fixture.now, BrokerId(*id), fixture.epoch_of(*id));
            assert!(fixture.controller.in_session(fixture.now, BrokerId(*id)));
        }
        Step::FoundDead(id) if registered(fixture, id) => {
            let decision =
                fixture.controller.fence_dead_broker(BrokerId(*id), fixture.epoch_of(*id)).unwrap();
            fixture.append(decision);
            assert!(fixture.image().broker(BrokerId(*id)).unwrap().fenced);
            assert!(!fixture.controller.in_session(fixture.now, BrokerId(*id)));
        }
        Step::AdvanceTime(seconds) => {
            fixture.advance(model::time::Duration::from_secs(*seconds));
            assert!(fixture.controller.next_deadline().is_none_or(|deadline| deadline > fixture.now));
        }
        Step::Create { name, partitions, factor, start, unclean } => {
            let mut topic = fixture.topic(NAMES[*name]);
            (topic.partitions, topic.replication_factor, topic.draws.start) = (*partitions, *factor, *start);
            if *unclean {
                topic.configs = vec![("unclean.leader.election.enable".to_owned(), Some("true".to_owned()))];
            } else {
                let min_isr = start % 3 + 1;
                topic.configs = vec![("min.insync.replicas".to_owned(), Some(min_isr.to_string()))];
            }
            create(fixture, topic);
        }
        Step::Assign { name, brokers } => {
            let mut topic = fixture.topic(NAMES[*name]);
            topic.assignments = vec![ReplicaAssignment { partition: 0, brokers: brokers.clone() }];
            create(fixture, topic);
        }
        Step::Remove(name) => {
            let topic = TopicToDelete { name: Some(NAMES[*name].to_owned()), id: TopicId::default() };
            let existed = fixture.image().topic_named(NAMES[*name]).is_some();
            let decision = fixture.controller.delete_topics(&[topic], &mut Permits::unlimited()).unwrap();
            assert_eq!(decision.records.len(), usize::from(existed));
            assert_eq!(fixture.append(decision)[0].outcome.is_ok(), existed);
            assert!(fixture.image().topic_named(NAMES[*name]).is_none());
            assert!(fixture.image().overrides(&ConfigResource::topic(NAMES[*name])).is_empty());
        }
        Step::Grow { name, count, start } => {
            let more = MorePartitions {
                name: NAMES[*name].to_owned(),
                count: *count,
                assignments: None,
                start: *start,
            };
            let before = fixture.image().clone();
            let request = CreatePartitions { topics: vec![more], validate_only: false };
            let decision = fixture.controller.create_partitions(&request, &mut Permits::unlimited()).unwrap();
            match fixture.append(decision).remove(0).1 {
                Ok(()) => {
                    let topic = fixture.image().topic_named(NAMES[*name]).unwrap();
                    assert_eq!(topic.partitions.len() as i32, *count);
                }
                Err(_) => assert_eq!(fixture.image(), &before, "a rejected request changes nothing"),
            }
        }
        Step::Elect { unclean } => {
            let kind = if *unclean { ElectionKind::Unclean } else { ElectionKind::Preferred };
            let before = fixture.image().clone();
            let request = ElectLeaders { kind, partitions: None };
            for (name, outcomes) in fixture.elect(&request) {
                let (before, after) =
                    (before.topic_named(&name).unwrap(), fixture.image().topic_named(&name).unwrap());
                for (index, outcome) in outcomes {
                    let index = PartitionIndex(index);
                    let (before, after) = (before.partition(index).unwrap(), after.partition(index).unwrap());
                    assert_eq!(outcome.is_ok(), before.leader != after.leader);
                    assert!(outcome.is_err() || after.leader.is_some());
                    assert!(
                        *unclean || after.recovery == before.recovery || before.last_known_elr.len() == 1
                    );
                }
            }
        }
        Step::Recover => {
            fixture.recover();
            assert_eq!(fixture.controller.recoveries(), [], "every due recovery elected a leader");
        }
        Step::Alter { name, mask, stale } => alter(fixture, NAMES[*name], *mask, *stale),
        Step::Lose { name, id } if registered(fixture, id) => lose(fixture, NAMES[*name], *id),
        Step::Reassign { name, brokers } => reassign(fixture, NAMES[*name], brokers),
        Step::Configure { name, min_isr, unclean } => configure(fixture, *name, *min_isr, *unclean),
        Step::Unregister(id) if registered(fixture, id) => {
            let decision = fixture.controller.unregister_broker(BrokerId(*id)).unwrap();
            fixture.append(decision);
            assert!(!registered(fixture, id));
            assert_eq!(led_by(fixture, *id), 0, "an unregistered broker leads nothing");
        }
        Step::ProducerIds(id) if registered(fixture, id) => {
            let next = fixture.image().next_producer_id();
            let epoch = fixture.epoch_of(*id);
            let decision = fixture.controller.allocate_producer_ids(BrokerId(*id), epoch).unwrap();
            assert_eq!(fixture.append(decision).first, next);
            assert_eq!(fixture.image().next_producer_id().0, next.0 + 1000);
        }
        Step::Lead
        | Step::Unfence(_)
        | Step::Fence(_)
        | Step::ShutDown(_)
        | Step::Heartbeat { .. }
        | Step::Contact(_)
        | Step::FoundDead(_)
        | Step::Lose { .. }
        | Step::Unregister(_)
        | Step::ProducerIds(_) => {}
    }
}

/// Checks that the reply matches the image, and that a broker allowed to shut down is fenced and leads
/// nothing.
fn check_heartbeat(fixture: &Fixture, id: i32, reply: HeartbeatReply) {
    let broker = fixture.image().broker(BrokerId(id)).unwrap();
    assert_eq!(reply.fenced, broker.fenced);
    assert!(!reply.should_shut_down || broker.fenced);
    assert!(broker.fenced || fixture.controller.in_session(fixture.now, BrokerId(id)));
    assert!(broker.is_active() || led_by(fixture, id) == 0);
    assert!(
        broker.fenced || fixture.controller.next_deadline().is_some(),
        "an unfenced broker has a session deadline"
    );
}

/// The leader of a topic's first partition requests an ISR of itself and the replicas in `mask`.
fn alter(fixture: &mut Fixture, name: &str, mask: u8, stale: bool) {
    let Some(topic) = fixture.image().topic_named(name).cloned() else { return };
    let key = topic.key(PartitionIndex(0));
    let before = topic.partition(key.index).unwrap().clone();
    let Some(leader) = before.leader else { return };
    let requested = before.replicas.iter().filter(|id| **id == leader || mask & (1 << id.0) != 0);
    let isr: Vec<_> =
        requested.map(|id| (*id, fixture.image().broker(*id).map(|broker| broker.epoch))).collect();
    let version = before.partition_epoch.0 - i32::from(stale);
    let partition = AlterPartition {
        key,
        leader_epoch: before.leader_epoch,
        partition_epoch: PartitionEpoch(version),
        isr,
        recovery: LeaderRecovery::Recovered,
    };
    let active = |id: &BrokerId| fixture.image().broker(*id).is_some_and(|broker| broker.is_active());
    let possible = !stale && partition.isr.iter().all(|(id, _)| active(id));
    let epoch = fixture.epoch_of(leader.0);
    let request = AlterPartitions { leader, epoch, partitions: vec![partition] };
    let decision = fixture.controller.alter_partitions(&request).unwrap();
    let outcome = fixture.append(decision).remove(0).1;
    let after = fixture.image().partition(key).unwrap();
    let move_completed = before.is_moving() && !after.is_moving();
    let leader_replaced =
        outcome.as_ref().is_err_and(|rejection| rejection.reason == Reason::NewLeaderElected);
    assert_eq!(outcome.is_ok() || leader_replaced, possible, "{outcome:?}");
    assert_eq!(leader_replaced, after.leader != before.leader);
    assert!(move_completed || (after.leader, after.leader_epoch) == (before.leader, before.leader_epoch));
    if let Ok(altered) = outcome {
        assert_eq!(altered.leader_epoch, after.leader_epoch);
        assert_eq!((&altered.isr, altered.partition_epoch), (&after.isr, after.partition_epoch));
        assert_eq!(after.recovery, LeaderRecovery::Recovered);
    }
}

/// Checks that a lost replica leaves the ISR and ELR, and that a complete replica leads in a newer epoch.
fn lose(fixture: &mut Fixture, name: &str, id: i32) {
    let Some(topic) = fixture.image().topic_named(name).cloned() else { return };
    let key = topic.key(PartitionIndex(0));
    let before = fixture.image().clone();
    let (broker, epoch) = (BrokerId(id), fixture.epoch_of(id));
    let request = LoseReplicas { broker, epoch, partitions: [key].into() };
    let decision = fixture.controller.lose_replicas(&request).unwrap();
    if fixture.append(decision).remove(0).1.is_err() {
        return assert_eq!(fixture.image(), &before, "a rejected request changes nothing");
    }
    let (before, after) = (before.partition(key).unwrap(), fixture.image().partition(key).unwrap());
    assert!(!after.isr.contains(&broker) && !after.elr.contains(&broker), "{after:?}");
    let was_complete = |id: BrokerId| id != broker && (before.isr.contains(&id) || before.elr.contains(&id));
    assert!(after.leader.is_some_and(was_complete), "{before:?}, {after:?}");
    assert!(after.leader_epoch > before.leader_epoch);
}

/// Checks that a reassignment adds its target replicas immediately, and that a rejected one changes nothing.
fn reassign(fixture: &mut Fixture, name: &str, brokers: &Option<Vec<i32>>) {
    let requested = ReassignedPartition { index: 0, replicas: brokers.clone() };
    let topics = vec![(name.to_owned(), vec![requested])];
    let request = ReassignPartitions { topics, allow_factor_change: true };
    let before = fixture.image().clone();
    let decision = fixture.controller.reassign_partitions(&request).unwrap();
    if fixture.append(decision).remove(0).1.remove(0).1.is_err() {
        return assert_eq!(fixture.image(), &before, "a rejected request changes nothing");
    }
    let partition = fixture.image().topic_named(name).unwrap().partition(PartitionIndex(0)).unwrap();
    match brokers {
        Some(brokers) => {
            assert!(partition.replicas.iter().map(|id| id.0).take(brokers.len()).eq(brokers.iter().copied()));
        }
        None => assert!(!partition.is_moving()),
    }
}

/// Checks that a config change adds no ELR members, and empties the ELR of partitions whose leader can
/// commit.
fn configure(fixture: &mut Fixture, name: Option<usize>, min_isr: u8, unclean: bool) {
    let set = |name: &str, value: String| AlteredConfig {
        name: name.to_owned(),
        operation: AlteredConfig::SET,
        value: Some(value),
    };
    let configs = vec![
        set("min.insync.replicas", min_isr.to_string()),
        set("unclean.leader.election.enable", unclean.to_string()),
    ];
    let kind = if name.is_some() { ResourceKind::Topic } else { ResourceKind::Broker }.code();
    let named = name.map_or("", |name| NAMES[name]);
    let resource = AlteredResource { kind, name: named.to_owned(), configs };
    let before = fixture.image().clone();
    let request = AlterConfigs { resources: vec![resource], replaces: false, validate_only: false };
    let decision = fixture.controller.alter_configs(&request).unwrap();
    let outcome = fixture.append(decision).remove(0);
    assert_eq!(outcome.is_ok(), name.is_none() || before.topic_named(named).is_some(), "{outcome:?}");
    if let Some(topic) = fixture.image().topic_named(named) {
        let commits = |partition: &crate::Partition| {
            partition.leader.is_some()
                && partition.isr.len() >= topic.replication_factor().min(min_isr.into())
        };
        assert!(topic.partitions.values().all(|partition| !commits(partition) || partition.elr.is_empty()));
    }
    for PartitionChange { topic, before, after, .. } in fixture.image().changes_since(&before).partitions {
        let (before, after) = (before.unwrap(), after.unwrap());
        assert!(after.elr.iter().all(|id| before.elr.contains(id)), "{topic}: {after:?}");
        // A config change runs the elections of all topics, each under its own config.
        let (settings, image) = (Fixture::settings(), fixture.image());
        let unclean =
            ElectionRulesCache::new(image, &settings).for_topic(image.topic_named(&topic).unwrap()).unclean;
        // A failover in the middle of a registration can leave the only replica available and without
        // leadership.
        let is_last_leader = before.elr.is_empty() && after.replicas == before.last_known_elr;
        let was_eligible = after.isr.iter().all(|id| before.elr.contains(id));
        assert!(
            unclean || after.leader == before.leader || was_eligible || is_last_leader,
            "{before:?}, {after:?}"
        );
    }
}

fn create(fixture: &mut Fixture, topic: crate::NewTopic) {
    let before = fixture.image().clone();
    let Ok(outcomes) = fixture.create(vec![topic.clone()]) else {
        panic!("the active controller accepts the request");
    };
    match &outcomes[0].1 {
        Ok(created) => {
            let made = fixture.image().topic_named(&topic.name).unwrap();
            assert_eq!((made.id, made.partitions.len() as i32), (created.id, created.partitions));
            assert_eq!(made.replication_factor() as i16, created.replication_factor);
            assert!(made.partitions.values().all(|partition| partition.leader.is_some()));
        }
        Err(_) => assert_eq!(fixture.image(), &before, "a rejected request changes nothing"),
    }
}

fn led_by(fixture: &Fixture, id: i32) -> usize {
    let partitions = fixture.image().topics().flat_map(|topic| topic.partitions.values());
    partitions.filter(|partition| partition.leader == Some(BrokerId(id))).count()
}

/// All partitions of an image.
fn partitions(image: &ClusterImage) -> BTreeMap<PartitionKey, crate::Partition> {
    let entries = |topic: &std::sync::Arc<crate::Topic>| -> Vec<_> {
        topic.partitions.iter().map(|(index, partition)| (topic.key(*index), (**partition).clone())).collect()
    };
    image.topics().flat_map(entries).collect()
}

/// Applying the changes to the partitions of the older image gives those of the newer one.
fn check_changes(older: &ClusterImage, newer: &ClusterImage) {
    let changes: Changes = newer.changes_since(older);
    let mut built = partitions(older);
    for PartitionChange { key, before, after, .. } in &changes.partitions {
        assert_ne!(before, after, "only changed partitions are listed");
        assert_eq!(built.remove(key), before.as_deref().cloned());
        built.extend(after.as_deref().map(|after| (*key, after.clone())));
    }
    assert_eq!(built, partitions(newer));
    for broker in (1..5).map(BrokerId) {
        for (effect, change) in changes.of(broker) {
            let held = older.partition(change.key).is_some_and(|partition| partition.is_replica(broker));
            assert_eq!(held, effect != ReplicaChange::Gained);
        }
    }
    assert_eq!(changes.features, older.finalized_features().ne(newer.finalized_features()));
}

/// Checks that the partition epoch increases with every change, and the leader epoch with every leader
/// change.
fn check_epochs(older: &ClusterImage, newer: &ClusterImage) {
    for PartitionChange { before, after, .. } in newer.changes_since(older).partitions {
        let (Some(before), Some(after)) = (before, after) else { continue };
        assert!(before.partition_epoch < after.partition_epoch);
        assert!(before.leader_epoch <= after.leader_epoch);
        assert!(before.leader == after.leader || before.leader_epoch < after.leader_epoch);
    }
}

/// Checks that replaying a snapshot's records reproduces the image.
fn check_snapshot(image: &ClusterImage) {
    let mut copy = ClusterImage::new(cluster_id());
    for (at, record) in (0..).zip(image.records()) {
        copy.replay(Offset(at), &record).unwrap();
    }
    let mut image = image.visible().clone();
    let end = image.end().max(copy.end());
    image.skip_to(end);
    copy.skip_to(end);
    assert_eq!(copy, image);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 250, ..ProptestConfig::default() })]

    #[test]
    fn images_match_log(broker_count in 0..4i32, steps in prop::collection::vec(step(), 1..100)) {
        let mut fixture = Fixture::standby();
        fixture.lead();
        for id in 1..=broker_count {
            fixture.register(id);
            fixture.unfence(id);
        }
        let mut seen = fixture.controller.committed().clone();
        for step in &steps {
            let before = fixture.image().clone();
            apply(&mut fixture, step);
            if !matches!(step, Step::Resign) {
                check_epochs(&before, fixture.image());
            }
            fixture.image().assert_invariants();
            let committed = fixture.controller.committed();
            committed.assert_invariants();
            check_changes(&seen, committed);
            check_snapshot(fixture.image());
            seen = committed.clone();
        }
        let mut replayed = fixture.replayed();
        replayed.skip_to(fixture.image().end());
        prop_assert_eq!(&replayed, fixture.image());

        // A standby that replays the log in different batches reaches the same image.
        let mut standby = Fixture::standby().controller;
        for (offset, record) in &fixture.log {
            standby.follow(*offset, std::slice::from_ref(record)).unwrap();
        }
        standby.follow_to(fixture.image().end());
        prop_assert_eq!(standby.committed(), fixture.image());
    }
}
