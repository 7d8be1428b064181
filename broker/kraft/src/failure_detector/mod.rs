//! Broker failure detector: the active controller probes brokers, and fences those whose process has ended.
//!
//! ```text
//! heartbeat connection closes ──┐             ┌─ response ──────────────────▶ alive
//! broker is silent (suspicion) ─┼─▶ probe ────┼─ refused, address verified ─▶ fenced: no process
//! this controller was elected ──┘     ▲       ├─ refused, not verified ─────▶ fenced if disconnected and lost
//!                                     ├───────┼─ connection lost ───────────▶ retried; leaves ISRs if lost
//!                                     └───────┴─ timeout ───────────────────▶ retried; leaves ISRs if silent
//! ```
//!
//! A broker that is only silent may be paused or isolated, and may have acknowledged records that no follower
//! has. It keeps its leaderships until its session expires, as in Apache Kafka. It only leaves the ISRs in
//! which it is a follower, once for each silence, because it may still reach its leaders and rejoin.
//!
//! A closed connection (idle timeout, controller restart, network fault) does not show that the process is
//! dead. The probe sends ApiVersions, which a broker handles by itself, to the broker's advertised address.
//!
//! A refused connection proves that there is no process only if the broker has responded at that address
//! before. Clients may have a route that this node lacks, such as a forwarded port or a name that resolves
//! differently. So every controller, active or not, probes each unfenced broker until it responds once, and a
//! new active controller can act at once. Without such a route, a process counts as ended if it is
//! *disconnected* and nothing has arrived since: its heartbeat connection has closed, or its controller
//! listener has refused a connection. A pause or a failed machine does neither.
//!
//! The responder's identity is unknown, because ApiVersions and Kafka's other locally handled APIs do not
//! include it. If another process has the address, a death is detected after `broker.session.timeout.ms`, as
//! in Apache Kafka. For an address that two brokers share, a refusal proves nothing.
//!
//! A quorum leader found unresponsive (`peers`) is probed during the election, so that its successor can
//! remove it from the ISRs at once. A newer registration overrides a probe's result, and so does a heartbeat
//! received after the probe began. Each broker has at most one probe at a time, and the total is limited.

mod broker_probe;
mod lateness;
pub(crate) mod probe;
pub(crate) mod suspicion;

use super::Handle;
use super::handle::QuorumView;
use crate::node_client::NodeClient;
use crate::node_security::NodeSecurity;
use broker_probe::Probe;
use controller::{Broker, NodeEndpoint};
use lateness::Lateness;
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, LeaderEpoch};
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};
use suspicion::BrokerContact;
use tokio::sync::mpsc;
use tracing::warn;

/// Capacity of the alert queue. Further alerts are dropped; the broker's silence is noticed soon after.
pub(super) const ALERTS_MAX: usize = 256;
/// Minimum interval between scans for silent brokers.
const SCAN_INTERVAL_MIN: Duration = Duration::from_millis(50);
/// Maximum interval between scans, so that new brokers are probed soon.
const SCAN_INTERVAL_MAX: Duration = Duration::from_millis(250);
/// Interval between scans for new brokers on a standby controller.
const STANDBY_SCAN_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of concurrent probes.
const PROBES_MAX: usize = 32;
/// Minimum interval between routine probes of one broker.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// An event that may require a probe.
#[derive(Clone, Copy, Debug)]
pub(super) enum LivenessAlert {
    /// The broker's heartbeat connection has closed.
    Disconnected(BrokerId),
    /// A voter's controller listener has refused a connection.
    VoterRefused(BrokerId),
    /// The quorum's leader is unresponsive.
    Unresponsive(BrokerId),
    /// The quorum's leadership has changed.
    LeaderChanged,
}

