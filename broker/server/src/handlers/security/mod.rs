//! Handlers of the APIs that manage ACLs, SCRAM credentials and delegation tokens.
//!
//! The active controller makes the changes, and each node describes its own image.

mod acl_fields;
pub(crate) mod alter_user_scram_credentials;
pub(crate) mod controller_listener;
pub(crate) mod create_acls;
pub(crate) mod create_delegation_token;
pub(crate) mod delete_acls;
pub(crate) mod describe_acls;
pub(crate) mod describe_delegation_token;
pub(crate) mod describe_user_scram_credentials;
pub(crate) mod token_expiry;

use controller::ApiError;
use kraft::error_codes;
use protocol::ErrorCode;

/// The error code and the error message for one entry of a response.
fn error_fields(error: Option<ApiError>) -> (i16, Option<String>) {
    match error {
        None => (ErrorCode::None as i16, None),
        Some(error) => (error_codes::controller(error.reason) as i16, Some(error.message)),
    }
}
