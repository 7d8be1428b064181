//! Filters events by the name of their logger. That is their module's path, except that all crates of a
//! broker log below `tidemark_server`, so that one directive covers a broker.

use std::borrow::Cow;
use tracing::subscriber::Interest;
use tracing::{Metadata, Subscriber};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::{Context, Layer};

/// The start of a module's path, and what replaces it in the logger's name. The first match applies.
const LOGGERS: &[(&str, &str)] = &[
    ("tidemark_formatter", "tidemark_server::storage"),
    ("tidemark_kraft::node_", "tidemark_server::support::node_"),
    ("tidemark_kraft", "tidemark_server::kraft"),
    ("tidemark_shard", "tidemark_server::shard"),
    ("tidemark_storage", "tidemark_server::storage"),
];

/// The levels, by logger.
pub(super) struct Filter(pub Targets);

impl Filter {
    fn allows(&self, event: &Metadata<'_>) -> bool {
        self.0.would_enable(&logger(event.target()), event.level())
    }
}

impl<S: Subscriber> Layer<S> for Filter {
    fn register_callsite(&self, event: &'static Metadata<'static>) -> Interest {
        if self.allows(event) { Interest::always() } else { Interest::never() }
    }

    fn enabled(&self, event: &Metadata<'_>, _: Context<'_, S>) -> bool {
        self.allows(event)
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Layer::<S>::max_level_hint(&self.0)
    }
}

fn logger(module: &str) -> Cow<'_, str> {
    let renamed = |(start, name): &(&str, &str)| Some(format!("{name}{}", module.strip_prefix(start)?));
    LOGGERS.iter().find_map(renamed).map_or(Cow::Borrowed(module), Cow::Owned)
}

#[cfg(test)]
#[path = "filter_test.rs"]
mod tests;
