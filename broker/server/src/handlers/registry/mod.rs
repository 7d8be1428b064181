//! The requests of the schema registry, from HTTP clients, from produce validation and from other brokers.
//!
//! ```text
//! lookups (cache) ─▶ routing ─┬─ this broker leads ─▶ leader ─▶ coordinator
//!                             └─ Envelope ─▶ peer (on the leader) ─▶ leader ─▶ coordinator
//! ```

mod leader;
mod leadership;
mod lookups;
pub(super) mod peer;
mod routing;

pub(crate) use lookups::{cached_schema, latest, parse, request, resolve, schema_by_key};
