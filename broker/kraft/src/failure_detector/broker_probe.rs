//! Probes one broker, and fences it or removes it from its ISRs if the result requires that.

use super::probe::{ProbeResult, is_late, probe_deadline, probe_node};
use super::{ProbeOutcome, watched};
use crate::Handle;
use crate::handle::QuorumView;
use crate::node_client::NodeClient;
use controller::Decision;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant};
use raft::Failure;
use runtime::{Event, FencingReason, Runtime};
use std::collections::BTreeSet;
use tracing::{debug, warn};

/// Interval at which a new controller checks whether the other brokers have made contact.
const CONTACT_INTERVAL: Duration = Duration::from_millis(20);

/// The kind of silence that must accompany a failed probe.
#[derive(Clone, Copy)]
enum Silence {
    /// No heartbeat or fetch has arrived for a long time.
    Lost,
    /// Nothing arrived during the probe or shortly before it.
    Unresponsive,
}

/// A probe of one broker.
pub(super) struct Probe<R: Runtime> {
    pub(super) rt: R,
    pub(super) id: BrokerId,
    pub(super) epoch: BrokerEpoch,
    /// Whether the broker has responded at its address, and no other broker shares it.
    pub(super) known: bool,
    /// When the broker was last found disconnected.
    pub(super) disconnected_at: Option<Instant>,
    /// Whether the broker has left its ISRs during this silence.
    pub(super) has_left_isrs: bool,
    pub(super) me: BrokerId,
    /// Since when this node is the active controller.
    pub(super) since: Instant,
    pub(super) heartbeat_every: Duration,
    /// The time that is added to the limits on its silence.
    pub(super) allowance: Duration,
    pub(super) metadata: Handle,
    pub(super) link: NodeClient,
}

impl<R: Runtime> Probe<R> {
    /// Checks once whether the broker responds at its address.
    pub(super) async fn verify(mut self) -> ProbeOutcome {
        let mut deadline = probe_deadline(&self.link);
        match self.link.ping(&mut deadline).await {
            Ok(()) => ProbeOutcome::Alive,
            Err(_) => ProbeOutcome::Inconclusive,
        }
    }

    /// Checks whether an unresponsive broker still times out.
    pub(super) async fn probe_again(&mut self) -> ProbeOutcome {
        let mut deadline = probe_deadline(&self.link);
        match self.link.ping(&mut deadline).await {
            Ok(()) => ProbeOutcome::Alive,
            Err(Failure::TimedOut) if !is_late(self.rt.now(), deadline) => ProbeOutcome::Unresponsive,
            Err(_) => ProbeOutcome::Inconclusive,
        }
    }