/// The task's state.
pub(super) struct FailureDetector<R: Runtime> {
    rt: R,
    me: BrokerId,
    /// The listener at which brokers are probed.
    listener: String,
    security: NodeSecurity,
    heartbeat_every: Duration,
    metadata: Handle,
    alerts: mpsc::Receiver<LivenessAlert>,
    /// Results of finished probes.
    done: mpsc::Receiver<ProbeReport>,
    done_sender: mpsc::Sender<ProbeReport>,
    /// The epoch in which this node is the active controller, and its start time.
    leading: Option<(LeaderEpoch, Instant)>,
    /// Time of the next scan while this node is a standby.
    standby_scan: Instant,
    /// Brokers to probe.
    suspects: BTreeSet<BrokerId>,
    /// The quorum's leader, once found unresponsive, and whether a further probe has timed out. It is probed
    /// until it responds or is replaced.
    unresponsive: Option<(BrokerId, bool)>,
    /// That same state after this node has been elected in its place. The old leader is to leave its ISRs.
    deposed: Option<(BrokerId, bool)>,
    /// Brokers with a probe in progress.
    in_flight: BTreeSet<BrokerId>,
    /// Recently probed brokers, with the earliest time of their next routine probe.
    next_probe_at: BTreeMap<BrokerId, Instant>,
    /// Unfenced brokers that have responded at their address, with their broker epoch.
    verified: BTreeMap<BrokerId, BrokerEpoch>,
    /// Unfenced brokers already logged as unreachable.
    unreachable: BTreeMap<BrokerId, BrokerEpoch>,
    /// When each unfenced broker was last found disconnected.
    disconnected: BTreeMap<BrokerId, Instant>,
    /// Unfenced brokers that have left their ISRs and have made no contact since, with the time.
    left_isrs: BTreeMap<BrokerId, Instant>,
    lateness: Lateness,
}

/// A probed broker and the outcome.
type ProbeReport = (BrokerId, BrokerEpoch, ProbeOutcome);

/// Outcome of a probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ProbeOutcome {
    /// The broker responded.
    Alive,
    /// The broker's process has ended, and the broker has been fenced.
    Fenced,
    /// The broker has been silent since this time or earlier, and has left its ISRs.
    LeftIsrs(Instant),
    /// The address refuses connections and has never responded, but the broker is in contact.
    Unreachable,
    /// The unresponsive quorum leader timed out again.
    Unresponsive,
    /// The probe was inconclusive.
    Inconclusive,
}

impl<R: Runtime> FailureDetector<R> {
    pub(super) fn new(
        rt: R,
        settings: &BrokerSettings,
        security: NodeSecurity,
        metadata: Handle,
        alerts: mpsc::Receiver<LivenessAlert>,
    ) -> FailureDetector<R> {
        let (done_sender, done) = mpsc::channel(PROBES_MAX);
        FailureDetector {
            rt,
            me: settings.node_id,
            listener: settings.inter_broker_listener.clone(),
            security,
            heartbeat_every: Duration::from_millis(settings.heartbeat_interval_ms),
            metadata,
            alerts,
            done,
            done_sender,
            leading: None,
            standby_scan: Instant::default(),
            suspects: BTreeSet::new(),
            unresponsive: None,
            deposed: None,
            in_flight: BTreeSet::new(),
            next_probe_at: BTreeMap::new(),
            verified: BTreeMap::new(),
            unreachable: BTreeMap::new(),
            disconnected: BTreeMap::new(),
            left_isrs: BTreeMap::new(),
            lateness: Lateness::default(),
        }
    }

    /// Runs until the metadata task stops.
    pub(super) async fn run(mut self) {
        let mut next = self.rt.now() + SCAN_INTERVAL_MIN;
        loop {
            tokio::select! { biased;
                Some(report) = self.done.recv() => self.record(report),
                Some(alert) = self.alerts.recv() => match alert {
                    LivenessAlert::Disconnected(id) => {
                        self.suspects.insert(id);
                        self.disconnected.insert(id, self.rt.now());
                    }
                    LivenessAlert::VoterRefused(id) => {
                        // The quorum retries often, and the voter's silence causes a probe anyway.
                        self.disconnected.insert(id, self.rt.now());
                        continue;
                    }
                    LivenessAlert::Unresponsive(id) if self.leading.is_some() => drop(self.suspects.insert(id)),
                    LivenessAlert::Unresponsive(id) => {
                        self.unresponsive = Some((id, false));
                        self.standby_scan = self.rt.now();
                    }
                    LivenessAlert::LeaderChanged => {}
                },
                () = self.rt.sleep_until(next) => self.lateness.timer_fired(next, self.rt.now()),
            }
            let leader = self.metadata.leadership().leader;
            if leader != Some(self.me) {
                self.unresponsive =
                    self.unresponsive.filter(|(id, _)| leader.is_none_or(|leader| leader == *id));
                self.deposed = None;
                self.leading = None;
                self.suspects.clear();
                self.disconnected.clear();
                if self.rt.now() < self.standby_scan {
                    next = self.standby_scan;
                    continue;
                }
                self.standby_scan = self.rt.now() + STANDBY_SCAN_INTERVAL;
            }
            let Some((active, watched)) = self.metadata.read(watched).await else { return };
            self.select_suspects(active, &watched);
            self.start_probes(&watched);
            next = self.next_scan(&watched);
        }
    }

