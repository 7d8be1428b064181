//! Implements `http::inspection`: authorizes a query, has each node select its part, and merges the parts.
//!
//! ```text
//! console ─▶ authorize ─┬─▶ respond ──────────────────────────────────┬─▶ merge
//!                       └─▶ peers ─▶ handlers::inspect ─▶ respond ────┘
//! ```

mod authorization;
mod clients;
mod connections;
mod history;
mod inspector;
mod messages;
mod nodes;
mod peers;
mod replicas;
pub(crate) mod sampler;
mod share_groups;
mod timeline;

pub(crate) use inspector::Inspector;
pub(crate) use messages::{Query, Reply, split_request};

use crate::context::Context;
use crate::security::Access;
use model::Instant;

/// This node's part of the result of an authorized query.
pub(crate) async fn respond(context: &Context, access: &Access, query: &Query) -> Reply {
    let diagnostics = &context.diagnostics;
    match query {
        Query::History => Reply::History(diagnostics.samples.all()),
        Query::Replica { topic_id, partition } => {
            Reply::Replica(replicas::local(context, *topic_id, *partition).await)
        }
        Query::Connections(query) => {
            let listeners: Vec<&str> = context.settings.listeners.iter().map(|it| &*it.name).collect();
            let node =
                connections::Node { id: context.settings.node_id, listeners: &listeners, now: context.now() };
            Reply::Connections(connections::select(&diagnostics.connections, &node, query))
        }
        Query::Clients(query) => {
            let now = context.now();
            Reply::Clients(clients::select(&diagnostics.connections.clients(now), query, now))
        }
        Query::Telemetry { user, client_id } => {
            Reply::Telemetry(context.telemetry.of_client(user, client_id, context.now()))
        }
        Query::Node => Reply::Node(nodes::local(context)),
        Query::ShareGroup(group) => Reply::ShareGroup(share_groups::local(context, access, group).await),
        Query::DroppedDeadLetters(group) => {
            Reply::DroppedDeadLetters(context.shares.started().map_or(0, |it| it.dropped_dead_letters(group)))
        }
        Query::DiskChanges => {
            let mut changes = Vec::from_iter(context.dirs.all_online().flat_map(|dir| dir.space.history()));
            changes.sort_by_key(|(time_ms, _)| *time_ms);
            Reply::DiskChanges(changes)
        }
        Query::Timeline(query) => {
            Reply::Timeline(timeline::select(diagnostics.timeline.recorded(), access, query))
        }
    }
}

fn millis_since(then: Instant, now: Instant) -> u64 {
    u64::try_from(now.since(then).as_millis()).unwrap_or(u64::MAX)
}
