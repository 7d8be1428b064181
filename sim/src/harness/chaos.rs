//! Injects and heals faults.
//!
//! Disk, clock and link faults may overlap. The effective parameters are always recomputed from the healthy
//! ones plus all active faults, so faults can heal in any order.

use super::broker::Broker;
use crate::disk::DiskKnobs;
use crate::net::LinkKnobs;
use crate::recorder::Hub;
use crate::runtime::{NodeId, World};
use crate::scenario::{Action, ClockFault, DiskFault, Fault, LinkFault, Trigger};
use model::time::Duration;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// Limit on the sum of overlapping drifts: a clock runs at 0.5 to 1.5 times the true rate.
const DRIFT_PPM_MAX: i32 = 500_000;

/// The fault injector.
pub struct Chaos {
    world: World,
    hub: Arc<Hub>,
    brokers: Vec<Broker>,
    /// The machines of the clients.
    clients: Vec<NodeId>,
    disk: DiskKnobs,
    link: LinkKnobs,
    active: Mutex<BTreeMap<String, Active>>,
    /// Whether all faults have been healed and injection has ended.
    over: AtomicBool,
}

/// An active disk, clock or link fault, which heals after its duration.
#[derive(Clone)]
struct Active {
    broker: i32,
    action: Action,
    /// For a full-disk fault: the capacity, in bytes.
    capacity_bytes: u64,
}

impl Active {
    /// Applies the fault's one-time effect, if any: a clock jump or a pending disk failure.
    fn begin(&self, broker: &Broker) {
        match &self.action {
            Action::Clock { fault: ClockFault::Jump(by_ms), .. } => broker.node.clock().jump_wall_ms(*by_ms),
            Action::Fail { next, .. } => broker.node.disk().fail_next(next.clone()),
            _ => {}
        }
    }

    /// Reverts the effect of `begin`.
    fn end(&self, broker: &Broker) {
        match &self.action {
            Action::Clock { fault: ClockFault::Jump(by_ms), .. } => broker.node.clock().jump_wall_ms(-by_ms),
            Action::Fail { next, .. } => broker.node.disk().spare(next),
            _ => {}
        }
    }
}

impl Chaos {
    /// Creates an injector with no active faults. `disk` and `link` are the healthy parameters.
    pub fn new(
        world: &World,
        hub: &Arc<Hub>,
        brokers: &[Broker],
        clients: Vec<NodeId>,
        disk: DiskKnobs,
        link: LinkKnobs,
    ) -> Arc<Chaos> {
        Arc::new(Chaos {
            world: world.clone(),
            hub: hub.clone(),
            brokers: brokers.to_vec(),
            clients,
            disk,
            link,
            active: Mutex::new(BTreeMap::new()),
            over: AtomicBool::new(false),
        })
    }

    /// Injects a triggered fault, immediately or after its trigger's delay.
    pub fn due(self: &Arc<Chaos>, fault: Fault) {
        match fault.trigger {
            Trigger::Event { after_us, .. } if after_us > 0 => {
                let chaos = self.clone();
                self.world.spawn(async move {
                    chaos.world.sleep(Duration::from_micros(after_us)).await;
                    chaos.strike(&fault);
                });
            }
            _ => self.strike(&fault),
        }
    }

