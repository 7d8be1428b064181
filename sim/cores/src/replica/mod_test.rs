//! Regression tests: event sequences that the property test found.

use super::*;

/// The first copy of a proposal is delayed and the second is rejected. The leader commits more records before
/// the first arrives.
#[test]
fn delayed_copy_of_rejected_proposal_does_not_expand_isr() {
    let mut cluster = Cluster::new(Durability::Durable, 1, 2, Duration::from_millis(100)).unwrap();
    let before =
        [Event::Fence(1), Event::Unfence(1), Event::Publish(0), Event::Publish(1), Event::Fetch(1, true)];
    let alone = [Event::ProposeTwice(0, 1), Event::Produce(0, 1), Event::Sync(0)];
    // The leader briefly waits for the follower that is about to join.
    let events = before.into_iter().chain(alone).chain([Event::Tick(0, 200); 6]);
    events.for_each(|event| cluster.run(event).unwrap());
    assert_eq!((cluster.committed.len(), &*cluster.controller.isr), (1, &[ALL[0]][..]));
    [Event::LateProposal, Event::Kill(0)].into_iter().for_each(|event| cluster.run(event).unwrap());
    assert_eq!(cluster.controller.isr, [ALL[0]]);
}

/// A follower leaves the ISR just after `min.insync.replicas` was raised, so it enters the ELR. A leader that
/// has not seen the new config must not commit alone.
#[test]
fn leader_waits_for_removed_follower_until_metadata_confirms() {
    for durability in [Durability::Durable, Durability::PageCache] {
        let mut cluster = Cluster::new(durability, 1, 2, Duration::from_millis(100)).unwrap();
        let lags =
            [Event::Produce(0, 1), Event::Sync(0), Event::Min(2)].into_iter().chain([Event::Tick(0, 200)]);
        lags.chain([Event::Propose(0, true), Event::Produce(0, 1), Event::Sync(0)])
            .for_each(|event| cluster.run(event).unwrap());
        assert_eq!((&*cluster.controller.isr, &*cluster.controller.elr), (&[ALL[0]][..], &[ALL[1]][..]));
        assert_eq!(cluster.committed, []);
        [Event::Kill(0), Event::Publish(1)].into_iter().for_each(|event| cluster.run(event).unwrap());
        assert_eq!(cluster.controller.leader, Some(ALL[1]));
    }
}

/// `min.insync.replicas` is raised while the ISR is below the minimum, and one follower joins. The ELR stays,
/// so a leader that has not seen the new config must not commit with only that follower.
#[test]
fn elr_member_has_all_committed_records_after_isr_expands() {
    let mut cluster = Cluster::new(Durability::Durable, 2, 3, Duration::from_millis(100)).unwrap();
    let alone = [Event::Fence(2), Event::Unfence(2), Event::Kill(1), Event::Publish(0), Event::Publish(2)];
    let joins =
        [Event::Produce(0, 1), Event::Sync(0), Event::Fetch(2, true), Event::Sync(2), Event::Fetch(2, true)];
    alone.into_iter().chain(joins).for_each(|event| cluster.run(event).unwrap());
    assert_eq!((&*cluster.controller.isr, &*cluster.controller.elr), (&[ALL[0]][..], &[ALL[1]][..]));
    let raised =
        [Event::Min(3), Event::Propose(0, true), Event::Fetch(2, true), Event::Kill(2), Event::Kill(0)];
    raised.into_iter().chain([Event::Start(1)]).for_each(|event| cluster.run(event).unwrap());
    assert_eq!((cluster.controller.leader, &*cluster.committed), (Some(ALL[1]), &[][..]));
}

/// A leader deletes its records at offsets where the previous leader holds uncommitted records. Consumers
/// must never read those uncommitted records.
#[test]
fn follower_with_divergent_records_below_log_start_does_not_join_isr() {
    let mut cluster = Cluster::new(Durability::Durable, 1, 2, Duration::from_millis(100)).unwrap();
    let written_over =
        [Event::Produce(0, 2), Event::Kill(0), Event::Publish(1), Event::Produce(1, 2), Event::Sync(1)];
    let back = [
        Event::AdvanceStart(1, 2),
        Event::Start(0),
        Event::Publish(0),
        Event::Fetch(0, false),
        Event::Propose(1, true),
    ];
    written_over.into_iter().chain(back).for_each(|event| cluster.run(event).unwrap());
    assert_eq!((cluster.replicas[1].log.start(), &*cluster.controller.isr), (2, &[ALL[1]][..]));
    let heard = [Event::Fetch(0, true), Event::Fetch(0, true), Event::Propose(1, true)];
    heard.into_iter().for_each(|event| cluster.run(event).unwrap());
    assert_eq!((cluster.replicas[0].log.start(), &*cluster.controller.isr), (2, &ALL[..2]));
}
