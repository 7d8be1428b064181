//! Turns events into relaxed atomic counters for the metrics exporter.

use runtime::{CounterSample, Event, LATENCY_BUCKETS, LatencyHistogram, OfflineReason};
use sync::Counter;

/// Number of per-API slots. Kafka's highest API key was 92 in 2026. The last slot counts all other requests.
const APIS: usize = 128;

/// Defines a struct of counters. Each one-line doc comment is also the metric's help text.
macro_rules! counters {
    ($( #[doc = $help:literal] $name:ident, )*) => {
        /// The event counters since the process started, excluding request latencies.
        #[derive(Debug, Default)]
        struct Counters {
            $( #[doc = $help] $name: Counter, )*
        }

        impl Counters {
            fn all(&self) -> Vec<CounterSample> {
                vec![$( CounterSample { name: stringify!($name), help: $help.trim_ascii(), total: self.$name.get() }, )*]
            }
        }
    };
}

counters! {
    /// Logs opened.
    recovered_logs,
    /// Logs recovered without a clean-shutdown file.
    recovered_unclean_logs,
    /// Bytes that recovery truncated after the last complete batch.
    truncated_bytes,
    /// Times this process became a leader.
    leaderships_won,
    /// Times this process resigned as a leader.
    leaderships_given_up,
    /// Times this process became a follower of a partition or of the metadata quorum.
    leaders_followed,
    /// Replicas removed from this broker by topic deletion or reassignment.
    replicas_left,
    /// Partition changes applied as the leader, mostly ISR changes.
    in_sync_changes,
    /// Votes cast in the metadata quorum.
    votes,
    /// Logs truncated because they diverged from the leader's.
    truncated_logs,
    /// Metadata snapshots written.
    snapshots_taken,
    /// Metadata logs replaced by snapshots.
    snapshots_installed,
    /// Times a log start offset advanced.
    trimmed_logs,
    /// Logs that were compacted.
    compacted_logs,
    /// Appends to logs.
    appends,
    /// Records appended as the leader or as a follower.
    appended_records,
    /// Advances of a log's durable end. An fsync of the journal counts once for each of its logs.
    syncs,
    /// High watermark updates.
    high_watermark_moves,
    /// Log segments rolled.
    rolled_segments,
    /// Records acknowledged to producers.
    acknowledged_records,
    /// Records served to consumers and followers.
    served_records,
    /// Partition changes written by this process as the active controller.
    partition_changes,
    /// Brokers fenced by this process as the active controller.
    fenced_brokers,
    /// Connections accepted.
    connections,
    /// Connections closed.
    ended_connections,
    /// Successful logins, with a certificate or with SASL.
    logins,
    /// Failed TLS handshakes and SASL logins.
    failed_logins,
    /// Operations that the authorizer denied.
    denied_operations,
    /// Log directory failures caused by a failed fsync.
    directories_fenced_by_sync,
    /// Log directory failures caused by a failed write.
    directories_fenced_by_write,
    /// Log directory failures caused by unreadable logs.
    directories_fenced_by_read,
    /// Log directory failures caused by a corrupt log.
    directories_fenced_by_damage,
    /// Log directory failures caused by metadata that could not be applied.
    directories_fenced_by_metadata,
    /// Times another process registered with this node's ID.
    displacements,
}

/// A histogram of durations, with the buckets of [`LATENCY_BUCKETS`].
#[derive(Debug, Default)]
pub(crate) struct Histogram {
    within: [Counter; LATENCY_BUCKETS.len() + 1],
    nanos: Counter,
}

impl Histogram {
    fn record(&self, nanos: u64) {
        self.within[LATENCY_BUCKETS.partition_point(|end| *end < nanos)].add(1);
        self.nanos.add(nanos);
    }

    /// Runs `call` and records its duration.
    pub(crate) fn time<T>(&self, call: impl FnOnce() -> T) -> T {
        let began = std::time::Instant::now();
        let result = call();
        self.record(u64::try_from(began.elapsed().as_nanos()).unwrap_or(u64::MAX));
        result
    }

    /// The count of each bucket.
    pub(crate) fn buckets(&self) -> [u64; LATENCY_BUCKETS.len() + 1] {
        std::array::from_fn(|bucket| self.within[bucket].get())
    }

    /// The sum of the durations, in nanoseconds.
    pub(crate) fn nanos(&self) -> u64 {
        self.nanos.get()
    }
}

/// All counters and latency histograms since the process started.
#[derive(Debug)]
pub(crate) struct Counts {
    counters: Counters,
    apis: Box<[Histogram]>,
}

impl Default for Counts {
    fn default() -> Counts {
        Counts { counters: Counters::default(), apis: (0..APIS).map(|_| Histogram::default()).collect() }
    }
}

impl Counts {
    pub(crate) fn samples(&self) -> Vec<CounterSample> {
        self.counters.all()
    }

    /// The latency histograms of the APIs that have had requests.
    pub(crate) fn latencies(&self) -> Vec<LatencyHistogram> {
        let all = self.apis.iter().enumerate().map(|(slot, api)| LatencyHistogram {
            api: i16::try_from(slot).ok().filter(|_| slot < APIS - 1),
            within: api.buckets(),
            nanos: api.nanos(),
        });
        all.filter(|api| api.within.iter().any(|count| *count > 0)).collect()
    }

    pub(crate) fn observe(&self, event: &Event) {
        let all = &self.counters;
        match event {
            Event::Started { .. }
            | Event::Stopped { .. }
            | Event::AclsApplied { .. }
            | Event::LeaderLacksCommitted { .. }
            | Event::Appending { .. }
            | Event::ReplayChecked(_) => {}
            Event::Recovered { truncated_bytes, clean, .. } => {
                all.recovered_logs.add(1);
                all.recovered_unclean_logs.add(u64::from(!clean));
                all.truncated_bytes.add(*truncated_bytes);
            }
            Event::Left { .. } => all.replicas_left.add(1),
            Event::BecameLeader { .. } => all.leaderships_won.add(1),
            Event::BecameFollower { .. } => all.leaders_followed.add(1),
            Event::InSync { .. } => all.in_sync_changes.add(1),
            Event::Voted { .. } => all.votes.add(1),
            Event::Resigned { .. } => all.leaderships_given_up.add(1),
            Event::Truncated { .. } => all.truncated_logs.add(1),
            Event::SnapshotTaken { .. } => all.snapshots_taken.add(1),
            Event::SnapshotInstalled { .. } => all.snapshots_installed.add(1),
            Event::Trimmed { .. } => all.trimmed_logs.add(1),
            Event::Cleaned { .. } => all.compacted_logs.add(1),
            Event::Appended { base, end, .. } => {
                all.appends.add(1);
                all.appended_records.add(span(base.0, end.0.0));
            }
            Event::Synced { .. } => all.syncs.add(1),
            Event::HighWatermark { .. } => all.high_watermark_moves.add(1),
            Event::Rolled { .. } => all.rolled_segments.add(1),
            Event::Acknowledged { base, end, .. } => all.acknowledged_records.add(span(base.0, end.0)),
            Event::Served { from, to, .. } => all.served_records.add(span(from.0, to.0)),
            Event::Answered(request) => {
                let slot = usize::try_from(request.api).unwrap_or(APIS - 1).min(APIS - 1);
                self.apis[slot].record(request.nanos);
            }
            Event::IsrWritten { .. } => all.partition_changes.add(1),
            Event::BrokerFenced { .. } => all.fenced_brokers.add(1),
            Event::Connected => all.connections.add(1),
            Event::Disconnected => all.ended_connections.add(1),
            Event::LoggedIn => all.logins.add(1),
            Event::LoginFailed => all.failed_logins.add(1),
            Event::Denied { .. } => all.denied_operations.add(1),
            Event::DirectoryFailed { why, .. } => self.observe(&Event::Fenced(*why)),
            Event::Moved { .. } => {}
            Event::Fenced(OfflineReason::SyncFailed) => all.directories_fenced_by_sync.add(1),
            Event::Fenced(OfflineReason::WriteFailed) => all.directories_fenced_by_write.add(1),
            Event::Fenced(OfflineReason::Unreadable) => all.directories_fenced_by_read.add(1),
            Event::Fenced(OfflineReason::Damaged) => all.directories_fenced_by_damage.add(1),
            Event::Fenced(OfflineReason::MetadataFailed) => all.directories_fenced_by_metadata.add(1),
            Event::Fenced(OfflineReason::Displaced) => all.displacements.add(1),
        }
    }
}

/// Number of offsets between `from` and `to`. In a compacted log this exceeds the number of records, as in
/// Kafka's meters.
fn span(from: i64, to: i64) -> u64 {
    u64::try_from(to.saturating_sub(from)).unwrap_or(0)
}

#[cfg(test)]
#[path = "counters_test.rs"]
mod tests;
