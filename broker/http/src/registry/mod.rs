//! The routes of Confluent's Schema Registry API.

use crate::routes::{RouteSet, Routes};

pub(crate) fn routes() -> RouteSet {
    Routes::new("Schema registry", ()).finish()
}
