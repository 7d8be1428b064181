//! Assignment of replicas to a shard, role changes, and removal.
//!
//! ```text
//!    AssignReplica              AssignReplica, later epoch
//! none ────▶ opening ─▶ Leader ◀──────────────────────────▶ Follower
//!   ▲           │         │                                    │
//!   └─ leaving ◀┴─────────┴────────────────────────────────────┘ RemoveReplica
//! ```
//!
//! Every replica's log is open in any role, so a follower becomes the leader without I/O. A removed log may
//! still be in use by a group commit or an opening task. The reply to the removal waits until it is not.

use super::messages::{Hold, Leave, Role};
use super::open_log::Unopened;
use super::open_queue;
use crate::shard::Shard;
use crate::shard::partition::{Host, Partition};
use crate::storage::recovery_report::announce;
use model::PartitionKey;
use model::config::TopicConfig;
use model::time::Duration;
use protocol::ErrorCode;
use runtime::{Event, Fence, Runtime};
use std::collections::BTreeMap;
use tokio::sync::oneshot;
use tracing::{error, warn};

/// Removed partitions, with the channel to reply on once their files are unused. Bound: the partitions that
/// the shard had.
pub(crate) type Leaving = BTreeMap<PartitionKey, oneshot::Sender<Result<(), ErrorCode>>>;

impl<R: Runtime> Shard<R> {
    pub(crate) fn hold(&mut self, hold: Hold) {
        let key = hold.partition;
        if self.fences.is_fenced() {
            // The metadata publisher may have stopped.
            let _ = hold.done.send(Err(ErrorCode::KafkaStorageError));
        } else if self.partitions.contains_key(&key) {
            // Apply the role first. It has both the ISR and its minimum size, whereas the config alone could
            // apply a new minimum to the old ISR.
            self.play(key, hold.role);
            self.configure(key, hold.config);
            let _ = hold.done.send(Ok(()));
        } else {
            assert!(!self.leaving.contains_key(&key), "{key} is held before it was left");
            self.openings.want(hold);
        }
    }

    /// Applies a role to a partition whose log is open. A leader's epoch is added to the log now and
    /// checkpointed with its first record.
    fn play(&mut self, key: PartitionKey, role: Role) {
        let partition = self.partitions.get_mut(&key).expect("whose log is open");
        let (led, before) = (partition.leader().is_ok(), partition.epoch());
        let step = partition.play(role.clone(), self.rt.now());
        if led && partition.leader().is_err() {
            self.evict(key, ErrorCode::NotLeaderOrFollower);
            self.tail.forget(key);
        }
        if role.epoch() > before {
            self.tell(key, &role);
        }
        self.want(key);
        self.moved(key, step);
    }

    /// Reports a new role as events.
    fn tell(&mut self, key: PartitionKey, role: &Role) {
        match role {
            Role::Leader(leadership) => {
                self.rt.observe(Event::BecameLeader { partition: key, epoch: leadership.epoch });
                self.tell_in_sync(key);
                crate::storage::open_transactions::warn_if_open(&self.partitions[&key].log);
                let leader = self.partitions[&key].leader().expect("the role was taken");
                self.rt.observe(Event::HighWatermark { partition: key, to: leader.high_watermark() });
            }
            Role::Follower { epoch, leader: Some(leader) } => {
                self.rt.observe(Event::BecameFollower { partition: key, epoch: *epoch, leader: *leader });
            }
            Role::Follower { leader: None, .. } => {}
        }
    }

