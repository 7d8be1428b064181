//! Detects pauses of this process, after which another broker may lead its partitions.
//!
//! The active controller fences a broker whose pause outlasts its session. The broker then resumes with its
//! old metadata, and reads the produce requests that have arrived meanwhile. With acks=1 it would acknowledge
//! records that its successor never gets. So until its metadata is current again, a leader acknowledges only
//! records below the high watermark.
//!
//! A task records that the process runs. A shard that runs before this task after a pause sees that the
//! record is old.

use model::Instant;
use model::time::Duration;
use runtime::Runtime;
use std::pin::Pin;
use std::sync::Arc;
use sync::Snapshot;

/// Interval at which the task records that the process runs.
const RECORD_EVERY: Duration = Duration::from_millis(200);
/// A longer time without a record is a pause. The controller's session timeout is unknown here, and may be
/// under a second.
const PAUSE_MIN: Duration = Duration::from_millis(450);
/// Time that the active controller gets to commit a decision that it has made as the pause ended.
const DECISION_MAX: Duration = Duration::from_millis(500);
/// Time after which a leader that reaches no controller acknowledges again, as Kafka's does. It is below the
/// 10 s for which Sarama lets a broker wait.
const UNCONFIRMED_MAX: Duration = Duration::from_secs(9);

/// Whether this process has been paused since its metadata was known to be current. Cheap to clone.
#[derive(Clone, Default)]
pub struct Pauses(Arc<Snapshot<Option<Running>>>);

/// The task's last record.
#[derive(Clone, Copy)]
struct Running {
    at: Instant,
    is_confirmed: bool,
}

impl Pauses {
    /// Whether another broker may have been elected during a pause. Always false without the task.
    pub(crate) fn is_unconfirmed(&self, now: Instant) -> bool {
        self.0.load().is_some_and(|running| !running.is_confirmed || now > running.at + PAUSE_MIN)
    }

    /// Runs until `closing` completes. `is_current` returns whether the broker has applied all metadata that
    /// was committed at the given time.
    pub async fn watch<R: Runtime, F: Future<Output = bool>>(
        self,
        rt: &R,
        is_current: impl Fn(Instant) -> F,
        closing: impl Future<Output = ()>,
    ) {
        let mut closing = std::pin::pin!(closing);
        let (mut at, mut confirmation) = (rt.now(), None);
        loop {
            self.0.publish(Some(Running { at, is_confirmed: confirmation.is_none() }));
            tokio::select! { biased;
                () = &mut closing => break,
                () = rt.sleep_until(at + RECORD_EVERY) => {}
                () = completion(&mut confirmation) => confirmation = None,
            }
            let now = rt.now();
            if now > at + PAUSE_MIN {
                confirmation = Some(Box::pin(confirm(rt, &is_current)));
            }
            at = now;
        }
        // The end of the records is not a pause.
        if !self.is_unconfirmed(rt.now()) {
            self.0.publish(None);
        }
    }
}

/// Completes when the metadata is current, or after [`UNCONFIRMED_MAX`].
async fn confirm<R: Runtime, F: Future<Output = bool>>(rt: &R, is_current: &impl Fn(Instant) -> F) {
    let confirmed = async {
        loop {
            rt.sleep_until(rt.now() + DECISION_MAX).await;
            if is_current(rt.now()).await {
                return;
            }
        }
    };
    tokio::select! { biased;
        () = confirmed => {}
        () = rt.sleep_until(rt.now() + UNCONFIRMED_MAX) => {}
    }
}

/// Never completes without a future.
async fn completion(future: &mut Option<Pin<Box<impl Future<Output = ()>>>>) {
    match future {
        Some(future) => future.await,
        None => std::future::pending().await,
    }
}
