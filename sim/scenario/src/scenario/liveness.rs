//! The liveness phase as data: which brokers fail after the fault phase, and how. Also samples it from the
//! `[liveness]` table of a distribution.
//!
//! The other brokers are the healthy ones. They include a majority of the voters, reach each other and have
//! no faults. The outage ends only after they have made progress.

use super::distribution::{PERCENT, Range, range};
use super::fault::{Action, DiskFault, Fault, LinkFault, Trigger};
use super::partition::{BlockedLink, Endpoint, Partition, swapped};
use super::partition_shapes::{Shapes, between, pick};
use super::{Scenario, Topology};
use crate::ports::CONTROLLER_PORT;
use serde::{Deserialize, Serialize};
use sim_runtime::net::Traffic;
use sim_runtime::random::Stream;

/// The duration of a fault that does not heal by itself: 63 years.
const FOREVER_MS: u64 = 2_000_000_000_000;

/// The default time limit of each wait for progress after the faults have healed. It is long enough for any
/// recovery, so only a cluster that has stopped making progress exceeds it.
pub(super) const LONG_LIMIT_S: u64 = 600;

impl Scenario {
    /// Whether the scenario also tests how fast the cluster recovers, by stating a shorter limit.
    pub fn has_tight_limits(&self) -> bool {
        self.quiesce_ms < 1000 * LONG_LIMIT_S
    }
}

/// An outage of a minority, during which the majority must make progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LivenessPhase {
    /// Time between the end of the fault phase and the outage, in milliseconds. With 0, the healthy brokers
    /// must recover from the fault phase without the faulty ones.
    pub after_ms: u64,
    /// The brokers that fail.
    pub faulty: Vec<i32>,
    /// A voter that stands for the active controller. The two trade places when the outage begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub controller: Option<i32>,
    /// How the brokers fail.
    pub outage: Outage,
}

/// How the faulty brokers fail. Network faults do not affect their clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Outage {
    /// Their processes are killed.
    Kill,
    /// Their machines lose power.
    PowerLoss,
    /// Their processes are paused.
    Pause,
    /// All traffic between them and the healthy brokers is blocked.
    Cut,
    /// Traffic from the healthy brokers to them is blocked.
    CutInbound,
    /// Traffic from them to the healthy brokers is blocked.
    CutOutbound,
    /// Like `cut`, but only for the controller listeners.
    CutController,
    /// Their connections with other brokers are reset by the first data.
    Breaks,
    /// Their fsyncs hang.
    HungSync,
    /// Their disks are full.
    Full,
    /// These links are blocked, each with a faulty broker at one end. In `[liveness]`, an empty list stands
    /// for random links.
    Links(Vec<BlockedLink>),
}

impl LivenessPhase {
    /// The phase with the actual active controller in the place that stands for it.
    pub fn placed(&self, controller: Option<i32>) -> LivenessPhase {
        let mut placed = LivenessPhase { controller: None, ..self.clone() };
        if let Some((a, b)) = self.controller.zip(controller) {
            placed.faulty.iter_mut().for_each(|id| *id = swapped(*id, a, b));
            if let Outage::Links(links) = &mut placed.outage {
                links.iter_mut().for_each(|link| *link = link.swapped(a, b));
            }
        }
        placed
    }

    /// The brokers that do not fail.
    pub fn healthy(&self, brokers: &[i32]) -> Vec<i32> {
        brokers.iter().copied().filter(|id| !self.faulty.contains(id)).collect()
    }

    /// The faults that make up the outage, one for each faulty broker. None heals by itself.
    pub fn faults(&self, brokers: &[i32]) -> Vec<Fault> {
        let fault = |broker: &i32| Fault {
            name: format!("outage.b{broker}"),
            broker: *broker,
            trigger: Trigger::At(0),
            action: self.action(*broker, &self.healthy(brokers)),
            disk: match self.outage {
                Outage::HungSync | Outage::Full => super::DiskChoice::All,
                _ => super::DiskChoice::Any,
            },
        };
        self.faulty.iter().map(fault).collect()
    }

