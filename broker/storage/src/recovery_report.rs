//! Logs, and reports as events, what the recovery of a log changed.

use super::open_transactions;
use log::{Log, Recovered};
use model::PartitionKey;
use runtime::{Event, Runtime};
use tracing::info;

/// Reports the result of a log's recovery.
pub fn report_recovery<R: Runtime>(
    rt: &R,
    partition: PartitionKey,
    directory: Option<usize>,
    log: &Log<R::Disk>,
    recovered: &Recovered,
) {
    let (start, end) = (log.start(), log.end());
    if recovered.truncated_bytes > 0 {
        info!(dir = %log.dir().display(), bytes = recovered.truncated_bytes, %end, "recovery truncated a torn write at the end of the log");
    }
    open_transactions::report(log);
    rt.report(Event::Recovered {
        partition,
        directory,
        start,
        end,
        truncated_bytes: recovered.truncated_bytes,
        clean: recovered.clean,
    });
    rt.report(Event::Synced { partition, end: log.durable_end() });
}
