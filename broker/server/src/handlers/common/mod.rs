//! Types and helpers that all handlers share.

pub(crate) mod client_quota;
pub(crate) mod denial;
pub(crate) mod error;
pub(crate) mod metadata_view;
pub(crate) mod request;
pub(crate) mod response;
pub(crate) mod throttle_time;
pub(crate) mod transaction_verification;

pub use client_quota::{RequestCharge, measured};
pub use error::RequestError;
pub use request::{ListenerType, RequestContext, check_entry_count, decode, find_topic};
pub use response::{
    BoxFuture, EncodedResponse, Outcome, ResponseResult, encode, encode_controller_response, respond_lazily,
};
