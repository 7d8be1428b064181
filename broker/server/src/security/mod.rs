//! Authentication and authorization.
//!
//! - `authorizer` decides whether a client may perform an operation. Handlers use its [`Access`].
//! - `audit` logs and counts denials and logins.

pub(crate) mod audit;
pub(crate) mod authorizer;

pub use audit::Audit;
pub use authorizer::{Access, Authorizer};
