//! Injects and heals faults.
//!
//! Disk, clock, link and bucket faults may overlap. The effective parameters are always recomputed from the
//! healthy ones plus all active faults, so faults can heal in any order.

use super::broker::{Broker, FaultyDisks};
use super::damage::Injector;
use crate::recorder::Recorder;
use model::BrokerId;
use model::time::Duration;
use sim_checkers::checkers::log_dirs::Observed;
use sim_runtime::disk::{DiskParams, Restriction};
use sim_runtime::net::{LinkParams, Traffic};
use sim_runtime::runtime::{NodeHandle, NodeId, World};
use sim_scenario::scenario::partition::{Endpoint, Partition};
use sim_scenario::scenario::tiering::BUCKET;
use sim_scenario::scenario::{Action, ClockFault, DiskFault, Fault, LinkFault, Trigger};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

/// Limit on the sum of overlapping drifts: a clock runs at 0.5 to 1.5 times the true rate.
const DRIFT_PPM_MAX: i32 = 500_000;

/// The downtime before a node starts without one of its disks.
const REBOOT_MS: u64 = 500;

/// The interval at which a fault that destroys data asks whether that has another copy.
const RETRY: Duration = Duration::from_millis(170);

/// The fault injector.
pub struct Chaos {
    world: World,
    recorder: Arc<Recorder>,
    brokers: Vec<Broker>,
    /// The machines of the clients.
    clients: Vec<NodeHandle>,
    disk: DiskParams,
    link: LinkParams,
    injector: Option<Injector>,
    active: Mutex<BTreeMap<String, ActiveFault>>,
    /// What each active partition blocks, by the name of its fault.
    partitions: Mutex<BTreeMap<String, Vec<Blocked>>>,
    /// The names of the faults since the last `heal`.
    injected: Mutex<Vec<String>>,
    /// Whether all faults have been healed and injection has ended.
    finished: AtomicBool,
}

/// A sender, a receiver, and the traffic between them that is blocked.
type Blocked = (NodeId, NodeId, Traffic);

/// An active disk, clock, link or bucket fault, which heals after its duration.
#[derive(Clone)]
struct ActiveFault {
    broker: i32,
    action: Action,
    /// The disks of a disk fault, each with its capacity in bytes if the fault is a full disk.
    disks: BTreeMap<usize, u64>,
}

impl ActiveFault {
    /// Applies the fault's one-time effect, if any: a clock jump, a pending disk failure or a behaviour.
    fn begin(&self, world: &World, broker: &Broker) {
        match &self.action {
            Action::Bucket { behaviour, .. } => world.bucket(BUCKET).begin(*behaviour),
            Action::Clock { fault: ClockFault::Jump(by_ms), .. } => broker.node.clock().jump_wall_ms(*by_ms),
            Action::Fail { next, .. } => {
                self.disks.keys().for_each(|it| broker.disks[*it].fail_next(next.clone()))
            }
            _ => {}
        }
    }

    /// Reverts the effect of `begin`.
    fn end(&self, world: &World, broker: &Broker) {
        match &self.action {
            Action::Bucket { behaviour, .. } => world.bucket(BUCKET).end(*behaviour),
            Action::Clock { fault: ClockFault::Jump(by_ms), .. } => broker.node.clock().jump_wall_ms(-by_ms),
            Action::Fail { next, .. } => {
                self.disks.keys().for_each(|it| broker.disks[*it].cancel_failure(next))
            }
            _ => {}
        }
    }
}

impl Chaos {
    /// Creates an injector with no active faults. `disk` and `link` are the healthy parameters.
    pub(super) fn new(
        world: &World,
        recorder: &Arc<Recorder>,
        brokers: &[Broker],
        clients: Vec<NodeHandle>,
        disk: DiskParams,
        link: LinkParams,
        injector: Option<Injector>,
    ) -> Arc<Chaos> {
        Arc::new(Chaos {
            world: world.clone(),
            recorder: recorder.clone(),
            brokers: brokers.to_vec(),
            clients,
            disk,
            link,
            injector,
            active: Mutex::new(BTreeMap::new()),
            partitions: Mutex::new(BTreeMap::new()),
            injected: Mutex::default(),
            finished: AtomicBool::new(false),
        })
    }

