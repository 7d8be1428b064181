//! Broker failure detector: the active controller probes brokers that may be dead, and fences those that are.
//!
//! ```text
//! heartbeat connection closes ──┐             ┌─ response ───────────────────▶ alive
//! broker is silent (suspicion) ─┼─▶ probe ────┼─ refused, address verified ──▶ fenced: no process
//! this controller was elected ──┘     ▲       ├─ refused, not verified ──────▶ fenced if lost (suspicion)
//!                                     ├───────┼─ connection lost ────────────▶ retried, then the same
//!                                     └───────┴─ timeout ────────────────────▶ retried; fenced if silent
//! ```
//!
//! A closed connection (idle timeout, controller restart, network fault) does not show that the process is
//! dead. The probe sends ApiVersions, which a broker handles by itself, to the broker's advertised address.
//!
//! A refused connection proves that there is no process only if the broker has responded at that address
//! before. Clients may have a route that this node lacks, such as a forwarded port or a name that resolves
//! differently. So every controller, active or not, probes each unfenced broker until it responds once, and a
//! new active controller can act at once.
//!
//! The responder's identity is unknown, because ApiVersions and Kafka's other locally handled APIs do not
//! include it. If another process has the address, a death is detected after `broker.session.timeout.ms`, as
//! in Apache Kafka. For an address that two brokers share, only silence counts.
//!
//! A quorum leader found unresponsive (`peers`) is probed during the election, and its successor fences it. A
//! newer registration overrides a probe's result, and so does a heartbeat received after the probe began.
//! Each broker has at most one probe at a time, and the total is limited.

pub(crate) mod probe;
pub(crate) mod suspicion;

use super::Handle;
use super::handle::Seen;
use crate::support::node_client::Link;
use controller::{Broker, Decision, NodeEndpoint};
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, LeaderEpoch};
use probe::{ANSWER_MAX, Found, inquire, is_late};
use raft::Failure;
use runtime::{Event, Runtime, Sign};
use std::collections::{BTreeMap, BTreeSet};
use suspicion::Watched;
use tokio::sync::mpsc;
use tracing::{debug, warn};

/// Capacity of the alert queue. Further alerts are dropped; the broker's silence is noticed soon after.
pub(super) const ALARMS_MAX: usize = 256;
/// Minimum interval between scans for silent brokers.
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// Maximum interval between scans, so that new brokers are probed soon.
const LOOK_EVERY_MAX: Duration = Duration::from_millis(250);
/// Interval between scans for new brokers on a standby controller.
const STANDBY_LOOK_EVERY: Duration = Duration::from_secs(1);
/// Maximum number of concurrent probes.
const ASKED_MAX: usize = 32;
/// Minimum interval between routine probes of one broker.
const REST: Duration = Duration::from_secs(1);

/// An event that may require a probe.
#[derive(Clone, Copy, Debug)]
pub(super) enum Alarm {
    /// The broker's heartbeat connection has closed.
    CutOff(BrokerId),
    /// The quorum's leader is unresponsive.
    Mute(BrokerId),
    /// The quorum's leadership has changed.
    Turned,
}

/// The task's state.
pub(super) struct Probes<R: Runtime> {
    rt: R,
    me: BrokerId,
    /// The listener at which brokers are probed.
    listener: String,
    heartbeat_every: Duration,
    metadata: Handle,
    alarms: mpsc::Receiver<Alarm>,
    /// Results of finished probes.
    done: mpsc::Receiver<Judged>,
    told: mpsc::Sender<Judged>,
    /// The epoch in which this node is the active controller, and its start time.
    leading: Option<(LeaderEpoch, Instant)>,
    /// Time of the next scan while this node is a standby.
    standby_look: Instant,
    /// Brokers to probe.
    wanted: BTreeSet<BrokerId>,
    /// The quorum's leader, once found unresponsive, and whether a further probe has timed out. It is probed
    /// until it responds or is replaced.
    mute: Option<(BrokerId, bool)>,
    /// That same state after this node has been elected in its place. The old leader is to be fenced.
    deposed: Option<(BrokerId, bool)>,
    /// Brokers with a probe in progress.
    asked: BTreeSet<BrokerId>,
    /// Recently probed brokers, with the earliest time of their next routine probe.
    resting: BTreeMap<BrokerId, Instant>,
    /// Unfenced brokers that have responded at their address, with their broker epoch.
    met: BTreeMap<BrokerId, BrokerEpoch>,
    /// Unfenced brokers already logged as unreachable.
    unreachable: BTreeMap<BrokerId, BrokerEpoch>,
}

/// A probed broker and the outcome.
type Judged = (BrokerId, BrokerEpoch, Verdict);