    fn strike(self: &Arc<Chaos>, fault: &Fault) {
        // A delayed fault may become due after the fault phase has ended.
        if self.over.load(Ordering::Relaxed) {
            return;
        }
        let Some(broker) = self.brokers.iter().find(|b| b.id == fault.broker) else { return };
        self.hub.remark(format!("fault {}: {:?} of b{}", fault.name, fault.action, fault.broker));
        self.hub.struck(&fault.name, fault.broker);
        match &fault.action {
            Action::Kill { down_ms } => broker.kill(*down_ms, &fault.name),
            Action::PowerLoss { down_ms } => broker.power_loss(*down_ms, &fault.name),
            Action::Wipe { down_ms } => broker.wipe(*down_ms, &fault.name),
            Action::Stop { down_ms } => broker.stop(*down_ms, &fault.name),
            Action::Pause { for_ms } => {
                broker.node.pause();
                let (chaos, name, node) = (self.clone(), fault.name.clone(), broker.node.clone());
                let for_ = Duration::from_millis(*for_ms);
                self.world.spawn(async move {
                    chaos.world.sleep(for_).await;
                    node.resume();
                    chaos.hub.healed(&name);
                });
            }
            Action::Link { fault: how @ (LinkFault::Reset | LinkFault::Forget), .. } => {
                let others = self.clients.iter().copied().chain(self.peers_of(broker));
                self.end_connections(broker, others.collect(), *how);
                self.hub.healed(&fault.name);
            }
            Action::Peers { fault: how @ (LinkFault::Reset | LinkFault::Forget), .. } => {
                self.end_connections(broker, self.peers_of(broker).collect(), *how);
                self.hub.healed(&fault.name);
            }
            action @ (Action::Disk { for_ms, .. }
            | Action::Clock { for_ms, .. }
            | Action::Fail { for_ms, .. }
            | Action::Link { for_ms, .. }
            | Action::Peers { for_ms, .. }) => {
                let capacity_bytes = match action {
                    Action::Disk { fault: DiskFault::Full(left), .. } => {
                        broker.node.disk().used_bytes() + left
                    }
                    _ => 0,
                };
                let active = Active { broker: fault.broker, action: action.clone(), capacity_bytes };
                self.set(&fault.name, Some(active), broker);
                let (chaos, name, broker) = (self.clone(), fault.name.clone(), broker.clone());
                let for_ = Duration::from_millis(*for_ms);
                self.world.spawn(async move {
                    chaos.world.sleep(for_).await;
                    chaos.hub.remark(format!("fault {name} heals"));
                    chaos.set(&name, None, &broker);
                    chaos.hub.healed(&name);
                });
            }
        }
    }

    /// Heals all faults and stops injecting new ones.
    pub fn heal(&self) {
        self.over.store(true, Ordering::Relaxed);
        let healed = std::mem::take(&mut *self.active.lock().unwrap_or_else(PoisonError::into_inner));
        for broker in &self.brokers {
            healed.values().filter(|active| active.broker == broker.id).for_each(|active| active.end(broker));
            self.put_in_force(broker);
            broker.node.resume();
            broker.start();
        }
    }

    fn set(&self, name: &str, active: Option<Active>, broker: &Broker) {
        let mut all = self.active.lock().unwrap_or_else(PoisonError::into_inner);
        match active {
            Some(active) => {
                active.begin(broker);
                all.insert(name.to_string(), active);
            }
            None => {
                if let Some(healed) = all.remove(name) {
                    healed.end(broker);
                }
            }
        };
        drop(all);
        self.put_in_force(broker);
    }

    fn peers_of(&self, broker: &Broker) -> impl Iterator<Item = NodeId> + '_ {
        let own = broker.node.id();
        self.brokers.iter().map(|other| other.node.id()).filter(move |other| *other != own)
    }

    fn end_connections(&self, broker: &Broker, others: Vec<NodeId>, how: LinkFault) {
        let net = self.world.net();
        for other in others {
            match how {
                LinkFault::Reset => net.reset(broker.node.id(), other),
                _ => net.forget(broker.node.id(), other),
            };
        }
    }

    fn put_in_force(&self, broker: &Broker) {
        let (mut disk, mut drift_ppm) = (self.disk, 0);
        for Active { action, capacity_bytes, .. } in self.active_at(broker) {
            match action {
                Action::Disk { fault, .. } => spoil_disk(&mut disk, fault, capacity_bytes),
                Action::Clock { fault: ClockFault::Drift(ppm), .. } => drift_ppm += ppm,
                _ => {}
            }
        }
        broker.node.disk().set_knobs(disk);
        broker.node.clock().set_drift_ppm(drift_ppm.clamp(-DRIFT_PPM_MAX, DRIFT_PPM_MAX));
        let own = self.spoilt(broker);
        for client in &self.clients {
            self.set_links(broker.node.id(), *client, &own.all);
        }
        for other in self.brokers.iter().filter(|other| other.id != broker.id) {
            let theirs = self.spoilt(other).brokers.mirrored();
            self.set_links(broker.node.id(), other.node.id(), &own.brokers.with(&theirs, &self.link));
        }
    }

    fn active_at(&self, broker: &Broker) -> Vec<Active> {
        let all = self.active.lock().unwrap_or_else(PoisonError::into_inner);
        all.values().filter(|active| active.broker == broker.id).cloned().collect()
    }

    /// The combined faults on a broker's links.
    fn spoilt(&self, broker: &Broker) -> Spoilt {
        let healthy = Link { inbound: false, outbound: false, knobs: self.link };
        let mut spoilt = Spoilt { all: healthy.clone(), brokers: healthy };
        for Active { action, .. } in self.active_at(broker) {
            match action {
                Action::Link { fault, .. } => {
                    spoilt.all.spoil(fault);
                    spoilt.brokers.spoil(fault);
                }
                Action::Peers { fault, .. } => spoilt.brokers.spoil(fault),
                Action::Disk { .. }
                | Action::Clock { .. }
                | Action::Fail { .. }
                | Action::Kill { .. }
                | Action::PowerLoss { .. }
                | Action::Wipe { .. }
                | Action::Stop { .. }
                | Action::Pause { .. } => {}
            }
        }
        spoilt
    }

    fn set_links(&self, own: NodeId, other: NodeId, link: &Link) {
        let net = self.world.net();
        let knobs = (link.knobs != self.link).then_some(link.knobs);
        for (from, to, blocked) in [(other, own, link.inbound), (own, other, link.outbound)] {
            net.set_link(from, to, knobs);
            if blocked { net.block(from, to) } else { net.unblock(from, to) }
        }
    }
}

