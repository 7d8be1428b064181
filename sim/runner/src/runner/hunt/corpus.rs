//! Reads `scenarios/corpus.txt`, which divides a hunt's time. `cargo xtask simulate corpus` writes it.
//!
//! A line `WEIGHT NAME` weighs the new seeds of a scenario, and `WEIGHT NAME SEED` is a stored run.

use crate::runner::{checkout, scenarios_dir};
use std::collections::BTreeMap;

/// A run that was the cheapest to reach some code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct StoredRun {
    pub(super) weight: u32,
    /// The name of a scenario, a core or a variation.
    pub(super) name: String,
    pub(super) seed: u64,
}

/// The lines of the file.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Corpus {
    weights: BTreeMap<String, u32>,
    pub(super) runs: Vec<StoredRun>,
}

impl Corpus {
    pub(super) fn of_project() -> Result<Corpus, String> {
        let path = scenarios_dir().join("corpus.txt");
        let text = checkout::read(&path).map_err(|error| error.to_string());
        text.and_then(|text| Corpus::parse(&text)).map_err(|why| format!("{}: {why}", path.display()))
    }

    pub(super) fn parse(text: &str) -> Result<Corpus, String> {
        let mut corpus = Corpus::default();
        for (number, line) in (1..).zip(text.trim_start_matches('\u{feff}').lines()) {
            let error = || format!("line {number}: expected a positive weight, a name and perhaps a seed");
            corpus.add(line).ok_or_else(error)?;
        }
        Ok(corpus)
    }

    fn add(&mut self, line: &str) -> Option<()> {
        let weight = |word: &str| word.parse().ok().filter(|weight| *weight > 0);
        match Vec::from_iter(line.split_whitespace().take_while(|word| !word.starts_with('#')))[..] {
            [] => {}
            [word, name] => _ = self.weights.insert(name.to_owned(), weight(word)?),
            [word, name, seed] => {
                self.runs.push(StoredRun {
                    weight: weight(word)?,
                    name: name.to_owned(),
                    seed: seed.parse().ok()?,
                });
            }
            _ => return None,
        }
        Some(())
    }

    /// The weight of a scenario's new seeds. A scenario that is newer than the file has the mean weight.
    pub(super) fn weight(&self, name: &str) -> f64 {
        let total: f64 = self.weights.values().copied().map(f64::from).sum();
        let mean = total.max(1.0) / self.weights.len().max(1) as f64;
        self.weights.get(name).map_or(mean, |weight| f64::from(*weight))
    }
}

#[cfg(test)]
#[path = "corpus_test.rs"]
mod tests;
