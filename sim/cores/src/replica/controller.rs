//! The model controller: AlterPartition, fencing, the ELR and elections.

use super::stored::Log;
use super::{ALL, Cluster};
use crate::check::Checked;
use model::{BrokerEpoch, BrokerId, Offset};
use replica::{Proposal, ProposalResult};

impl Cluster {
    pub(super) fn decide(&mut self, leader: BrokerId, proposal: &Proposal) -> ProposalResult {
        let controller = &mut self.controller;
        if controller.leader != Some(leader)
            || proposal.leader_epoch != controller.leader_epoch
            || proposal.partition_epoch != controller.partition_epoch
        {
            return ProposalResult::Outdated;
        }
        let eligible = |(id, epoch): &(BrokerId, Option<BrokerEpoch>)| {
            let alive = controller.alive[id.0 as usize];
            alive.is_some() && epoch.is_none_or(|epoch| alive == Some(epoch))
        };
        if !proposal.isr.iter().all(eligible) {
            // Bump the epoch, because an earlier copy of the proposal may still be in flight.
            controller.partition_epoch.0 += 1;
            return ProposalResult::Refused;
        }
        let isr = proposal.isr.iter().map(|(id, _)| *id).collect();
        self.write_isr(isr);
        ProposalResult::Written { partition_epoch: self.controller.partition_epoch }
    }

    /// Fences the broker and removes it from the ISR, unless it is the last member.
    pub(super) fn fence(&mut self, at: usize) -> Checked {
        if self.controller.alive[at].take().is_none() {
            return Ok(());
        }
        let others: Vec<BrokerId> = self.controller.isr.iter().copied().filter(|id| *id != ALL[at]).collect();
        if !others.is_empty() && others.len() < self.controller.isr.len() {
            self.write_isr(others);
        }
        self.elect()?;
        Ok(())
    }

    pub(super) fn unfence(&mut self, at: usize) -> Checked {
        let Some((broker, _)) = &self.replicas[at].up else { return Ok(()) };
        if self.controller.alive[at].is_none() {
            self.controller.alive[at] = Some(*broker);
            self.elect()?;
        }
        Ok(())
    }

    /// Sets the ISR. A replica that leaves while the ISR is below the minimum enters the ELR (KIP-966).
    fn write_isr(&mut self, isr: Vec<BrokerId>) {
        let controller = &mut self.controller;
        let before = std::mem::replace(&mut controller.isr, isr);
        if controller.isr.len() >= self.min.min(self.count) {
            controller.elr.clear();
        } else {
            controller.elr.extend(before);
            controller.elr.retain(|id| !controller.isr.contains(id));
        }
        controller.partition_epoch.0 += 1;
    }

    /// Removes a replica that may have lost acknowledged records from the ISR and the ELR. If no candidate
    /// remains, the faults exceed what the partition tolerates, and the test resets it to empty.
    pub(super) fn lost(&mut self, at: usize) -> Checked {
        // The ISR may have other members even though this replica was already down.
        let others: Vec<BrokerId> = self.controller.isr.iter().copied().filter(|id| *id != ALL[at]).collect();
        if !others.is_empty() {
            self.write_isr(others);
        }
        self.controller.elr.retain(|id| *id != ALL[at]);
        if self.controller.isr == [ALL[at]] && self.controller.elr.is_empty() {
            (0..self.count).try_for_each(|other| self.stop(other))?;
            self.committed.clear();
            for replica in &mut self.replicas {
                replica.log = Log::new();
                replica.checkpoint = Offset::ZERO;
            }
            self.controller.isr = ALL[..self.count].to_vec();
            self.controller.partition_epoch.0 += 1;
        } else if self.controller.isr == [ALL[at]] {
            self.controller.isr = std::mem::take(&mut self.controller.elr);
            self.elect()?;
        }
        Ok(())
    }

    pub(super) fn elect(&mut self) -> Checked {
        let Cluster { controller, replicas, committed, .. } = self;
        let is_alive = |id: &BrokerId| controller.alive[id.0 as usize].is_some();
        if !controller.leader.is_some_and(|id| is_alive(&id) && controller.isr.contains(&id)) {
            let in_sync = controller.isr.iter().copied().find(is_alive);
            let eligible = controller.elr.iter().copied().find(is_alive);
            controller.leader = in_sync.or(eligible);
            controller.leader_epoch.0 += 1;
            if let Some(leader) = controller.leader {
                if in_sync.is_none() {
                    // The ISR members are down, but they also have all committed records.
                    controller.elr.retain(|id| *id != leader);
                    controller.elr.extend(std::mem::replace(&mut controller.isr, vec![leader]));
                }
                let log = &replicas[leader.0 as usize].log;
                ensure!(log.contains_prefix(committed), "leader {leader} lacks committed records");
            }
            controller.partition_epoch.0 += 1;
        }
        Ok(())
    }
}