    /// Injects a triggered fault, immediately or after its trigger's delay.
    pub fn due(self: &Arc<Chaos>, fault: Fault) {
        match fault.trigger {
            Trigger::Event { after_us, .. } if after_us > 0 => {
                let chaos = self.clone();
                self.world.spawn(async move {
                    chaos.world.sleep(Duration::from_micros(after_us)).await;
                    chaos.inject(&fault);
                });
            }
            _ => self.inject(&fault),
        }
    }

    fn inject(self: &Arc<Chaos>, fault: &Fault) {
        // A delayed fault may become due after the fault phase has ended.
        if !self.finished.load(Ordering::Relaxed) {
            self.apply(fault);
        }
    }

    /// Injects a fault now, also after the fault phase. The next `heal` ends it.
    pub fn apply(self: &Arc<Chaos>, fault: &Fault) {
        let Some(broker) = self.brokers.iter().find(|b| b.id == fault.broker) else { return };
        let has_disks = matches!(
            fault.action,
            Action::Disk { .. } | Action::Fail { .. } | Action::Wipe { .. } | Action::Remount { .. }
        );
        let disks = if has_disks { broker.choose_disks(fault) } else { Vec::new() };
        match (&fault.action, &self.injector) {
            (Action::Damage { .. } | Action::RollBack { .. }, Some(injector)) => {
                self.world.spawn(self.clone().destroy(injector.clone(), fault.clone(), broker.clone()));
            }
            (Action::Wipe { .. }, Some(injector)) if injector.delays_wipe(broker, &disks) => {
                let (chaos, fault) = (self.clone(), fault.clone());
                self.world.spawn(async move {
                    chaos.world.sleep(RETRY).await;
                    chaos.inject(&fault);
                });
            }
            _ => self.begin(fault, broker, &disks),
        }
    }

    /// Waits until a damage or a rollback destroys no last copy, and injects it.
    async fn destroy(self: Arc<Chaos>, injector: Injector, fault: Fault, broker: Broker) {
        let pending = injector.prepare(fault.clone(), broker.clone()).await;
        while !self.finished.load(Ordering::Relaxed) {
            if injector.is_ready(&pending) {
                self.begin(&fault, &broker, &[]);
                return injector.inject(pending).await;
            }
            self.world.sleep(RETRY).await;
        }
    }