/// Outcome of a probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    /// The broker responded.
    Answered,
    /// The broker was dead or unresponsive and has been fenced.
    Fenced,
    /// The address refuses connections and has never responded, but the broker is in contact.
    Unreachable,
    /// The unresponsive quorum leader timed out again.
    Mute,
    /// The probe was inconclusive.
    Open,
}

impl<R: Runtime> Probes<R> {
    pub(super) fn new(
        rt: R,
        settings: &BrokerSettings,
        metadata: Handle,
        alarms: mpsc::Receiver<Alarm>,
    ) -> Probes<R> {
        let (told, done) = mpsc::channel(ASKED_MAX);
        Probes {
            rt,
            me: settings.node_id,
            listener: settings.inter_broker_listener.clone(),
            heartbeat_every: Duration::from_millis(settings.heartbeat_interval_ms),
            metadata,
            alarms,
            done,
            told,
            leading: None,
            standby_look: Instant::default(),
            wanted: BTreeSet::new(),
            mute: None,
            deposed: None,
            asked: BTreeSet::new(),
            resting: BTreeMap::new(),
            met: BTreeMap::new(),
            unreachable: BTreeMap::new(),
        }
    }

    /// Runs until the metadata task stops.
    pub(super) async fn run(mut self) {
        let mut next = self.rt.now() + LOOK_EVERY;
        loop {
            tokio::select! { biased;
                Some(judged) = self.done.recv() => self.note(judged),
                Some(alarm) = self.alarms.recv() => match alarm {
                    Alarm::CutOff(id) => drop(self.wanted.insert(id)),
                    Alarm::Mute(id) if self.leading.is_some() => drop(self.wanted.insert(id)),
                    Alarm::Mute(id) => {
                        self.mute = Some((id, false));
                        self.standby_look = self.rt.now();
                    }
                    Alarm::Turned => {}
                },
                () = self.rt.sleep_until(next) => {}
            }
            let leader = self.metadata.leadership().leader;
            if leader != Some(self.me) {
                self.mute = self.mute.filter(|(id, _)| leader.is_none_or(|leader| leader == *id));
                self.deposed = None;
                self.leading = None;
                self.wanted.clear();
                if self.rt.now() < self.standby_look {
                    next = self.standby_look;
                    continue;
                }
                self.standby_look = self.rt.now() + STANDBY_LOOK_EVERY;
            }
            let Some((active, watched)) = self.metadata.look(watched).await else { return };
            self.consider(active, &watched);
            self.ask(&watched);
            next = self.next_look(&watched);
        }
    }

    /// Time of the next scan: when a broker will have been silent too long, or may be probed again.
    fn next_look(&self, watched: &BTreeMap<BrokerId, Watched>) -> Instant {
        let soon = self.rt.now() + LOOK_EVERY;
        let Some((_, since)) = self.leading else { return soon.max(self.standby_look) };
        let others = watched.iter().filter(|(id, _)| **id != self.me);
        let silent = others.map(|(_, broker)| broker.silent_after(since, self.heartbeat_every));
        let late = self.rt.now() + LOOK_EVERY_MAX;
        silent.chain(self.resting.values().copied()).min().map_or(late, |next| next.clamp(soon, late))
    }

    fn note(&mut self, (id, epoch, verdict): Judged) {
        self.asked.remove(&id);
        self.resting.insert(id, self.rt.now() + REST);
        match verdict {
            Verdict::Answered => {
                self.met.insert(id, epoch);
                self.mute = self.mute.filter(|(mute, _)| *mute != id);
                self.deposed = self.deposed.filter(|(deposed, _)| *deposed != id);
            }
            Verdict::Mute => {
                for found in [&mut self.mute, &mut self.deposed].into_iter().flatten() {
                    found.1 |= found.0 == id;
                }
                self.standby_look = self.rt.now();
            }
            Verdict::Fenced => drop(self.met.remove(&id)),
            Verdict::Unreachable => {
                if self.unreachable.insert(id, epoch) != Some(epoch) {
                    warn!(
                        %id,
                        "a broker's address refuses connections from this node, and has never answered: other nodes \
                         must be able to reach its advertised.listeners, or its death will be noticed late"
                    );
                }
            }
            Verdict::Open => {}
        }
    }

