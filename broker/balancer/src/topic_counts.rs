//! Counts the replicas of each topic on each broker, so that a plan can keep the topics spread.

use crate::layout::Layout;
use std::collections::BTreeMap;

pub(crate) struct TopicCounts {
    /// The number of each partition's topic.
    topics: Vec<usize>,
    /// The replicas of each topic.
    totals: Vec<u64>,
    /// For each node, its replicas of each topic.
    on_nodes: Vec<BTreeMap<usize, u64>>,
}

impl TopicCounts {
    pub(crate) fn new(layout: &Layout<'_>) -> TopicCounts {
        let (mut topics, mut totals) = (Vec::with_capacity(layout.slots.len()), Vec::new());
        let mut on_nodes = vec![BTreeMap::new(); layout.nodes.len()];
        for (topic, partitions) in layout.cluster.partitions.chunk_by(|a, b| a.topic == b.topic).enumerate() {
            let slots = || layout.slots[topics.len()..][..partitions.len()].iter().flatten();
            slots().for_each(|slot| *on_nodes[slot.node].entry(topic).or_default() += 1);
            totals.push(slots().count() as u64);
            topics.resize(topics.len() + partitions.len(), topic);
        }
        TopicCounts { topics, totals, on_nodes }
    }

    /// The replicas of the partition's topic.
    pub(crate) fn total(&self, partition: usize) -> u64 {
        self.totals[self.topics[partition]]
    }

    /// The replicas of the partition's topic that a node has.
    pub(crate) fn on_node(&self, partition: usize, node: usize) -> u64 {
        self.on_nodes[node].get(&self.topics[partition]).copied().unwrap_or(0)
    }

    pub(crate) fn record_move(&mut self, partition: usize, source: usize, target: usize) {
        let topic = self.topics[partition];
        *self.on_nodes[source].get_mut(&topic).expect("the source has the replica") -= 1;
        *self.on_nodes[target].entry(topic).or_default() += 1;
    }
}
