//! The replicas whose log is not open yet. A few tasks at a time each open one log. If the disk is full or
//! the log is unreadable, it is tried again after a backoff, because its creation is already committed.

use super::replica::{Assignment, Corrupt, Opening, Replica, Reply};
use super::state::Replicas;
use crate::messages::replica::Role;
use crate::store::{CorruptLog, OpenLogError, OpenRequest, OpenedLog, Stage, Store};
use log::{Damage, PartitionName, ValidPrefix};
use model::time::Duration;
use model::{Instant, PartitionKey};
use protocol::ErrorCode;
use runtime::Disk;
use std::sync::Arc;
use tracing::{error, warn};

/// Backoff after a full disk or a read error. A retry costs only a few directory operations.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

pub(super) fn reply(waiting: impl IntoIterator<Item = Reply>, result: Result<(), ErrorCode>) {
    waiting.into_iter().for_each(|done| _ = done.send(result));
}

impl Replicas {
    /// Assigns a replica that is not open. One that is already pending is opened only once, and one that is
    /// backing off is tried again at once.
    pub(super) fn enqueue(&mut self, key: PartitionKey, assignment: Assignment, done: Reply, now: Instant) {
        self.unopened.insert(key);
        let (corruption, waiting) = match self.map.0.remove(&key) {
            None => (None, vec![done]),
            Some(Replica::Opening(mut opening)) => {
                opening.assignment = assignment;
                opening.waiting.push(done);
                return match opening.turn.filter(|(at, _)| *at > now) {
                    Some(turn) => {
                        self.open_queue.remove(&turn);
                        self.queue(key, *opening, now);
                    }
                    None => drop(self.map.0.insert(key, Replica::Opening(opening))),
                };
            }
            Some(Replica::Corrupt(mut corrupt)) => match corrupt.found.take() {
                None => (Some(corrupt.log), vec![done]),
                Some((before, prefix)) => {
                    let is_elected = before.is_lost && matches!(assignment.role, Role::Leader(_));
                    corrupt.found = Some((assignment, prefix));
                    self.map.0.insert(key, Replica::Corrupt(corrupt));
                    reply([done], Ok(()));
                    return if is_elected {
                        self.repair_as_leader(key, now)
                    };
                }
            },
            Some(state) => panic!("{key} is assigned before its removal has completed: {state:?}"),
        };
        self.queue(key, Opening { assignment, turn: None, corruption, waiting }, now);
    }

    /// Schedules an attempt at `at`.
    pub(super) fn queue(&mut self, key: PartitionKey, opening: Opening, at: Instant) {
        self.turns += 1;
        self.open_queue.insert((at, self.turns), key);
        self.map
            .0
            .insert(key, Replica::Opening(Box::new(Opening { turn: Some((at, self.turns)), ..opening })));
    }

    /// Begins the attempts that are due. After a failure of the directory, fails all that wait.
    pub fn start_openings<D: Disk>(&mut self, store: &mut Store<D>, now: Instant) {
        if let Err(code) = store.check() {
            return self.fail_queued(code);
        }
        while store.can_open()
            && let Some(entry) = self.open_queue.first_entry().filter(|entry| entry.key().0 <= now)
        {
            let key = entry.remove();
            if let Some(Replica::Opening(opening)) = self.map.0.get_mut(&key) {
                opening.turn = None;
                let Assignment { topic, config, is_tiered, .. } = &opening.assignment;
                let (name, config) = (PartitionName::new(&**topic, key.index), config.clone());
                let corrupt = opening.corruption.clone().unwrap_or_default();
                store.open(OpenRequest { key, name, config, is_tiered: *is_tiered, corrupt }, now);
            }
        }
    }

    /// Fails the assignments of the logs that wait for an attempt, and makes no further one.
    pub fn fail_queued(&mut self, code: ErrorCode) {
        while let Some((_, key)) = self.open_queue.pop_first() {
            if let Some(Replica::Opening(opening)) = self.map.0.get_mut(&key) {
                reply(opening.waiting.drain(..), Err(code));
            }
        }
    }

