//! Tests of which events may lose records when unclean elections are enabled.

use super::*;
use model::{Offset, PartitionEpoch, PartitionIndex};

fn key() -> PartitionKey {
    PartitionKey { topic: TopicId::default(), index: PartitionIndex(0) }
}

fn isr(epoch: i32, members: &[i32]) -> Event {
    let members = members.iter().copied().map(BrokerId).collect();
    Event::IsrWritten {
        partition: key(),
        epoch: LeaderEpoch(epoch),
        partition_epoch: PartitionEpoch(epoch),
        members,
    }
}

#[test]
fn only_an_election_outside_the_isr_and_its_replaced_leader_may_lose_records() {
    let mut elections = UncleanElections::default();
    let mut losses_after = |broker, event| {
        elections.observe(broker, &event);
        elections.losses().values().sum::<u32>()
    };
    let leads = |epoch| Event::BecameLeader { partition: key(), epoch: LeaderEpoch(epoch) };
    let commits = || Event::HighWatermark { partition: key(), to: Offset(5) };
    for event in [isr(0, &[1, 2]), isr(1, &[2]), isr(2, &[]), isr(3, &[2]), leads(3), commits()] {
        assert_eq!(losses_after(2, event), 0);
    }
    assert_eq!(losses_after(3, isr(4, &[1])), 1);
    assert_eq!([losses_after(1, leads(4)), losses_after(1, commits())], [1, 1]);
    assert_eq!(losses_after(2, commits()), 2);
}

#[test]
fn an_unreported_election_loses_records_only_if_the_leader_is_outside_the_isr() {
    for (leader, epoch, losses) in [(3, 1, 1), (2, 1, 0), (3, 0, 0)] {
        let mut elections = UncleanElections::default();
        elections.observe(1, &isr(0, &[1, 2]));
        elections.observe(leader, &Event::BecameLeader { partition: key(), epoch: LeaderEpoch(epoch) });
        assert_eq!(elections.losses().values().sum::<u32>(), losses, "broker {leader} in epoch {epoch}");
    }
}
