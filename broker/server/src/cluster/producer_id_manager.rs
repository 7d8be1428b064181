//! Allocates IDs for idempotent producers, from blocks that the active controller assigns to this broker
//! alone (KIP-730).
//!
//! ```text
//! InitProducerId ──▶ task ──▶ next ID of the current block
//!                     └─AllocateProducerIds─▶ active controller   (prefetched when a tenth is left)
//! ```
//!
//! The rest of a block is discarded when the broker stops. If this node is the active controller, the task
//! calls it directly.

use super::controller_channel::{ControllerChannel, ControllerTarget};
use controller::ProducerIdBlock;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, ProducerId};
use protocol::ErrorCode;
use protocol::messages::allocate_producer_ids::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};
use runtime::Runtime;
use std::collections::VecDeque;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{mpsc, oneshot};
use tracing::debug;

/// Maximum producers that wait for an ID. Further callers wait in the channel.
const WAITING_MAX: usize = 256;
/// Timeout for the controller's response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
/// Backoff after a failed block request (Kafka's `RETRY_BACKOFF_MS`).
const RETRY_BACKOFF: Duration = Duration::from_millis(50);
/// The next block is requested when the remaining IDs are at most the block size divided by this.
const PREFETCH_DIVISOR: i64 = 10;

/// The handle for requesting producer IDs. Cheap to clone.
#[derive(Clone)]
pub struct ProducerIds {
    requests: mpsc::Sender<IdReply>,
}

/// The receiving end of [`ProducerIds`], held until the task starts.
pub struct ProducerIdReceiver {
    requests: mpsc::Receiver<IdReply>,
}

type IdReply = oneshot::Sender<Option<ProducerId>>;

impl ProducerIds {
    /// Creates the handle and its receiver.
    pub fn new() -> (ProducerIds, ProducerIdReceiver) {
        let (sender, receiver) = mpsc::channel(WAITING_MAX);
        (ProducerIds { requests: sender }, ProducerIdReceiver { requests: receiver })
    }

    /// Returns an unused producer ID, or `None` if the controller cannot allocate a block now. A retry may
    /// succeed.
    pub async fn next(&self) -> Option<ProducerId> {
        let (reply, id) = oneshot::channel();
        // The task does not run on a controller-only node or during shutdown.
        self.requests.send(reply).await.ok()?;
        id.await.ok().flatten()
    }
}

/// Requests blocks from the active controller.
struct BlockSource<R: Runtime> {
    rt: R,
    me: BrokerId,
    epoch: Arc<Snapshot<BrokerEpoch>>,
    controller_channel: ControllerChannel,
}

/// Starts the task that allocates IDs. It ends when all handles are dropped.
pub fn start<R: Runtime>(
    rt: &R,
    me: BrokerId,
    epoch: Arc<Snapshot<BrokerEpoch>>,
    controller_channel: ControllerChannel,
    receiver: ProducerIdReceiver,
) {
    let source = BlockSource { rt: rt.clone(), me, epoch, controller_channel };
    rt.spawn_detached("producer-ids", run(rt.clone(), source, receiver.requests));
}

/// The result of a block request: the source, for reuse, and the block if one was allocated.
type BlockResult<R> = (BlockSource<R>, Option<ProducerIdBlock>);

async fn run<R: Runtime>(rt: R, source: BlockSource<R>, mut requests: mpsc::Receiver<IdReply>) {
    let mut blocks = IdBlocks::default();
    let mut waiting: VecDeque<IdReply> = VecDeque::new();
    let mut idle = Some(source);
    let mut block_request: Option<R::Task<BlockResult<R>>> = None;
    loop {
        tokio::select! { biased;
            finished = async { block_request.as_mut().expect("the branch is enabled only while the task exists").await }, if block_request.is_some() => {
                let (source, block) = finished.expect("the task is never aborted");
                (block_request, idle) = (None, Some(source));
                if !block.is_some_and(|block| blocks.add(block)) {
                    for reply in waiting.drain(..) {
                        let _ = reply.send(None);
                    }
                }
            }
            reply = requests.recv(), if waiting.len() < WAITING_MAX => match reply {
                Some(reply) => waiting.push_back(reply),
                None => return,
            },
        }
        while let Some(reply) = waiting.pop_front() {
            let Some(id) = blocks.take() else {
                waiting.push_front(reply);
                break;
            };
            // If the caller has stopped waiting, the ID is never used.
            let _ = reply.send(Some(id));
        }
        if (!waiting.is_empty() || blocks.should_prefetch())
            && let Some(source) = idle.take()
        {
            block_request = Some(rt.spawn("producer-block", source.request_block()));
        }
    }
}

/// The IDs that this broker can still allocate.
#[derive(Debug, Default)]
struct IdBlocks {
    /// The next ID to allocate.
    next: i64,
    /// One past the last of the block that `next` is in.
    end: i64,
    /// The size of the current block.
    size: i64,
    /// The prefetched next block.
    prefetched: Option<ProducerIdBlock>,
}

impl IdBlocks {
    fn take(&mut self) -> Option<ProducerId> {
        if self.next == self.end {
            let block = self.prefetched.take()?;
            self.size = i64::from(block.size);
            (self.next, self.end) = (block.first.0, block.first.0 + self.size);
        }
        self.next += 1;
        Some(ProducerId(self.next - 1))
    }

    /// Whether to prefetch the next block. False until the first block is in use.
    fn should_prefetch(&self) -> bool {
        self.size > 0 && self.prefetched.is_none() && (self.end - self.next) * PREFETCH_DIVISOR <= self.size
    }

    /// Adds a block and returns true, unless it is invalid, could repeat earlier IDs, or another block is
    /// already prefetched.
    fn add(&mut self, block: ProducerIdBlock) -> bool {
        let is_valid = block.size > 0 && block.first.0.checked_add(i64::from(block.size)).is_some();
        let new = is_valid && block.first.0 >= self.end && self.prefetched.is_none();
        if new {
            self.prefetched = Some(block);
        }
        new
    }
}

impl<R: Runtime> BlockSource<R> {
    /// Requests one block. After a failure it returns only when the backoff has passed.
    async fn request_block(mut self) -> BlockResult<R> {
        let block = self.block().await;
        if block.is_none() {
            self.controller_channel.request_failed();
            self.rt.sleep_until(self.rt.now() + RETRY_BACKOFF).await;
        }
        (self, block)
    }

    async fn block(&mut self) -> Option<ProducerIdBlock> {
        let epoch = *self.epoch.load();
        let link = match self.controller_channel.controller()? {
            ControllerTarget::Local(metadata) => {
                return metadata.allocate_producer_ids(self.me, epoch).await.ok();
            }
            ControllerTarget::Remote(link) => link,
        };
        let deadline: Instant = link.deadline(REQUEST_TIMEOUT);
        let request = AllocateProducerIdsRequest { broker_id: self.me.0, broker_epoch: epoch.0 };
        match link.call(0..=0, deadline, |_| Some(request)).await {
            Ok((_, response)) => block(&response),
            Err(error) => {
                debug!(?error, "AllocateProducerIds request failed");
                None
            }
        }
    }
}

fn block(response: &AllocateProducerIdsResponse) -> Option<ProducerIdBlock> {
    let code = ErrorCode::from_code(response.error_code);
    if code != ErrorCode::None {
        debug!(%code, "the controller rejected AllocateProducerIds");
        return None;
    }
    (response.producer_id_start >= 0).then_some(ProducerIdBlock {
        first: ProducerId(response.producer_id_start),
        size: response.producer_id_len,
    })
}

#[cfg(test)]
#[path = "producer_id_manager_test.rs"]
mod tests;
