//! Draws the mutants of one score: half from new lines, and half from the others.

use super::sites::{self, Site};
use crate::dist;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::path::Path;
use std::process::Command;

/// The code of storage, replication, tiering and the balancer. The table of results has a row for each path.
pub(super) const AREAS: &[&str] = &[
    "broker/log",
    "broker/scheduler",
    "broker/storage",
    "broker/shard",
    "broker/server/src/cluster/log_dirs",
    "broker/replica",
    "broker/server/src/replication",
    "broker/tiering",
    "broker/remote",
    "broker/server/src/remote_log_manager",
    "broker/server/src/remote_tier",
    "broker/balancer",
    "broker/controller/src/balancing",
    "broker/kraft/src/balancer",
];

/// The ends of the names of test files.
const TESTS: [&str; 4] = ["_test.rs", "_prop.rs", "_loom.rs", "_golden.rs"];

/// A generated mutant. Its index in the sample is its number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Mutant {
    pub(super) area: String,
    pub(super) file: String,
    pub(super) site: Site,
    /// Whether no file of the broker had the site's first line at the earlier commit. Moved code is not new.
    pub(super) is_new: bool,
}

/// The mutants of a score, with the texts of their files.
pub(super) struct Sample {
    /// In the order of the files, and within a file in that of [`sites::find`].
    pub(super) mutants: Vec<Mutant>,
    pub(super) sources: BTreeMap<String, String>,
    /// The number of sites that it was drawn from.
    pub(super) population: usize,
}

impl Sample {
    pub(super) fn draw(
        root: &Path,
        areas: &[&str],
        since: &str,
        size: usize,
        seed: u64,
    ) -> Result<Sample, String> {
        let git = |words: &[&str]| dist::output_of(Command::new("git").args(words).current_dir(root));
        let old = git(&["grep", "-h", "-e", "", since, "--", "broker/*.rs"])?;
        let old = BTreeSet::from_iter(old.lines().map(str::trim));
        let (mut all, mut sources) = (Vec::new(), BTreeMap::new());
        for &area in areas {
            for file in git(&["ls-files", "--", area])?.lines().filter(|file| is_library(file)) {
                let text =
                    std::fs::read_to_string(root.join(file)).map_err(|why| format!("{file}: {why}"))?;
                if sources.insert(file.to_owned(), text.clone()).is_some() {
                    return Err(format!("{file} is in two of the paths"));
                }
                let lines = Vec::from_iter(text.lines());
                for site in sites::find(&text).map_err(|why| format!("{file}: {why}"))? {
                    let is_new = !old.contains(lines[site.line - 1].trim());
                    all.push(Mutant { area: area.to_owned(), file: file.to_owned(), site, is_new });
                }
            }
        }
        if all.is_empty() {
            return Err(format!("there is no code to mutate in {}", areas.join(", ")));
        }
        Ok(Sample { population: all.len(), mutants: choose(&all, size, seed), sources })
    }
}

fn is_library(file: &str) -> bool {
    file.contains("/src/") && file.ends_with(".rs") && !TESTS.iter().any(|end| file.ends_with(end))
}

/// Takes new and old sites in turn, each in a random order. If one kind runs out, the other fills the sample.
fn choose(all: &[Mutant], size: usize, seed: u64) -> Vec<Mutant> {
    let mut shuffled = Vec::from_iter(0..all.len());
    shuffled.sort_by_key(|index| BuildHasherDefault::<DefaultHasher>::new().hash_one((seed, index)));
    let (new, old): (Vec<usize>, _) = shuffled.into_iter().partition(|index| all[*index].is_new);
    let turns = BTreeSet::from_iter(new.into_iter().enumerate().chain(old.into_iter().enumerate()));
    let chosen = BTreeSet::from_iter(turns.into_iter().take(size).map(|(_, index)| index));
    chosen.into_iter().map(|index| all[index].clone()).collect()
}

#[cfg(test)]
#[path = "sample_test.rs"]
mod tests;
