//! Compares the start time and the idle memory of a node without tiered topics with those of `--baseline`.

use super::node::wait_until_ready;
use super::{Figure, rounds};
use crate::broker::{self, Implementation};
use crate::machine::settle;
use crate::options::Options;
use crate::recovery::files::evict_file;
use crate::registry::loads::Measurement;
use crate::rows::Mode;
use crate::sample::Spread;
use crate::targets::Limit;
use crate::{Programs, usage};
use launcher::Node;
use std::thread;
use std::time::{Duration, Instant};

/// The starts of each binary in a round, of which the median counts.
const STARTS: u64 = 20;
/// Longer than the 10 s after which idle threads exit.
const IDLE_TIME: Duration = Duration::from_secs(12);
const LIMIT: Limit = Limit::Below(1.1);

pub(super) fn measure(options: &Options, programs: &Programs) -> Measurement<Vec<Figure>> {
    let binaries = [Implementation::Tidemark, Implementation::Baseline];
    let binaries = &binaries[..=usize::from(programs.baseline.is_some())];
    let (mut starts, mut memory) = ([Vec::new(), Vec::new()], [Vec::new(), Vec::new()]);
    settle();
    // Most of an idle node's memory is its mapped binary. A file that was just written is cached in larger
    // pieces than one that was read, which maps up to a third more.
    programs.baseline.iter().chain([&programs.tidemark]).try_for_each(|binary| evict_file(binary))?;
    for _ in 0..rounds(options) {
        let mut times = [Vec::new(), Vec::new()];
        for turn in 0..(STARTS / options.divisor()) as usize {
            for at in (turn..turn + binaries.len()).map(|at| at % binaries.len()) {
                times[at].push(start(binaries[at], programs)?.1);
            }
        }
        for (medians, times) in starts.iter_mut().zip(times) {
            medians.extend(Spread::of_values(times).map(|spread| spread.median));
        }
    }
    let mut idle = Vec::new();
    for at in (0..rounds(options)).flat_map(|_| 0..binaries.len()) {
        idle.push((at, start(binaries[at], programs)?.0));
    }
    thread::sleep(IDLE_TIME);
    for (at, broker) in &idle {
        memory[*at].push(usage::resident(broker.pid())? as f64 / 1e6);
    }
    let compare = |labels: [&'static str; 3], [ours, theirs]: [Vec<f64>; 2]| {
        let (ours, theirs) = (Figure::new(labels[0], ours), Figure::new(labels[1], theirs));
        let ratio = Figure::ratio(labels[2], &ours, &theirs).with(LIMIT);
        [ours, theirs, ratio]
    };
    let starts = compare(["start to /ready, ms", "baseline's start, ms", "start against baseline"], starts);
    let memory = compare(["idle resident MB", "baseline's idle MB", "memory against baseline"], memory);
    Ok(starts.into_iter().chain(memory).collect())
}

/// Starts a node on an empty directory, and returns it with the milliseconds until it was ready.
fn start(binary: Implementation, programs: &Programs) -> Measurement<(Node, f64)> {
    let mut broker = broker::single(binary, Mode::Durable, programs)?;
    let began = Instant::now();
    broker.start()?;
    wait_until_ready(&broker)?;
    Ok((broker, began.elapsed().as_secs_f64() * 1000.0))
}
