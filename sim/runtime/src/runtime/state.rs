//! All of a world's state, behind one lock.
//!
//! A seed runs on one thread, so the lock is never contended. It exists because the runtime traits require
//! `Send + Sync`. Wakers and subscribers run after it is released (see `Locked`), so they may lock it again.

use super::world::{NodeId, WorldParams};
use super::{EventQueue, MachineObserver, Scheduler, Shared};
use crate::bucket::BucketState;
use crate::clock::Clock;
use crate::disk::{DiskId, DiskState};
use crate::net::{Fabric, NetDue};
use crate::trace::{ProcessEvent, Record, RecordKind, TraceHasher};
use ::runtime::Event;
use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;
use std::ops::{Deref, DerefMut};
use std::sync::MutexGuard;
use std::task::Waker;

/// A scheduled event.
pub(crate) enum ScheduledEvent {
    /// A sleep ends.
    Wake(Waker),
    /// A network event is due.
    Net(NetDue),
    /// An operation of this disk takes effect.
    Disk(DiskId, u64),
}

/// One machine: name, address, clocks, disks, and the process that runs on it.
pub(crate) struct Machine {
    pub(crate) name: String,
    pub(crate) ip: IpAddr,
    pub(crate) clock: Clock,
    /// The first is `Runtime::disk`. The mount points of absent disks come last.
    pub(crate) disks: Vec<DiskState>,
    /// Number of the latest process, from 1; 0 before the first.
    pub(crate) incarnation: u32,
    pub(crate) alive: bool,
    pub(crate) powered: bool,
    /// Number of power losses so far.
    pub(crate) power_cuts: u32,
    pub(crate) paused: bool,
    /// Delays the tasks of the machine's processes.
    pub(crate) scheduler: Option<Scheduler>,
    /// madsim's id of the machine; none before the first boot.
    pub(crate) executor: Option<madsim::task::NodeId>,
    /// Tasks waiting for the process to end.
    pub(crate) exit_waiters: Vec<Waker>,
    pub(crate) observer: Option<Box<dyn MachineObserver>>,
    /// The observer while the first disk is absent.
    pub(crate) idle_observer: Option<Box<dyn MachineObserver>>,
}

/// The state of a world.
pub(crate) struct State {
    pub(crate) seed: u64,
    pub(crate) params: WorldParams,
    pub(crate) queue: EventQueue<ScheduledEvent>,
    pub(crate) net: Fabric,
    pub(crate) buckets: BTreeMap<String, BucketState>,
    pub(crate) machines: Vec<Machine>,
    pub(crate) by_name: BTreeMap<String, NodeId>,
    pub(crate) by_ip: BTreeMap<IpAddr, NodeId>,
    pub(crate) hasher: TraceHasher,
    pub(crate) watch_wire: bool,
    /// Whether the machines' schedulers delay tasks at present.
    pub(crate) delays_tasks: bool,
    /// Records not yet delivered to subscribers.
    pub(crate) records: VecDeque<Record>,
    /// Tasks to wake once the lock is released.
    pub(crate) wakes: Vec<Waker>,
}

impl State {
    pub(crate) fn machine(&self, node: NodeId) -> &Machine {
        &self.machines[node.0 as usize - 1]
    }

    pub(crate) fn machine_mut(&mut self, node: NodeId) -> &mut Machine {
        &mut self.machines[node.0 as usize - 1]
    }

    /// Whether this incarnation is still running. Every runtime operation checks this first.
    pub(crate) fn is_alive(&self, node: NodeId, incarnation: u32) -> bool {
        let machine = self.machine(node);
        machine.alive && machine.incarnation == incarnation
    }

    /// Adds a record to the hash and queues it for the subscribers. `Answered` events are only hashed,
    /// because they outnumber all others and only feed counters. Replay checks are only queued, so that
    /// turning them on does not change the hash.
    pub(crate) fn record(&mut self, node: NodeId, what: RecordKind) {
        let incarnation = if node == NodeId::WORLD { 0 } else { self.machine(node).incarnation };
        let record = Record { at_nanos: self.queue.now(), node, incarnation, what };
        if !matches!(record.what, RecordKind::Event(Event::ReplayChecked(_) | Event::Appending { .. })) {
            self.hasher.add(&record);
        }
        if !matches!(record.what, RecordKind::Event(Event::Answered(_))) {
            self.records.push_back(record);
        }
    }

    /// Ends the process of `node` in the manner of `life`. Nothing that it does afterwards has an effect.
    pub(crate) fn end_process(&mut self, node: NodeId, life: ProcessEvent) {
        let machine = self.machine_mut(node);
        machine.alive = false;
        machine.paused = false;
        let exit_waiters = std::mem::take(&mut machine.exit_waiters);
        self.wakes.extend(exit_waiters);
        match life {
            ProcessEvent::Exited => self.net_process_exited(node),
            ProcessEvent::Killed => self.net_process_killed(node),
            ProcessEvent::PowerLost => self.net_power_lost(node),
            ProcessEvent::Booted | ProcessEvent::Paused | ProcessEvent::Resumed => {
                unreachable!("the event does not end a process")
            }
        }
        self.disk_process_ended(node, life);
        if life == ProcessEvent::PowerLost {
            let machine = self.machine_mut(node);
            machine.powered = false;
            machine.power_cuts += 1;
        }
        self.record(node, RecordKind::Process(life));
    }
}

/// The locked state. Dropping it unlocks, then notifies subscribers, then wakes tasks.
pub(crate) struct Locked<'a> {
    pub(super) guard: Option<MutexGuard<'a, State>>,
    pub(super) shared: &'a Shared,
}

impl Deref for Locked<'_> {
    type Target = State;

    fn deref(&self) -> &State {
        self.guard.as_ref().expect("locked until dropped")
    }
}

impl DerefMut for Locked<'_> {
    fn deref_mut(&mut self) -> &mut State {
        self.guard.as_mut().expect("locked until dropped")
    }
}

impl Drop for Locked<'_> {
    fn drop(&mut self) {
        let Some(mut guard) = self.guard.take() else { return };
        let has_records = !guard.records.is_empty();
        if !has_records && guard.wakes.is_empty() {
            // Fast path: most callers only read.
            return;
        }
        // There is usually at most one waker. In that case the vector keeps its allocation.
        let several = if guard.wakes.len() > 1 { std::mem::take(&mut guard.wakes) } else { Vec::new() };
        let one = guard.wakes.pop();
        drop(guard);
        if has_records {
            self.shared.notify_subscribers();
        }
        for waker in several.into_iter().chain(one) {
            waker.wake();
        }
    }
}