    fn begin(self: &Arc<Chaos>, fault: &Fault, broker: &Broker, disks: &[usize]) {
        let controller = self.recorder.last_controller().map(|id| id.0);
        let what = match &fault.action {
            action if !disks.is_empty() && broker.has_several_disks() => {
                format!("{action:?} on the disks {disks:?}")
            }
            Action::Partition { partition, .. } => {
                format!("Partition {{ {} }}", partition.placed(fault.broker, controller))
            }
            // The note is part of the trace hash, so journal corruption keeps its released text.
            action => format!("{action:?}").replace("CorruptJournal", "Rots"),
        };
        self.recorder
            .faults(|faults, now| faults.inject(&fault.name, &fault.action, BrokerId(fault.broker), now));
        self.injected.lock().unwrap_or_else(PoisonError::into_inner).push(fault.name.clone());
        self.recorder.remark(format!("fault {}: {what} of b{}", fault.name, fault.broker));
        self.recorder.injected(&fault.name, BrokerId(fault.broker));
        match &fault.action {
            Action::Kill { down_ms } => broker.kill(*down_ms, &fault.name),
            Action::PowerLoss { down_ms } => broker.power_loss(*down_ms, &fault.name),
            Action::Wipe { down_ms } => broker.wipe(disks, *down_ms, &fault.name),
            Action::Remount { keeps_page_cache, down_ms } => {
                broker.remount(disks, *keeps_page_cache, *down_ms, &fault.name)
            }
            Action::Damage { .. } | Action::RollBack { .. } => {}
            Action::Stop { down_ms } => broker.stop(*down_ms, &fault.name),
            Action::Pause { for_ms } => {
                broker.node.pause();
                let node = broker.node.clone();
                self.heal_after(fault, *for_ms, move |chaos, _| {
                    // After `heal`, a pause belongs to the liveness phase.
                    if !chaos.finished.load(Ordering::Relaxed) {
                        node.resume();
                    }
                });
            }
            Action::Partition { partition, for_ms } => {
                self.block(&fault.name, &partition.placed(fault.broker, controller));
                self.heal_after(fault, *for_ms, |chaos, name| {
                    chaos.recorder.remark(format!("fault {name} healed"));
                    let blocked =
                        chaos.partitions.lock().unwrap_or_else(PoisonError::into_inner).remove(name);
                    chaos.unblock(blocked.into_iter().flatten());
                });
            }
            Action::Link { fault: how @ (LinkFault::Reset | LinkFault::Forget), .. } => {
                let others = self.clients.iter().map(NodeHandle::id).chain(self.peers_of(broker));
                self.end_connections(broker, others.collect(), *how);
                self.recorder.healed(&fault.name);
            }
            Action::Peers { fault: how @ (LinkFault::Reset | LinkFault::Forget), .. } => {
                self.end_connections(broker, self.peers_of(broker).collect(), *how);
                self.recorder.healed(&fault.name);
            }
            Action::Disk { for_ms, .. }
            | Action::Clock { for_ms, .. }
            | Action::Fail { for_ms, .. }
            | Action::Link { for_ms, .. }
            | Action::Bucket { for_ms, .. }
            | Action::Peers { for_ms, .. } => {
                self.activate(fault, *for_ms, disks, broker);
            }
        }
    }

    /// Begins a disk, clock, link or bucket fault.
    fn activate(self: &Arc<Chaos>, fault: &Fault, for_ms: u64, disks: &[usize], broker: &Broker) {
        let with_capacity = |disk: &usize| match fault.action {
            Action::Disk { fault: DiskFault::Full(left), .. } => {
                (*disk, broker.disks[*disk].used_bytes() + left)
            }
            _ => (*disk, 0),
        };
        let disks = disks.iter().map(with_capacity).collect();
        self.set(
            &fault.name,
            Some(ActiveFault { broker: broker.id, action: fault.action.clone(), disks }),
            broker,
        );
        if let Action::Disk { fault: DiskFault::Absent, .. } = fault.action {
            broker.power_loss(REBOOT_MS, &format!("{}.reboot", fault.name));
        }
        let broker = broker.clone();
        self.heal_after(fault, for_ms, move |chaos, name| {
            chaos.recorder.remark(format!("fault {name} healed"));
            chaos.set(name, None, &broker);
        });
    }

    /// Calls `heal` with the fault's name after `ms` milliseconds.
    fn heal_after(
        self: &Arc<Chaos>,
        fault: &Fault,
        ms: u64,
        heal: impl FnOnce(&Chaos, &str) + Send + 'static,
    ) {
        let (chaos, name) = (self.clone(), fault.name.clone());
        self.world.spawn(async move {
            chaos.world.sleep(Duration::from_millis(ms)).await;
            heal(&chaos, &name);
            chaos.recorder.healed(&name);
        });
    }

    /// Heals all faults and stops injecting new ones.
    pub fn heal(&self) {
        self.finished.store(true, Ordering::Relaxed);
        let injected = std::mem::take(&mut *self.injected.lock().unwrap_or_else(PoisonError::into_inner));
        self.recorder.faults(|faults, now| injected.iter().for_each(|name| faults.heal(name, now)));
        let partitions = std::mem::take(&mut *self.partitions.lock().unwrap_or_else(PoisonError::into_inner));
        self.unblock(partitions.into_values().flatten());
        let healed = std::mem::take(&mut *self.active.lock().unwrap_or_else(PoisonError::into_inner));
        for broker in &self.brokers {
            healed
                .values()
                .filter(|active| active.broker == broker.id)
                .for_each(|active| active.end(&self.world, broker));
            self.apply_active_faults(broker);
            broker.node.resume();
            broker.start();
        }
    }

