//! The faults of the comparison, and the roles that the nodes have when one begins.

use super::admin::Admin;
use super::analysis::Timeline;
use super::cluster::{Cluster, Layout, NodeId};
use super::load::Load;
use crate::interrupt::Interrupt;
use clap::ValueEnum;
use launcher::Signal;
use std::fmt;
use std::time::Duration;

/// Shorter than a broker's session of 9 s, and longer than Tidemark needs to remove a follower from an ISR.
const SHORT_PAUSE: Duration = Duration::from_secs(3);

/// The time for which a node is paused or down. It is longer than a broker's session.
const OUTAGE: Duration = Duration::from_secs(15);

/// The time for the producers to get their last responses before they are idle.
const LAST_RESPONSES: Duration = Duration::from_secs(2);

/// The time between the deletion of the topics and their creation.
const WITHOUT_TOPICS: Duration = Duration::from_secs(2);

/// The time for which the cluster is complete between two steps of a fault. It exceeds the 5 s for which
/// KafkaJS's consumer waits after a leader change. Two stalls would otherwise merge after a quick restart.
const BETWEEN_STEPS: Duration = Duration::from_secs(6);

/// A fault. Those that need the same [`Layout`] are adjacent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Fault {
    /// The leader is paused for 3 s.
    ShortPause,
    /// The leader is paused for 15 s.
    LongPause,
    /// One follower is paused for 15 s.
    SilentFollower,
    /// Both followers are paused for 15 s.
    FrozenFollowers,
    /// The leader is killed, and started again after 15 s.
    Kill,
    /// Each node is shut down and started in turn.
    RollingRestart,
    /// A reassignment removes the leader's replica, and a second one adds it again.
    Reassignment,
    /// The topics are deleted and created again under load.
    Recreate,
    /// While the producers are idle, the topics are deleted and created again, and their leader restarts.
    RecreateIdle,
    /// The only controller is killed, and started again after 15 s.
    NoQuorum,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().expect("no fault is skipped").get_name())
    }
}

impl Fault {
    /// The cluster that the fault needs.
    pub fn layout(self) -> Layout {
        if self == Fault::NoQuorum { Layout::SeparateController } else { Layout::Combined }
    }
}

/// The roles of the nodes. They are derived from the active controller, so they are the same for both
/// brokers whichever node wins the election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Roles {
    /// The active controller.
    pub controller: NodeId,
    /// The replicas of every topic: the leader, the coordinator of the groups, and the active controller if
    /// that is a broker.
    pub replicas: [NodeId; 3],
}

impl Roles {
    /// Assigns the roles to three brokers.
    pub fn new(mut brokers: Vec<NodeId>, controller: NodeId) -> Roles {
        brokers.sort_by_key(|id| (*id == controller, *id));
        Roles { controller, replicas: brokers.try_into().expect("a cluster has three brokers") }
    }

    /// The leader of every topic.
    pub fn leader(&self) -> NodeId {
        self.replicas[0]
    }

    /// The coordinator of every group.
    pub fn coordinator(&self) -> NodeId {
        self.replicas[1]
    }
}

/// Injects one fault and records its times.
pub struct Injector<'a> {
    pub cluster: &'a mut Cluster,
    pub admin: &'a Admin<'a>,
    pub load: &'a Load,
    pub roles: Roles,
    pub topics: &'a [String],
    pub interrupt: &'a Interrupt,
    pub timeline: &'a mut Timeline,
}

impl Injector<'_> {
    /// Injects the fault, ends it, and waits until all replicas are in sync.
    pub fn inject(mut self, fault: Fault) -> Result<(), String> {
        let Roles { controller, replicas } = self.roles;
        let leader = self.roles.leader();
        match fault {
            Fault::ShortPause => self.pause(&[leader], SHORT_PAUSE)?,
            Fault::LongPause => self.pause(&[leader], OUTAGE)?,
            Fault::SilentFollower => self.pause(&[controller], OUTAGE)?,
            Fault::FrozenFollowers => self.pause(&replicas[1..], OUTAGE)?,
            Fault::Kill => self.kill(leader)?,
            Fault::RollingRestart => replicas.into_iter().try_for_each(|id| self.restart(id))?,
            Fault::Reassignment => {
                self.reassign(&replicas[1..])?;
                self.sleep(BETWEEN_STEPS)?;
                self.reassign(&replicas)?;
            }
            Fault::Recreate => self.recreate()?,
            Fault::RecreateIdle => {
                let idle_from = self.load.set_sending(false);
                self.sleep(LAST_RESPONSES)?;
                self.recreate()?;
                self.restart(leader)?;
                self.timeline.idle = idle_from..self.load.set_sending(true);
            }
            Fault::NoQuorum => self.kill(controller)?,
        }
        self.admin.wait_until_in_sync(self.topics)
    }

    fn pause(&mut self, nodes: &[NodeId], time: Duration) -> Result<(), String> {
        self.disrupt(|this| nodes.iter().try_for_each(|id| this.cluster.signal(*id, Signal::STOP)))?;
        self.sleep(time)?;
        nodes.iter().try_for_each(|id| self.cluster.signal(*id, Signal::CONT))
    }

    fn kill(&mut self, id: NodeId) -> Result<(), String> {
        self.disrupt(|this| Ok(this.cluster.node(id).kill()?))?;
        self.sleep(OUTAGE)?;
        self.cluster.restart(id)
    }

    fn restart(&mut self, id: NodeId) -> Result<(), String> {
        self.disrupt(|this| Ok(this.cluster.node(id).terminate().map(drop)?))?;
        self.cluster.restart(id)?;
        self.admin.wait_until_in_sync(self.topics)?;
        self.sleep(BETWEEN_STEPS)
    }

    fn reassign(&mut self, replicas: &[NodeId]) -> Result<(), String> {
        self.disrupt(|this| this.admin.reassign(replicas, this.topics))
    }

    fn recreate(&mut self) -> Result<(), String> {
        self.disrupt(|this| this.admin.delete(this.topics))?;
        self.sleep(WITHOUT_TOPICS)?;
        self.timeline.recreated = self.load.now();
        self.admin.create(&self.roles.replicas, self.topics)
    }

    /// Runs a step that catches records in flight, and records when it ran.
    fn disrupt(&mut self, step: impl FnOnce(&mut Self) -> Result<(), String>) -> Result<(), String> {
        let began = self.load.now();
        step(self)?;
        self.timeline.disruptions.push(began..self.load.now());
        Ok(())
    }

    fn sleep(&self, time: Duration) -> Result<(), String> {
        self.interrupt.pause(time);
        self.interrupt.check()
    }
}

#[cfg(test)]
#[path = "faults_test.rs"]
mod tests;
