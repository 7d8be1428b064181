//! The cluster as it would be after the moves that have been planned so far.
//!
//! A *node* is a position in [`Cluster::brokers`], and a partition is one in [`Cluster::partitions`].

use crate::cluster::{
    Broker, Cluster, Directory, DirectoryState, Intent, Partition, Presence, Role, copy_headroom,
};
use crate::plan::{Action, Goal, Load, Move, Plan, Reason};
use std::collections::{BTreeMap, BTreeSet};

/// An optional move leaves its target this far below the disk limit, so that the limit does not undo it.
const LIMIT_MARGIN_PERCENT: u64 = 5;

pub(crate) struct Layout<'a> {
    pub cluster: &'a Cluster,
    pub goal: &'a Goal,
    pub nodes: Vec<Node>,
    /// The replicas of each partition, with the preferred leader first.
    pub slots: Vec<Vec<Slot>>,
    /// The size of each partition.
    pub bytes: Vec<u64>,
    /// The nodes that take replicas, as bytes, replicas and node.
    pub by_bytes: BTreeSet<(u64, u64, usize)>,
    /// The same nodes as replicas, bytes and node.
    pub by_replicas: BTreeSet<(u64, u64, usize)>,
    pub plan: Plan,
}

pub(crate) struct Node {
    /// A number for each rack. A broker without a rack has none, and shares none.
    pub rack: Option<usize>,
    /// It counts the preferred leaders.
    pub load: Load,
    pub disks: Vec<Disk>,
    pub takes_replicas: bool,
    /// Whether a running or planned move adds or removes one of its replicas.
    pub is_changing: bool,
    /// The partitions of which it has or has had a replica.
    held: Vec<usize>,
}

/// A log directory.
pub(crate) struct Disk {
    pub is_open: bool,
    /// The size of its replicas.
    pub stored: u64,
    /// The size of its file system, if that is known.
    pub total: Option<u64>,
    /// The usable bytes. Copies in progress can make them negative.
    pub usable: i128,
    /// Whether it has a lagging replica or a copy of unknown final size, because the sources are offline.
    awaits_unknown_size: bool,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Slot {
    pub node: usize,
    pub disk: Option<usize>,
    /// Whether it is in sync, or is the result of a planned move.
    pub is_in_sync: bool,
    pub is_lost: bool,
}

/// How much of a target's disk a move may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fit {
    /// The disk stays well below its limit.
    BelowLimit,
    /// The broker would complete the copy.
    AboveHeadroom,
    /// The copy would wait for space.
    Lacking,
}

impl Node {
    fn new(broker: &Broker, rack: Option<usize>) -> Node {
        let disk = |directory: &Directory| Disk {
            is_open: directory.state == DirectoryState::Open,
            stored: 0,
            total: directory.size.map(|size| size.total),
            usable: directory.size.map_or(0, |size| size.usable.into()),
            awaits_unknown_size: false,
        };
        let disks: Vec<Disk> = broker.directories.iter().map(disk).collect();
        let is_serving = broker.presence == Presence::Online && broker.intent == Intent::Serve;
        let takes_replicas = is_serving && disks.iter().any(|disk| disk.is_open);
        Node { rack, load: Load::default(), disks, takes_replicas, is_changing: false, held: Vec::new() }
    }

    /// The open directory that suits a new replica best.
    pub(crate) fn best_disk(&self, bytes: u64, goal: &Goal) -> Option<(Fit, usize)> {
        let open = self.disks.iter().enumerate().filter(|(_, disk)| disk.is_open);
        let ranked = open.map(|(at, disk)| (disk.fit(bytes, goal), disk.share_with(bytes), at));
        ranked.min().map(|(fit, _, at)| (fit, at))
    }
}

impl Disk {
    pub(crate) fn fit(&self, bytes: u64, goal: &Goal) -> Fit {
        let Some(total) = self.total else { return Fit::BelowLimit };
        let limit = goal.disk_limit_percent.saturating_sub(LIMIT_MARGIN_PERCENT);
        if self.usable - i128::from(bytes) < i128::from(copy_headroom(total)) {
            Fit::Lacking
        } else if self.awaits_unknown_size || self.excess(limit) + i128::from(bytes) > 0 {
            Fit::AboveHeadroom
        } else {
            Fit::BelowLimit
        }
    }

    /// The bytes by which the usage is above `percent`. Negative if it is below.
    pub(crate) fn excess(&self, percent: u64) -> i128 {
        let total = i128::from(self.total.unwrap_or(0));
        total - self.usable - total * i128::from(percent) / 100
    }

