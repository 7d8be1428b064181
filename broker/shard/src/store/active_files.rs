//! Checks every few seconds that the open active segments are still in their directories. A log whose file
//! was removed or replaced writes it back, in a job.

use super::stored_log::Logs;
use model::limits::limits;
use model::time::Duration;
use model::{Instant, PartitionKey};
use runtime::{Disk, DiskErrorKind};
use std::ops::Bound;

/// The time between two checks.
const INTERVAL: Duration = Duration::from_secs(2);

/// The schedule of the checks.
#[derive(Debug)]
pub(super) struct ActiveFileChecks {
    due: Instant,
    /// Where the next check begins.
    from: Bound<PartitionKey>,
    is_running: bool,
}

impl ActiveFileChecks {
    pub(super) fn new(now: Instant) -> ActiveFileChecks {
        ActiveFileChecks { due: now + INTERVAL, from: Bound::Unbounded, is_running: false }
    }

    pub(super) fn due(&self) -> Instant {
        self.due
    }

    /// The check, if one is due. It returns the logs whose file seems to be missing or too short.
    pub(super) fn plan<D: Disk>(
        &mut self,
        logs: &Logs<D>,
        disk: &D,
        now: Instant,
    ) -> Option<impl Future<Output = Vec<PartitionKey>> + Send + use<D>> {
        if now < self.due {
            return None;
        }
        self.due = now + INTERVAL;
        if self.is_running {
            return None;
        }
        let attached = logs.0.range((self.from, Bound::Unbounded)).filter(|(_, it)| it.job.is_none());
        let open = attached.filter_map(|(key, it)| it.open_segment().map(|(path, len)| (path, (*key, len))));
        let (paths, logs): (Vec<_>, Vec<_>) = open.take(limits().active_file_checks).unzip();
        self.from = logs
            .get(limits().active_file_checks - 1)
            .map_or(Bound::Unbounded, |(key, _)| Bound::Excluded(*key));
        self.is_running = !logs.is_empty();
        let disk = disk.clone();
        self.is_running.then_some(async move {
            let found = logs.into_iter().zip(disk.file_lens(paths).await);
            let suspects = found.filter(|((_, written), len)| match len {
                Ok(len) => len < written,
                Err(error) => error.kind == DiskErrorKind::NotFound,
            });
            Vec::from_iter(suspects.map(|((key, _), _)| key))
        })
    }

    pub(super) fn ended(&mut self) {
        self.is_running = false;
    }
}
