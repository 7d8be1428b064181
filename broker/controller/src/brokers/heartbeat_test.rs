//! Tests the broker state transitions that heartbeats cause.

use super::*;
use crate::Reason;
use crate::fixture::Fixture;
use model::PartitionIndex;

const AVAILABLE: HeartbeatReply = HeartbeatReply { caught_up: true, fenced: false, should_shut_down: false };
const FENCED: HeartbeatReply = HeartbeatReply { caught_up: true, fenced: true, should_shut_down: false };
const SHUTDOWN_NOW: HeartbeatReply = HeartbeatReply { caught_up: true, fenced: true, should_shut_down: true };

fn want_shutdown(request: &mut BrokerHeartbeat) {
    request.want_shutdown = true;
}

/// The leader and ISR of a topic's partition 0.
fn leader(fixture: &Fixture, name: &str) -> (Option<i32>, Vec<i32>) {
    let partition = fixture.image().topic_named(name).unwrap().partition(PartitionIndex(0)).unwrap();
    (partition.leader.map(|id| id.0), partition.isr.iter().map(|id| id.0).collect())
}

fn topic(fixture: &mut Fixture, name: &str, factor: i16) {
    let mut topic = fixture.topic(name);
    (topic.partitions, topic.replication_factor) = (1, factor);
    fixture.create(vec![topic]).unwrap().remove(0).1.unwrap();
    fixture.commit();
}

fn fenced(fixture: &Fixture, id: i32) -> bool {
    fixture.image().broker(BrokerId(id)).unwrap().fenced
}

#[test]
fn broker_is_unfenced_after_applying_its_registration() {
    let mut fixture = Fixture::with_brokers(&[1]);
    topic(&mut fixture, "orders", 1);
    // A new incarnation's epoch is the offset of the decision's first record. The registration is the last
    // record.
    let epoch = fixture.restart(1);
    let registration = fixture.end.0 - 1;
    assert!(epoch.0 < registration);
    fixture.commit();
    let behind = fixture.heartbeat_with(1, |request| request.metadata_offset = Offset(registration - 1));
    assert_eq!(behind, HeartbeatReply { caught_up: false, fenced: true, should_shut_down: false });
    let wants_fence = fixture.heartbeat_with(1, |request| request.want_fence = true);
    assert_eq!(wants_fence, FENCED);
    assert_eq!(leader(&fixture, "orders"), (None, vec![]));
    assert_eq!(fixture.heartbeat(1), AVAILABLE);
    assert_eq!(leader(&fixture, "orders"), (Some(1), vec![1]));
    let records = fixture.log.len();
    assert_eq!(fixture.heartbeat(1), AVAILABLE);
    assert_eq!(fixture.log.len(), records, "an unchanged state writes no records");
}

#[test]
fn broker_must_catch_up_with_new_controller_after_failover() {
    let mut fixture = Fixture::new();
    fixture.register(1);
    fixture.commit();
    let registration = Offset(fixture.end.0 - 1);
    fixture.resign();
    fixture.lead();
    let reply = fixture.heartbeat_with(1, |request| request.metadata_offset = registration);
    assert!(!reply.caught_up && reply.fenced);
    assert_eq!(fixture.heartbeat(1), AVAILABLE);
}

#[test]
fn want_fence_fences_broker() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    topic(&mut fixture, "orders", 2);
    assert_eq!(fixture.heartbeat_with(1, |request| request.want_fence = true), FENCED);
    assert_eq!(leader(&fixture, "orders"), (Some(2), vec![2]));
    assert!(fenced(&fixture, 1));
}

#[test]
fn controlled_shutdown_waits_for_other_brokers_to_apply_leader_changes() {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
    topic(&mut fixture, "orders", 3);
    for id in 1..=3 {
        fixture.heartbeat(id);
    }
    assert_eq!(fixture.heartbeat_with(1, want_shutdown), AVAILABLE);
    assert!(fixture.image().broker(BrokerId(1)).unwrap().in_controlled_shutdown && !fenced(&fixture, 1));
    assert_eq!(leader(&fixture, "orders"), (Some(2), vec![2, 3]));
    let moved = Offset(fixture.end.0 - 1);
    fixture.commit();
    assert_eq!(fixture.heartbeat_with(1, want_shutdown), AVAILABLE, "no other broker has applied the change");
    fixture.heartbeat(2);
    fixture.heartbeat_with(3, |request| request.metadata_offset = Offset(moved.0 - 1));
    assert_eq!(fixture.heartbeat_with(1, want_shutdown), AVAILABLE, "broker 3 has not applied the change");
    fixture.heartbeat_with(3, |request| request.metadata_offset = moved);
    assert_eq!(fixture.heartbeat_with(1, want_shutdown), SHUTDOWN_NOW);
    assert!(fenced(&fixture, 1));
    assert!(
        !fixture.controller.in_session(fixture.now, BrokerId(1)),
        "the next incarnation can register immediately"
    );
    assert_eq!(fixture.heartbeat_with(1, want_shutdown), SHUTDOWN_NOW);
}

