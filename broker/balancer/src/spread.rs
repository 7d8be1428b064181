//! Evens out the bytes of the brokers, and then their numbers of replicas.
//!
//! The broker with the most gives a replica to the broker with the least that may take it. A move for bytes
//! brings the two nearer to the bands around the mean. A move for counts narrows their gap, and never takes
//! the bytes further from the bands. So the planning ends.
//!
//! The counts matter although the bytes are even: each replica costs memory and files, and a broker with few
//! replicas cannot get its share of the leaders.
//!
//! Each pass first tries only the moves that leave their topic at least as even as before.

use crate::band::{Band, Bands};
use crate::layout::{Fit, Layout};
use crate::plan::{Notice, Reason};
use crate::topic_counts::TopicCounts;
use model::limits::limits;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// The rule of one pass over the replicas.
#[derive(Clone, Copy)]
enum Pass {
    /// A move must gain at least a `divisor`th of the bytes that it copies.
    Bytes { band: Band, divisor: i128 },
    /// A receiver must have fewer replicas than `below`.
    Replicas { below: u64 },
}

struct Spread<'a> {
    /// The brokers that may get replicas; empty for all.
    targets: &'a [i32],
    bytes: Bands,
    replicas: Band,
    topics: TopicCounts,
    /// Whether a receiver must have fewer replicas of the topic than the source.
    keeps_topics: bool,
}

/// If `targets` is not empty, replicas move only from other brokers to those.
pub(crate) fn spread(layout: &mut Layout<'_>, targets: &[i32]) {
    let goal = layout.goal;
    let loads = || layout.by_bytes.iter();
    let bytes = Bands::of(loads().map(|it| it.0), goal.tolerance_percent, goal.tolerance_bytes);
    let percent = if goal.is_manual() { 0 } else { goal.tolerance_percent };
    let replicas = Bands::of(loads().map(|it| it.1), percent, 0);
    let moves_bytes = goal.is_balancing || loads().any(|it| bytes.outer.distance(it.0) > 0);
    let moves_replicas = goal.is_balancing || loads().any(|it| replicas.outer.distance(it.1) > 0);
    let topics = TopicCounts::new(layout);
    let mut spread = Spread { targets, bytes, replicas: replicas.inner, topics, keeps_topics: true };
    // A move that copies more than it gains is worth it only to reach the outer band.
    let passes = [
        moves_bytes.then_some(Pass::Bytes { band: bytes.inner, divisor: 1 }),
        moves_bytes.then_some(Pass::Bytes { band: bytes.outer, divisor: 4 }),
        // A receiver that is not short may have to give a replica away again, so it comes last.
        moves_replicas.then_some(Pass::Replicas { below: replicas.inner.low }),
        moves_replicas.then_some(Pass::Replicas { below: replicas.inner.high }),
        moves_replicas.then_some(Pass::Replicas { below: u64::MAX }),
    ];
    let attempts = || passes.iter().flatten().flat_map(|pass| [(*pass, true), (*pass, false)]);
    while attempts().any(|(pass, keeps_topics)| {
        spread.keeps_topics = keeps_topics;
        spread.run(layout, pass)
    }) {}
    for &(stored, count, node) in &layout.by_bytes {
        let is_short = stored < bytes.outer.low || count < replicas.outer.low;
        if is_short && layout.nodes[node].best_disk(0, goal).is_some_and(|(fit, _)| fit != Fit::BelowLimit) {
            let (broker, percent) = (layout.cluster.brokers[node].id, goal.disk_limit_percent);
            layout.plan.notices.push(Notice::NearDiskLimit { broker, percent });
        }
    }
}