/// The fault state of a broker's links to clients (`all`) and to other brokers.
struct Spoilt {
    all: Link,
    brokers: Link,
}

/// The fault state of a link, seen from one end.
#[derive(Clone)]
struct Link {
    /// Whether inbound traffic is blocked.
    inbound: bool,
    /// Whether outbound traffic is blocked.
    outbound: bool,
    knobs: LinkKnobs,
}

impl Link {
    fn spoil(&mut self, fault: LinkFault) {
        match fault {
            LinkFault::Cut => (self.inbound, self.outbound) = (true, true),
            LinkFault::CutInbound => self.inbound = true,
            LinkFault::CutOutbound => self.outbound = true,
            LinkFault::Loss(ppm) => self.knobs.loss_ppm = self.knobs.loss_ppm.max(ppm),
            LinkFault::Delay(ms) => {
                self.knobs.latency.min_us += ms * 1000;
                self.knobs.latency.max_us += ms * 1000;
                self.knobs.latency.tail_us += ms * 1000;
            }
            LinkFault::Breaks => self.knobs.breaks = true,
            LinkFault::Reset | LinkFault::Forget => {}
        }
    }

    /// The same link, seen from the other end.
    fn mirrored(self) -> Link {
        Link { inbound: self.outbound, outbound: self.inbound, ..self }
    }

    /// Adds the faults of the other end. `healthy` is the link's parameters without faults.
    fn with(&self, other: &Link, healthy: &LinkKnobs) -> Link {
        let mut knobs = self.knobs;
        knobs.loss_ppm = knobs.loss_ppm.max(other.knobs.loss_ppm);
        knobs.breaks |= other.knobs.breaks;
        knobs.latency.min_us += other.knobs.latency.min_us - healthy.latency.min_us;
        knobs.latency.max_us += other.knobs.latency.max_us - healthy.latency.max_us;
        knobs.latency.tail_us += other.knobs.latency.tail_us - healthy.latency.tail_us;
        Link { inbound: self.inbound || other.inbound, outbound: self.outbound || other.outbound, knobs }
    }
}

fn spoil_disk(disk: &mut DiskKnobs, fault: DiskFault, capacity_bytes: u64) {
    match fault {
        DiskFault::SyncErrors(ppm) => disk.sync_error_ppm = disk.sync_error_ppm.max(ppm),
        DiskFault::WriteErrors(ppm) => disk.write_error_ppm = disk.write_error_ppm.max(ppm),
        DiskFault::ReadErrors(ppm) => disk.read_error_ppm = disk.read_error_ppm.max(ppm),
        DiskFault::Full(_) => {
            // A capacity of 0 means unlimited, so use at least 1 for an empty disk.
            let capacity_bytes = capacity_bytes.max(1);
            let before = if disk.capacity_bytes == 0 { u64::MAX } else { disk.capacity_bytes };
            disk.capacity_bytes = before.min(capacity_bytes);
        }
        // Use the maximum, not the product: an operation keeps its latency after the fault ends.
        DiskFault::Slow(times) => disk.slow_percent = disk.slow_percent.max(times.saturating_mul(100)),
        DiskFault::HungSync => disk.hung_sync = true,
        DiskFault::HungWrite => disk.hung_write = true,
        DiskFault::Lies => disk.lies = true,
        DiskFault::Rots => disk.rots = true,
    }
}
