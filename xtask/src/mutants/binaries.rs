//! Builds the simulators that hold the mutants, and runs a test for each mutant in parallel.

use super::file::{self, Mutant};
use super::shared_build::SharedBuild;
use super::switch::VARIABLE;
use crate::{Outcome, simulate};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError, mpsc};

/// A simulator binary, and the position of its switch.
#[derive(Clone, Copy)]
pub(super) struct Simulator<'a> {
    pub(super) binary: &'a Path,
    pub(super) mutant: Option<&'a str>,
}

impl Simulator<'_> {
    pub(super) fn command(self, words: &[&str]) -> Command {
        let mut command = Command::new(self.binary);
        command.args(words).env(VARIABLE, self.mutant.unwrap_or_default());
        command
    }
}

/// The simulators of one command.
pub(super) struct Binaries {
    build: SharedBuild,
    /// The output of the latest build.
    built: PathBuf,
    /// The copy of the binary that has the switch. The other binaries are beside it.
    shared: PathBuf,
    /// By id: why a mutant is not behind the switch.
    left_out: BTreeMap<String, String>,
}

impl Binaries {
    /// Builds the simulator with `set` and the sets in the tree, and copies it to `folder`. A later command
    /// for other mutants then needs no new build.
    pub(super) fn build(
        root: &Path,
        set: &[Mutant],
        profile: &str,
        folder: &Path,
    ) -> Result<Binaries, String> {
        let build = SharedBuild::of_simulator(root, profile)?;
        let others = file::all_sets(root)?;
        let planted = to_plant(set, &others);
        println!("building the simulator with {} mutants (profile {profile})", planted.len());
        let left_out = build.build(&planted)?.into_iter().map(|(it, why)| (it.id.clone(), why)).collect();
        let (built, shared) =
            (simulate::binary(&build.target(), profile), folder.join("tidemark-sim-shared"));
        std::fs::create_dir_all(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
        copy(&built, &shared)?;
        Ok(Binaries { build, built, shared, left_out })
    }

    pub(super) fn without_mutant(&self) -> Simulator<'_> {
        Simulator { binary: &self.shared, mutant: None }
    }

    /// Tests the mutants behind the switch, and then builds and tests the others. `report` gets each result
    /// as soon as it is known, or the reason why the mutant does not build.
    pub(super) fn test_each<T: Send>(
        &self,
        mutants: &[&Mutant],
        jobs: usize,
        test: impl Fn(&Mutant, Simulator<'_>) -> Result<T, String> + Sync,
        mut report: impl FnMut(&Mutant, Result<T, String>) -> Outcome,
    ) -> Outcome {
        let test = |(mutant, binary): &(&Mutant, PathBuf)| {
            test(mutant, Simulator { binary, mutant: Some(&mutant.id) })
        };
        let mut report = |(mutant, _): (&Mutant, PathBuf), result| report(mutant, result);
        let shared = mutants.iter().filter(|mutant| !self.left_out.contains_key(&mutant.id));
        in_parallel(shared.map(|mutant| (*mutant, self.shared.clone())).collect(), jobs, &test, &mut report)?;
        let mut alone = Vec::new();
        for &mutant in mutants {
            let Some(reason) = self.left_out.get(&mutant.id) else { continue };
            println!("building {} on its own: {reason}", mutant.id);
            let binary = self.shared.with_file_name(format!("tidemark-sim-with-{}", mutant.id));
            match self.build.build_alone(mutant).and_then(|()| copy(&self.built, &binary)) {
                Ok(()) => alone.push((mutant, binary)),
                Err(why) => report((mutant, binary), Err(why))?,
            }
        }
        in_parallel(alone, jobs, &test, &mut report)
    }
}

/// The mutants that have an edit, by id. The switch selects by id, so one of `set` replaces another with its
/// id.
fn to_plant<'a>(set: &'a [Mutant], others: &'a [Mutant]) -> Vec<&'a Mutant> {
    let mut by_id = BTreeMap::new();
    by_id.extend(others.iter().chain(set).map(|mutant| (&mutant.id, mutant)));
    by_id.into_values().filter(|mutant| mutant.not_applicable.is_none()).collect()
}

fn copy(from: &Path, to: &Path) -> Outcome {
    std::fs::copy(from, to)
        .map(drop)
        .map_err(|error| format!("{} to {}: {error}", from.display(), to.display()))
}

/// Tests each mutant, until `report` returns an error.
pub(super) fn in_parallel<M: Send, T: Send>(
    mutants: Vec<M>,
    jobs: usize,
    test: &(impl Fn(&M) -> T + Sync),
    report: &mut impl FnMut(M, T) -> Outcome,
) -> Outcome {
    let queue = Mutex::new(mutants.into_iter());
    let next = || queue.lock().unwrap_or_else(PoisonError::into_inner).next();
    std::thread::scope(|scope| {
        let (results, receiver) = mpsc::channel();
        for results in vec![results; jobs] {
            scope.spawn(move || {
                while let Some(mutant) = next() {
                    let result = test(&mutant);
                    if results.send((mutant, result)).is_err() {
                        return;
                    }
                }
            });
        }
        receiver.into_iter().try_for_each(|(mutant, result)| report(mutant, result))
    })
}

#[cfg(test)]
#[path = "binaries_test.rs"]
pub(super) mod tests;
