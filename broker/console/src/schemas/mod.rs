//! The pages of the schema registry.

use crate::prelude::*;

pub(crate) fn routes() -> Router {
    Router::new()
}
