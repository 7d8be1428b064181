//! Decides which source and seed a hunt runs next.
//!
//! Each source gets processor time in proportion to its weight, so cheap scenarios run more seeds. The order
//! depends on measured times, but any single run is reproducible from its source and seed.

/// The time that a run is assumed to take until its result arrives, so that workers choose different sources.
const ASSUMED_NANOS: u64 = 500_000_000;

/// The processor time and the next seed of each source.
pub(super) struct Schedule {
    sources: Vec<Share>,
    /// The distance between the seeds of one source: the number of shards.
    step: u64,
    /// For each kind: the total time and the number of its sources' first runs, including an assumed one.
    first_runs: [(u64, u64); 3],
}

/// Sources whose runs take a similar time.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    Core,
    Named,
    Swarm,
}

struct Share {
    weight: f64,
    kind: Kind,
    cpu_nanos: u64,
    next_seed: u64,
    has_run: bool,
}

impl Schedule {
    /// Creates the schedule of shard `index` of `count`, for sources with these weights.
    pub(super) fn new(weights: &[(f64, Kind)], from: u64, (index, count): (u64, u64)) -> Schedule {
        let next_seed = from.wrapping_add(index);
        Schedule {
            sources: weights
                .iter()
                .map(|&(weight, kind)| Share { weight, kind, cpu_nanos: 0, next_seed, has_run: false })
                .collect(),
            step: count,
            first_runs: [(ASSUMED_NANOS, 1); 3],
        }
    }

    /// The index of the source that is furthest behind its share, and its next seed.
    pub(super) fn next(&mut self) -> (usize, u64) {
        // The offset spreads the first runs of the light sources evenly between those of a heavy one. If it
        // were less than such a run takes, they would together get more than their share of a short hunt.
        let (count, first_nanos) =
            (self.sources.len() as u64, self.first_runs.map(|(nanos, runs)| nanos / runs));
        let due = |(index, share): &(usize, &mut Share)| {
            (share.cpu_nanos + first_nanos[share.kind as usize] * *index as u64 / count) as f64 / share.weight
        };
        let all = self.sources.iter_mut().enumerate();
        let (index, share) = all.min_by(|a, b| due(a).total_cmp(&due(b))).expect("a hunt has a source");
        share.cpu_nanos += ASSUMED_NANOS;
        let seed = share.next_seed;
        share.next_seed = seed.wrapping_add(self.step);
        (index, seed)
    }

    /// Replaces the assumed time of a run by its measured time.
    pub(super) fn finished(&mut self, source: usize, cpu_nanos: u64) {
        let share = &mut self.sources[source];
        // The clock has a resolution of 10 ms, and a crashed worker reports no time.
        share.cpu_nanos = share.cpu_nanos - ASSUMED_NANOS + cpu_nanos.max(10_000_000);
        if !std::mem::replace(&mut share.has_run, true) {
            let (nanos, runs) = &mut self.first_runs[share.kind as usize];
            (*nanos, *runs) = (*nanos + cpu_nanos, *runs + 1);
        }
    }
}

#[cfg(test)]
#[path = "schedule_test.rs"]
mod tests;
