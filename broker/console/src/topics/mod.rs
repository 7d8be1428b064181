//! The pages of topics and their records.

use crate::prelude::*;

pub(crate) fn routes() -> Router {
    Router::new()
}
