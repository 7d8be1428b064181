//! The routes that produce, consume and administer topics.

use crate::node::Node;
use crate::routes::{RouteSet, Routes};
use std::sync::Arc;

pub(crate) fn routes(_: &Arc<dyn Node>) -> RouteSet {
    Routes::new("REST", ()).finish()
}