    fn action(&self, broker: i32, healthy: &[i32]) -> Action {
        let for_ms = FOREVER_MS;
        let links = |pairs: Vec<(i32, i32)>, traffic| {
            let link =
                |(from, to)| BlockedLink { from: Endpoint::Broker(from), to: Endpoint::Broker(to), traffic };
            pairs.into_iter().map(link).collect()
        };
        let (inbound, outbound) = (between(healthy, &[broker]), between(&[broker], healthy));
        let links = match &self.outage {
            Outage::Kill => return Action::Kill { down_ms: for_ms },
            Outage::PowerLoss => return Action::PowerLoss { down_ms: for_ms },
            Outage::Pause => return Action::Pause { for_ms },
            Outage::Breaks => return Action::Peers { fault: LinkFault::Breaks, for_ms },
            Outage::HungSync => return Action::Disk { fault: DiskFault::HungSync, for_ms },
            Outage::Full => return Action::Disk { fault: DiskFault::Full(0), for_ms },
            Outage::Cut => links([inbound, outbound].concat(), Traffic::All),
            Outage::CutInbound => links(inbound, Traffic::All),
            Outage::CutOutbound => links(outbound, Traffic::All),
            Outage::CutController => links([inbound, outbound].concat(), Traffic::Requests(CONTROLLER_PORT)),
            Outage::Links(all) => {
                all.iter().copied().filter(|link| link.brokers().any(|id| id == broker)).collect()
            }
        };
        Action::Partition { partition: Partition { target: None, controller: None, links }, for_ms }
    }

    /// The phase in a cluster of only these brokers; `None` if no faulty broker is left.
    pub fn among(mut self, brokers: &[i32]) -> Option<LivenessPhase> {
        self.faulty.retain(|id| brokers.contains(id));
        self.controller = self.controller.filter(|id| brokers.contains(id));
        if let Outage::Links(links) = &mut self.outage {
            links.retain(|link| link.brokers().all(|id| brokers.contains(&id)));
        }
        (!self.faulty.is_empty()).then_some(self)
    }

    pub(super) fn validate(&self, topology: &Topology) -> Result<(), String> {
        let voters = topology.voters();
        let links = if let Outage::Links(links) = &self.outage { &links[..] } else { &[] };
        let mut named = links.iter().flat_map(BlockedLink::brokers).chain(self.faulty.iter().copied());
        if let Some(id) = named.find(|id| !topology.brokers.contains(id)) {
            return Err(format!("there is no broker {id}"));
        }
        if 2 * self.healthy(voters).len() <= voters.len() {
            return Err("a majority of the voters must be healthy".into());
        }
        if self.controller.is_some_and(|id| !voters.contains(&id)) {
            return Err("only a voter can stand for the active controller".into());
        }
        if !links.iter().all(|link| link.brokers().any(|id| self.faulty.contains(&id))) {
            return Err("each blocked link must have a faulty broker at one end".into());
        }
        Ok(())
    }

    /// Whether a healthy node serves clients. The healthy majority may consist of dedicated controllers.
    pub(super) fn leaves_a_broker(&self, scenario: &Scenario) -> bool {
        !self.healthy(scenario.broker_ids()).is_empty()
    }

    /// Lets one healthy broker reach all voters, unless a healthy broker is a voter. A faulty voter may stay
    /// the active controller, and clients reach it only through a broker.
    fn connect_a_broker(&mut self, brokers: &[i32], voters: &[i32]) {
        let first = self.healthy(brokers).first().copied().filter(|id| !voters.contains(id));
        if let (Outage::Links(links), Some(broker)) = (&mut self.outage, first) {
            links.retain(|link| {
                !(link.brokers().any(|id| id == broker) && link.brokers().any(|id| voters.contains(&id)))
            });
        }
    }
}

