//! The `simple` assignor of share groups.
//!
//! Each topic is assigned separately. If it has at least as many partitions as subscribers, each partition
//! gets one member. Otherwise each partition gets the same number of members, so that all are consumed
//! equally fast, and each member gets one or two partitions. The members' counts differ by at most one, and
//! earlier pairs are kept where that allows.

use std::collections::BTreeSet;

/// Assigns one topic. `previous` has each subscriber's partitions so far, and the result has its next ones.
/// `rotation` selects the members that get the remainder, so that it is not the same ones for every topic.
pub(super) fn assign(
    partitions: &[i32],
    previous: &[Option<&BTreeSet<i32>>],
    rotation: usize,
) -> Vec<BTreeSet<i32>> {
    let mut assigned = vec![BTreeSet::new(); previous.len()];
    if partitions.is_empty() || previous.is_empty() {
        return assigned;
    }
    let kept = previous.iter().enumerate().flat_map(|(member, previous)| {
        let positions =
            previous.iter().copied().flatten().filter_map(|index| partitions.binary_search(index).ok());
        positions.map(move |partition| (member, partition))
    });
    if previous.len() <= partitions.len() {
        let members =
            spread(partitions.len(), previous.len(), kept.map(|(member, at)| (at, member)), rotation);
        for (partition, member) in partitions.iter().zip(members) {
            assigned[member].insert(*partition);
        }
    } else {
        for (assigned, positions) in assigned.iter_mut().zip(share(previous.len(), partitions.len(), kept)) {
            assigned.extend(positions.into_iter().map(|at| partitions[at]));
        }
    }
    assigned
}

/// Returns the partitions of each member, if there are more members than partitions. It prefers the pairs of
/// a member and a partition in `kept`.
fn share(members: usize, partitions: usize, kept: impl Iterator<Item = (usize, usize)>) -> Vec<Vec<usize>> {
    let sharing = members.div_ceil(partitions);
    // The members that each partition lacks, and the number of members that must still get a second one.
    let (mut lacking, mut seconds_left) = (vec![sharing; partitions], sharing * partitions - members);
    let mut assigned = vec![Vec::new(); members];
    for (member, at) in kept {
        let count = assigned[member].len();
        if lacking[at] > 0 && (count == 0 || (count == 1 && seconds_left > 0)) {
            (lacking[at], seconds_left) = (lacking[at] - 1, seconds_left - count);
            assigned[member].push(at);
        }
    }
    let mut open = lacking.into_iter().enumerate().flat_map(|(at, count)| std::iter::repeat_n(at, count));
    for own in assigned.iter_mut().filter(|own| own.is_empty()) {
        own.extend(open.next());
    }
    for at in open {
        // Fewer than `sharing` members have this partition, and fewer than `partitions - 1` have two.
        let own = assigned.iter_mut().find(|own| own.len() == 1 && own[0] != at);
        own.expect("a member with one other partition is left").push(at);
    }
    assigned
}

/// Returns a bin for each item, such that the bins' sizes differ by at most one. It prefers the pairs of an
/// item and a bin in `kept`.
fn spread(
    items: usize,
    bins: usize,
    kept: impl Iterator<Item = (usize, usize)>,
    rotation: usize,
) -> Vec<usize> {
    let (size_min, mut larger_left) = (items / bins, items % bins);
    let (mut bin_of, mut sizes) = (vec![None; items], vec![0; bins]);
    let mut admit = |bin: usize| {
        let becomes_larger = sizes[bin] == size_min && larger_left > 0;
        let fits = sizes[bin] < size_min || becomes_larger;
        larger_left -= usize::from(becomes_larger);
        sizes[bin] += usize::from(fits);
        fits
    };
    for (item, bin) in kept {
        if bin_of[item].is_none() && admit(bin) {
            bin_of[item] = Some(bin);
        }
    }
    let mut next = rotation % bins;
    let mut free_bin = || {
        while !admit(next) {
            next = (next + 1) % bins;
        }
        next
    };
    bin_of.into_iter().map(|bin| bin.unwrap_or_else(&mut free_bin)).collect()
}
