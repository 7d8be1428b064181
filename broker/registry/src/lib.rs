//! The schema registry as a pure state machine.
//!
//! [`Registry`] is the content of the topic `_schemas`, in Confluent's format. The leader of that partition
//! builds it with [`Registry::replay`], and passes each request to [`Registry::handle`], which returns a
//! [`Step`]:
//!
//! * [`Step::Done`] has the response and the records to append. The registry has already replayed them. The
//!   caller sends the response when all records so far are committed.
//! * [`Step::Check`] means that the request needs schemas parsed. The caller runs [`Check::run`] in another
//!   task, and passes the result to [`Registry::finish`], which returns the next step. In between, the
//!   registry handles other requests.
//!
//! Only [`Check::run`] and [`Resolved::parse`] parse schemas.

mod access;
mod admission;
mod candidate;
mod check;
mod compatibility;
mod config;
mod content;
mod delete;
mod durable;
mod entities;
mod error;
mod handle;
mod ids;
pub mod limits;
mod lists;
mod lookup;
mod record;
mod reference_rights;
mod references;
mod register;
mod replay;
mod request;
mod response;
mod rules;
mod scope;
mod state;
pub mod subject;

pub use access::{Action, Authorize, Resource};
pub use admission::Conflict;
pub use check::{Check, Checked};
pub use config::{Config, ConfigUpdate, Level, Mode};
pub use content::Guid;
pub use entities::{Metadata, Reference, SchemaInfo, SchemaInput};
pub use error::Error;
pub use handle::{Outcome, Step};
pub use record::Record;
pub use replay::Skipped;
pub use request::{Deleted, Page, Request, Selector, Version, View};
pub use response::{ContextId, Resolved, Response, SubjectVersion};
pub use rules::{Rule, RuleSet};
pub use state::{Registry, Settings};

#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
