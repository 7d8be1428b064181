//! Runs the simulators of `sim/cores`, which commands accept as the scenarios `core.NAME`.

use super::one::{self, CountedResult, SeedResult};
use super::replay::print;
use serde::{Deserialize, Serialize};
use sim_checkers::checkers::Violation;
use sim_cores::CoreRun;

/// The name that selects all cores.
pub(super) const ALL: &str = "cores";
const PREFIX: &str = "core.";
/// The invariant and the checker of every violation.
pub(super) const CHECKER: &str = "model";

/// The name of a core, with its prefix.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Core(String);

impl Core {
    pub(super) fn all() -> impl Iterator<Item = Core> {
        sim_cores::NAMES.iter().map(|name| Core(format!("{PREFIX}{name}")))
    }

    /// The core with this name, or `None` if the name lacks the prefix.
    pub(super) fn named(name: &str) -> Result<Option<Core>, String> {
        name.starts_with(PREFIX).then(|| name.to_owned().try_into()).transpose()
    }

    pub(super) fn name(&self) -> &str {
        &self.0
    }

    pub(super) fn with_seed(&self, seed: u64) -> CoreSeed {
        CoreSeed { core: self.clone(), seed }
    }

    fn machine(&self) -> &str {
        &self.0[PREFIX.len()..]
    }
}

impl TryFrom<String> for Core {
    type Error = String;

    fn try_from(name: String) -> Result<Core, String> {
        Core::all().find(|core| core.0 == name).ok_or_else(|| {
            let names = Vec::from_iter(Core::all().map(|core| core.0));
            format!("unknown core {name:?}; available cores: {}", names.join(", "))
        })
    }
}

/// One run of a core.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CoreSeed {
    pub(super) core: Core,
    pub(super) seed: u64,
}

impl CoreSeed {
    /// Runs the seed in this process. The result has no hash, and counts each operation as `ok`.
    pub(super) fn run(&self) -> CountedResult {
        let (run, cpu_nanos) = one::with_cpu_nanos(|| sim_cores::run(self.core.machine(), self.seed));
        let violation =
            |what| Violation { invariant: CHECKER.into(), checker: CHECKER.into(), time: 0, what };
        let violations = Vec::from_iter(run.failure.map(violation));
        let empty = SeedResult::empty(self.core.0.clone(), self.seed);
        SeedResult { violations, cpu_nanos, ok: run.operations, ..empty }.into()
    }

    /// Prints the shrunk failure, if there is one. With `whole`, prints each operation before it is applied.
    pub(super) fn replay(&self, whole: bool) -> Result<(), String> {
        let CoreRun { operations, failure, .. } = if whole {
            sim_cores::trace(self.core.machine(), self.seed, &mut |line| print(&format!("{line}\n")))
        } else {
            sim_cores::run(self.core.machine(), self.seed)
        };
        print(&format!("{} seed {}: {operations} operations\n", self.core.0, self.seed));
        let Some(failure) = failure else { return Ok(()) };
        print(&format!("VIOLATED {CHECKER} ({CHECKER}): {failure}\n"));
        Err("1 violation".to_owned())
    }
}
