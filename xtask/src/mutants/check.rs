//! `cargo xtask mutants --check`: type-checks the mutants, as many as possible in one build.

use super::file::Mutant;
use super::shared_build::SharedBuild;
use super::{Options, select};
use crate::{Outcome, cargo};
use std::path::Path;

pub(super) fn run(root: &Path, all: &[Mutant], options: &Options) -> Outcome {
    let mut mutants = select(all, &options.ids)?;
    mutants.retain(|mutant| mutant.not_applicable.is_none());
    let jobs = options.jobs().to_string();
    let arguments = ["check", "--package", "tidemark-sim", "--jobs", &jobs];
    let build = SharedBuild::new(root, &cargo::target_dir().join("mutants/check"), &arguments)?;
    let left_out = build.build(&mutants)?;
    println!("{} of {} mutants compile behind the switch", mutants.len() - left_out.len(), mutants.len());
    let mut stale = Vec::new();
    for (mutant, reason) in left_out {
        match build.build_alone(mutant) {
            Ok(()) => println!("{:<48} compiles only on its own: {reason}", mutant.id),
            Err(why) => {
                println!("{:<48} STALE: {why}", mutant.id);
                stale.push(mutant.id.as_str());
            }
        }
    }
    if stale.is_empty() { Ok(()) } else { Err(format!("stale: {}", stale.join(", "))) }
}
