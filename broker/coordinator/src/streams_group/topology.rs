//! A group's topology: its limits, and the checks that do not depend on the cluster's topics.

use super::messages::{internal_topics, topic_names};
use crate::membership::ENTRY_BYTES;
use records::streams_group::{CopartitionGroup, StreamsGroupTopologyValue, Subtopology};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of subtopologies.
const SUBTOPOLOGIES_MAX: usize = 1_000;
/// Maximum length of a subtopology ID or a process ID, in bytes. Indexes compare them for every task.
pub const ID_BYTES_MAX: usize = 255;
/// Maximum number of tasks in a group, without standby tasks.
pub(super) const TASKS_MAX: usize = 50_000;

/// Partition counts by topic name.
pub(super) type PartitionCounts<'a> = BTreeMap<&'a str, i32>;

/// A topology with indexes. One from the log may be invalid, because Kafka checks less before it stores one.
#[derive(Debug, Default)]
pub(super) struct Topology {
    pub(super) record: StreamsGroupTopologyValue,
    /// The position of each subtopology, by its ID.
    positions: BTreeMap<String, usize>,
    /// The position of the subtopology that reads each topic.
    readers: BTreeMap<String, usize>,
    /// Estimated bytes in memory.
    pub(super) bytes: usize,
}

impl Topology {
    pub(super) fn new(record: StreamsGroupTopologyValue) -> Topology {
        let numbered = || record.subtopologies.iter().enumerate();
        let positions = numbered().map(|(at, it)| (it.subtopology_id.clone(), at)).collect();
        let readers = numbered().flat_map(|(at, it)| inputs(it).map(move |name| (name.to_owned(), at)));
        // The indexes and the plan repeat the names.
        Topology { positions, readers: readers.collect(), bytes: 3 * size(&record, ENTRY_BYTES), record }
    }

    pub(super) fn subtopology(&self, id: &str) -> Option<&Subtopology> {
        self.positions.get(id).map(|at| &self.record.subtopologies[*at])
    }

    /// The ID of the subtopology that reads a topic.
    pub(super) fn reader(&self, topic: &str) -> Option<&str> {
        self.readers.get(topic).map(|at| &*self.record.subtopologies[*at].subtopology_id)
    }

    /// The topics for which the group commits offsets.
    pub(super) fn input_topics(&self) -> impl Iterator<Item = &String> {
        self.readers.keys()
    }

    /// Whether a valid topology equals this one, in any order of its subtopologies.
    pub(super) fn equals(&self, other: &StreamsGroupTopologyValue) -> bool {
        (self.record.epoch, self.positions.len()) == (other.epoch, other.subtopologies.len())
            && other.subtopologies.iter().all(|it| self.subtopology(&it.subtopology_id) == Some(it))
    }
}

/// The topics that a subtopology reads.
pub(super) fn inputs(subtopology: &Subtopology) -> impl Iterator<Item = &str> {
    let repartitioned = subtopology.repartition_source_topics.iter().map(|topic| &*topic.name);
    subtopology.source_topics.iter().map(String::as_str).chain(repartitioned)
}

/// The topics of a copartition group, or `None` if an index is out of range.
pub(super) fn copartitioned<'a>(of: &'a Subtopology, group: &CopartitionGroup) -> Option<BTreeSet<&'a str>> {
    let source = |index: &i16| Some(&**of.source_topics.get(usize::try_from(*index).ok()?)?);
    let internal =
        |index: &i16| Some(&*of.repartition_source_topics.get(usize::try_from(*index).ok()?)?.name);
    group
        .source_topics
        .iter()
        .map(source)
        .chain(group.repartition_source_topics.iter().map(internal))
        .collect()
}

/// The bytes of a topology's strings and indexes, plus `overhead` for each list entry.
fn size(topology: &StreamsGroupTopologyValue, overhead: usize) -> usize {
    let mut bytes: usize = topic_names(topology).map(|name| name.len() + overhead).sum();
    for it in &topology.subtopologies {
        bytes += it.subtopology_id.len() + 2 * overhead;
        for config in internal_topics(it).flat_map(|topic| &topic.topic_configs) {
            bytes += config.key.len() + config.value.len() + overhead;
        }
        for group in &it.copartition_groups {
            let lists = [&group.source_topics, &group.source_topic_regex, &group.repartition_source_topics];
            bytes += 2 * lists.map(Vec::len).iter().sum::<usize>() + overhead;
        }
    }
    bytes
}

/// An upper bound on the size of a topology's record, without its key.
pub(super) fn record_bytes(topology: &StreamsGroupTopologyValue) -> usize {
    const LENGTHS_AND_NUMBERS: usize = 16;
    LENGTHS_AND_NUMBERS + size(topology, LENGTHS_AND_NUMBERS)
}

