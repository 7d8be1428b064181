//! Tests the record of a running move, and when the balancer cancels one.

use crate::fixture::*;
use crate::*;
use model::config::Overrides;
use model::{PartitionIndex, PartitionKey, TopicId, Uuid};

/// A move of `t-0` from broker 0 to broker 2.
fn running(reason: Reason) -> RunningMove {
    let partition = PartitionKey { topic: TopicId(Uuid::from_random_bits(1, 2)), index: PartitionIndex(0) };
    RunningMove { partition, from: 0, to: 2, reason }
}

fn moving(reason: Reason) -> Cluster {
    let brokers = (0..4).map(|id| broker(id, None, &[1000])).collect();
    let mut cluster = cluster(brokers, vec![partition("t", 0, &[0, 1], 50 * MIB)]);
    start(
        &mut cluster,
        &Move { partition: 0, reason, from: 0, action: Action::Reassign { to: 2, directory: 0 } },
    );
    cluster
}

#[test]
fn state_is_read_from_the_configs_without_invalid_entries() {
    let moves = format!("{},nonsense, {}", running(Reason::DiskLimit), running(Reason::Lost));
    let configs =
        [(DECOMMISSIONED, "4, x,5"), (MAINTENANCE, "5,6"), (RUN_ONCE, "TRUE"), (RUNNING_MOVES, &moves)];
    let state = State::of(&Overrides::from_iter(configs.map(|(name, value)| (name.into(), value.into()))));
    assert_eq!(state.running, [running(Reason::DiskLimit), running(Reason::Lost)]);
    let intents = [3, 4, 5, 6].map(|id| state.intent(id));
    assert_eq!(intents, [Intent::Serve, Intent::Decommission, Intent::Decommission, Intent::Maintenance]);
    assert_eq!((state.scope(false), State::default().scope(false)), (Scope::All, Scope::Drains));
}

#[test]
fn move_that_an_operator_has_replaced_is_not_the_balancers() {
    for (to, is_own) in [(2, true), (3, false)] {
        let mut cluster = moving(Reason::Bytes);
        cluster.partitions[0].has_own_move = false;
        let state = State { running: vec![RunningMove { to, ..running(Reason::Bytes) }], ..State::default() };
        assert_eq!(state.apply_to(&mut cluster, |_| Some("t")).len(), usize::from(is_own));
        assert_eq!(cluster.partitions[0].has_own_move, is_own);
    }
}

#[test]
fn move_is_cancelled_when_its_reason_ends_or_it_cannot_complete() {
    let is_obsolete = |reason, scope, change: fn(&mut Cluster)| {
        let mut cluster = moving(reason);
        change(&mut cluster);
        !obsolete_moves(&cluster, &[(0, running(reason))], &scope).is_empty()
    };
    assert!(!is_obsolete(Reason::Bytes, Scope::All, |_| {}));
    assert!(!is_obsolete(Reason::Bytes, Scope::Repairs, |it| stop(it, 1, Presence::Offline)));
    assert!(!is_obsolete(Reason::Drain, Scope::Drains, |it| it.brokers[0].intent = Intent::Decommission));
    assert!(!is_obsolete(Reason::Lost, Scope::All, |it| stop(it, 0, Presence::Offline)));

    assert!(is_obsolete(Reason::Bytes, Scope::Drains, |_| {}));
    assert!(is_obsolete(Reason::Bytes, Scope::All, |it| it.partitions[0].is_excluded = true));
    assert!(is_obsolete(Reason::Drain, Scope::All, |_| {}));
    assert!(is_obsolete(Reason::Lost, Scope::All, |_| {}));
    assert!(is_obsolete(Reason::Bytes, Scope::All, |it| stop(it, 2, Presence::Offline)));
    assert!(is_obsolete(Reason::Bytes, Scope::All, |it| stop(it, 1, Presence::Lost)));
    assert!(is_obsolete(Reason::Bytes, Scope::All, |it| it.brokers[2].intent = Intent::Decommission));
    let fill = |it: &mut Cluster| it.brokers[2].directories[0].size.as_mut().unwrap().usable = MIB;
    assert!(is_obsolete(Reason::Bytes, Scope::All, fill));
}
