//! Places the replicas of new partitions on distinct brokers, across as many racks as possible, with replicas
//! and leaders balanced.
//!
//! **Uniform clusters** (equally available brokers, and racks of equal size) use striping. Brokers are
//! ordered with alternating racks, and the replicas of all partitions are assigned consecutively in that
//! order. Replica counts therefore differ by at most one, and adjacent replicas are in different racks. With
//! `n` brokers and `r` replicas, partitions start at every `g`-th broker, where `g` is the greatest common
//! divisor of `n` and `r`. The leader is each partition's first replica in the first pass, its second in the
//! next pass, and so on. After `g` passes every broker has led once, and the order is shuffled.
//!
//! ```text
//!   4 brokers, 2 replicas:   A0 B0 | A1 B1 · then B0 A0 | B1 A1 · then shuffled
//! ```
//!
//! **Other clusters** use a greedy choice. The leader is the most available broker with the fewest
//! leaderships. Each follower goes to the rack with the fewest replicas of the partition, preferring
//! available and then lightly loaded brokers.
//!
//! Fenced brokers are skipped if enough other brokers and racks remain, and then so are brokers in
//! maintenance. One random value determines the starting broker and all shuffles. Existing load is ignored,
//! as in Kafka's StripedReplicaPlacer, which has the same goals.

use crate::decision::{ApiError, Reason};
use crate::image::ClusterImage;
use crate::image::broker::Broker;
use model::BrokerId;
use std::collections::BTreeMap;

/// Returns the replicas of `partitions` partitions, each with an available preferred leader first. `start` is
/// a random value.
pub(crate) fn place(
    image: &ClusterImage,
    partitions: usize,
    replication_factor: i16,
    start: u64,
) -> Result<Vec<Vec<BrokerId>>, ApiError> {
    let usable = image.usable_brokers().filter(|broker| !broker.is_shutting_down());
    place_on(image, usable, partitions, replication_factor, start)
}

/// Like [`place`], on these brokers. One that is shutting down counts as fenced.
pub(super) fn place_on<'a>(
    image: &ClusterImage,
    usable: impl Iterator<Item = &'a Broker>,
    partitions: usize,
    replication_factor: i16,
    start: u64,
) -> Result<Vec<Vec<BrokerId>>, ApiError> {
    assert!(replication_factor > 0, "the caller has checked the replication factor");
    let candidate = |broker: &'a Broker| {
        let availability = match broker.is_active() {
            false => Availability::Fenced,
            true if image.is_listed_in(balancer::MAINTENANCE, broker.id) => Availability::Maintenance,
            true => Availability::Serving,
        };
        Candidate { id: broker.id, rack: broker.rack.as_deref(), availability }
    };
    let brokers = Vec::from_iter(usable.map(candidate));
    let reject = |why: String| Err(ApiError::new(Reason::InvalidReplicationFactor, why));
    if brokers.iter().all(|broker| broker.availability == Availability::Fenced) {
        return reject(
            "All brokers are currently fenced, or have all their log directories cordoned.".to_owned(),
        );
    }
    let replicas = replication_factor as usize;
    if replicas > brokers.len() {
        return reject(format!(
            "The target replication factor of {replicas} cannot be reached because only {} broker(s) are registered \
             or some brokers have all their log directories cordoned.",
            brokers.len()
        ));
    }
    let brokers = prefer_available(brokers, replicas);
    let racks = by_rack(&brokers);
    let uniform = brokers.iter().all(|broker| broker.availability == brokers[0].availability)
        && racks.iter().all(|rack| rack.len() == racks[0].len());
    Ok(if uniform {
        stripe(racks, partitions, replicas, start)
    } else {
        choose(&brokers, partitions, replicas, start)
    })
}

