//! The consumer instances of v2.
//!
//! ```text
//! handlers ── table ──command──▶ instance ┬ positions      the assigned partitions and their fetched records
//!                                         ├ subscription   topics or a pattern, and the group membership
//!                                         └ offsets        commits and fetches the group's offsets
//! ```
//!
//! Each instance is a task that handles one request at a time. It exists only on the node that created it.

mod handlers;
mod instance;
mod offsets;
mod positions;
mod settings;
mod subscription;
mod table;

use super::{EMBEDDED_TYPES, TAG};
use crate::rest::media::V2;
use crate::routes::{RouteSet, Routes};

pub(super) fn routes() -> RouteSet {
    macro_rules! path {
        ($suffix:literal) => {
            concat!("/consumers/{group}/instances/{instance}", $suffix)
        };
    }
    const PARTITIONS: &str = r#"{"partitions": [{"topic": "orders", "partition": 0}]}"#;
    const OFFSETS: &str = r#"{"offsets": [{"topic": "orders", "partition": 0, "offset": 20}]}"#;
    let mut routes = Routes::new(TAG, table::Instances::new());
    routes
        .post("/consumers/{group}", "Create a consumer instance", handlers::create)
        .consumes(&[V2])
        .example(r#"{"name": "first", "format": "json", "auto.offset.reset": "earliest"}"#)
        .produces(&[V2]);
    routes.delete(path!(""), "Delete a consumer instance", handlers::delete).status(204);
    routes
        .post(path!("/subscription"), "Subscribe to topics or to a topic_pattern", handlers::subscribe)
        .consumes(&[V2])
        .example(r#"{"topics": ["orders"]}"#)
        .status(204);
    routes.get(path!("/subscription"), "List the subscribed topics", handlers::subscription).produces(&[V2]);
    routes.delete(path!("/subscription"), "Unsubscribe", handlers::unsubscribe).status(204);
    routes
        .post(path!("/assignments"), "Assign partitions without the group", handlers::assign)
        .consumes(&[V2])
        .example(PARTITIONS)
        .status(204);
    routes.get(path!("/assignments"), "List the assigned partitions", handlers::assignments).produces(&[V2]);
    routes
        .post(path!("/positions"), "Seek to offsets or timestamps", handlers::seek)
        .consumes(&[V2])
        .example(OFFSETS)
        .status(204);
    routes
        .post(path!("/positions/beginning"), "Seek to the beginning", handlers::seek_to_beginning)
        .consumes(&[V2])
        .example(PARTITIONS)
        .status(204);
    routes
        .post(path!("/positions/end"), "Seek to the end", handlers::seek_to_end)
        .consumes(&[V2])
        .example(PARTITIONS)
        .status(204);
    routes
        .post(path!("/offsets"), "Commit the given records, or all that were read", handlers::commit)
        .consumes(&[V2])
        .example(OFFSETS)
        .produces(&[V2]);
    routes
        .get(path!("/offsets"), "Get committed offsets", handlers::committed)
        .consumes(&[V2])
        .example(PARTITIONS)
        .produces(&[V2]);
    routes
        .get(path!("/records"), "Read records", handlers::records)
        .query("timeout", "The time to wait for records, in milliseconds")
        .query("max_bytes", "The maximum size of the keys and values")
        .produces(EMBEDDED_TYPES);
    routes.finish()
}
