//! Authentication and authorization.
//!
//! - `authorizer` decides whether a client may perform an operation. Handlers use its [`Access`].
//! - `audit` logs and counts denials and logins.
//! - `logins` holds the certificates, users and limits of the listeners. `network::login` runs each login.

pub(crate) mod audit;
pub(crate) mod authorizer;
mod jwks;
pub(crate) mod listener;
pub(crate) mod login_limits;
pub(crate) mod logins;
pub(crate) mod reload;

pub use audit::Audit;
pub use authorizer::{Access, Authorizer};
