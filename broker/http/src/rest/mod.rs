//! The routes that produce, consume and administer topics.
//!
//! | module | API |
//! |---|---|
//! | `v2` | Confluent's REST v2: metadata, produce and consumer instances |
//! | `v3` | Confluent's REST v3: clusters, brokers, topics, configs and records |
//! | `records` | `/topics/{topic}/records`: JSON, JSON Lines and CSV, and server-sent events |
//!
//! Every route is a Kafka client with the principal of its request, so it checks no ACL itself.

mod admin;
mod embedded;
mod error;
mod json;
mod media;
mod memory;
mod producers;
mod reader;
mod records;
mod schemas;
mod timestamp;
mod url;
mod v2;
mod v3;
mod yielder;

pub use self::records::{ReadLimit, ReadPermit};
pub use schemas::{Framed, SchemaCache, Side};
pub use timestamp::{InvalidTimestamp, Millis};

use crate::node::Node;
use crate::routes::RouteSet;
use std::sync::Arc;

/// The `client.id` of all requests to brokers, which quotas and logs see.
const CLIENT_ID: &str = "tidemark-rest";

pub(crate) fn routes(_: &Arc<dyn Node>) -> RouteSet {
    let producers = producers::Producers::new();
    v2::routes(&producers).merge(v3::routes(&producers)).merge(records::routes(&producers))
}
