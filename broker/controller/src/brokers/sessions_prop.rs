//! Property test of sessions across heartbeats and failovers. A broker is fenced exactly when its session
//! expires, and may shut down only when no other broker still directs clients to it.

use crate::fixture::Fixture;
use model::time::Duration;
use model::{BrokerId, Instant, Offset};
use proptest::prelude::*;
use records::metadata::MetadataRecord;
use std::collections::BTreeMap;

const TIMEOUT: Duration = Duration::from_secs(9);

#[derive(Clone, Copy, Debug)]
enum Step {
    /// A broker reports progress, as `applied`/255 of the committed offsets that it has not reported yet.
    Heartbeat {
        id: i32,
        applied: u8,
        want_shutdown: bool,
    },
    Contact(i32),
    Restart(i32),
    AdvanceTime {
        ms: u64,
    },
    Commit,
    Failover,
}

fn step() -> impl Strategy<Value = Step> {
    let id = 1..4i32;
    prop_oneof![
        6 => (id.clone(), any::<u8>(), prop::bool::weighted(0.3))
            .prop_map(|(id, applied, want_shutdown)| Step::Heartbeat { id, applied, want_shutdown }),
        2 => id.clone().prop_map(Step::Contact),
        1 => id.prop_map(Step::Restart),
        3 => (0..5000u64).prop_map(|ms| Step::AdvanceTime { ms }),
        4 => Just(Step::Commit),
        1 => Just(Step::Failover),
    ]
}

/// The true state of the brokers, which survives controller failovers.
#[derive(Default)]
struct Model {
    /// The time of each broker's last contact. The controller's start time counts instead if it is later.
    last_contact: BTreeMap<BrokerId, Instant>,
    since: Instant,
    /// The last offset that each broker has reported.
    applied: BTreeMap<BrokerId, i64>,
}

impl Model {
    fn silent_for(&self, now: Instant, id: BrokerId) -> Duration {
        now - self.last_contact.get(&id).copied().unwrap_or_default().max(self.since)
    }

    /// The offset at which the broker last lost a leadership.
    fn lost_leadership(fixture: &Fixture, id: BrokerId) -> Option<Offset> {
        let mut image = crate::ClusterImage::new(crate::fixture::cluster_id());
        let mut lost = None;
        for (offset, record) in &fixture.log {
            let led = |image: &crate::ClusterImage| match record {
                MetadataRecord::PartitionChange(change) => {
                    let topic = image.topic(model::TopicId(change.topic_id)).unwrap();
                    topic.partition(model::PartitionIndex(change.partition_id)).unwrap().leader == Some(id)
                }
                _ => false,
            };
            let before = led(&image);
            image.replay(*offset, record).unwrap();
            if before && !led(&image) {
                lost = Some(*offset);
            }
        }
        lost
    }
}

fn apply(fixture: &mut Fixture, expected: &mut Model, step: Step) {
    match step {
        Step::Heartbeat { id, applied, want_shutdown } => {
            let broker = BrokerId(id);
            let reported = expected.applied.get(&broker).copied().unwrap_or(-1);
            let last = fixture.controller.committed().end().0 - 1;
            let metadata_offset = reported + (last - reported) * i64::from(applied) / 255;
            let was_leaving = fixture.image().broker(broker).unwrap().is_shutting_down();
            let reply = fixture.heartbeat_with(id, |request| {
                (request.metadata_offset, request.want_shutdown) = (Offset(metadata_offset), want_shutdown);
            });
            expected.last_contact.insert(broker, fixture.now);
            expected.applied.insert(broker, metadata_offset);
            if reply.should_shut_down {
                assert!(
                    !fixture.image().leads_any(broker) && !fixture.controller.in_session(fixture.now, broker)
                );
            }
            if reply.should_shut_down && was_leaving {
                let lost = Model::lost_leadership(fixture, broker);
                for other in fixture.image().brokers().filter(|other| other.is_active()) {
                    let knows = expected.applied.get(&other.id).map(|applied| Offset(*applied));
                    assert!(
                        lost <= knows,
                        "{} still sends clients to {broker}: {knows:?}, {lost:?}",
                        other.id
                    );
                }
            }
        }
        Step::Contact(id) => {
            fixture.controller.record_contact(fixture.now, BrokerId(id), fixture.epoch_of(id));
            expected.last_contact.insert(BrokerId(id), fixture.now);
        }
        Step::Restart(id) => {
            fixture.restart(id);
            expected.applied.remove(&BrokerId(id));
        }
        Step::AdvanceTime { ms } => {
            let before = fixture.image().clone();
            let fenced = fixture.advance(Duration::from_millis(ms));
            for broker in before.brokers().filter(|broker| !broker.fenced) {
                let silent = expected.silent_for(fixture.now, broker.id) >= TIMEOUT;
                assert_eq!(fenced.contains(&broker.id.0), silent, "{} of {fenced:?}", broker.id);
            }
        }
        Step::Commit => _ = fixture.commit(),
        Step::Failover => {
            fixture.resign();
            fixture.lead();
            fixture.commit();
            expected.since = fixture.now;
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, ..ProptestConfig::default() })]

    #[test]
    fn brokers_are_fenced_exactly_when_session_expires(steps in prop::collection::vec(step(), 1..60)) {
        let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
        let mut topic = fixture.topic("orders");
        (topic.partitions, topic.replication_factor) = (3, 2);
        fixture.create(vec![topic]).unwrap();
        fixture.commit();
        let mut expected = Model::default();
        for step in steps {
            apply(&mut fixture, &mut expected, step);
        }
    }
}
