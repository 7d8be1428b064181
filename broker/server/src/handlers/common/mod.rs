//! Types and helpers that all handlers share.

pub(crate) mod client_quota;
pub(crate) mod error;
pub(crate) mod metadata_view;
pub(crate) mod request;
pub(crate) mod response;
pub(crate) mod throttle_time;

pub use client_quota::{Bill, measured};
pub use error::RequestError;
pub use request::{RequestContext, Side, check_named, decode, find_topic};
pub use response::{Answer, Answered, Later, Outcome, encode, encode_of_controller, when_leaving};
