//! The simulator's invariant checkers, with the client history and the parser of data directories.
//!
//! Programs use this crate through `tidemark-sim`.

// The simulator itself runs outside the simulation, so it uses real threads, files and time.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]
#![allow(missing_docs, reason = "the names of most fields, variants and rules say all")]

pub mod checkers;
pub mod history;
pub mod oracle;
pub mod time;