    /// Blocks the links of the fault `name`.
    fn block(&self, name: &str, partition: &Partition) {
        let mut blocked = Vec::new();
        for link in &partition.links {
            for from in self.machines(name, link.from) {
                let others = self.machines(name, link.to).into_iter().filter(|to| *to != from);
                blocked.extend(others.map(|to| (from, to, link.traffic)));
            }
        }
        for (from, to, traffic) in &blocked {
            self.world.net().block_traffic(*from, *to, *traffic);
        }
        self.partitions.lock().unwrap_or_else(PoisonError::into_inner).insert(name.to_string(), blocked);
    }

    fn unblock(&self, blocked: impl Iterator<Item = Blocked>) {
        blocked.for_each(|(from, to, traffic)| self.world.net().unblock_traffic(from, to, traffic));
    }

    /// The machines at one end of a link of the fault `name`.
    fn machines(&self, name: &str, endpoint: Endpoint) -> Vec<NodeId> {
        match endpoint {
            Endpoint::Broker(id) => self.brokers.iter().filter(|b| b.id == id).map(|b| b.node.id()).collect(),
            Endpoint::Clients { percent } => {
                let is_chosen = |client: &&NodeHandle| {
                    let mut stream = self.world.stream(&format!("partition/{name}/{}", client.name()));
                    stream.below(100) < u64::from(percent)
                };
                self.clients.iter().filter(is_chosen).map(NodeHandle::id).collect()
            }
        }
    }

