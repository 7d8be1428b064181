//! Tests session expiry and the registration of new incarnations.

use crate::fixture::{Fixture, registration};
use crate::{Decision, Reason, TimedAction};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, Uuid};

fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

fn fenced(fixture: &Fixture, id: i32) -> bool {
    fixture.image().broker(BrokerId(id)).unwrap().fenced
}

/// Brokers 1 to 3, unfenced by heartbeats at time zero.
fn three_brokers() -> Fixture {
    let mut fixture = Fixture::new();
    for id in 1..=3 {
        fixture.register(id);
        fixture.commit();
        assert!(!fixture.heartbeat(id).fenced);
    }
    fixture.commit();
    fixture
}

#[test]
fn broker_is_fenced_when_its_session_expires() {
    let mut fixture = three_brokers();
    assert_eq!(fixture.controller.next_deadline(), Some(Instant(0) + seconds(9)));
    assert_eq!(fixture.advance(seconds(5)), []);
    fixture.heartbeat(1);
    fixture.controller.record_contact(fixture.now, BrokerId(2), fixture.epoch_of(2));
    assert_eq!(fixture.advance(Duration::from_millis(3999)), []);
    assert_eq!(fixture.advance(Duration::from_millis(1)), [3]);
    assert!(fenced(&fixture, 3) && !fenced(&fixture, 1) && !fenced(&fixture, 2));
    assert_eq!(fixture.controller.next_deadline(), Some(Instant(0) + seconds(14)));
    assert_eq!(fixture.advance(seconds(60)), [1, 2]);
    let balance = Instant(0) + seconds(300);
    assert_eq!(fixture.controller.next_deadline(), Some(balance), "no session deadline remains");
    fixture.commit();
    assert!(!fixture.heartbeat(3).fenced, "a heartbeat unfences the broker again");
}

#[test]
fn stalled_controller_extends_sessions() {
    let mut fixture = three_brokers();
    fixture.now = fixture.now + seconds(20);
    fixture.controller.extend_sessions(fixture.now);
    assert_eq!(fixture.controller.expire(fixture.now), None);
    assert_eq!(fixture.controller.next_deadline(), Some(fixture.now + seconds(9)));
    fixture.heartbeat(2);
    assert_eq!(fixture.advance(Duration::from_millis(8999)), []);
    fixture.heartbeat(1);
    assert_eq!(fixture.advance(Duration::from_millis(1)), [2, 3]);
    fixture.controller.extend_sessions(fixture.now);
    assert!(fenced(&fixture, 3), "a fenced broker stays fenced");
}

#[test]
fn brokers_are_fenced_in_order_of_expiry() {
    let mut fixture = three_brokers();
    let mut topic = fixture.topic("orders");
    (topic.partitions, topic.replication_factor) = (1, 3);
    fixture.create(vec![topic]).unwrap();
    fixture.now = fixture.now + seconds(1);
    fixture.heartbeat(1);
    assert_eq!(fixture.advance(seconds(30)), [2, 3, 1]);
    let topic = fixture.image().topic_named("orders").unwrap();
    let partition = topic.partitions.values().next().unwrap();
    assert_eq!((partition.leader, partition.elr.as_slice()), (None, &[BrokerId(1)][..]));
}

#[test]
fn fencing_is_retried_if_not_appended() {
    let mut fixture = three_brokers();
    fixture.now = fixture.now + seconds(9);
    let decision = fixture.controller.expire(fixture.now).unwrap();
    assert!(matches!(decision.reply, TimedAction::Fenced(BrokerId(1), _)));
    fixture.heartbeat(2);
    fixture.heartbeat(3);
    assert_eq!(fixture.controller.expire(fixture.now), None, "the retry is delayed");
    assert_eq!(fixture.controller.next_deadline(), Some(fixture.now + seconds(1)));
    assert_eq!(fixture.advance(seconds(1)), [1]);
}

#[test]
fn new_controller_starts_fresh_sessions() {
    let mut fixture = three_brokers();
    fixture.fence(3);
    fixture.commit();
    fixture.now = fixture.now + seconds(8);
    fixture.resign();
    assert_eq!(fixture.controller.next_deadline(), None);
    assert!(!fixture.controller.in_session(fixture.now, BrokerId(1)));
    assert_eq!(fixture.advance(seconds(100)), []);
    fixture.lead();
    assert!(fixture.controller.in_session(fixture.now, BrokerId(1)));
    assert!(!fixture.controller.in_session(fixture.now, BrokerId(3)), "a fenced broker has no live session");
    assert_eq!(fixture.controller.next_deadline(), Some(fixture.now + seconds(9)));
    assert_eq!(fixture.advance(seconds(9)), [1, 2]);
}

#[test]
fn live_session_blocks_duplicate_registration() {
    let mut fixture = three_brokers();
    let rejected = |fixture: &mut Fixture| {
        let request = registration(1, Uuid::from_random_bits(fixture.next_random(), 1));
        let alive = fixture.controller.in_session(fixture.now, request.id);
        let decided = fixture.controller.register_broker(&request, fixture.end, alive);
        decided.err().map(|rejection| rejection.reason)
    };
    assert_eq!(rejected(&mut fixture), Some(Reason::DuplicateBrokerRegistration));
    let epoch = fixture.epoch_of(1);
    let decision = fixture.controller.fence_dead_broker(BrokerId(1), epoch).unwrap();
    fixture.append(decision);
    assert!(fenced(&fixture, 1));
    assert_eq!(rejected(&mut fixture), None, "the broker was found dead");
    let again = fixture.controller.fence_dead_broker(BrokerId(1), epoch).unwrap();
    assert_eq!(again, Decision::nothing(()));
    fixture.heartbeat(1);
    assert_eq!(
        rejected(&mut fixture),
        Some(Reason::DuplicateBrokerRegistration),
        "a heartbeat revived the session"
    );
    fixture.now = fixture.now + seconds(9);
    assert_eq!(rejected(&mut fixture), None, "the session has expired");
}

#[test]
fn stale_broker_epoch_does_not_affect_session() {
    let mut fixture = three_brokers();
    let old_epoch = fixture.epoch_of(1);
    fixture.register(1);
    fixture.commit();
    assert!(
        !fixture.controller.in_session(fixture.now, BrokerId(1)),
        "a new incarnation has made no contact yet"
    );
    fixture.controller.record_contact(fixture.now, BrokerId(1), old_epoch);
    assert!(!fixture.controller.in_session(fixture.now, BrokerId(1)));
    fixture.heartbeat(1);
    let rejection = fixture.controller.fence_dead_broker(BrokerId(1), old_epoch).unwrap_err();
    assert_eq!(rejection.reason, Reason::StaleBrokerEpoch);
    assert!(fixture.controller.in_session(fixture.now, BrokerId(1)) && !fenced(&fixture, 1));
    let rejection = fixture.controller.fence_dead_broker(BrokerId(9), BrokerEpoch(1)).unwrap_err();
    assert_eq!(rejection.to_string(), "StaleBrokerEpoch: No broker registration found for broker id 9");
}