    /// Handles the result of opening a log.
    pub(crate) fn opened(&mut self, outcome: open_queue::Outcome<R>) {
        let open_queue::Outcome { key, mut wanted, result } = outcome;
        if self.fences.is_fenced() {
            return wanted.tell(Err(ErrorCode::KafkaStorageError));
        }
        let topic = wanted.topic.clone();
        match result {
            Ok(opened) => {
                announce(&self.rt, key, &opened.log, &opened.recovered);
                if self.leaving.contains_key(&key) {
                    return wanted.tell(Err(ErrorCode::NotLeaderOrFollower));
                }
                self.damaged.remove(&key);
                let lag_max = Duration::from_millis(self.settings.lag_ms_max);
                let host = Host { me: self.me, lag_max, damage: self.others.damage.clone() };
                let partition = Partition::new(host, key, &wanted, opened, self.rt.now());
                if !self.checkpoints.note(crate::shard::points(&partition)) {
                    self.untold.add(key, 0);
                }
                if partition.log.has_garbage() {
                    self.trims.sweep(key, partition.log.start(), self.rt.now());
                }
                if partition.is_restless() {
                    self.restless.insert(key);
                }
                self.partitions.insert(key, Box::new(partition));
                self.tell(key, &wanted.role);
                self.want(key);
                wanted.tell(Ok(()));
            }
            Err(Unopened::NoSpace(_) | Unopened::Damaged(_) | Unopened::Unreadable(_))
                if self.leaving.contains_key(&key) =>
            {
                wanted.tell(Err(ErrorCode::NotLeaderOrFollower));
            }
            Err(Unopened::NoSpace(error)) => {
                // Report it like a failed append: a broker without space for a log should not lead.
                let _ = self.full.met(self.rt.now());
                warn!(%topic, partition = %key.index, %error, "no space to open a log: it is tried again");
                wanted.tell(Ok(()));
                self.openings.rest(key, wanted, self.rt.now());
            }
            Err(Unopened::Damaged(error)) if wanted.has_others && self.others.damage.closed(key) => {
                error!(%topic, partition = %key.index, error, "a log can't be opened; others may have it");
                self.damaged.insert(key);
                wanted.tell(Ok(()));
            }
            Err(Unopened::Unreadable(error)) if wanted.has_others && self.tell_unreadable(key) => {
                warn!(%topic, partition = %key.index, error, "a log can't be read; others may have it");
                self.damaged.insert(key);
                wanted.tell(Ok(()));
                self.openings.rest(key, wanted, self.rt.now());
            }
            Err(error) => {
                error!(%topic, partition = %key.index, %error, "a log can't be opened");
                self.fence(match error {
                    Unopened::Damaged(_) => Fence::Damaged,
                    Unopened::Unreadable(_) => Fence::Unreadable,
                    Unopened::NoSpace(_) | Unopened::Failed(_) => Fence::WriteFailed,
                });
                wanted.tell(Err(ErrorCode::KafkaStorageError));
            }
        }
    }

    /// Reports an unreadable log, unless it is already reported. Returns false if the report was not queued.
    fn tell_unreadable(&self, key: PartitionKey) -> bool {
        self.damaged.contains(&key) || self.others.damage.unreadable(key)
    }

    /// Removes a partition and fails its delayed requests. The reply is sent once its files are unused.
    pub(crate) fn leave(&mut self, leave: Leave) {
        let Leave { partition: key, done } = leave;
        if self.fences.is_fenced() {
            let _ = done.send(Err(ErrorCode::KafkaStorageError));
            return;
        }
        self.openings.unwant(key);
        self.partitions.remove(&key);
        self.damaged.remove(&key);
        self.trims.forget(key);
        self.flushes.forget(key);
        self.cleaning.leave(key);
        self.want(key);
        self.evict(key, ErrorCode::NotLeaderOrFollower);
        self.tail.forget(key);
        let before = self.leaving.insert(key, done);
        assert!(before.is_none(), "{key} is left twice");
    }

    /// Whether a log is known to be corrupt. With `is_new`, first records the corruption if the log is still
    /// open here.
    pub(crate) fn is_damaged(&mut self, key: PartitionKey, is_new: bool) -> bool {
        if is_new && self.partitions.contains_key(&key) {
            self.damaged.insert(key);
        }
        self.damaged.contains(&key)
    }

    /// Replies to the removals whose files are no longer in use. After a log directory failure, fails all of
    /// them.
    pub(crate) fn let_go(&mut self) {
        let fenced = self.fences.is_fenced();
        let result = if fenced { Err(ErrorCode::KafkaStorageError) } else { Ok(()) };
        let Shard { syncs, trims, cleaning, openings, leaving, .. } = self;
        let busy =
            |key| syncs.covers(key) || trims.covers(key) || cleaning.covers(key) || openings.is_opening(key);
        let at_rest = leaving.extract_if(.., |key, _| fenced || !busy(*key));
        for (_, done) in at_rest {
            let _ = done.send(result);
        }
    }

    pub(crate) fn configure(&mut self, key: PartitionKey, config: TopicConfig) {
        let Some(partition) = self.partitions.get_mut(&key) else {
            return self.openings.configure(key, config);
        };
        if partition.config == config {
            return;
        }
        let before = partition.position();
        let step = partition.configure(config, self.rt.now());
        let moved = partition.position() != before;
        // Data in the page cache may have to be durable under the new config.
        self.syncs.mark(key);
        if moved {
            self.want(key);
        }
        self.moved(key, step);
    }
}