    /// Selects the suspect brokers.
    fn consider(&mut self, active: Option<LeaderEpoch>, watched: &BTreeMap<BrokerId, Watched>) {
        let now = self.rt.now();
        self.resting.retain(|_, until| now < *until);
        let is_available = |id: &BrokerId, epoch: &mut BrokerEpoch| {
            watched.get(id).is_some_and(|watched| watched.broker.epoch == *epoch)
        };
        self.met.retain(is_available);
        self.unreachable.retain(is_available);
        let Some(epoch) = active else { return self.wanted.clear() };
        if self.leading.is_none_or(|(before, _)| before != epoch) {
            // Earlier alerts went to the previous controller, so probe every broker.
            self.leading = Some((epoch, now));
            self.wanted.extend(watched.keys());
            self.deposed = self.mute.take();
        }
        let (_, since) = self.leading.expect("just set");
        for (id, broker) in watched {
            if !self.resting.contains_key(id) && broker.is_silent(now, since, self.heartbeat_every) {
                self.wanted.insert(*id);
            }
        }
        // This node is alive, and fenced brokers need no probe.
        self.wanted.retain(|id| *id != self.me && watched.contains_key(id));
    }

    /// Probes the suspect brokers, and those that have never responded to this node.
    fn ask(&mut self, watched: &BTreeMap<BrokerId, Watched>) {
        let is_stranger =
            |id: &&BrokerId| **id != self.me && !self.met.contains_key(id) && !self.resting.contains_key(id);
        let urgent = self.mute.or(self.deposed).map(|(id, _)| id);
        let urgent = urgent.as_ref().filter(|id| watched.contains_key(id));
        let strangers = watched.keys().filter(is_stranger).filter(|id| !self.wanted.contains(id));
        let free =
            urgent.into_iter().chain(&self.wanted).chain(strangers).filter(|id| !self.asked.contains(id));
        let free: Vec<BrokerId> = free.copied().collect();
        for id in free {
            if self.asked.len() >= ASKED_MAX {
                return;
            }
            let deposed = self.deposed.take_if(|(deposed, _)| *deposed == id);
            let mute = self.mute.is_some_and(|(mute, _)| mute == id);
            let suspected = self.wanted.remove(&id);
            let broker = &watched[&id].broker;
            let Some(at) = endpoint(broker, &self.listener) else { continue };
            self.asked.insert(id);
            let alone = !is_shared(watched, id, &at, &self.listener);
            let probe = Probe {
                rt: self.rt.clone(),
                id,
                epoch: broker.epoch,
                known: self.met.get(&id) == Some(&broker.epoch) && alone,
                since: self.leading.map_or(self.rt.now(), |(_, since)| since),
                heartbeat_every: self.heartbeat_every,
                metadata: self.metadata.clone(),
                link: Link::new(self.rt.clone(), at, format!("controller-{}-probe", self.me)),
            };
            let (told, epoch) = (self.told.clone(), broker.epoch);
            self.rt.spawn_detached("probe", async move {
                let mut probe = probe;
                let verdict = match deposed {
                    Some((_, asked_again)) => probe.depose(asked_again).await,
                    None if suspected => probe.judge().await,
                    None if mute => probe.ask_again().await,
                    None => probe.meet().await,
                };
                let _ = told.send((id, epoch, verdict)).await;
            });
        }
    }
}

/// This node's epoch if it is the active controller, and the unfenced brokers.
fn watched(seen: &Seen<'_>) -> (Option<LeaderEpoch>, BTreeMap<BrokerId, Watched>) {
    let available = seen.controller.speculative().brokers().filter(|broker| !broker.fenced);
    let mut watched: BTreeMap<BrokerId, Watched> = available
        .map(|broker| {
            let heard = seen.controller.heard(broker.id, broker.epoch);
            (broker.id, Watched { broker: broker.clone(), heard, fetched: None })
        })
        .collect();
    let voters = seen.quorum.voters().into_iter().flatten().map(|(id, progress)| (*id, progress.fetched));
    let observers = seen.quorum.observers().into_iter().flatten();
    for (id, fetched) in voters.chain(observers.map(|(key, progress)| (key.id, progress.fetched))) {
        if let Some(broker) = watched.get_mut(&id) {
            broker.fetched = broker.fetched.max(Some(fetched));
        }
    }
    (seen.controller.active(), watched)
}

fn endpoint(broker: &Broker, listener: &str) -> Option<NodeEndpoint> {
    let named = broker.endpoints.iter().find(|endpoint| endpoint.name == listener);
    named.or(broker.endpoints.first()).cloned()
}

/// Whether another broker advertises the same address as `id`. A response there identifies neither.
fn is_shared(watched: &BTreeMap<BrokerId, Watched>, id: BrokerId, at: &NodeEndpoint, listener: &str) -> bool {
    let mut others = watched.values().filter(|other| other.broker.id != id);
    others.any(|other| {
        let theirs = endpoint(&other.broker, listener);
        theirs.is_some_and(|theirs| theirs.host == at.host && theirs.port == at.port)
    })
}

