//! Injects faults: resolves each target, applies the fault for its duration, and heals it even if the run is
//! interrupted.

use crate::cluster::Cluster;
use crate::event_log::now_ns;
use crate::fabric::HostId;
use crate::fault::{Fault, Isolation, Target};
use crate::fault_locks::FaultGuard;
use crate::interrupt::Interrupt;
use crate::link::Condition;
use crate::plan::Step;
use crate::topics::Partition;
use std::time::Duration;

/// How long a rolling restart waits for a node to rejoin the ISR before it continues with the next node.
const IN_SYNC_TIMEOUT: Duration = Duration::from_secs(30);

/// The polling interval for the ISR.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A fault that was injected and healed.
#[derive(Clone, Debug)]
pub struct InjectedFault {
    /// A human-readable description with the start time.
    pub description: String,
    /// The report row that it belongs to.
    pub kind: String,
    /// The injection time.
    pub begin_ns: u64,
    /// The time when it was healed.
    pub end_ns: u64,
    /// Whether every partition had a leader and a full ISR at injection time.
    pub healthy: bool,
}

/// The fault injector.
pub struct Nemesis<'a> {
    /// The target cluster.
    pub cluster: &'a Cluster,
    /// Signals that no new fault may start.
    pub interrupt: &'a Interrupt,
    /// The start time of the run.
    pub began_ns: u64,
}

impl Nemesis<'_> {
    /// Executes a lane's plan until the fault phase ends.
    pub fn follow(&self, plan: impl Iterator<Item = Step>) -> Result<Vec<InjectedFault>, String> {
        let mut injected = Vec::new();
        for step in plan {
            self.interrupt.pause(step.pause);
            if self.interrupt.is_finished() {
                break;
            }
            let done = self.inject(&step);
            if done.is_err() {
                // Stop the other lanes too.
                self.interrupt.finish();
            }
            injected.push(done?);
        }
        Ok(injected)
    }

    fn inject(&self, step: &Step) -> Result<InjectedFault, String> {
        let partitions = self.cluster.partitions().unwrap_or_default();
        let healthy = !partitions.is_empty() && partitions.iter().all(Partition::is_healthy);
        let begun = |kind: String, guard: Option<&FaultGuard<'_>>| {
            let begin_ns = now_ns();
            let seconds = begin_ns.saturating_sub(self.began_ns) as f64 / 1e9;
            let target = guard.map_or(String::new(), |guard| format!(": node {}", guard.node));
            let (duration, sync_suffix) =
                (step.duration.as_secs_f64(), if healthy { "" } else { ", not all in sync" });
            let description =
                format!("{seconds:8.1} s  {kind}{target}, {duration:.1} s{}{sync_suffix}", step.fault);
            println!("{description}");
            InjectedFault { description, kind, begin_ns, end_ns: begin_ns, healthy }
        };
        let mut injected;
        if let Some(target) = step.fault.target() {
            let (found, target) = self.cluster.resolve_target(target, &partitions);
            let guard = self.cluster.lock_for_fault(found);
            // If the intended target already had a fault, report its substitute as a plain node.
            let target = if guard.node == found { target } else { Target::Node(guard.node) };
            injected = begun(step.fault.kind(target), Some(&guard));
            self.apply(&step.fault, guard.node, step.duration)?;
        } else {
            injected = begun(step.fault.kind(Target::Node(0)), None);
            self.rolling_restart()?;
        }
        injected.end_ns = now_ns();
        Ok(injected)
    }

    /// Applies a fault to a node, waits, and heals it.
    fn apply(&self, fault: &Fault, node: HostId, duration: Duration) -> Result<(), String> {
        let cluster = self.cluster;
        match *fault {
            Fault::Kill(_) => {
                cluster.node(node).kill(&cluster.events)?;
                self.interrupt.pause(duration);
                self.start(node)
            }
            Fault::Pause(_) => {
                cluster.node(node).pause()?;
                self.interrupt.pause(duration);
                cluster.node(node).resume()
            }
            Fault::DiskFull(_) => {
                cluster.node(node).disk.fill()?;
                self.interrupt.pause(duration);
                cluster.node(node).disk.empty()
            }
            Fault::Isolate(_, reach) => {
                let links = cluster.links_of(node, reach == Isolation::All);
                self.fault_links(links, Condition::CUT, duration)
            }
            Fault::OneWay(from, to) => {
                // The source may be a substitute that equals the planned destination.
                let to = if to == node { from } else { to };
                self.fault_links(vec![(node, to)], Condition::CUT, duration)
            }
            Fault::Slow { delay, jitter, rate, .. } => {
                let condition = Condition { delay, jitter, rate, ..Condition::default() };
                self.fault_links(cluster.links_of(node, true), condition, duration)
            }
            Fault::Lossy { loss_ppm, .. } => {
                let condition = Condition { loss_ppm, ..Condition::default() };
                self.fault_links(cluster.links_of(node, true), condition, duration)
            }
            Fault::Rolling => unreachable!("a rolling restart has no single target"),
        }
    }

    fn fault_links(
        &self,
        links: Vec<(HostId, HostId)>,
        condition: Condition,
        duration: Duration,
    ) -> Result<(), String> {
        let number = self.cluster.fault_links(links, condition);
        self.interrupt.pause(duration);
        self.cluster.heal_links(number);
        Ok(())
    }

    fn start(&self, node: HostId) -> Result<(), String> {
        let mut node = self.cluster.node(node);
        node.start(&self.cluster.events)?;
        node.wait_until_serving()
    }

    fn rolling_restart(&self) -> Result<(), String> {
        for node in self.cluster.ids() {
            let guard = loop {
                if self.interrupt.is_finished() {
                    return Ok(());
                }
                match self.cluster.try_lock_for_fault(node) {
                    Some(guard) => break guard,
                    None => self.interrupt.pause(Duration::from_millis(100)),
                }
            };
            self.cluster.node(node).stop(&self.cluster.events)?;
            self.start(guard.node)?;
            drop(guard);
            let in_sync = || Ok(self.interrupt.is_finished() || self.is_in_sync(node));
            // A timeout is not a failure, because another lane's fault may keep the node out of the ISR.
            let _ = self.interrupt.until("in sync again", IN_SYNC_TIMEOUT, in_sync);
        }
        Ok(())
    }

    fn is_in_sync(&self, node: HostId) -> bool {
        std::thread::sleep(POLL_INTERVAL);
        let Ok(partitions) = self.cluster.partitions() else { return false };
        partitions
            .iter()
            .all(|partition| !partition.replicas.contains(&node) || partition.in_sync.contains(&node))
    }
}
