//! Counts acknowledged and failed messages from librdkafka's delivery reports.
//!
//! The client's `flush` polls only every 100 ms, which would distort the measurement.

use rdkafka::ClientContext;
use rdkafka::message::DeliveryResult;
use rdkafka::producer::{NoCustomPartitioner, ProducerContext, ThreadedProducer};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// A producer whose deliveries are counted.
pub(crate) type CountingProducer = ThreadedProducer<Deliveries, NoCustomPartitioner>;

/// Counters of acknowledged and failed messages, shared between clones.
#[derive(Clone, Default)]
pub(crate) struct Deliveries(Arc<Counts>);

#[derive(Default)]
struct Counts {
    acked: AtomicU64,
    failed: AtomicU64,
}

impl Deliveries {
    /// Waits up to `timeout` until a total of `count` messages are acknowledged.
    pub(crate) fn wait(&self, count: u64, timeout: Duration) -> Result<(), String> {
        let began = Instant::now();
        loop {
            let (acked, failed) =
                (self.0.acked.load(Ordering::Relaxed), self.0.failed.load(Ordering::Relaxed));
            if acked == count {
                return Ok(());
            }
            if failed > 0 || began.elapsed() > timeout {
                return Err(format!("of {count} messages {acked} were acknowledged, {failed} failed"));
            }
            std::thread::sleep(Duration::from_micros(200));
        }
    }
}

impl ClientContext for Deliveries {}

impl ProducerContext for Deliveries {
    type DeliveryOpaque = ();

    fn delivery(&self, result: &DeliveryResult<'_>, _: ()) {
        let count = if result.is_ok() { &self.0.acked } else { &self.0.failed };
        count.fetch_add(1, Ordering::Relaxed);
    }
}
