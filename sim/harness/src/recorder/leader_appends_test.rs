//! Tests of [`LeaderAppends`].

use super::*;
use model::{LogEnd, Offset, PartitionIndex, Uuid};
use sim_checkers::checkers::transactions::Name;
use sim_checkers::history::Value;

#[test]
fn only_the_coordinators_first_append_after_a_commit_of_a_transaction_counts() {
    let partition = PartitionKey { topic: TopicId(Uuid::METADATA_TOPIC), index: PartitionIndex(0) };
    let epoch = LeaderEpoch(3);
    let appended = Event::Appended { partition, epoch, base: Offset(0), end: LogEnd(Offset(1)), crc: 0 };
    let mut appends = LeaderAppends::default();
    appends.learn(partition.topic, STATE_TOPIC);
    appends.event(BrokerId(1), &Event::BecameLeader { partition, epoch });
    assert_eq!(appends.event(BrokerId(1), &appended), None);
    appends.observe(&Observed::Requested(Name(Value { client: 1, counter: 1 }), Unsequenced::Commit));
    assert_eq!(appends.event(BrokerId(2), &appended), None);
    assert_eq!(appends.event(BrokerId(1), &appended), Some(EventKind::CommitAppended));
    assert_eq!(appends.event(BrokerId(1), &appended), None);
}