impl Spread<'_> {
    /// Considers each replica at most once. Returns whether any has moved.
    fn run(&mut self, layout: &mut Layout<'_>, pass: Pass) -> bool {
        let planned = layout.plan.moves.len();
        let load = |layout: &Layout<'_>, node: usize| match pass {
            Pass::Bytes { .. } => layout.nodes[node].load.bytes,
            Pass::Replicas { .. } => layout.nodes[node].load.replicas,
        };
        let sources = layout.by_bytes.iter().filter(|(.., node)| !self.targets.contains(&layout.id(*node)));
        let mut sources: BinaryHeap<_> = sources.map(|(.., it)| (load(layout, *it), Reverse(*it))).collect();
        let mut remaining: Vec<Option<std::vec::IntoIter<usize>>> = vec![None; layout.nodes.len()];
        while let Some((_, Reverse(source))) = sources.pop() {
            if self.receivers(layout, source, pass).next().is_none() {
                continue;
            }
            let order = remaining[source].get_or_insert_with(|| self.order(layout, source, pass).into_iter());
            if let Some((replica, to)) =
                order.find_map(|partition| self.find_move(layout, partition, source, pass))
            {
                let reason =
                    if matches!(pass, Pass::Replicas { .. }) { Reason::Replicas } else { Reason::Bytes };
                layout.reassign(replica, to, reason);
                self.topics.record_move(replica.0, source, to.0);
                sources.push((load(layout, source), Reverse(source)));
            }
        }
        layout.plan.moves.len() > planned
    }

    /// The nodes that have too little in comparison with `source`, from the emptiest on.
    fn receivers<'a>(
        &'a self,
        layout: &'a Layout<'_>,
        source: usize,
        pass: Pass,
    ) -> impl Iterator<Item = usize> + 'a {
        let from = layout.nodes[source].load;
        let ordered =
            if matches!(pass, Pass::Replicas { .. }) { &layout.by_replicas } else { &layout.by_bytes };
        let is_short = move |(load, ..): &&(u64, u64, usize)| match pass {
            Pass::Bytes { band, .. } => band.gain(from.bytes, *load, from.bytes.min(1)) > 0,
            Pass::Replicas { below } => *load < below && self.replicas.separates(from.replicas, *load),
        };
        let nodes = ordered.iter().take_while(is_short).map(|(.., node)| *node);
        nodes.filter(|node| self.targets.is_empty() || self.targets.contains(&layout.id(*node)))
    }

    /// The replica, and its target with a directory.
    fn find_move(
        &self,
        layout: &Layout<'_>,
        partition: usize,
        source: usize,
        pass: Pass,
    ) -> Option<((usize, usize), (usize, usize))> {
        let (position, bytes) = (layout.position(partition, source)?, layout.bytes[partition]);
        let from = layout.nodes[source].load.bytes;
        let gain = |band: Band, node: &usize| band.gain(from, layout.nodes[*node].load.bytes, bytes);
        let limit = if self.keeps_topics { self.topics.on_node(partition, source) } else { u64::MAX };
        let allowed = |node: usize| {
            let node = Some(node).filter(|node| self.topics.on_node(partition, *node) < limit)?;
            Some((node, layout.optional_target(partition, position, node)?))
        };
        let receivers = self.receivers(layout, source, pass);
        let target = match pass {
            Pass::Bytes { band, divisor } => receivers
                .take_while(|node| gain(band, node) * divisor >= bytes.max(1).into())
                .find_map(allowed),
            Pass::Replicas { .. } => {
                let keeps_bytes =
                    |node: &usize| gain(self.bytes.outer, node).min(gain(self.bytes.inner, node)) >= 0;
                receivers.filter(keeps_bytes).find_map(allowed)
            }
        };
        Some(((partition, position), target?))
    }

    /// A node's movable partitions. Those of the topics of which it has the largest share come first. Thus a
    /// new broker gets a part of each topic, and not a few whole topics.
    fn order(&self, layout: &Layout<'_>, node: usize, pass: Pass) -> Vec<usize> {
        let (held, mut ranked) = (layout.partitions_on(node), Vec::new());
        let same_topic =
            |a: &usize, b: &usize| layout.cluster.partitions[*a].topic == layout.cluster.partitions[*b].topic;
        for topic in held.chunk_by(same_topic) {
            for (rank, &partition) in topic.iter().enumerate().filter(|(_, it)| layout.is_movable(**it)) {
                let share = ((2 * (topic.len() - rank) as u64 - 1) << 32) / self.topics.total(partition);
                let bytes = layout.bytes[partition];
                let class = match pass {
                    Pass::Replicas { .. } => (bytes / limits().small_replica_bytes).checked_ilog2(),
                    // Even all replicas of this size would change little, and they would upset the counts.
                    Pass::Bytes { .. } if bytes * held.len() as u64 <= self.tolerance() => continue,
                    Pass::Bytes { .. } => None,
                };
                ranked.push((class, Reverse(share), partition));
            }
        }
        ranked.sort_unstable();
        ranked.into_iter().map(|(.., partition)| partition).collect()
    }

    fn tolerance(&self) -> u64 {
        self.bytes.outer.high - self.bytes.inner.high
    }
}