/// Drops the less available brokers if enough other brokers and racks remain.
fn prefer_available(brokers: Vec<Candidate<'_>>, replicas: usize) -> Vec<Candidate<'_>> {
    let racks = by_rack(&brokers).len().min(replicas);
    for worst in [Availability::Serving, Availability::Maintenance] {
        let kept = Vec::from_iter(brokers.iter().filter(|broker| broker.availability <= worst).copied());
        if kept.len() >= replicas && by_rack(&kept).len() >= racks {
            return kept;
        }
    }
    brokers
}

fn by_rack(brokers: &[Candidate<'_>]) -> Vec<Vec<BrokerId>> {
    let mut racks: BTreeMap<Option<&str>, Vec<BrokerId>> = BTreeMap::new();
    for broker in brokers {
        racks.entry(broker.rack).or_default().push(broker.id);
    }
    racks.into_values().collect()
}

#[derive(Clone, Copy, Debug)]
struct Candidate<'a> {
    id: BrokerId,
    rack: Option<&'a str>,
    availability: Availability,
}

/// In the order of preference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Availability {
    Serving,
    /// The broker can lead, but its operator may stop it at any moment.
    Maintenance,
    Fenced,
}

/// Stripes replicas across racks of equal size.
fn stripe(
    mut racks: Vec<Vec<BrokerId>>,
    partitions: usize,
    replicas: usize,
    start: u64,
) -> Vec<Vec<BrokerId>> {
    let brokers = racks.len() * racks[0].len();
    let rounds = greatest_common_divisor(brokers, replicas);
    let interleave = |racks: &[Vec<BrokerId>]| -> Vec<BrokerId> {
        (0..racks[0].len()).flat_map(|at| racks.iter().map(move |rack| rack[at])).collect()
    };
    let mut order = interleave(&racks);
    order.rotate_left((start % brokers as u64) as usize);
    let mut rng_state = start;
    let mut placed = Vec::with_capacity(partitions);
    for partition in 0..partitions {
        let at = partition % brokers;
        if at == 0 && partition > 0 {
            racks.iter_mut().for_each(|rack| shuffle(rack, &mut rng_state));
            shuffle(&mut racks, &mut rng_state);
            order = interleave(&racks);
        }
        let leader = at / (brokers / rounds);
        let replica = |position_in_list: usize| {
            order[(at * replicas + (leader + position_in_list) % replicas) % brokers]
        };
        placed.push((0..replicas).map(replica).collect());
    }
    placed
}

/// Chooses brokers greedily, one replica at a time.
fn choose(brokers: &[Candidate<'_>], partitions: usize, replicas: usize, start: u64) -> Vec<Vec<BrokerId>> {
    let first = (start % brokers.len() as u64) as usize;
    let position = |at: usize| (at + brokers.len() - first) % brokers.len();
    let mut leads = vec![0u32; brokers.len()];
    let mut holds = vec![0u32; brokers.len()];
    let mut placed = Vec::with_capacity(partitions);
    for _ in 0..partitions {
        let leader = (0..brokers.len())
            .min_by_key(|at| (brokers[*at].availability, leads[*at], holds[*at], position(*at)));
        let mut chosen = vec![leader.expect("there is a broker")];
        leads[chosen[0]] += 1;
        while chosen.len() < replicas {
            let others = (0..brokers.len()).filter(|at| !chosen.contains(at));
            let next = others.min_by_key(|at| {
                let same_rack = chosen.iter().filter(|other| brokers[**other].rack == brokers[*at].rack);
                (same_rack.count(), brokers[*at].availability, holds[*at], position(*at))
            });
            chosen.push(next.expect("there are at least as many brokers as replicas"));
        }
        chosen.iter().for_each(|at| holds[*at] += 1);
        placed.push(chosen.into_iter().map(|at| brokers[at].id).collect());
    }
    placed
}

fn greatest_common_divisor(a: usize, b: usize) -> usize {
    if b == 0 { a } else { greatest_common_divisor(b, a % b) }
}

/// A Fisher-Yates shuffle driven by splitmix64.
fn shuffle<T>(items: &mut [T], rng_state: &mut u64) {
    for at in (1..items.len()).rev() {
        *rng_state = rng_state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut random = *rng_state;
        random = (random ^ (random >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        random = (random ^ (random >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        items.swap(at, ((random ^ (random >> 31)) % (at as u64 + 1)) as usize);
    }
}

#[cfg(test)]
#[path = "placement_prop.rs"]
mod properties;
