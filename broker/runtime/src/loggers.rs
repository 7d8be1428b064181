//! Log levels per module, which can be changed at run time.

/// A log level. Each level includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LogLevel {
    /// Only the reason why the process exits.
    Fatal,
    /// Failures.
    Error,
    /// Potential problems.
    Warn,
    /// Events of interest to operators.
    Info,
    /// Details for debugging.
    Debug,
    /// All messages.
    Trace,
}

/// The loggers of a process. A logger is named after a module and covers all module paths with that prefix.
/// The longest matching name wins, and the empty name is the root logger.
pub trait Loggers: Send + Sync {
    /// The effective level for a name.
    fn level(&self, name: &str) -> LogLevel;

    /// Atomically sets the levels of these loggers. `None` removes a logger's own level.
    fn set(&self, levels: &[(&str, Option<LogLevel>)]);
}