    /// Removes the previous quorum leader, which was replaced for being unresponsive, from its ISRs, unless
    /// it has made contact since. By now three probes have timed out, and it has been silent as long as any
    /// broker that leaves its ISRs.
    pub(super) async fn depose(mut self, probed_again: bool) -> ProbeOutcome {
        if !probed_again {
            let outcome = self.probe_again().await;
            if outcome != ProbeOutcome::Unresponsive {
                return outcome;
            }
        }
        self.wait_for_other_brokers().await;
        let (id, since) = (self.id, self.since);
        let is_back = move |view: &QuorumView<'_>| {
            let (_, watched) = watched(view);
            watched.get(&id).is_none_or(|broker| broker.is_back(since))
        };
        match self.metadata.read(is_back).await {
            Some(false) => self.leave_isrs(since).await,
            Some(true) | None => ProbeOutcome::Inconclusive,
        }
    }

    /// Waits until every other broker has made contact with this new controller or counts as silent. A
    /// partition's leader may have failed together with the previous controller.
    async fn wait_for_other_brokers(&mut self) {
        let Probe { id, me, since, heartbeat_every, .. } = *self;
        let are_known = move |view: &QuorumView<'_>| {
            let (_, watched) = watched(view);
            // A voter that has not fetched has the time of the election.
            let elected = watched.get(&id).and_then(|deposed| deposed.fetched);
            watched.iter().filter(|(other, _)| ![id, me].contains(other)).all(|(_, broker)| {
                broker.fetched > elected
                    || broker.is_back(since)
                    || broker.is_silent(view.now, since, heartbeat_every)
            })
        };
        while self.metadata.read(are_known).await == Some(false) {
            self.rt.sleep_until(self.rt.now() + CONTACT_INTERVAL).await;
        }
    }

    /// Probes a suspect broker and acts on the result.
    pub(super) async fn check(mut self) -> ProbeOutcome {
        let began = self.rt.now();
        match probe_node(&self.rt, &mut self.link).await {
            ProbeResult::Alive => ProbeOutcome::Alive,
            ProbeResult::Refused(probed_at) if self.known => {
                self.fence(probed_at, FencingReason::Refused).await
            }
            ProbeResult::Refused(_) => match self.act_if_silent(began, Silence::Lost).await {
                ProbeOutcome::Inconclusive => ProbeOutcome::Unreachable,
                outcome => outcome,
            },
            ProbeResult::Broken => {
                // A proxy or a firewall that resets the probes also resets the heartbeat connection.
                self.disconnected_at = None;
                self.act_if_silent(began, Silence::Lost).await
            }
            ProbeResult::Unresponsive => self.act_if_silent(began, Silence::Unresponsive).await,
            ProbeResult::Late => ProbeOutcome::Inconclusive,
        }
    }

    /// Acts only if the broker is also silent. A broker that fails a probe may be busy or unreachable.
    async fn act_if_silent(&mut self, began: Instant, silence: Silence) -> ProbeOutcome {
        let Probe { id, since, heartbeat_every, allowance, disconnected_at, .. } = *self;
        let has_ended = move |view: &QuorumView<'_>| {
            let broker = watched(view).1.remove(&id)?;
            let now = Instant(view.now.0.saturating_sub(allowance.as_nanos() as u64));
            match silence {
                Silence::Lost => broker
                    .is_lost(now, since, heartbeat_every)
                    .then(|| disconnected_at.is_some_and(|at| broker.has_no_heartbeat_after(at))),
                Silence::Unresponsive => broker.is_unresponsive(now, since, began).then_some(false),
            }
        };
        match self.metadata.read(has_ended).await.flatten() {
            Some(true) => self.fence(began, FencingReason::Unanswered).await,
            Some(false) => self.leave_isrs(began).await,
            None => ProbeOutcome::Inconclusive,
        }
    }

    /// Removes the broker from the ISRs in which it is a follower, unless it has sent a heartbeat after
    /// `probed_at`. If that omits the partitions of another silent broker, the next probe repeats it.
    async fn leave_isrs(&mut self, probed_at: Instant) -> ProbeOutcome {
        let Probe { id, epoch, me, since, heartbeat_every, .. } = *self;
        if self.has_left_isrs {
            return ProbeOutcome::Inconclusive;
        }
        let silent_others = move |view: &QuorumView<'_>| -> BTreeSet<BrokerId> {
            let others = watched(view).1.into_iter().filter(|(other, _)| ![id, me].contains(other));
            let silent = others.filter(|(_, broker)| broker.is_silent(view.now, since, heartbeat_every));
            silent.map(|(other, _)| other).collect()
        };
        let Some(silent) = self.metadata.read(silent_others).await else { return ProbeOutcome::Inconclusive };
        let is_complete = silent.is_empty();
        let decided = self.metadata.decide(move |context| {
            if context.controller.last_contact(id, epoch).is_some_and(|heard| heard > probed_at) {
                return Ok(Decision::nothing(0));
            }
            context.controller.remove_silent_follower(id, epoch, &|leader| silent.contains(&leader))
        });
        let partitions = match decided.await {
            Ok(committed) => committed.value,
            Err(rejection) => {
                debug!(%id, %rejection, "cannot remove a silent follower from its ISRs");
                return ProbeOutcome::Inconclusive;
            }
        };
        if partitions > 0 {
            warn!(%id, partitions, "removed a silent follower from ISRs: it failed a liveness probe");
        }
        if is_complete { ProbeOutcome::LeftIsrs(probed_at) } else { ProbeOutcome::Inconclusive }
    }

    /// Fences the broker, unless it has sent a heartbeat after `probed_at`.
    async fn fence(&mut self, probed_at: Instant, sign: FencingReason) -> ProbeOutcome {
        let (id, epoch) = (self.id, self.epoch);
        let decided = self.metadata.decide(move |context| {
            if context.controller.last_contact(id, epoch).is_some_and(|heard| heard > probed_at) {
                return Ok(Decision::nothing(false));
            }
            let Decision { records, atomicity, .. } = context.controller.fence_dead_broker(id, epoch)?;
            let reply = !records.is_empty();
            Ok(Decision { records, atomicity, reply })
        });
        match decided.await {
            Ok(committed) if committed.value => {
                warn!(%id, ?sign, "fenced a broker: it failed a liveness probe");
                self.metadata.applied.timeline.fenced(id, sign);
                self.rt.report(Event::BrokerFenced { broker: id, epoch, sign });
                ProbeOutcome::Fenced
            }
            // Another incarnation has registered, another controller is active, or the write failed.
            Ok(_) => ProbeOutcome::Inconclusive,
            Err(rejection) => {
                debug!(%id, %rejection, "cannot fence a dead broker");
                ProbeOutcome::Inconclusive
            }
        }
    }
}
