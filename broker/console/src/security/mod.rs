//! The pages of users, ACLs and quotas.

use crate::prelude::*;

pub(crate) fn routes() -> Router {
    Router::new()
}
