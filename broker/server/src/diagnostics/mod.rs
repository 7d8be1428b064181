//! What a node records for the console: its connections, a timeline of changes, and samples of its metrics.
//!
//! Everything is in memory and bounded. Recording starts no task, draws no random value and reports no event,
//! so it does not change a simulated run. `inspection` reads the records.

pub(crate) mod connections;
mod metadata_changes;
pub(crate) mod ring;
pub(crate) mod samples;
pub(crate) mod timeline;

use crate::support::topic_stats::ClientTraffic;
use connections::ConnectionTable;
use runtime::Runtime;
use samples::Samples;
use std::sync::Arc;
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
    /// The samples of the last hour.
    pub samples: Samples,
}

impl Diagnostics {
    /// Starts without records.
    pub fn new(rt: impl Runtime, traffic: Arc<ClientTraffic>) -> Diagnostics {
        let timeline = Arc::new(TimelineRecorder::new(move || rt.wall_ms()));
        Diagnostics { timeline, connections: Arc::default(), traffic, samples: Samples::default() }
    }
}

fn truncated(name: &str) -> &str {
    &name[..name.floor_char_boundary(NAME_BYTES_MAX)]
}