    /// Time of the next scan: when a broker will have been silent too long, or may be probed again.
    fn next_scan(&self, watched: &BTreeMap<BrokerId, BrokerContact>) -> Instant {
        let soon = self.rt.now() + SCAN_INTERVAL_MIN;
        let Some((_, since)) = self.leading else { return soon.max(self.standby_scan) };
        let others = watched.iter().filter(|(id, _)| **id != self.me);
        let silent = others.map(|(_, broker)| broker.silent_after(since, self.heartbeat_every));
        let late = self.rt.now() + SCAN_INTERVAL_MAX;
        silent.chain(self.next_probe_at.values().copied()).min().map_or(late, |next| next.clamp(soon, late))
    }

    fn record(&mut self, (id, epoch, outcome): ProbeReport) {
        self.in_flight.remove(&id);
        self.next_probe_at.insert(id, self.rt.now() + PROBE_INTERVAL);
        match outcome {
            ProbeOutcome::Alive => {
                self.verified.insert(id, epoch);
                self.unresponsive = self.unresponsive.filter(|(unresponsive, _)| *unresponsive != id);
                self.deposed = self.deposed.filter(|(deposed, _)| *deposed != id);
            }
            ProbeOutcome::Unresponsive => {
                for found in [&mut self.unresponsive, &mut self.deposed].into_iter().flatten() {
                    found.1 |= found.0 == id;
                }
                self.standby_scan = self.rt.now();
            }
            ProbeOutcome::Fenced => drop(self.verified.remove(&id)),
            ProbeOutcome::LeftIsrs(at) => drop(self.left_isrs.insert(id, at)),
            ProbeOutcome::Unreachable => {
                if self.unreachable.insert(id, epoch) != Some(epoch) {
                    warn!(
                        %id,
                        "a broker's address refuses connections from this node and has never \
                         responded; make its advertised.listeners reachable from the controllers, or \
                         its failure will be detected late"
                    );
                }
            }
            ProbeOutcome::Inconclusive => {}
        }
    }

    /// Selects the suspect brokers.
    fn select_suspects(&mut self, active: Option<LeaderEpoch>, watched: &BTreeMap<BrokerId, BrokerContact>) {
        let now = self.rt.now();
        self.next_probe_at.retain(|_, until| now < *until);
        let is_available = |id: &BrokerId, epoch: &mut BrokerEpoch| {
            watched.get(id).is_some_and(|watched| watched.broker.epoch == *epoch)
        };
        self.verified.retain(is_available);
        self.unreachable.retain(is_available);
        self.disconnected.retain(|id, _| watched.contains_key(id));
        self.left_isrs.retain(|id, at| watched.get(id).is_some_and(|broker| !broker.is_back(*at)));
        let Some(epoch) = active else { return self.suspects.clear() };
        if self.leading.is_none_or(|(before, _)| before != epoch) {
            // Earlier alerts went to the previous controller, so probe every broker.
            self.leading = Some((epoch, now));
            self.lateness = Lateness::default();
            self.suspects.extend(watched.keys());
            self.deposed = self.unresponsive.take();
        }
        let (_, since) = self.leading.expect("just set");
        self.lateness.observe(watched, now);
        for (id, broker) in watched {
            if !self.next_probe_at.contains_key(id) && broker.is_silent(now, since, self.heartbeat_every) {
                self.suspects.insert(*id);
            }
        }
        // This node is alive, and fenced brokers need no probe.
        self.suspects.retain(|id| *id != self.me && watched.contains_key(id));
    }

