//! The logger names of release c6f19e4 whose modules have moved. The binary maps each to the current modules.

pub(super) const OLD_NAMES: &[&str] = &[
    "tidemark_server.alterations",
    "tidemark_server.aside",
    "tidemark_server.checkpoints",
    "tidemark_server.cleaner",
    "tidemark_server.connection",
    "tidemark_server.damage",
    "tidemark_server.doors",
    "tidemark_server.ends",
    "tidemark_server.fetcher",
    "tidemark_server.format",
    "tidemark_server.ignored_configs",
    "tidemark_server.metadata",
    "tidemark_server.producer_ids",
    "tidemark_server.refusal",
    "tidemark_server.removals",
    "tidemark_server.space",
    "tidemark_server.transactions",
];
