//! The records of a topic: browse, search, follow, export and produce.

mod browse;
mod content;
mod cursor;
mod decode;
mod export;
mod leaders;
mod produce;
mod query;
mod search;
mod single;

pub(crate) use export::attachment;

use crate::prelude::*;
use axum::Extension;

pub(crate) fn routes() -> Router {
    Router::new()
        .route("/console/topics/{topic}", get(browse::browse))
        .route("/console/topics/{topic}/record", get(single::show))
        .route("/console/topics/{topic}/record/download", get(single::download))
        .route("/console/topics/{topic}/export", get(export::export))
        .route("/console/topics/{topic}/produce", get(produce::form).post(produce::produce))
        .layer(Extension(http::ReadLimit::with_limits(SEARCHES_MAX, SEARCHES_PER_PRINCIPAL_MAX)))
}

/// Maximum number of searches and exports that one node runs at a time.
const SEARCHES_MAX: usize = 64;
const SEARCHES_PER_PRINCIPAL_MAX: usize = 32;
