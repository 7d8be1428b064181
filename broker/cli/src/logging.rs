//! Logging to standard error. The level is `info` unless `TIDEMARK_LOG` overrides it, and can be changed at
//! run time through the broker's loggers.

mod filter;

use filter::Filter;
use model::CollectByInsert;
use model::text::escape;
use runtime::{LogLevel, Loggers};
use std::collections::BTreeMap;
use std::io::IsTerminal;
use tracing::Level;
use tracing_subscriber::Registry;
use tracing_subscriber::field::MakeExt;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt::format::{FormatFields, debug_fn};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::reload::{self, Handle};

/// The prefix of every log target in this binary.
const TARGET_PREFIX: &str = "tidemark";

/// A handle for reading and changing the log levels.
pub struct Logging(Handle<Filter, Registry>);

impl Logging {
    /// Installs the global subscriber. Call it once per process.
    pub fn start(wanted: &str) -> Logging {
        let (levels, handle) = reload::Layer::new(Filter(levels(wanted)));
        let lines = tracing_subscriber::fmt::layer()
            .fmt_fields(escaped_fields())
            .with_target(false)
            .with_ansi(std::io::stderr().is_terminal())
            .with_writer(std::io::stderr)
            // Ignore write errors: a closed standard error is no reason to exit.
            .log_internal_errors(false);
        // `init` would also print the messages that libraries write with the crate `log`.
        tracing::subscriber::set_global_default(tracing_subscriber::registry().with(levels).with(lines))
            .expect("the process installs one subscriber");
        Logging(handle)
    }
}

/// Formats the message and the fields of an event with control characters escaped. Any of them may quote a
/// client, and one event must stay one line.
fn escaped_fields() -> impl for<'writer> FormatFields<'writer> + 'static {
    let field = debug_fn(|writer, field, value| {
        let text = format!("{value:?}");
        match field.name() {
            "message" => write!(writer, "{}", escape(&text)),
            name => write!(writer, "{}={}", name.trim_start_matches("r#"), escape(&text)),
        }
    });
    field.delimited(" ")
}

impl Loggers for Logging {
    fn level(&self, name: &str) -> LogLevel {
        self.0
            .with_current(|Filter(levels)| level(levels, name))
            .expect("the subscriber lives as long as the process")
    }

    fn set(&self, wanted: &[(&str, Option<LogLevel>)]) {
        let set = self.0.modify(|Filter(levels)| *levels = changed(levels, wanted));
        set.expect("the subscriber lives as long as the process");
    }
}

/// Parses `wanted` on top of the default level `info`. A directive for one crate, or a misspelt one, does not
/// silence the other crates.
fn levels(wanted: &str) -> Targets {
    let mut levels = Targets::new().with_default(LevelFilter::INFO);
    for part in directives(wanted) {
        let Ok(part) = part.parse::<Targets>() else { continue };
        if let Some(level) = part.default_level() {
            levels = levels.with_default(level);
        }
        levels.extend(part);
    }
    levels
}

/// The directives in `wanted` that have no effect, because the level or the target does not exist. A bare
/// word may be either.
pub fn ineffective_directives(wanted: &str) -> Vec<&str> {
    let is_ineffective = |part: &&str| match part.parse::<Targets>() {
        Ok(levels) => levels.iter().any(|(name, _)| !name.starts_with(TARGET_PREFIX)),
        Err(_) => true,
    };
    directives(wanted).filter(is_ineffective).collect()
}

fn directives(wanted: &str) -> impl Iterator<Item = &str> {
    wanted.split(',').map(str::trim).filter(|part| !part.is_empty())
}

/// The levels after a change. The filter is rebuilt, because `Targets` cannot remove a directive.
fn changed(levels: &Targets, wanted: &[(&str, Option<LogLevel>)]) -> Targets {
    let mut root = levels.default_level().unwrap_or(LevelFilter::OFF);
    let mut named: BTreeMap<String, LevelFilter> =
        levels.iter().map(|(name, level)| (name.to_owned(), level)).collect_by_insert();
    for (name, level) in wanted {
        match level.map(filter) {
            level if name.is_empty() => root = level.unwrap_or(root),
            Some(level) => _ = named.insert((*name).to_owned(), level),
            None => _ = named.remove(*name),
        }
    }
    named.into_iter().collect::<Targets>().with_default(root)
}

fn level(levels: &Targets, name: &str) -> LogLevel {
    let known = [
        (Level::TRACE, LogLevel::Trace),
        (Level::DEBUG, LogLevel::Debug),
        (Level::INFO, LogLevel::Info),
        (Level::WARN, LogLevel::Warn),
        (Level::ERROR, LogLevel::Error),
    ];
    let most_verbose = known.into_iter().find(|(level, _)| levels.would_enable(name, level));
    most_verbose.map_or(LogLevel::Fatal, |(_, level)| level)
}

/// `Fatal` maps to `OFF`, because the reason for an exit is printed at every level.
fn filter(level: LogLevel) -> LevelFilter {
    match level {
        LogLevel::Fatal => LevelFilter::OFF,
        LogLevel::Error => LevelFilter::ERROR,
        LogLevel::Warn => LevelFilter::WARN,
        LogLevel::Info => LevelFilter::INFO,
        LogLevel::Debug => LevelFilter::DEBUG,
        LogLevel::Trace => LevelFilter::TRACE,
    }
}

#[cfg(test)]
#[path = "logging_test.rs"]
mod tests;