    fn set(&self, name: &str, active: Option<ActiveFault>, broker: &Broker) {
        let mut all = self.active.lock().unwrap_or_else(PoisonError::into_inner);
        match active {
            Some(active) => {
                active.begin(&self.world, broker);
                all.insert(name.to_string(), active);
            }
            None => {
                if let Some(healed) = all.remove(name) {
                    healed.end(&self.world, broker);
                }
            }
        };
        drop(all);
        self.apply_active_faults(broker);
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

    fn apply_active_faults(&self, broker: &Broker) {
        self.apply_disk_faults(broker);
        let drift = |active: ActiveFault| match active.action {
            Action::Clock { fault: ClockFault::Drift(ppm), .. } => ppm,
            _ => 0,
        };
        let drift_ppm: i32 = self.active_at(broker).into_iter().map(drift).sum();
        broker.node.clock().set_drift_ppm(drift_ppm.clamp(-DRIFT_PPM_MAX, DRIFT_PPM_MAX));
        let own = self.link_faults(broker);
        for client in &self.clients {
            self.set_links(broker.node.id(), client.id(), &own.all);
        }
        for other in self.brokers.iter().filter(|other| other.id != broker.id) {
            let theirs = self.link_faults(other).brokers.mirrored();
            self.set_links(broker.node.id(), other.node.id(), &own.brokers.with(&theirs, &self.link));
        }
    }

    fn apply_disk_faults(&self, broker: &Broker) {
        let (active, mut faulty) = (self.active_at(broker), FaultyDisks::default());
        for (index, disk) in broker.disks.iter().enumerate() {
            let (mut params, mut restriction, mut is_hung) = (self.disk, None, false);
            for ActiveFault { action, disks, .. } in &active {
                let (Action::Disk { fault, .. }, Some(capacity_bytes)) = (action, disks.get(&index)) else {
                    continue;
                };
                faulty.has_errors |= fault.fails();
                match fault {
                    DiskFault::CorruptJournal => _ = faulty.corrupt_journals.insert(index),
                    DiskFault::Absent => _ = faulty.absent.insert(index),
                    DiskFault::Failed => restriction = Some(Restriction::Failed),
                    DiskFault::Hung => is_hung = true,
                    _ => apply_disk_fault(&mut params, *fault, *capacity_bytes),
                }
            }
            disk.set_params(params);
            disk.restrict(restriction);
            disk.set_hung(is_hung);
        }
        broker.set_faulty_disks(faulty);
        if broker.has_several_disks() {
            let disk = active.iter().find_map(|it| it.disks.keys().next().copied());
            self.recorder.log_dirs(Observed::DiskFault { broker: BrokerId(broker.id), disk });
        }
    }

    fn active_at(&self, broker: &Broker) -> Vec<ActiveFault> {
        let all = self.active.lock().unwrap_or_else(PoisonError::into_inner);
        all.values().filter(|active| active.broker == broker.id).cloned().collect()
    }

    /// The combined faults on a broker's links.
    fn link_faults(&self, broker: &Broker) -> BrokerLinks {
        let healthy =
            Link { inbound: false, outbound: false, params: self.link, delayed_responses: Vec::new() };
        let mut links = BrokerLinks { all: healthy.clone(), brokers: healthy };
        for ActiveFault { action, .. } in self.active_at(broker) {
            match action {
                Action::Link { fault, .. } => {
                    links.all.apply_fault(fault);
                    links.brokers.apply_fault(fault);
                }
                Action::Peers { fault, .. } => links.brokers.apply_fault(fault),
                _ => {}
            }
        }
        links
    }

    fn set_links(&self, own: NodeId, other: NodeId, link: &Link) {
        let net = self.world.net();
        let params = (link.params != self.link).then_some(link.params);
        for (from, to, blocked) in [(other, own, link.inbound), (own, other, link.outbound)] {
            net.set_link(from, to, params);
            net.set_delayed_responses(from, to, &link.delayed_responses);
            if blocked { net.block(from, to) } else { net.unblock(from, to) }
        }
    }
}

/// The fault state of a broker's links to clients (`all`) and to other brokers.
struct BrokerLinks {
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
    params: LinkParams,
    /// API keys, each with the delay of its responses in milliseconds.
    delayed_responses: Vec<(i16, u64)>,
}

impl Link {
    fn apply_fault(&mut self, fault: LinkFault) {
        match fault {
            LinkFault::Cut => (self.inbound, self.outbound) = (true, true),
            LinkFault::CutInbound => self.inbound = true,
            LinkFault::CutOutbound => self.outbound = true,
            LinkFault::Loss(ppm) => self.params.loss_ppm = self.params.loss_ppm.max(ppm),
            LinkFault::Delay(ms) => {
                self.params.latency.min_us += ms * 1000;
                self.params.latency.max_us += ms * 1000;
                self.params.latency.tail_us += ms * 1000;
            }
            LinkFault::DelayResponses { api_key, ms } => self.delayed_responses.push((api_key, ms)),
            LinkFault::Breaks => self.params.breaks = true,
            LinkFault::Reset | LinkFault::Forget => {}
        }
    }

    /// The same link, seen from the other end.
    fn mirrored(self) -> Link {
        Link { inbound: self.outbound, outbound: self.inbound, ..self }
    }

    /// Adds the faults of the other end. `healthy` is the link's parameters without faults.
    fn with(&self, other: &Link, healthy: &LinkParams) -> Link {
        let mut params = self.params;
        params.loss_ppm = params.loss_ppm.max(other.params.loss_ppm);
        params.breaks |= other.params.breaks;
        params.latency.min_us += other.params.latency.min_us - healthy.latency.min_us;
        params.latency.max_us += other.params.latency.max_us - healthy.latency.max_us;
        params.latency.tail_us += other.params.latency.tail_us - healthy.latency.tail_us;
        let delayed_responses = [&self.delayed_responses[..], &other.delayed_responses].concat();
        Link {
            inbound: self.inbound || other.inbound,
            outbound: self.outbound || other.outbound,
            params,
            delayed_responses,
        }
    }
}

fn apply_disk_fault(disk: &mut DiskParams, fault: DiskFault, capacity_bytes: u64) {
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
        DiskFault::CorruptJournal | DiskFault::Failed | DiskFault::Hung | DiskFault::Absent => {
            unreachable!("the fault changes no disk parameter")
        }
    }
}
