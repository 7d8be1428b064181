//! The rounds in which the harness reads everything back. The history and client names have their numbers.

/// The event that a read-back follows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Round {
    /// The harness has edited the brokers' files before the fault phase.
    Setup = 0,
    Healing = 1,
    PowerLoss = 2,
    CleanRestart = 3,
    /// An unregistered broker has started again.
    Registration = 4,
}

impl std::fmt::Display for Round {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        (*self as u32).fmt(f)
    }
}
