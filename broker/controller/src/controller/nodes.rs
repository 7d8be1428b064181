//! The controller's operations on nodes: registrations, heartbeats, fencing and its timers.

use super::{Controller, TimedAction};
use crate::brokers::heartbeat::{self, BrokerHeartbeat, HeartbeatReply};
use crate::brokers::registration::{self, BrokerRegistration, ControllerRegistration};
use crate::brokers::restart_order;
use crate::decision::{ApiError, Decision};
use crate::producer_ids::{self, ProducerIdBlock};
use model::{BrokerEpoch, BrokerId, Instant, Offset};

impl Controller {
    /// Allocates a block of producer IDs to a broker.
    pub fn allocate_producer_ids(
        &self,
        id: BrokerId,
        epoch: BrokerEpoch,
    ) -> Result<Decision<ProducerIdBlock>, ApiError> {
        producer_ids::allocate(self.ready()?, id, epoch)
    }

    /// Handles a broker registration. `next` is the offset of the next record, and `in_session` is the result
    /// of [`Controller::in_session`].
    pub fn register_broker(
        &self,
        request: &BrokerRegistration,
        next: Offset,
        in_session: bool,
    ) -> Result<Decision<BrokerEpoch>, ApiError> {
        registration::register(self.ready()?, request, next, in_session, &self.settings)
    }

    /// Records how the registered incarnation has ended, if `request` looks it up. A request that names its
    /// epoch reports a kill. That only shortens the wait for absent replicas (`Recovery::awaits_until`).
    pub fn record_lookup(&mut self, request: &BrokerRegistration) {
        let registered = self.speculative.broker(request.id).filter(|_| request.endpoints.is_empty());
        if let Some(broker) = registered.filter(|broker| broker.incarnation == request.incarnation) {
            // After a controlled shutdown, a directory without a clean shutdown is more likely an older copy.
            let was_killed = request.previous_epoch == Some(broker.epoch) && !broker.in_controlled_shutdown;
            self.sessions.record_kill(broker.id, broker.epoch, was_killed);
        }
    }

    /// Whether a killed broker must register later, because absent brokers should leave its ISRs first.
    pub fn delays_registration(&mut self, request: &BrokerRegistration) -> bool {
        restart_order::delays_registration(&self.speculative, &mut self.sessions, request, &self.settings)
    }

    /// Unregisters a broker that an operator has permanently removed. It stays in existing replica lists.
    pub fn unregister_broker(&self, id: BrokerId) -> Result<Decision<()>, ApiError> {
        registration::unregister(self.ready()?, id, &self.settings)
    }

    /// Handles a broker's heartbeat, which also renews its session.
    pub fn heartbeat(
        &mut self,
        now: Instant,
        request: &BrokerHeartbeat,
    ) -> Result<Decision<HeartbeatReply>, ApiError> {
        self.ready()?;
        heartbeat::heartbeat(&self.speculative, &mut self.sessions, now, request, &self.settings)
    }

    /// Renews a broker's session on other contact, such as a metadata fetch. A stale broker epoch is ignored.
    pub fn record_contact(&mut self, now: Instant, id: BrokerId, epoch: BrokerEpoch) {
        self.sessions.record_contact(now, id, epoch, None);
    }

    /// Whether the incarnation registered as `id` is known to be alive. If so, no other may register with
    /// that ID.
    pub fn in_session(&self, now: Instant, id: BrokerId) -> bool {
        self.sessions.is_alive(now, id)
    }

    /// The time of the last contact with a broker's incarnation since this node became the active controller.
    pub fn last_contact(&self, id: BrokerId, epoch: BrokerEpoch) -> Option<Instant> {
        self.sessions.last_contact(id, epoch)
    }

    /// The time at which to call [`Controller::expire`], or `None` on a standby.
    pub fn next_deadline(&self) -> Option<Instant> {
        self.sessions.next_deadline().into_iter().chain(self.balance.due()).min()
    }

    /// Restarts all session timeouts after this node has stalled, as a newly elected controller would.
    /// Brokers may have stopped sending heartbeats to it in the meantime.
    pub fn extend_sessions(&mut self, now: Instant) {
        self.sessions.extend_all(now);
    }

    /// Returns the next timed action: fencing a broker whose session expired, or else electing preferred
    /// leaders. Append each decision and call again until it returns `None`, so that each one sees the
    /// previous one. Process received heartbeats first, so that a stalled controller does not fence live
    /// brokers.
    pub fn expire(&mut self, now: Instant) -> Option<Decision<TimedAction>> {
        if !self.is_ready() {
            return None;
        }
        if let Some((id, epoch)) = self.sessions.expire(now, &self.speculative) {
            let fence = registration::fence(&self.speculative, id, epoch, &self.settings);
            let Decision { records, .. } = fence.expect("the session has the registered broker epoch");
            return Some(Decision::prefixes(records, TimedAction::Fenced(id, epoch)));
        }
        let records = self.balance.round(now, &self.speculative, &self.settings)?;
        let elected = records.len();
        Some(Decision::prefixes(records, TimedAction::Balanced(elected)))
    }

    /// Fences a broker whose process is known to be dead. Its next incarnation may register immediately.
    pub fn fence_dead_broker(&mut self, id: BrokerId, epoch: BrokerEpoch) -> Result<Decision<()>, ApiError> {
        let decision = registration::fence(self.ready()?, id, epoch, &self.settings)?;
        self.sessions.end_session(id, epoch);
        Ok(decision)
    }

    /// Removes a silent broker from the ISRs that can commit without it, and leaves it its leaderships.
    /// `is_silent` returns whether another broker is silent. The reply is the number of those ISRs.
    pub fn remove_silent_follower(
        &self,
        id: BrokerId,
        epoch: BrokerEpoch,
        is_silent: &dyn Fn(BrokerId) -> bool,
    ) -> Result<Decision<usize>, ApiError> {
        let image = self.ready()?;
        registration::check_epoch(image, id, epoch)?;
        Ok(crate::partitions::silent_followers::remove(image, id, is_silent, &self.settings))
    }

    /// Handles a controller registration.
    pub fn register_controller(&self, request: &ControllerRegistration) -> Result<Decision<()>, ApiError> {
        registration::register_controller(self.ready()?, request)
    }

    /// Unregisters a controller. The reply is whether it was registered.
    pub fn unregister_controller(&self, id: BrokerId) -> Result<Decision<bool>, ApiError> {
        registration::unregister_controller(self.ready()?, id, &self.settings)
    }
}