    /// The stored bytes with a further replica, in proportion to the disk's size.
    fn share_with(&self, bytes: u64) -> u128 {
        (u128::from(self.stored + bytes) << 60) / u128::from(self.total.unwrap_or(1).max(1))
    }

    fn add(&mut self, bytes: u64) {
        self.stored += bytes;
        self.usable -= i128::from(bytes);
    }

    fn remove(&mut self, bytes: u64) {
        self.stored -= bytes;
        self.usable += i128::from(bytes);
    }
}

impl<'a> Layout<'a> {
    pub(crate) fn new(cluster: &'a Cluster, goal: &'a Goal) -> Layout<'a> {
        let mut racks: BTreeMap<&str, usize> = BTreeMap::new();
        let node = |broker: &'a Broker| {
            let next = racks.len();
            Node::new(broker, broker.rack.as_deref().map(|rack| *racks.entry(rack).or_insert(next)))
        };
        let mut layout = Layout {
            cluster,
            goal,
            nodes: cluster.brokers.iter().map(node).collect(),
            slots: Vec::with_capacity(cluster.partitions.len()),
            bytes: cluster.partitions.iter().map(Partition::bytes).collect(),
            by_bytes: BTreeSet::new(),
            by_replicas: BTreeSet::new(),
            plan: Plan::default(),
        };
        for partition in 0..cluster.partitions.len() {
            layout.add_partition(partition);
        }
        for node in 0..layout.nodes.len() {
            layout.change_load(node, |_| {});
        }
        layout
    }

    /// Counts a partition as it will be after its move in progress.
    fn add_partition(&mut self, partition: usize) {
        let (bytes, mut slots) = (self.bytes[partition], Vec::new());
        for replica in &self.cluster.partitions[partition].replicas {
            let at = self.cluster.position_of(replica.broker).expect("a replica has a broker");
            let node = &mut self.nodes[at];
            node.is_changing |= replica.role != Role::Stays;
            for log in replica.log.iter().chain(&replica.future) {
                node.disks[log.directory].usable += i128::from(log.bytes);
            }
            if replica.role == Role::Removing {
                continue;
            }
            let expected = || node.best_disk(bytes, self.goal).filter(|_| replica.role == Role::Adding);
            let disk = replica.future.or(replica.log).map(|log| log.directory);
            let disk = disk.or_else(|| expected().map(|(_, disk)| disk));
            if let Some(disk) = disk.map(|at| &mut node.disks[at]) {
                let is_copied =
                    replica.role == Role::Adding || !replica.is_in_sync || replica.future.is_some();
                disk.awaits_unknown_size |= is_copied && !self.cluster.partitions[partition].is_measured();
                disk.add(bytes);
            }
            node.load.bytes += bytes;
            node.load.replicas += 1;
            node.load.leaders += u64::from(slots.is_empty());
            node.held.push(partition);
            let is_lost = replica.is_lost || self.cluster.brokers[at].presence == Presence::Lost;
            slots.push(Slot { node: at, disk, is_in_sync: replica.is_in_sync, is_lost });
        }
        self.slots.push(slots);
    }

    pub(crate) fn id(&self, node: usize) -> i32 {
        self.cluster.brokers[node].id
    }

    /// The position of a node's replica in its partition.
    pub(crate) fn position(&self, partition: usize, node: usize) -> Option<usize> {
        self.slots[partition].iter().position(|slot| slot.node == node)
    }

    /// The partitions of which a node has a replica, in ascending order.
    pub(crate) fn partitions_on(&self, node: usize) -> Vec<usize> {
        let mut held = self.nodes[node].held.clone();
        held.sort_unstable();
        held.dedup();
        held.retain(|partition| self.position(*partition, node).is_some());
        held
    }

    pub(crate) fn is_drained(&self, slot: &Slot) -> bool {
        self.cluster.brokers[slot.node].intent == Intent::Decommission
    }

    /// Whether a partition may move although nothing forces it to.
    pub(crate) fn is_movable(&self, partition: usize) -> bool {
        let state = &self.cluster.partitions[partition];
        let is_healthy = |slot: &Slot| slot.is_in_sync && !slot.is_lost && !self.is_drained(slot);
        self.goal.is_manual()
            || (self.slots[partition].iter().all(is_healthy)
                && state.leader.is_some()
                && !state.is_excluded
                && !state.is_moving()
                && state.is_measured())
    }

    /// How many of a partition's replicas in `rack` stay, if the one at `position` moves.
    pub(crate) fn others_in_rack(&self, partition: usize, position: usize, rack: Option<usize>) -> usize {
        let others = self.slots[partition].iter().enumerate().filter(|(at, _)| *at != position);
        let staying = others.filter(|(_, slot)| !slot.is_lost && !self.is_drained(slot));
        staying.filter(|(_, slot)| rack.is_some() && self.nodes[slot.node].rack == rack).count()
    }

    /// The directory on `target` for an optional move of a replica. `None` if the target has a replica or
    /// lacks the space, or if the partition would be on fewer racks.
    pub(crate) fn optional_target(&self, partition: usize, position: usize, target: usize) -> Option<usize> {
        let (source, rack) = (self.slots[partition][position].node, self.nodes[target].rack);
        let shared = |rack| self.others_in_rack(partition, position, rack);
        let is_other_rack = rack != self.nodes[source].rack;
        if self.position(partition, target).is_some()
            || (is_other_rack && shared(rack) > shared(self.nodes[source].rack))
        {
            return None;
        }
        let (fit, disk) = self.nodes[target].best_disk(self.bytes[partition], self.goal)?;
        (fit == Fit::BelowLimit || (self.goal.is_manual() && fit == Fit::AboveHeadroom)).then_some(disk)
    }

    /// Plans to replace the replica at `position` with one on `target`.
    pub(crate) fn reassign(
        &mut self,
        (partition, position): (usize, usize),
        to: (usize, usize),
        why: Reason,
    ) {
        let ((target, disk), bytes, leads) = (to, self.bytes[partition], u64::from(position == 0));
        assert!(self.nodes[target].takes_replicas && self.position(partition, target).is_none());
        let new = Slot { node: target, disk: Some(disk), is_in_sync: true, is_lost: false };
        let old = std::mem::replace(&mut self.slots[partition][position], new);
        old.disk.into_iter().for_each(|disk| self.nodes[old.node].disks[disk].remove(bytes));
        self.change_load(old.node, |it| {
            *it = Load { bytes: it.bytes - bytes, replicas: it.replicas - 1, leaders: it.leaders - leads };
        });
        self.nodes[target].disks[disk].add(bytes);
        self.change_load(target, |it| {
            *it = Load { bytes: it.bytes + bytes, replicas: it.replicas + 1, leaders: it.leaders + leads };
        });
        self.nodes[target].held.push(partition);
        (self.nodes[old.node].is_changing, self.nodes[target].is_changing) = (true, true);
        let action = Action::Reassign { to: self.id(target), directory: disk };
        self.plan.moves.push(Move { partition, reason: why, from: self.id(old.node), action });
    }

    /// Plans to move the replica at `position` to another directory of its broker.
    pub(crate) fn change_disk(&mut self, (partition, position): (usize, usize), disk: usize, reason: Reason) {
        let (slot, bytes) = (&mut self.slots[partition][position], self.bytes[partition]);
        let (node, old) = (slot.node, slot.disk.replace(disk).expect("the replica's directory is known"));
        self.nodes[node].disks[old].remove(bytes);
        self.nodes[node].disks[disk].add(bytes);
        let action = Action::ChangeDirectory { directory: disk };
        self.plan.moves.push(Move { partition, reason, from: self.id(node), action });
    }

    /// Makes the replica at `position` the preferred leader.
    pub(crate) fn prefer(&mut self, partition: usize, position: usize) {
        let slots = &mut self.slots[partition];
        self.nodes[slots[0].node].load.leaders -= 1;
        self.nodes[slots[position].node].load.leaders += 1;
        slots.swap(0, position);
    }

    fn change_load(&mut self, at: usize, change: impl FnOnce(&mut Load)) {
        let node = &mut self.nodes[at];
        let before = node.load;
        change(&mut node.load);
        if node.takes_replicas {
            self.by_bytes.remove(&(before.bytes, before.replicas, at));
            self.by_replicas.remove(&(before.replicas, before.bytes, at));
            self.by_bytes.insert((node.load.bytes, node.load.replicas, at));
            self.by_replicas.insert((node.load.replicas, node.load.bytes, at));
        }
    }

    pub(crate) fn finish(mut self) -> Plan {
        for (partition, state) in self.cluster.partitions.iter().enumerate() {
            let before = state.replicas.iter().filter(|it| it.role != Role::Removing).map(|it| it.broker);
            let after = self.slots[partition].iter().map(|slot| self.cluster.brokers[slot.node].id);
            if !before.eq(after.clone()) {
                self.plan.assignment.insert(partition, after.collect());
            }
        }
        self.plan.blocked.sort_by_key(|blocked| (blocked.reason, blocked.partition));
        Plan { loads: self.nodes.iter().map(|node| node.load).collect(), ..self.plan }
    }
}