#[test]
fn controlled_shutdown_waits_for_retried_leader_changes() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    topic(&mut fixture, "orders", 2);
    fixture.heartbeat(2);
    // The disk fills up: the registration change is appended, but the partition change is not.
    let mut request = BrokerHeartbeat {
        id: BrokerId(1),
        epoch: fixture.epoch_of(1),
        metadata_offset: Offset(fixture.end.0 - 1),
        want_fence: false,
        want_shutdown: true,
        offline_directories: Vec::new(),
        cordoned_directories: None,
    };
    let mut decision = fixture.controller.heartbeat(fixture.now, &request).unwrap();
    decision.records.truncate(1);
    fixture.append(decision);
    for name in ["a", "b", "c"] {
        topic(&mut fixture, name, 1);
    }
    fixture.commit();
    fixture.heartbeat(2);
    request.metadata_offset = Offset(fixture.end.0 - 1);
    let moved = fixture.controller.heartbeat(fixture.now, &request).unwrap();
    assert_eq!((moved.reply, moved.records.is_empty()), (AVAILABLE, false));
    fixture.append(moved);
    fixture.commit();
    assert_eq!(fixture.heartbeat_with(1, want_shutdown), AVAILABLE, "broker 2 has not applied the change");
    fixture.heartbeat(2);
    assert_eq!(fixture.heartbeat_with(1, want_shutdown), SHUTDOWN_NOW);
}

#[test]
fn controlled_shutdown_continues_after_failover() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    topic(&mut fixture, "a", 2);
    topic(&mut fixture, "b", 2);
    let leads = fixture.image().leads_any(BrokerId(1));
    assert!(leads);
    // Only the first of two batches is committed: the registration change and one partition.
    fixture.heartbeat(2);
    let before = fixture.end;
    fixture.heartbeat_with(1, want_shutdown);
    fixture.controller.committed_to(before.plus(2));
    fixture.resign();
    fixture.lead();
    assert!(fixture.image().leads_any(BrokerId(1)), "broker 1 still leads the other partition");
    assert_eq!(fixture.heartbeat_with(1, want_shutdown), AVAILABLE);
    assert!(!fixture.image().leads_any(BrokerId(1)));
    fixture.commit();
    assert_eq!(
        fixture.heartbeat_with(1, want_shutdown),
        AVAILABLE,
        "broker 2 has sent this controller no heartbeat"
    );
    fixture.heartbeat(2);
    assert_eq!(fixture.heartbeat_with(1, want_shutdown), SHUTDOWN_NOW);
}

#[test]
fn broker_without_leaderships_or_with_want_fence_shuts_down_immediately() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    assert_eq!(fixture.heartbeat_with(2, want_shutdown), SHUTDOWN_NOW);
    assert!(fenced(&fixture, 2));
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    topic(&mut fixture, "orders", 1);
    assert_eq!(
        fixture.heartbeat_with(1, |request| (request.want_fence, request.want_shutdown) = (true, true)),
        SHUTDOWN_NOW
    );
    assert_eq!(leader(&fixture, "orders"), (None, vec![]));
}

#[test]
fn last_broker_can_shut_down_without_successor() {
    let mut fixture = Fixture::with_brokers(&[1]);
    topic(&mut fixture, "orders", 1);
    assert_eq!(fixture.heartbeat_with(1, want_shutdown), AVAILABLE);
    assert_eq!(leader(&fixture, "orders"), (None, vec![]));
    assert_eq!(fixture.heartbeat_with(1, want_shutdown), SHUTDOWN_NOW);
}

#[test]
fn stale_or_unknown_broker_heartbeat_is_rejected() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let old_epoch = fixture.epoch_of(1);
    fixture.register(1);
    let mut request = BrokerHeartbeat {
        id: BrokerId(1),
        epoch: old_epoch,
        metadata_offset: Offset(99),
        want_fence: false,
        want_shutdown: false,
        offline_directories: Vec::new(),
        cordoned_directories: None,
    };
    let rejection = fixture.controller.heartbeat(fixture.now, &request).unwrap_err();
    assert_eq!(rejection.reason, Reason::StaleBrokerEpoch);
    request.id = BrokerId(7);
    let rejection = fixture.controller.heartbeat(fixture.now, &request).unwrap_err();
    assert_eq!(rejection.to_string(), "StaleBrokerEpoch: No broker registration found for broker id 7");
    fixture.resign();
    let rejection = fixture.controller.heartbeat(fixture.now, &request).unwrap_err();
    assert_eq!(rejection.reason, Reason::NotController);
}
