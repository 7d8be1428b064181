//! Properties of a change of the replication factor, on any brokers.

use super::*;
use proptest::prelude::*;
use std::collections::BTreeSet;

/// Six brokers, and a partition's replicas on some of them.
fn partitions() -> impl Strategy<Value = (Resizer, Vec<i32>)> {
    let host = (0..3_u8, prop::bool::weighted(0.8), 0..5_usize).prop_map(|(rack, is_open, replicas)| Host {
        rack: Some(rack.to_string()),
        is_open,
        replicas,
    });
    let resizer = prop::collection::vec(host, 6).prop_map(|hosts| Resizer((0..).zip(hosts).collect()));
    (resizer, prop::sample::subsequence(Vec::from_iter(0..6), 1..6).prop_shuffle())
}

fn racks(resizer: &Resizer, ids: &[i32]) -> usize {
    BTreeSet::from_iter(ids.iter().map(|id| &resizer.0[id].rack)).len()
}

proptest! {
    #[test]
    fn growth_appends_open_brokers_in_new_racks((mut resizer, before) in partitions(), more in 0..4_usize) {
        let open = Vec::from_iter((0..6).filter(|id| resizer.0[id].is_open && !before.contains(id)));
        let mut after = before.clone();
        resizer.grow(&mut after, before.len() + more);
        prop_assert_eq!(&after[..before.len()], &before[..]);
        let added = BTreeSet::from_iter(&after[before.len()..]);
        prop_assert_eq!((added.len(), after.len()), (more.min(open.len()), before.len() + added.len()));
        prop_assert!(added.iter().all(|id| open.contains(id)));
        let reachable = racks(&resizer, &[&before[..], &open].concat());
        prop_assert_eq!(racks(&resizer, &after), reachable.min(racks(&resizer, &before) + added.len()));
    }

    #[test]
    fn shrinking_keeps_the_replicas_in_sync(
        (mut resizer, before) in partitions(),
        in_sync in prop::sample::subsequence(Vec::from_iter(0..6), 0..=6),
        factor in 1..5_usize,
    ) {
        let mut after = before.clone();
        resizer.shrink(&mut after, factor, &in_sync);
        prop_assert_eq!(after.len(), factor.min(before.len()));
        prop_assert!(before.iter().filter(|id| after.contains(id)).eq(&after));
        let count = |ids: &[i32]| ids.iter().filter(|id| in_sync.contains(id)).count();
        prop_assert_eq!(count(&after), count(&before).min(factor));
    }
}

#[test]
fn successive_partitions_spread_over_the_brokers() {
    let mut resizer = Resizer((1..=5).map(|id| (id, Host { is_open: true, ..Host::default() })).collect());
    (0..20).for_each(|_| resizer.grow(&mut vec![1], 3));
    assert_eq!(Vec::from_iter(resizer.0.values().map(|host| host.replicas)), [0, 10, 10, 10, 10]);
}
