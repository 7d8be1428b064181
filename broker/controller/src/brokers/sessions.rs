//! Broker sessions, which the active controller tracks in memory only (KIP-631).
//!
//! ```text
//!   registered ──contact──► in session ──none for broker.session.timeout.ms──► expired: the broker is fenced
//!                              │    ▲
//!                              │    └── further contact
//!                              └── allowed to shut down, or found dead ──► ended: the ID is free again
//! ```
//!
//! A new controller starts a fresh session for every unfenced broker, so it fences none because its
//! predecessor was unavailable. A controller that has stalled does the same. Applied offsets are unknown
//! until brokers report them, so a controlled shutdown waits for a heartbeat from every other broker.

use crate::image::ClusterImage;
use crate::image::topic::Partition;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, DirectoryId, Instant, Offset};
use records::metadata::MetadataRecord;
use std::collections::BTreeMap;

/// The delay before a broker is fenced again if the first decision was not appended.
const FENCE_RETRY_DELAY: Duration = Duration::from_secs(1);

/// The sessions of all registered brokers. Empty on a standby.
#[derive(Clone, Debug)]
pub(crate) struct Sessions {
    /// `broker.session.timeout.ms`.
    timeout: Duration,
    /// One session for each broker in the speculative image, with the same broker epoch.
    brokers: BTreeMap<BrokerId, Session>,
}

/// The session of one broker incarnation.
#[derive(Clone, Debug)]
pub(crate) struct Session {
    /// The incarnation's broker epoch.
    epoch: BrokerEpoch,
    /// The offset of its registration record, or a later offset.
    registered_at: Offset,
    /// The last metadata offset that the broker reported as applied, if any.
    applied: Option<Offset>,
    /// The time of the last contact.
    last_contact: Option<Instant>,
    /// The time at which to check whether the broker must be fenced.
    deadline: Option<Instant>,
    /// Whether the broker was allowed to shut down or found dead, with no contact since.
    ended: bool,
    /// Whether a check since the broker was unfenced found no leaderless partition that it could lead. The
    /// check is needed because an earlier decision may have been only partly appended.
    pub(crate) settled: bool,
    /// The offset of the broker's last leadership change. Other brokers must apply it before this one may
    /// shut down.
    pub(crate) shutdown_at: Option<Offset>,
    /// The offline directories in the broker's last heartbeat. Unlike a replaced directory, they may return.
    pub(crate) offline_directories: Vec<DirectoryId>,
    /// Whether it has registered with this controller, and has not been unfenced yet.
    is_starting: bool,
    /// Whether neither it nor a later incarnation has contacted this controller.
    is_absent: bool,
    /// The end of this session, if the broker's next incarnation has reported that this one was killed.
    killed_until: Option<Instant>,
    /// The same for the previous incarnation.
    previous_killed_until: Option<Instant>,
}

impl Session {
    fn new(epoch: BrokerEpoch, registered_at: Offset) -> Session {
        Session {
            epoch,
            registered_at,
            applied: None,
            last_contact: None,
            deadline: None,
            ended: false,
            settled: false,
            shutdown_at: None,
            offline_directories: Vec::new(),
            is_starting: false,
            is_absent: false,
            killed_until: None,
            previous_killed_until: None,
        }
    }

    /// Whether a broker that has applied the log up to `applied` has seen its own registration.
    pub(crate) fn is_caught_up(&self, applied: Offset) -> bool {
        applied >= self.registered_at
    }
}

impl Sessions {
    pub(crate) fn new(timeout: Duration) -> Sessions {
        Sessions { timeout, brokers: BTreeMap::new() }
    }

    /// Starts the sessions when the node becomes the active controller.
    pub(crate) fn begin(&mut self, now: Instant, image: &ClusterImage) {
        assert!(self.brokers.is_empty(), "a standby has no sessions");
        let last = Offset(image.end().0 - 1);
        for broker in image.brokers() {
            let mut session = Session { is_absent: true, ..Session::new(broker.epoch, last) };
            if !broker.fenced {
                (session.last_contact, session.deadline) = (Some(now), Some(now + self.timeout));
            }
            self.brokers.insert(broker.id, session);
        }
    }

