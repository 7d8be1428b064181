//! Property tests of replica placement in general, and of its balance in uniform clusters.

use super::*;
use crate::fixture::{Fixture, registration};
use model::Uuid;
use proptest::prelude::*;
use std::collections::BTreeSet;

/// A cluster with brokers numbered from 1, each given as (fenced, rack).
fn cluster(brokers: &[(bool, Option<u8>)]) -> Fixture {
    let mut fixture = Fixture::new();
    for (id, (fenced, rack)) in (1..).zip(brokers) {
        let mut request = registration(id, Uuid::from_random_bits(id as u64, 1));
        request.rack = rack.map(|rack| format!("r{rack}"));
        let decision = fixture.controller.register_broker(&request, fixture.end, false).unwrap();
        fixture.append(decision);
        if !fenced {
            fixture.unfence(id);
        }
    }
    fixture
}

/// The leader count and the replica count of each broker.
fn loads(brokers: usize, placed: &[Vec<BrokerId>]) -> (Vec<usize>, Vec<usize>) {
    let (mut leads, mut holds) = (vec![0; brokers], vec![0; brokers]);
    for replicas in placed {
        leads[replicas[0].0 as usize - 1] += 1;
        replicas.iter().for_each(|id| holds[id.0 as usize - 1] += 1);
    }
    (leads, holds)
}

fn spread(loads: &[usize]) -> usize {
    loads.iter().max().unwrap() - loads.iter().min().unwrap()
}

proptest! {
    #[test]
    fn replicas_are_spread_and_leaders_are_available(
        brokers in prop::collection::vec((prop::bool::weighted(0.3), prop::option::of(0..4u8)), 1..10),
        partitions in 1..30usize,
        factor in 1..6i16,
        start in any::<u64>(),
    ) {
        let fixture = cluster(&brokers);
        let placed = place(fixture.image(), partitions, factor, start);
        let possible = brokers.iter().any(|(fenced, _)| !fenced) && factor as usize <= brokers.len();
        prop_assert_eq!(placed.is_ok(), possible);
        let Ok(placed) = placed else { return Ok(()) };
        prop_assert_eq!(&placed, &place(fixture.image(), partitions, factor, start).unwrap(), "placement is deterministic for a given start");
        prop_assert_eq!(placed.len(), partitions);
        let broker_state = |id: &BrokerId| brokers[id.0 as usize - 1];
        let racks: BTreeSet<_> = brokers.iter().map(|(_, rack)| *rack).collect();
        for replicas in &placed {
            prop_assert_eq!(replicas.len(), factor as usize);
            prop_assert_eq!(replicas.iter().collect::<BTreeSet<_>>().len(), replicas.len(), "distinct brokers");
            prop_assert!(!broker_state(&replicas[0]).0, "a fenced broker is never first");
            let used: BTreeSet<_> = replicas.iter().map(|id| broker_state(id).1).collect();
            prop_assert_eq!(used.len(), racks.len().min(replicas.len()), "as many racks as possible are used");
            for fenced in replicas.iter().filter(|id| broker_state(id).0) {
                let neglected = (1..).map(BrokerId).zip(&brokers).find(|(id, (is_fenced, rack))| {
                    !is_fenced && *rack == broker_state(fenced).1 && !replicas.contains(id)
                });
                prop_assert_eq!(neglected, None, "a fenced broker was preferred to an available one");
            }
        }
        let unfenced = brokers.iter().filter(|(fenced, _)| !fenced).count();
        let unfenced_racks: BTreeSet<_> = brokers.iter().filter(|(fenced, _)| !fenced).map(|(_, rack)| rack).collect();
        if unfenced >= factor as usize && unfenced_racks.len() >= racks.len().min(factor as usize) {
            prop_assert!(placed.iter().flatten().all(|id| !broker_state(id).0), "no fenced broker is needed");
        }
        let (leads, _) = loads(brokers.len(), &placed);
        let leads: Vec<_> = leads.into_iter().zip(&brokers).filter(|(_, (fenced, _))| !fenced).collect();
        prop_assert_eq!(leads.len(), unfenced);
        prop_assert!(spread(&leads.iter().map(|(leads, _)| *leads).collect::<Vec<_>>()) <= 1, "leaders are spread");
    }

    #[test]
    fn uniform_cluster_is_balanced(
        racks in 1..5usize,
        size in 1..5usize,
        partitions in 1..60usize,
        factor in 1..8i16,
        start in any::<u64>(),
    ) {
        let count = racks * size;
        let brokers: Vec<_> = (0..count).map(|at| (false, (racks > 1).then_some((at % racks) as u8))).collect();
        let factor = factor.min(count as i16);
        let placed = place(cluster(&brokers).image(), partitions, factor, start).unwrap();
        for end in 1..=placed.len() {
            let (leads, holds) = loads(count, &placed[..end]);
            prop_assert!(spread(&leads) <= 1, "{:?} lead {:?}", &placed[..end], leads);
            prop_assert!(spread(&holds) <= 1, "{:?} hold {:?}", &placed[..end], holds);
        }
        for replicas in &placed {
            let mut per_rack = vec![0; racks];
            replicas.iter().for_each(|id| per_rack[(id.0 as usize - 1) % racks] += 1);
            prop_assert!(spread(&per_rack) <= 1, "racks hold {per_rack:?} of {replicas:?}");
        }
    }
}

#[test]
fn followers_vary_between_rounds() {
    let fixture = cluster(&[(false, None); 6]);
    let placed = place(fixture.image(), 60, 3, 0).unwrap();
    let successors: BTreeSet<_> =
        placed.iter().filter(|replicas| replicas[0] == BrokerId(1)).map(|replicas| replicas[1]).collect();
    assert!(successors.len() >= 3, "too few successors for broker 1: {successors:?}");
}

#[test]
fn broker_in_controlled_shutdown_gets_no_replicas() {
    let mut fixture = cluster(&[(false, None); 3]);
    fixture.shut_down(2);
    let placed = place(fixture.image(), 6, 2, 0).unwrap();
    assert!(placed.iter().all(|replicas| !replicas.contains(&BrokerId(2))));
    let rejection = place(fixture.image(), 1, 3, 0).unwrap_err();
    assert_eq!(rejection.reason, Reason::InvalidReplicationFactor);
}

#[test]
fn broker_in_maintenance_gets_replicas_only_if_too_few_others_remain() {
    let mut fixture = cluster(&[(false, None), (false, None), (false, None), (true, None)]);
    let used = |fixture: &Fixture, factor| {
        let placed = place(fixture.image(), 12, factor, 0).unwrap();
        let ids =
            |count| BTreeSet::from_iter(placed.iter().flat_map(|it| it.iter().take(count)).map(|id| id.0));
        (Vec::from_iter(ids(1)), Vec::from_iter(ids(4)))
    };
    fixture.set_config(None, balancer::MAINTENANCE, Some("3"));
    assert_eq!(used(&fixture, 2), (vec![1, 2], vec![1, 2]));
    assert_eq!(used(&fixture, 3), (vec![1, 2], vec![1, 2, 3]));
    fixture.set_config(None, balancer::MAINTENANCE, Some("1,2,3"));
    assert_eq!(used(&fixture, 1), (vec![1, 2, 3], vec![1, 2, 3]));
}