/// The `[liveness]` table of a distribution.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct LivenessDistribution {
    /// Percentage of seeds that have the phase.
    enabled_percent: u32,
    /// Each seed has one of these outages. By default, any.
    outages: Vec<Outage>,
    /// Percentage of seeds in which the active controller is faulty, if the quorum tolerates that.
    controller_percent: u32,
    /// Percentage of seeds in which the outage begins as the fault phase ends.
    at_once_percent: u32,
    /// The time between the two in the other seeds.
    after_ms: Range,
}

impl Default for LivenessDistribution {
    fn default() -> LivenessDistribution {
        LivenessDistribution {
            enabled_percent: 100,
            outages: Vec::new(),
            controller_percent: 50,
            at_once_percent: 40,
            after_ms: range::<100, 10_000>(),
        }
    }
}

impl LivenessDistribution {
    /// Samples the phase. There is none if no broker can fail without the quorum, if a client checks its
    /// latency, or if a disk corrupts data, because a healthy broker may then need a faulty one's copy to
    /// start.
    pub(super) fn sample(&self, stream: &mut Stream, scenario: &Scenario) -> Option<LivenessPhase> {
        let corrupts = |fault: &Fault| match fault.action {
            Action::Disk { fault, .. } => fault.corrupts(),
            _ => matches!(fault.action, Action::Damage { .. } | Action::RollBack { .. }),
        };
        if !stream.chance(self.enabled_percent * PERCENT)
            || scenario.has_probes()
            || scenario.faults.iter().any(corrupts)
        {
            return None;
        }
        let brokers = &scenario.topology.brokers;
        let (voters, observers) = brokers.split_at(scenario.topology.voters().len());
        let mut faulty = voters.to_vec();
        stream.shuffle(&mut faulty);
        let tolerated = (voters.len() - 1) / 2;
        faulty.truncate(stream.between(tolerated.min(1) as u64, tolerated as u64) as usize);
        let controller = faulty.first().copied().filter(|_| stream.chance(self.controller_percent * PERCENT));
        faulty.extend(observers.iter().filter(|_| stream.chance(40 * PERCENT)));
        let center = *faulty.first()?;
        let mut outage = self.outage(stream);
        if outage == Outage::Links(Vec::new()) {
            outage = Outage::Links(random_links(stream, brokers, &faulty, center));
        }
        let at_once = stream.chance(self.at_once_percent * PERCENT);
        let after_ms = if at_once { 0 } else { self.after_ms.sample(stream) };
        let mut phase = LivenessPhase { after_ms, faulty, controller, outage };
        phase.connect_a_broker(scenario.broker_ids(), voters);
        // Links that the table lists may not fit this seed's faulty brokers.
        (phase.validate(&scenario.topology).is_ok() && phase.leaves_a_broker(scenario)).then_some(phase)
    }

    fn outage(&self, stream: &mut Stream) -> Outage {
        use Outage::*;
        let links = || Links(Vec::new());
        let all = [
            Kill,
            PowerLoss,
            Pause,
            Cut,
            CutInbound,
            CutOutbound,
            CutController,
            Breaks,
            HungSync,
            Full,
            links(),
            links(),
        ];
        let given: Vec<&Outage> = self.outages.iter().collect();
        pick(stream, &given, &all.each_ref()).clone()
    }
}

/// The links of a random shape around `center` that have a faulty broker at one end.
fn random_links(stream: &mut Stream, brokers: &[i32], faulty: &[i32], center: i32) -> Vec<BlockedLink> {
    use super::partition_shapes::Shape::{Bridge, Isolate, Random, Ring};
    let shapes = [Isolate, Bridge, Ring, Random];
    let shapes = Shapes { shapes: &shapes, listeners: &[], one_way_percent: 60, around_controller: false };
    let mut links = shapes.sample(stream, brokers, center).links;
    links.retain(|link| link.brokers().any(|id| faulty.contains(&id)));
    links
}

#[cfg(test)]
#[path = "liveness_test.rs"]
mod tests;
