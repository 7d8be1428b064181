//! Tests the schedule of the ISR checks, and which brokers are eligible.

use super::*;
use model::config::BrokerSettings;
use model::{PartitionIndex, TopicId};

fn checks() -> IsrChecks {
    let (settings, _) = BrokerSettings::from_pairs([("node.id", "1")]).unwrap();
    IsrChecks::new(settings.replication, Instant(0))
}

#[test]
fn watched_partition_is_checked_once_and_an_idle_shard_never_wakes() {
    let (mut checks, first) = (checks(), Instant(0) + CHECK_INTERVAL);
    let key = PartitionKey { topic: TopicId::default(), index: PartitionIndex(0) };
    checks.watch(key);
    assert_eq!((checks.due(false), checks.take_due(Instant(1))), (Some(first), None));
    assert_eq!(checks.take_due(first), Some([key].into()));
    assert_eq!((checks.due(false), checks.due(true)), (None, Some(first + CHECK_INTERVAL)));
}

#[test]
fn fenced_broker_and_earlier_incarnation_are_not_eligible() {
    let mut checks = checks();
    checks.set_brokers(Arc::new([(BrokerId(1), BrokerEpoch(7))].into()));
    let fetches = [(1, Some(7)), (1, None), (1, Some(6)), (2, None)];
    let eligible = fetches.map(|(id, epoch)| checks.is_eligible(BrokerId(id), epoch.map(BrokerEpoch)));
    assert_eq!(eligible, [true, true, false, false]);
}
