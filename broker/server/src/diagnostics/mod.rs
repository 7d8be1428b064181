//! What a node records for the console and for metrics: its connections, its errors, a timeline of changes,
//! and samples of its metrics.
//!
//! Everything is in memory and bounded. Recording starts no task, draws no random value and reports no event,
//! so it does not change a simulated run. `inspection` reads the records.

pub(crate) mod clients;
pub(crate) mod connections;
pub(crate) mod counts;
mod metadata_changes;
pub(crate) mod meter;
pub(crate) mod ring;
pub(crate) mod samples;
pub(crate) mod timeline;

use connections::ConnectionTable;
use counts::{ListenerConnections, RequestErrors};
use runtime::Runtime;
use samples::Samples;
use shard::topic_requests::RequestTable;
use shard::topic_stats::{ClientTraffic, TopicStatsRegistry};
use std::sync::Arc;
use sync::Snapshot;
use timeline::TimelineRecorder;

/// Maximum bytes that are kept of a name that a client chooses.
const NAME_BYTES_MAX: usize = 256;

/// The records of one node.
pub struct Diagnostics {
    /// Recent changes and their causes.
    pub timeline: Arc<TimelineRecorder>,
    /// The open connections of the broker listeners.
    pub connections: Arc<ConnectionTable>,
    /// The broker's throughput since it started.
    pub traffic: Arc<ClientTraffic>,
    /// The Produce and Fetch requests of each topic.
    pub requests: Arc<Snapshot<RequestTable>>,
    /// The errors in responses.
    pub errors: RequestErrors,
    /// The number of open connections of each listener.
    pub listeners: ListenerConnections,
    /// The samples of the last hour.
    pub samples: Samples,
}

impl Diagnostics {
    /// Starts without records.
    pub fn new(rt: impl Runtime, topics: &TopicStatsRegistry) -> Diagnostics {
        let timeline = Arc::new(TimelineRecorder::new(move || rt.wall_ms()));
        Diagnostics {
            timeline,
            connections: Arc::default(),
            traffic: topics.totals.clone(),
            requests: topics.requests.clone(),
            errors: RequestErrors::default(),
            listeners: ListenerConnections::default(),
            samples: Samples::default(),
        }
    }
}

/// The part that is kept of a name that a client chooses.
pub(crate) fn truncated(name: &str) -> &str {
    &name[..name.floor_char_boundary(NAME_BYTES_MAX)]
}
