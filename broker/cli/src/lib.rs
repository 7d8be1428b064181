//! The `tidemark` command line: arguments, settings, logging, signals, exit codes and the client commands.
//!
//! With no arguments it listens on 127.0.0.1:9092 and stores data in ./tidemark-data, which it formats if it
//! is empty.

// This crate is outside the simulated core, so it may use real files, threads and clocks.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod arguments;
mod cgroup;
mod commands;
mod console_url;
mod exit;
mod format_string;
mod logging;
mod output;
mod pool_sizes;
mod private_file;
mod registry;
mod separator;
mod settings;
mod signals;
mod times;

use arguments::{Arguments, Command};
use client::input::units;
use commands::{admin, consume, format, local, log_tools, manual, perf, probe, produce, profiles};
use logging::Logging;
use model::config::BrokerSettings;
use output::eprintln_escaped;
use std::process::ExitCode;
use std::sync::Arc;
use tracing::{Level, enabled, error, info, warn};

pub use commands::format::FormatNotes;
pub use commands::local::node::READY;
pub use console_url::console_url;
pub use exit::Exit;
pub use signals::Signals;

/// A node that the command line asks to run.
pub struct Node {
    /// Its validated settings.
    pub settings: BrokerSettings,
    /// Whether it is a child of `tidemark local`.
    pub supervised: bool,
    /// The notes to write once it has started.
    pub notes: Option<FormatNotes>,
    /// The log levels of the process.
    pub loggers: Arc<dyn runtime::Loggers>,
}

/// Runs a node until it stops.
pub type RunNode = fn(Node) -> Result<(), Exit>;

/// Runs the command in the process's arguments, or calls `run_node` if there is none. `--version` prints
/// `version`.
pub fn main(run_node: RunNode, version: &'static str) -> ExitCode {
    arguments::LONG_VERSION.get_or_init(|| version);
    abort_on_panic();
    let arguments = match Arguments::read() {
        Ok(arguments) => arguments,
        Err(code) => return code,
    };
    let log_filter = std::env::var("TIDEMARK_LOG").unwrap_or_default();
    let logging = Logging::start(&log_filter);
    let ineffective = logging::ineffective_directives(&log_filter).join(", ");
    // Under `tidemark local`, the parent process has already warned.
    if !ineffective.is_empty() && !arguments.supervised {
        warn!(
            "ignoring unknown targets or levels in TIDEMARK_LOG: {ineffective}; the levels are off, \
             error, warn, info, debug and trace"
        );
    }
    match run(&arguments, logging, run_node) {
        Ok(()) => ExitCode::SUCCESS,
        Err(exit) => {
            match &exit {
                // The command has already printed the problem.
                Exit::Unhealthy | Exit::Incompatible => {}
                // A client command prints a plain message instead of a log line.
                Exit::Client(why) => eprintln_escaped!("tidemark: {why}"),
                exit if enabled!(Level::ERROR) => error!("{exit}"),
                // Print the reason for the exit even if error logging is off.
                exit => eprintln_escaped!("tidemark: {exit}"),
            }
            exit.code()
        }
    }
}

/// Aborts the process after a panic is reported, in every build profile, because the panic may have left
/// shared state inconsistent.
fn abort_on_panic() {
    let report = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        report(panic);
        std::process::abort();
    }));
}

fn run(arguments: &Arguments, logging: Logging, run_node: RunNode) -> Result<(), Exit> {
    if arguments.settings_from_env && !matches!(arguments.command, None | Some(Command::Format(_))) {
        return Err(Exit::Usage(
            "--settings-from-env applies only to a node and to `tidemark format`".to_owned(),
        ));
    }
    match &arguments.command {
        None => {
            let loaded = settings::read(arguments)?;
            let redaction = loaded.redaction.clone();
            node(loaded, arguments, logging).and_then(run_node).map_err(|exit| redaction.exit(exit))
        }
        Some(Command::Format(options)) => format::format(arguments, options),
        Some(Command::Local(options)) => local::run(arguments, options),
        Some(Command::Produce(options)) => produce::run(arguments, options),
        Some(Command::Consume(options)) => consume::run(arguments, options),
        Some(Command::Perf(options)) => perf::run(arguments, options),
        Some(Command::Status(options)) => admin::status::run(arguments, options),
        Some(Command::Doctor(options)) => admin::doctor::run(arguments, options),
        Some(Command::Clients(options)) => admin::clients::run(arguments, options),
        Some(Command::Connectors(options)) => admin::connectors::run(arguments, options),
        Some(Command::Probe(options)) => probe::run(arguments, options),
        Some(Command::Topics(options)) => admin::topics::run(arguments, options),
        Some(Command::Groups(options)) => admin::groups::run(arguments, options),
        Some(Command::Configs(options)) => admin::configs::run(arguments, options),
        Some(Command::Reassign(options)) => admin::reassign::run(arguments, options),
        Some(Command::Quotas(options)) => admin::quotas::run(arguments, options),
        Some(Command::Transactions(options)) => admin::transactions::run(arguments, options),
        Some(Command::Cluster(options)) => admin::cluster::run(arguments, options),
        Some(Command::Schemas(options)) => admin::schemas::run(arguments, options),
        Some(Command::Users(options)) => admin::users::run(arguments, options),
        Some(Command::Acls(options)) => admin::acls::run(arguments, options),
        Some(Command::Profiles(options)) => profiles::run(arguments, options),
        Some(Command::Version) => {
            commands::bootstrap::print(&format!("tidemark {}\n", arguments::long_version()))
        }
        Some(Command::Log(options)) => log_tools::run(arguments, options),
        Some(Command::RandomUuid) => {
            println!("{}", format::random_uuid());
            Ok(())
        }
        Some(Command::Completions(options)) => manual::completions(options),
        Some(Command::Man(options)) => manual::man(options),
    }
}

fn node(loaded: settings::Loaded, arguments: &Arguments, logging: Logging) -> Result<Node, Exit> {
    let supervised = arguments.supervised;
    // Skip this under `tidemark local`, where the parent process supplies the settings of all nodes.
    if !supervised {
        info!("{}", loaded.startup_message());
    }
    let mut settings = loaded.settings;
    settings::add_default_store(&mut settings);
    if let Some(limit) = cgroup::memory_limit()
        && let Some(percent) = pool_sizes::fit(&mut settings, limit)
    {
        info!(
            "the cgroup's memory limit is {} MiB: memory pools without a setting have {percent}% of their \
             default size",
            limit >> 20
        );
    }
    local::reject_cluster_dirs(&settings)?;
    let notes = FormatNotes::of(&settings, arguments.config.as_deref()).filter(|_| !supervised);
    notes.as_ref().map_or(Ok(()), FormatNotes::check)?;
    format::before_first_start(&settings, loaded.first_start)?;
    Ok(Node { settings, supervised, notes, loggers: Arc::new(logging) })
}
