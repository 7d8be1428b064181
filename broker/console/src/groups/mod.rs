//! The pages of consumer groups.

use crate::prelude::*;

pub(crate) fn routes() -> Router {
    Router::new()
}