    /// Whether every assigned log has been opened, and so recovered.
    pub fn has_opened_all(&self) -> bool {
        self.map.0.values().all(|it| !matches!(it, Replica::Opening(_)) && it.corruption().is_none())
    }

    /// Takes the result of an attempt.
    pub fn log_opened<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        result: Result<OpenedLog<D>, OpenLogError>,
        now: Instant,
    ) {
        let mut opening = match self.map.0.remove(&key) {
            Some(Replica::Opening(opening)) => *opening,
            Some(Replica::Leaving(leaving)) => {
                if let (Err(error @ OpenLogError::Failed(_)), Some(topic), Ok(())) =
                    (&result, &leaving.topic, store.check())
                {
                    store.open_failed(&PartitionName::new(&**topic, key.index), error);
                }
                return drop(self.map.0.insert(key, Replica::Leaving(leaving)));
            }
            state => {
                return assert!(state.is_none() && store.check().is_err(), "{key} is opened as {state:?}");
            }
        };
        let waiting = std::mem::take(&mut opening.waiting);
        match (store.check(), result) {
            (Err(_), _) => {}
            (Ok(()), Ok(opened)) => self.add(store, key, opening.assignment, opened, now),
            (Ok(()), Err(error)) => self.attempt_failed(store, key, opening, error, now),
        }
        reply(waiting, store.check());
    }

    fn attempt_failed<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        key: PartitionKey,
        mut opening: Opening,
        error: OpenLogError,
        now: Instant,
    ) {
        let name = PartitionName::new(&*opening.assignment.topic, key.index);
        let (topic, partition, has_others) = (&name.topic, key.index, opening.assignment.has_others);
        match error {
            OpenLogError::NoSpace(error) => store.open_lacks_space(&name, &error, now),
            OpenLogError::NoSpaceForRepair(bytes) => {
                if !std::mem::replace(&mut opening.corruption.get_or_insert_default().lacks_space, true) {
                    warn!(%topic, %partition, bytes, "postponing the repair of a corrupt log: the disk has no space \
                     to set its end aside");
                }
            }
            OpenLogError::Unreadable(error) => {
                self.suspects.insert(key);
                if opening.corruption.get_or_insert_default().read_failed(now) {
                    warn!(%topic, %partition, %error, "cannot read a log; retrying, then treating it as corrupt");
                    self.corruption.wake();
                }
            }
            // Without other replicas and a prefix to continue from, the directory may only have been moved.
            OpenLogError::Corrupt(error, prefix) if has_others || !prefix.is_log_missing() => {
                report_corrupt(&name, has_others, &error, &prefix);
                return self.suspend(key, opening, Arc::from(prefix));
            }
            OpenLogError::Corrupt(..) | OpenLogError::Failed(_) => return store.open_failed(&name, &error),
        }
        self.queue(key, opening, now + RETRY_BACKOFF);
    }

    /// Keeps a corrupt log closed until it may be repaired.
    fn suspend(&mut self, key: PartitionKey, opening: Opening, prefix: Arc<ValidPrefix>) {
        let log = CorruptLog {
            stage: Stage::Retrying,
            retries_until: None,
            ..opening.corruption.unwrap_or_default()
        };
        self.map.0.insert(
            key,
            Replica::Corrupt(Box::new(Corrupt { log, found: Some((opening.assignment, prefix)) })),
        );
        self.suspects.insert(key);
        self.corruption.wake();
    }
}

fn report_corrupt(name: &PartitionName, has_others: bool, error: &str, prefix: &ValidPrefix) {
    let PartitionName { topic, index } = name;
    let others = if has_others {
        "It is repaired as soon as a complete replica leads. If there is none"
    } else {
        "It is the only replica"
    };
    let journal = if prefix.damage() == Damage::End {
        " The file accept-journal-loss accepts the journal's loss for all logs."
    } else {
        ""
    };
    error!(%topic, partition = %index, error, valid_up_to = %prefix.end(), "cannot open a corrupt log. {others}: \
     stop this node and run `tidemark log salvage`, or give up the records that no replica can read with \
     `tidemark cluster elect-leaders --unclean --topic {topic}:{index}`.{journal}");
}
