//! The subcommands of `tidemark`, one module each. The client commands share `bootstrap` and `progress`.

pub(crate) mod admin;
pub(crate) mod bootstrap;
pub(crate) mod consume;
pub(crate) mod format;
pub(crate) mod local;
pub(crate) mod log_tools;
pub(crate) mod manual;
pub(crate) mod perf;
pub(crate) mod probe;
pub(crate) mod produce;
pub(crate) mod profiles;
mod progress;

/// The topic that lists the remote segments of tiered topics.
const REMOTE_LOG_METADATA_TOPIC: &str = "__remote_log_metadata";
