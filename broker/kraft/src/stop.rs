//! Stops the KRaft driver: it resigns, and then closes the metadata log.

use super::driver::{KraftDriver, wait_for_snapshot};
use super::driver_error::DriverError;
use model::time::Duration;
use raft::Input;
use runtime::{Event, OfflineReason, Runtime};
use storage::checkpoints::LogOffsets;
use tokio::sync::oneshot;
use tracing::{error, warn};

/// Maximum time that a stopping leader waits for the other voters to acknowledge its resignation.
const RESIGN_TIMEOUT: Duration = Duration::from_millis(500);

impl<R: Runtime> KraftDriver<R> {
    /// Does everything that precedes [`KraftDriver::close`].
    pub(super) async fn prepare_stop(&mut self) -> Result<(), DriverError> {
        if self.purge.is_some() {
            // Kafka may be the next to open this directory.
            wait_for_snapshot(&mut self.taking).await;
            self.flush().await?;
            self.maintain_snapshots().await?;
        }
        self.resign().await?;
        self.store_history(true).await
    }

    /// Resigns leadership, and waits briefly for the other voters to acknowledge it.
    async fn resign(&mut self) -> Result<(), DriverError> {
        self.process(Input::Resign).await?;
        self.flush().await?;
        let end = self.rt.now() + RESIGN_TIMEOUT;
        while self.quorum.is_announcing_resignation() {
            let sleep = self.rt.sleep_until(end);
            let event = tokio::select! { biased;
                event = self.events.recv() => event,
                () = sleep => None,
            };
            let Some(event) = event else { break };
            self.handle_event(event).await?;
        }
        Ok(())
    }

    pub(super) async fn close(mut self, stopped: oneshot::Sender<()>) {
        // Finish the snapshot first: nothing may be written after the clean-shutdown file.
        wait_for_snapshot(&mut self.taking).await;
        if let Err(error) = self.discard_incoming().await {
            return self.fail(&error);
        }
        let (log_start, name) = (self.log.start(), self.name.clone());
        let (rt, dir_failure, checkpoints) = (self.rt, self.dir_failure, self.checkpoints);
        if dir_failure.has_failed() {
            return;
        }
        match self.log.close().await {
            Ok(recovery_point) => {
                checkpoints.record_closed(LogOffsets { name, recovery_point, log_start }).await;
                let _ = stopped.send(());
            }
            Err(error) if error.is_shortage() => {
                warn!(%error, "cannot close the metadata log: {}; the next start will recover it", error.shortage());
            }
            Err(error) => {
                error!(%error, "the metadata log can't be closed");
                if dir_failure.fail(OfflineReason::SyncFailed) {
                    rt.report(Event::Fenced(OfflineReason::SyncFailed));
                }
            }
        }
    }
}