    /// Probes the suspect brokers, and those that have never responded to this node.
    fn start_probes(&mut self, watched: &BTreeMap<BrokerId, BrokerContact>) {
        let is_unverified = |id: &&BrokerId| {
            **id != self.me && !self.verified.contains_key(id) && !self.next_probe_at.contains_key(id)
        };
        let urgent = self.unresponsive.or(self.deposed).map(|(id, _)| id);
        let urgent = urgent.as_ref().filter(|id| watched.contains_key(id));
        let unverified = watched.keys().filter(is_unverified).filter(|id| !self.suspects.contains(id));
        let free = urgent
            .into_iter()
            .chain(&self.suspects)
            .chain(unverified)
            .filter(|id| !self.in_flight.contains(id));
        let free: Vec<BrokerId> = free.copied().collect();
        let allowance = self.lateness.allowance();
        for id in free {
            if self.in_flight.len() >= PROBES_MAX {
                return;
            }
            let deposed = self.deposed.take_if(|(deposed, _)| *deposed == id);
            let unresponsive = self.unresponsive.is_some_and(|(unresponsive, _)| unresponsive == id);
            let suspected = self.suspects.remove(&id);
            let broker = &watched[&id].broker;
            let Some(at) = endpoint(broker, &self.listener) else { continue };
            self.in_flight.insert(id);
            let alone = !is_shared(watched, id, &at, &self.listener);
            let probe = Probe {
                rt: self.rt.clone(),
                id,
                epoch: broker.epoch,
                known: self.verified.get(&id) == Some(&broker.epoch) && alone,
                disconnected_at: self.disconnected.get(&id).copied(),
                has_left_isrs: self.left_isrs.contains_key(&id),
                me: self.me,
                since: self.leading.map_or(self.rt.now(), |(_, since)| since),
                heartbeat_every: self.heartbeat_every,
                allowance,
                metadata: self.metadata.clone(),
                link: NodeClient::for_broker(
                    self.rt.clone(),
                    &self.security,
                    at,
                    format!("controller-{}-probe", self.me),
                ),
            };
            let (done_sender, epoch) = (self.done_sender.clone(), broker.epoch);
            self.rt.spawn_detached("probe", async move {
                let mut probe = probe;
                let outcome = match deposed {
                    Some((_, probed_again)) => probe.depose(probed_again).await,
                    None if suspected => probe.check().await,
                    None if unresponsive => probe.probe_again().await,
                    None => probe.verify().await,
                };
                let _ = done_sender.send((id, epoch, outcome)).await;
            });
        }
    }
}

/// This node's epoch if it is the active controller, and the unfenced brokers.
fn watched(view: &QuorumView<'_>) -> (Option<LeaderEpoch>, BTreeMap<BrokerId, BrokerContact>) {
    let available = view.controller.speculative().brokers().filter(|broker| !broker.fenced);
    let mut watched: BTreeMap<BrokerId, BrokerContact> = available
        .map(|broker| {
            let heard = view.controller.last_contact(broker.id, broker.epoch);
            (broker.id, BrokerContact { broker: broker.clone(), last_heartbeat: heard, fetched: None })
        })
        .collect();
    let voters = view.quorum.voters().into_iter().flatten().map(|(id, progress)| (*id, progress.fetched));
    let observers = view.quorum.observers().into_iter().flatten();
    for (id, fetched) in voters.chain(observers.map(|(key, progress)| (key.id, progress.fetched))) {
        if let Some(broker) = watched.get_mut(&id) {
            broker.fetched = broker.fetched.max(Some(fetched));
        }
    }
    (view.controller.active(), watched)
}

fn endpoint(broker: &Broker, listener: &str) -> Option<NodeEndpoint> {
    let named = broker.endpoints.iter().find(|endpoint| endpoint.name == listener);
    named.or(broker.endpoints.first()).cloned()
}

/// Whether another broker advertises the same address as `id`. A response there identifies neither.
fn is_shared(
    watched: &BTreeMap<BrokerId, BrokerContact>,
    id: BrokerId,
    at: &NodeEndpoint,
    listener: &str,
) -> bool {
    let mut others = watched.values().filter(|other| other.broker.id != id);
    others.any(|other| {
        let theirs = endpoint(&other.broker, listener);
        theirs.is_some_and(|theirs| theirs.host == at.host && theirs.port == at.port)
    })
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
