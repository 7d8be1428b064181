//! The reasons why a [`Simulation`](super::Simulation) does not pass.

use sim_checkers::checkers::Violation;
use sim_runner::printable;
use std::fmt;
use std::path::PathBuf;

/// Why a simulation did not pass. `Debug` prints the same text as `Display`, for `unwrap` and `main`.
#[non_exhaustive]
pub enum Error {
    /// A client, a check or an invariant of the broker failed.
    Failed(Box<Failure>),
    /// Two runs of this seed differed.
    Nondeterministic(u64),
    /// The simulation's description is invalid, or a file cannot be read or written.
    Invalid(String),
}

/// A failed run, after shrinking.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Failure {
    /// The seed.
    pub seed: u64,
    /// What failed. For one of your clients or checks, `checker` is its name.
    pub violation: Violation,
    /// What failed in the seed's whole scenario.
    pub before_shrinking: Violation,
    /// The number of faults that remain.
    pub faults: usize,
    /// The file for [`Simulation::replay`](super::Simulation::replay).
    pub scenario: PathBuf,
    /// The HTML report.
    pub report: PathBuf,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&printable(&match self {
            Error::Failed(failure) => {
                let Failure { seed, violation, before_shrinking, faults, scenario, report } = &**failure;
                let (checker, what, report) = (&violation.checker, &violation.what, report.display());
                format!(
                    "seed {seed} fails {checker}: {what}\n  before shrinking: {}\n  faults left: {faults}\n  \
                     report: {report}\n  repeat it with .replay({scenario:?})",
                    before_shrinking.what
                )
            }
            Error::Nondeterministic(seed) => format!(
                "two runs of seed {seed} differ: a client or a check uses something outside its Process, \
                 such as a static, a file or a thread"
            ),
            Error::Invalid(why) => why.clone(),
        }))
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl std::error::Error for Error {}
