//! Reads the runs of a hunt without a mutant, and repeats those in which a mutant has another value.

use super::probe::{DIFFERS, NOTES, REACHED};
use crate::mutants::binaries::Simulator;
use crate::mutants::file::CORE_PREFIX;
use crate::mutants::hunt::failed_checkers;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The number of runs that one mutant repeats.
const RUNS_MAX: usize = 10;
/// A run hangs if a mutant makes it this many times slower, and it takes at least [`HANG_SECONDS_MIN`].
const HANG_FACTOR: u64 = 20;
const HANG_SECONDS_MIN: u64 = 30;

/// What the runs say about a mutant, from the least to the most.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Class {
    /// No run executes the site.
    Unreached,
    /// The mutant's value is the original one in every run.
    SameValue,
    /// The value differs, but no hash does.
    SameHash,
    /// The run in this directory changes, and passes.
    Survived(PathBuf),
    /// The run in this directory fails with these checkers.
    Detected(PathBuf, BTreeSet<String>),
}

/// A run that has passed without a mutant.
#[derive(Default)]
pub(super) struct Run {
    pub(super) directory: PathBuf,
    pub(super) name: String,
    pub(super) seed: u64,
    /// A core has none.
    pub(super) hash: Option<Value>,
    pub(super) cpu_nanos: u64,
    /// The bytes of its file [`NOTES`], which ends with the last site that it has reached.
    pub(super) sites: Vec<u8>,
}

impl Run {
    pub(super) fn seen(&self, site: usize) -> u8 {
        self.sites.get(site).copied().unwrap_or_default()
    }
}

/// The runs of `hunt --save-runs`.
pub(super) struct Runs {
    /// Cheapest first.
    pub(super) passed: Vec<Run>,
    /// The number of runs that failed without a mutant, and so say nothing about one.
    pub(super) failed: usize,
}

impl Runs {
    pub(super) fn read(folder: &Path) -> Result<Runs, String> {
        let mut runs = Runs { passed: Vec::new(), failed: 0 };
        for entry in std::fs::read_dir(folder).map_err(|why| format!("{}: {why}", folder.display()))? {
            let directory = entry.map_err(|why| format!("{}: {why}", folder.display()))?.path();
            let result = read_json(&directory.join("result.json"))?;
            if !result["violations"][0].is_null() {
                runs.failed += 1;
                continue;
            }
            // A run that reaches no site has no file.
            let sites = std::fs::read(directory.join(NOTES)).unwrap_or_default();
            let name = result["name"].as_str().unwrap_or_default().to_owned();
            let hash = (!name.starts_with(CORE_PREFIX)).then(|| result["hash"].clone());
            let seed = result["seed"].as_u64().unwrap_or_default();
            let cpu_nanos = result["cpu_nanos"].as_u64().unwrap_or_default();
            runs.passed.push(Run { directory, name, seed, hash, cpu_nanos, sites });
        }
        runs.passed.sort_by_key(|run| (run.cpu_nanos, run.directory.clone()));
        Ok(runs)
    }

    pub(super) fn count(&self) -> usize {
        self.passed.len() + self.failed
    }

    /// Repeats runs with the mutant that `simulator` has, until one fails.
    pub(super) fn classify(&self, site: usize, simulator: Simulator<'_>) -> Result<Class, String> {
        let differing = self.passed.iter().filter(|run| run.seen(site) == DIFFERS);
        let (clusters, cores): (Vec<&Run>, _) = differing.partition(|run| run.hash.is_some());
        if clusters.is_empty() && cores.is_empty() {
            let is_reached = self.passed.iter().any(|run| run.seen(site) == REACHED);
            return Ok(if is_reached { Class::SameValue } else { Class::Unreached });
        }
        let chosen = choose(&clusters, &cores);
        // Without a hash, nothing shows that the mutant is harmless.
        let mut changed = clusters.is_empty().then(|| chosen[0]);
        for run in chosen {
            let input = read_json(&run.directory.join("input.json"))?;
            let limit = (run.cpu_nanos * HANG_FACTOR / 1_000_000_000).max(HANG_SECONDS_MIN);
            let result = simulator.repeat(&input, limit)?;
            let checkers = failed_checkers(&result, &input);
            if !checkers.is_empty() {
                return Ok(Class::Detected(run.directory.clone(), checkers.into_iter().collect()));
            }
            changed =
                changed.or(run.hash.as_ref().is_some_and(|hash| *hash != result["hash"]).then_some(run));
        }
        Ok(changed.map_or(Class::SameHash, |run| Class::Survived(run.directory.clone())))
    }
}

/// Up to [`RUNS_MAX`] runs, cheapest first. Clusters and cores get half each, if there are enough of both.
/// The runs are spread over all costs, because the cheapest ones are alike.
fn choose<'a>(clusters: &[&'a Run], cores: &[&'a Run]) -> Vec<&'a Run> {
    let of_cores = cores.len().min(RUNS_MAX - clusters.len().min(RUNS_MAX / 2));
    let mut chosen = Vec::new();
    for (runs, count) in [(cores, of_cores), (clusters, clusters.len().min(RUNS_MAX - of_cores))] {
        chosen.extend((0..count).map(|index| runs[index * runs.len() / count]));
    }
    chosen.sort_by_key(|run| run.cpu_nanos);
    chosen
}

fn read_json(path: &Path) -> Result<Value, String> {
    let text = std::fs::read(path).map_err(|why| format!("{}: {why}", path.display()))?;
    serde_json::from_slice(&text).map_err(|why| format!("{}: {why}", path.display()))
}
