//! Tests of which events may lose records when unclean elections are enabled.

use super::*;
use model::{Offset, PartitionIndex};

const B1: BrokerId = BrokerId(1);
const B2: BrokerId = BrokerId(2);
const B3: BrokerId = BrokerId(3);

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

/// The report of a leader that is alone in its ISR.
fn applied(epoch: i32, leader: i32) -> Event {
    Event::InSync {
        partition: key(),
        epoch: LeaderEpoch(epoch),
        partition_epoch: PartitionEpoch(epoch),
        members: vec![BrokerId(leader)],
    }
}

#[test]
fn only_an_election_outside_the_isr_and_its_replaced_leader_may_lose_records() {
    let mut elections = UncleanElections::default();
    let mut losses_after = |broker, event| {
        elections.observe(BrokerId(broker), &event);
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
        elections.observe(B1, &isr(0, &[1, 2]));
        elections
            .observe(BrokerId(leader), &Event::BecameLeader { partition: key(), epoch: LeaderEpoch(epoch) });
        assert_eq!(elections.losses().values().sum::<u32>(), losses, "broker {leader} in epoch {epoch}");
    }
}

#[test]
fn the_first_election_loses_records_only_if_the_leader_is_outside_the_initial_isr() {
    let initial = applied(0, 1);
    for (leader, lost) in [(1, None), (2, Some(key()))] {
        let mut elections = UncleanElections::default();
        assert_eq!([elections.observe(B1, &initial), elections.observe(B3, &isr(1, &[]))], [None, None]);
        assert_eq!(elections.observe(B3, &isr(2, &[leader])), lost, "broker {leader}");
    }
}

#[test]
fn an_election_is_compared_with_an_isr_that_only_the_leader_reported() {
    for (before, leader, lost) in [(&[2][..], 2, Some(key())), (&[1, 2], 2, Some(key())), (&[2], 1, None)] {
        let mut elections = UncleanElections::default();
        elections.observe(B3, &isr(0, before));
        elections.observe(B1, &applied(1, 1));
        assert_eq!(elections.observe(B3, &isr(2, &[leader])), lost, "broker {leader} after {before:?}");
    }
}

#[test]
fn a_late_report_reveals_an_unclean_election_once() {
    let mut elections = UncleanElections::default();
    let events = [isr(0, &[1, 2]), isr(2, &[2]), applied(1, 1), applied(1, 1)];
    assert_eq!(events.map(|event| elections.observe(B1, &event)), [None, None, Some(key()), None]);
}

#[test]
fn the_last_isr_member_loses_records_once_if_it_has_lost_its_page_cache() {
    let last_member = [isr(1, &[2]), isr(2, &[]), isr(3, &[2])];
    let caught_up = [isr(1, &[1]), isr(2, &[1, 2]), isr(3, &[2])];
    let never_removed = [isr(3, &[1, 2])];
    for (changes, is_durable, lost) in [
        (&last_member[..], false, Some(key())),
        (&last_member, true, None),
        (&caught_up, false, None),
        (&never_removed, false, None),
    ] {
        let mut elections = UncleanElections::default();
        elections.observe(B3, &isr(0, &[1, 2]));
        elections.cache_lost(BrokerId(2), |_| is_durable);
        for change in changes {
            assert_eq!(elections.observe(B3, change), None);
        }
        let leads = |epoch| Event::BecameLeader { partition: key(), epoch: LeaderEpoch(epoch) };
        assert_eq!([3, 4].map(|epoch| elections.observe(B2, &leads(epoch))), [lost, None], "{changes:?}");
    }
}
