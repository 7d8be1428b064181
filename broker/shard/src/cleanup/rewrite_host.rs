//! What a compaction or a step of a repair gets from the broker, in the task that runs it. It sends the store
//! a request for every change to the log itself.

use crate::io_throttler::{IoRateLimit, IoThrottler};
use crate::store::{Outcome, RewriteRequest};
use log::Replacement;
use log::cleaner::{CleanerError, Host, Skipped};
use model::PartitionKey;
use runtime::{Disk, Runtime};
use std::sync::Arc;
use storage::log_dir::LogDir;
use tokio::sync::{SetOnce, mpsc, oneshot};
use tracing::warn;

/// A rewrite that the store has begun.
pub(super) struct Rewrite<D: Disk> {
    pub(super) key: PartitionKey,
    pub(super) dir: Arc<LogDir<D>>,
    pub(super) cancelled: Arc<SetOnce<()>>,
    /// The shard prefers this channel to its inbox, so it learns of the end of a compaction before the
    /// cleaner's next message. Size limit: two requests of each rewrite.
    pub(super) shard: mpsc::UnboundedSender<Outcome<D>>,
}

pub(super) struct RewriteHost<R: Runtime> {
    pub(super) rewrite: Rewrite<R::Disk>,
    throttler: IoThrottler<R>,
    /// The bytes that the rewrite has read or written.
    pub(super) bytes: u64,
}

impl<R: Runtime> RewriteHost<R> {
    pub(super) fn new(rt: R, rewrite: Rewrite<R::Disk>, rate: IoRateLimit) -> RewriteHost<R> {
        RewriteHost { throttler: IoThrottler::new(rt, rate, rewrite.cancelled.clone()), rewrite, bytes: 0 }
    }

    pub(super) fn send(&self, request: RewriteRequest<R::Disk>) {
        // A stopped shard has closed its logs and needs no more requests.
        let _ = self.rewrite.shard.send(Outcome::Rewrite(self.rewrite.key, Box::new(request)));
    }
}

impl<R: Runtime> Host<R::Disk> for RewriteHost<R> {
    async fn moved(&mut self, bytes: u64) -> bool {
        self.bytes += bytes;
        self.throttler.throttle(bytes).await;
        !self.rewrite.cancelled.initialized() && self.rewrite.dir.failure.check().is_ok()
    }

    fn skipped(&mut self, Skipped { offset, error }: Skipped) {
        let reason =
            error.map_or("an earlier release could not read its framing".into(), |error| error.to_string());
        warn!(partition = %self.rewrite.key, %offset, reason, "cannot compact a batch; keeping all later tombstones");
    }

    async fn replace(&mut self, replacement: Replacement<R::Disk>) -> Result<(), CleanerError> {
        let (reply, response) = oneshot::channel();
        self.send(RewriteRequest::Swap(replacement, reply));
        let swap = response.await.ok().flatten().ok_or(CleanerError::Over)?;
        let free_space = |error| {
            let space = self.rewrite.dir.space.clone();
            async move { space.release_for(&error).await }
        };
        let swapped = swap.run(free_space).await.map_err(CleanerError::Failed)?;
        self.send(RewriteRequest::Swapped(swapped));
        Ok(())
    }
}