/// Checks that the tasks and the partition counts of a topology can be computed.
pub(super) fn validate(topology: &StreamsGroupTopologyValue) -> Result<(), String> {
    if topology.epoch < 0 {
        return Err(format!("The topology epoch {} is negative.", topology.epoch));
    } else if topology.subtopologies.len() > SUBTOPOLOGIES_MAX {
        return Err(format!("The topology has more than {SUBTOPOLOGIES_MAX} subtopologies."));
    }
    let (mut ids, mut read) = (BTreeSet::new(), BTreeSet::new());
    for it in &topology.subtopologies {
        let id = &it.subtopology_id;
        let mut repartitioned = it.repartition_source_topics.iter();
        if id.len() > ID_BYTES_MAX {
            return Err(format!("A subtopology ID is longer than {ID_BYTES_MAX} bytes."));
        } else if !ids.insert(id) {
            return Err(format!("Two subtopologies have the ID {id}."));
        } else if inputs(it).next().is_none() {
            return Err(format!("Subtopology {id} reads no topic."));
        } else if let Some(topic) = inputs(it).find(|topic| !read.insert(*topic)) {
            // The group has one committed offset for each partition.
            return Err(format!("The topology reads topic {topic} twice."));
        } else if let Some(topic) = it.state_changelog_topics.iter().find(|topic| topic.partitions != 0) {
            return Err(format!("Changelog topic {} must leave its partition count at 0.", topic.name));
        } else if let Some(topic) = repartitioned.find(|it| !(0..=TASKS_MAX as i32).contains(&it.partitions))
        {
            return Err(format!("The partition count of {} is not between 0 and {TASKS_MAX}.", topic.name));
        } else if it.copartition_groups.iter().any(|group| copartitioned(it, group).is_none()) {
            return Err(format!(
                "A copartition group of subtopology {id} has an index that is out of range."
            ));
        }
    }
    let counts = repartition_counts(topology, |_| 1);
    let mut repartitioned = topology.subtopologies.iter().flat_map(|it| &it.repartition_source_topics);
    match repartitioned.find(|topic| !counts.contains_key(&*topic.name)) {
        Some(topic) => Err(format!("No path leads from a source topic to repartition topic {}.", topic.name)),
        None => Ok(()),
    }
}

/// The partition count of each repartition topic: the one that the topology fixes, or the largest known one
/// among the inputs of a subtopology that writes it.
///
/// The result depends on the order of evaluation, and must match the topics that Kafka has created. Kafka
/// makes passes over the subtopologies, and evaluates each one as soon as any of its inputs is known.
pub(super) fn repartition_counts(
    topology: &StreamsGroupTopologyValue,
    source_count: impl Fn(&str) -> i32,
) -> PartitionCounts<'_> {
    let subtopologies = in_kafka_order(topology);
    let (mut counts, mut readers) = (PartitionCounts::new(), BTreeMap::new());
    // The pass and the position of each subtopology that has a known input.
    let mut ready = BTreeSet::new();
    for (at, it) in subtopologies.iter().enumerate() {
        for topic in &it.repartition_source_topics {
            readers.insert(&topic.name, at);
            counts.extend((topic.partitions > 0).then_some((&*topic.name, topic.partitions)));
        }
        if !it.source_topics.is_empty() || it.repartition_source_topics.iter().any(|it| it.partitions > 0) {
            ready.insert((0, at));
        }
    }
    let mut is_done = vec![false; subtopologies.len()];
    while let Some((pass, at)) = ready.pop_first() {
        if std::mem::replace(&mut is_done[at], true) {
            continue;
        }
        let it = subtopologies[at];
        let known = it.repartition_source_topics.iter().filter_map(|topic| counts.get(&*topic.name).copied());
        let largest = it.source_topics.iter().map(|topic| source_count(topic)).chain(known).max();
        for sink in &it.repartition_sink_topics {
            counts.entry(sink).or_insert(largest.expect("a ready subtopology has a known input"));
            ready.extend(readers.get(sink).map(|&reader| (pass + usize::from(reader < at), reader)));
        }
    }
    counts
}

/// The subtopologies in the iteration order of a `java.util.HashMap` whose keys are their IDs.
pub(super) fn in_kafka_order(topology: &StreamsGroupTopologyValue) -> Vec<&Subtopology> {
    let mut subtopologies: Vec<&Subtopology> = topology.subtopologies.iter().collect();
    let buckets = (subtopologies.len() * 4).div_ceil(3).next_power_of_two().max(16);
    subtopologies.sort_by_cached_key(|it| {
        let units = it.subtopology_id.encode_utf16();
        let hash = units.fold(0u32, |hash, unit| hash.wrapping_mul(31).wrapping_add(unit.into()));
        (hash ^ (hash >> 16)) as usize % buckets
    });
    subtopologies
}