    /// Drops all sessions when the node becomes a standby.
    pub(crate) fn end(&mut self) {
        self.brokers.clear();
    }

    /// Updates the sessions for an appended registration, fencing or unregistration record.
    pub(crate) fn appended(&mut self, at: Offset, record: &MetadataRecord) {
        match record {
            MetadataRecord::RegisterBroker(record) => {
                let (id, epoch) = (BrokerId(record.broker_id), BrokerEpoch(record.broker_epoch));
                match self.brokers.get_mut(&id).filter(|session| session.epoch == epoch) {
                    Some(amended) => {
                        (amended.registered_at, amended.settled) = (at, false);
                        amended.offline_directories.retain(|it| !record.log_dirs.contains(&it.0));
                    }
                    None => {
                        let previous_killed_until = self.brokers.get(&id).and_then(|it| it.killed_until);
                        let session = Session::new(epoch, at);
                        self.brokers
                            .insert(id, Session { is_starting: true, previous_killed_until, ..session });
                    }
                }
            }
            MetadataRecord::BrokerRegistrationChange(record) if record.fenced != 0 => {
                if let Some(session) =
                    self.get_mut(BrokerId(record.broker_id), BrokerEpoch(record.broker_epoch))
                {
                    session.deadline = session.deadline.filter(|_| record.fenced != 1);
                    session.is_starting = false;
                }
            }
            MetadataRecord::UnregisterBroker(record) => {
                self.brokers.remove(&BrokerId(record.broker_id));
            }
            _ => {}
        }
    }

    /// The session of an incarnation.
    pub(crate) fn get_mut(&mut self, id: BrokerId, epoch: BrokerEpoch) -> Option<&mut Session> {
        self.brokers.get_mut(&id).filter(|session| session.epoch == epoch)
    }

    /// The time of the last contact with an incarnation.
    pub(crate) fn last_contact(&self, id: BrokerId, epoch: BrokerEpoch) -> Option<Instant> {
        self.brokers.get(&id).filter(|session| session.epoch == epoch)?.last_contact
    }

    /// Renews a session. Contact from any incarnation but the registered one is ignored.
    pub(crate) fn record_contact(
        &mut self,
        now: Instant,
        id: BrokerId,
        epoch: BrokerEpoch,
        applied: Option<Offset>,
    ) {
        let timeout = self.timeout;
        let Some(session) = self.get_mut(id, epoch) else { return };
        (session.last_contact, session.deadline, session.ended) = (Some(now), Some(now + timeout), false);
        (session.applied, session.is_absent) = (applied.or(session.applied), false);
    }

    /// Extends every running session to a full timeout from `now`, after the controller has stalled.
    pub(crate) fn extend_all(&mut self, now: Instant) {
        let end = now + self.timeout;
        for deadline in self.brokers.values_mut().filter_map(|session| session.deadline.as_mut()) {
            *deadline = end.max(*deadline);
        }
    }

    /// Ends the session of a broker that was allowed to shut down or found dead.
    pub(crate) fn end_session(&mut self, id: BrokerId, epoch: BrokerEpoch) {
        if let Some(session) = self.get_mut(id, epoch) {
            session.ended = true;
        }
    }

    /// Records whether an incarnation was killed, according to the next one.
    pub(crate) fn record_kill(&mut self, id: BrokerId, epoch: BrokerEpoch, was_killed: bool) {
        let timeout = self.timeout;
        if let Some(session) = self.get_mut(id, epoch) {
            let end = session.last_contact.map_or(Instant::default(), |at| at + timeout);
            (session.killed_until, session.is_absent) = (was_killed.then_some(end), false);
        }
    }

    /// Whether a broker's last heartbeat reported the directory of its replica as offline.
    pub(crate) fn is_reported_offline(&self, id: BrokerId, partition: &Partition) -> bool {
        let reported = self.brokers.get(&id).map_or(&[][..], |session| &session.offline_directories);
        partition.directory(id).is_some_and(|it| !it.is_reserved() && reported.contains(&it))
    }