/// The kind of silence required to fence a broker.
#[derive(Clone, Copy)]
enum Silence {
    /// No heartbeat or fetch has arrived for a long time.
    Lost,
    /// Nothing arrived during the probe or shortly before it.
    Mute,
}

/// A probe of one broker.
struct Probe<R: Runtime> {
    rt: R,
    id: BrokerId,
    epoch: BrokerEpoch,
    /// Whether the broker has responded at its address, and no other broker shares it.
    known: bool,
    /// Since when this node is the active controller.
    since: Instant,
    heartbeat_every: Duration,
    metadata: Handle,
    link: Link<R>,
}

impl<R: Runtime> Probe<R> {
    /// Checks once whether the broker responds at its address.
    async fn meet(mut self) -> Verdict {
        let deadline = self.link.deadline(ANSWER_MAX);
        match self.link.answers(deadline).await {
            Ok(()) => Verdict::Answered,
            Err(_) => Verdict::Open,
        }
    }

    /// Checks whether an unresponsive broker still times out.
    async fn ask_again(&mut self) -> Verdict {
        let deadline = self.link.deadline(ANSWER_MAX);
        match self.link.answers(deadline).await {
            Ok(()) => Verdict::Answered,
            Err(Failure::TimedOut) if !is_late(self.rt.now(), deadline) => Verdict::Mute,
            Err(_) => Verdict::Open,
        }
    }

    /// Fences the previous quorum leader, which was replaced for being unresponsive, unless it has made
    /// contact since. By now three probes have timed out, and it has been silent as long as any broker that
    /// is fenced.
    async fn depose(mut self, asked_again: bool) -> Verdict {
        if !asked_again {
            let verdict = self.ask_again().await;
            if verdict != Verdict::Mute {
                return verdict;
            }
        }
        let (id, since) = (self.id, self.since);
        let is_back = move |seen: &Seen<'_>| {
            let (_, watched) = watched(seen);
            watched.get(&id).is_none_or(|broker| broker.is_back(since))
        };
        match self.metadata.look(is_back).await {
            Some(false) => self.fence(since, Sign::Unanswered).await,
            Some(true) | None => Verdict::Open,
        }
    }

    /// Probes a suspect broker and fences it if it is dead.
    async fn judge(mut self) -> Verdict {
        let began = self.rt.now();
        match inquire(&self.rt, &mut self.link).await {
            Found::Answered => Verdict::Answered,
            Found::Refused(asked) if self.known => self.fence(asked, Sign::Refused).await,
            Found::Refused(_) => match self.fence_if(began, Silence::Lost).await {
                Verdict::Open => Verdict::Unreachable,
                verdict => verdict,
            },
            Found::Broken => self.fence_if(began, Silence::Lost).await,
            Found::Mute => self.fence_if(began, Silence::Mute).await,
            Found::Late => Verdict::Open,
        }
    }

    /// Fences the broker only if it is also silent. A broker that fails a probe may be busy or unreachable.
    async fn fence_if(&mut self, began: Instant, silence: Silence) -> Verdict {
        let (id, since, heartbeat_every) = (self.id, self.since, self.heartbeat_every);
        let is_gone = move |seen: &Seen<'_>| {
            let (_, watched) = watched(seen);
            watched.get(&id).is_some_and(|broker| match silence {
                Silence::Lost => broker.is_lost(seen.now, since, heartbeat_every),
                Silence::Mute => broker.is_mute(seen.now, since, began),
            })
        };
        match self.metadata.look(is_gone).await {
            Some(true) => self.fence(began, Sign::Unanswered).await,
            Some(false) | None => Verdict::Open,
        }
    }

    /// Fences the broker, unless it has sent a heartbeat after `probed_at`.
    async fn fence(&mut self, asked: Instant, sign: Sign) -> Verdict {
        let (id, epoch) = (self.id, self.epoch);
        let decided = self.metadata.decide(move |desk| {
            if desk.controller.heard(id, epoch).is_some_and(|heard| heard > asked) {
                return Ok(Decision::nothing(false));
            }
            let Decision { records, atomicity, .. } = desk.controller.gone(id, epoch)?;
            let reply = !records.is_empty();
            Ok(Decision { records, atomicity, reply })
        });
        match decided.await {
            Ok(committed) if committed.value => {
                warn!(%id, ?sign, "a broker is gone and is fenced");
                self.rt.observe(Event::BrokerFenced { broker: id, epoch, sign });
                Verdict::Fenced
            }
            // Another incarnation has registered, another controller is active, or the write failed.
            Ok(_) => Verdict::Open,
            Err(refusal) => {
                debug!(%id, %refusal, "a broker that is gone is not fenced");
                Verdict::Open
            }
        }
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
