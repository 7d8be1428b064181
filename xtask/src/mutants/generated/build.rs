//! Builds a copy of the tree with a probe at each site of a sample.

use super::sample::Sample;
use super::sites::{self, MODULE};
use crate::mutants::shared_build::SharedBuild;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

const PROBE: &str = include_str!("probe.rs");

/// A file with probes.
struct Planted {
    text: String,
    /// Each mutant's number, and its bytes in `text`.
    mutants: Vec<(usize, Range<usize>)>,
}

impl Planted {
    /// The innermost mutant at a byte, or else the nearest one.
    fn nearest(&self, byte: usize) -> Option<(usize, usize)> {
        let distance = |range: &Range<usize>| byte.abs_diff(byte.clamp(range.start, range.end));
        let nearest = self.mutants.iter().min_by_key(|(_, range)| (distance(range), range.len()));
        nearest.map(|(number, range)| (distance(range), *number))
    }
}

/// Builds the sample, and returns the numbers of the mutants that it left out because they do not compile.
pub(super) fn build(build: &SharedBuild, root: &Path, sample: &Sample) -> Result<BTreeSet<usize>, String> {
    let mut left_out = BTreeSet::new();
    loop {
        let files = plant(root, sample, &left_out)?;
        let edited = files.iter().map(|(file, planted)| (file.as_str(), planted.text.as_str())).collect();
        let Some(errors) = build.compile_edited(&edited)? else { return Ok(left_out) };
        let cause = |locations: &Vec<(String, usize)>| {
            locations.iter().filter_map(|(file, byte)| files.get(file)?.nearest(*byte)).min_by_key(|it| it.0)
        };
        let causes = Vec::from_iter(errors.locations.iter().filter_map(cause));
        if causes.is_empty() {
            return Err(format!("the build failed, and no error points at a mutant:\n{}", errors.text));
        }
        left_out.extend(causes.into_iter().map(|(_, number)| number));
    }
}

/// The files with mutants, and the roots of their crates.
fn plant(
    root: &Path,
    sample: &Sample,
    left_out: &BTreeSet<usize>,
) -> Result<BTreeMap<String, Planted>, String> {
    let mut by_file: BTreeMap<&String, Vec<_>> = BTreeMap::new();
    for (number, mutant) in sample.mutants.iter().enumerate().filter(|(it, _)| !left_out.contains(it)) {
        by_file.entry(&mutant.file).or_default().push((number, &mutant.site));
    }
    let (mut files, mut crates) = (BTreeMap::new(), BTreeSet::new());
    for (file, sites) in by_file {
        let (text, ranges) = sites::plant(&sample.sources[file], &sites);
        let mutants = sites.iter().map(|(number, _)| *number).zip(ranges).collect();
        files.insert(file.clone(), Planted { text, mutants });
        crates.extend(file.split_once("/src/").map(|(directory, _)| format!("{directory}/src/lib.rs")));
    }
    for file in crates {
        let text = std::fs::read_to_string(root.join(&file)).map_err(|why| format!("{file}: {why}"))?;
        let planted = files.entry(file).or_insert(Planted { text, mutants: Vec::new() });
        planted.text += &format!("\n#[allow(dead_code)]\nmod {MODULE} {{\n{PROBE}}}\n");
    }
    Ok(files)
}