    /// Whether a broker has not contacted this controller.
    pub(crate) fn is_absent(&self, id: BrokerId) -> bool {
        self.brokers.get(&id).is_some_and(|session| session.is_absent)
    }

    /// Whether a broker's next incarnation has reported that the registered one was killed.
    pub(crate) fn was_killed(&self, id: BrokerId) -> bool {
        self.brokers.get(&id).is_some_and(|session| session.killed_until.is_some())
    }

    /// Lets a running session expire after those of the absent brokers.
    pub(crate) fn extend_past_absent(&mut self, id: BrokerId) {
        let last = self.brokers.values().filter(|it| it.is_absent).filter_map(|it| it.deadline).max();
        let own = self.brokers.get_mut(&id).and_then(|session| session.deadline.as_mut());
        if let (Some(last), Some(own)) = (last, own) {
            *own = (last + FENCE_RETRY_DELAY).max(*own);
        }
    }

    /// The end of the session of a broker's previous incarnation, if that was killed. Kafka accepts the
    /// broker's registration only from then on.
    pub(crate) fn previous_killed_until(&self, id: BrokerId) -> Option<Instant> {
        self.brokers.get(&id)?.previous_killed_until
    }

    /// Whether a broker has registered with this controller, and has not been unfenced yet.
    pub(crate) fn is_starting(&self, id: BrokerId) -> bool {
        self.brokers.get(&id).is_some_and(|session| session.is_starting)
    }

    /// Whether the registered incarnation is known to be alive.
    pub(crate) fn is_alive(&self, now: Instant, id: BrokerId) -> bool {
        let last_contact =
            self.brokers.get(&id).filter(|session| !session.ended).and_then(|session| session.last_contact);
        last_contact.is_some_and(|last_contact| now < last_contact + self.timeout)
    }

    /// The lowest applied offset of all active brokers except `leaving`, or `None` if one has not reported
    /// yet.
    pub(crate) fn applied_by_others(&self, image: &ClusterImage, leaving: BrokerId) -> Option<Offset> {
        let others = image.brokers().filter(|broker| broker.id != leaving && broker.is_active());
        let mut applied =
            others.map(|broker| self.brokers.get(&broker.id).and_then(|session| session.applied));
        applied.try_fold(Offset(i64::MAX), |lowest, applied| Some(lowest.min(applied?)))
    }

    /// The time at which to call [`Sessions::expire`].
    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        self.brokers.values().filter_map(|session| session.deadline).min()
    }

    /// Returns the unfenced broker whose session expired first, if any. Call it again after appending the
    /// fencing records.
    pub(crate) fn expire(&mut self, now: Instant, image: &ClusterImage) -> Option<(BrokerId, BrokerEpoch)> {
        while let Some((deadline, id)) =
            self.brokers.iter().filter_map(|(id, session)| Some((session.deadline?, *id))).min()
        {
            if now < deadline {
                return None;
            }
            let session = self.brokers.get_mut(&id).expect("the session was found above");
            if image.broker(id).is_some_and(|broker| broker.epoch == session.epoch && !broker.fenced) {
                session.deadline = Some(now + FENCE_RETRY_DELAY);
                return Some((id, session.epoch));
            }
            session.deadline = None;
        }
        None
    }

    /// Checks the active controller's invariants against the speculative `image`.
    pub(crate) fn assert_invariants(&self, image: &ClusterImage) {
        let registered = image.brokers().map(|broker| (broker.id, broker.epoch));
        let known = self.brokers.iter().map(|(id, session)| (*id, session.epoch));
        assert!(registered.eq(known), "every registered broker has a session with its epoch");
        for broker in image.brokers().filter(|broker| !broker.fenced) {
            assert!(
                self.brokers[&broker.id].deadline.is_some(),
                "unfenced broker {} has no session deadline",
                broker.id
            );
        }
    }
}

#[cfg(test)]
#[path = "sessions_test.rs"]
mod tests;

#[cfg(test)]
#[path = "sessions_prop.rs"]
mod properties;
