//! Reports the transactions that are open in a log when the broker opens it.

use log::Log;
use runtime::Disk;
use tracing::debug;

/// Logs the open transactions. They hold the last stable offset until their coordinators write the markers.
pub fn report<D: Disk>(log: &Log<D>) {
    if let Some(first) = log.producers().first_open_offset() {
        let count = log.producers().open_transactions();
        debug!(dir = %log.dir().display(), count, first_offset = %first, "the log has open transactions");
    }
}
