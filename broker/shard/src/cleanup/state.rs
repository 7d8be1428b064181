//! The state of a shard's cleanup, the expiry of producers in any role, and the steps of the scrub.

use super::retention_schedule::RetentionSchedule;
use crate::corruption::CorruptionReporter;
use crate::messages::cleanup::{ScrubRequest, ScrubStep};
use crate::messages::repair::Membership;
use crate::replicas::RepairStep;
use crate::requests::Requests;
use crate::store::{Outcome, Store};
use model::config::BrokerSettings;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey, RetentionClock, Timestamp};
use runtime::Disk;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use storage::log_dir::LogDir;
use tokio::sync::mpsc;
use tracing::warn;

/// The lists of partitions can name removed ones, which their turn drops. Size limit of each: the partitions.
pub struct Cleanup<D: Disk> {
    pub(super) retention: RetentionSchedule,
    /// The logs that retention has still to check.
    pub(super) unchecked: VecDeque<PartitionKey>,
    /// The logs whose check waits for the end of their compaction.
    pub(super) deferred: BTreeSet<PartitionKey>,
    clock: RetentionClock,
    /// The running steps of repairs, each with the base offset of its segment.
    pub(super) repair_steps: BTreeMap<PartitionKey, (Offset, RepairStep, Membership)>,
    /// The interval of the checks for idle producers, and the time of the next.
    producer_checks: (Duration, Instant),
    producer_idle_ms: u64,
    /// For the work that other tasks run.
    pub(super) dir: Arc<LogDir<D>>,
    pub(super) outcomes: mpsc::UnboundedSender<Outcome<D>>,
    pub(super) corruption: CorruptionReporter,
}

impl<D: Disk> Cleanup<D> {
    /// Compactions and repairs send their requests for the store to `outcomes`.
    pub fn new(
        settings: &BrokerSettings,
        dir: Arc<LogDir<D>>,
        outcomes: mpsc::UnboundedSender<Outcome<D>>,
        corruption: CorruptionReporter,
        now: Instant,
    ) -> Cleanup<D> {
        let first_after = Duration::from_millis(settings.first_retention_check_ms());
        let every = Duration::from_millis(settings.producers.check_interval_ms);
        Cleanup {
            retention: RetentionSchedule::new(
                now,
                first_after,
                Duration::from_millis(settings.retention_check_ms),
            ),
            unchecked: VecDeque::new(),
            deferred: BTreeSet::new(),
            clock: dir.checkpoints.retention_clock(),
            repair_steps: BTreeMap::new(),
            producer_checks: (every, now + every),
            producer_idle_ms: settings.producers.expiration_ms,
            dir,
            outcomes,
            corruption,
        }
    }

    /// When the next periodic check is due.
    pub fn due(&self) -> Instant {
        self.retention.due().min(self.producer_checks.1)
    }

    /// Sets the idle time after which a producer expires, in milliseconds.
    pub fn set_producer_expiration(&mut self, ms: u64) {
        self.producer_idle_ms = ms;
    }

    /// Drops the idle producers, if that is due.
    pub fn expire_producers(
        &mut self,
        store: &mut Store<D>,
        requests: &mut Requests,
        wall: &dyn Fn() -> Timestamp,
        now: Instant,
    ) {
        let (every, due) = self.producer_checks;
        if now >= due {
            self.producer_checks.1 = now + every;
            store.expire_producers(wall(), signed(self.producer_idle_ms), now);
            requests.expire_producers(now);
        }
    }

    /// The time for retention. A deletion spreads to all replicas, and cannot be undone after a wrong clock
    /// is corrected.
    pub(super) fn retention_time(&mut self, wall: Timestamp, now: Instant) -> Timestamp {
        let was_suspect = self.clock.has_unconfirmed_jump();
        let time = self.clock.read(now, wall);
        if self.clock.has_unconfirmed_jump() && !was_suspect {
            warn!(
                "the wall clock has jumped ahead; time-based retention ignores the jump unless it lasts an hour"
            );
        }
        time
    }

    /// Lists the logs for the scrub task, or plans a step that it runs.
    pub fn serve_scrub(store: &mut Store<D>, request: ScrubRequest) {
        match request {
            ScrubRequest::List(reply) => {
                let logs = store.logs().filter(|(_, log)| log.segments() > 1 || log.size_bytes() > 0);
                drop(reply.send(logs.map(|(key, log)| (key, log.active_base())).collect()));
            }
            ScrubRequest::Step { partition, at, until, max_bytes, reply } => {
                store.record_scrubbed(partition, *at);
                let step = store.log(partition).and_then(|log| {
                    let active = || log.scrub_active(*at).filter(|_| log.active_base() == until);
                    let mut step = log.scrub(*at, until).or_else(active)?;
                    if log.topic_config().cleanup.compact {
                        step.allow_gap();
                    }
                    let (from, is_active) = (step.position(), step.is_active());
                    Some(ScrubStep { from, is_active, work: Box::pin(step.run(max_bytes)) })
                });
                drop(reply.send(step));
            }
        }
    }
}

pub(super) fn signed(ms: u64) -> i64 {
    i64::try_from(ms).unwrap_or(i64::MAX)
}
