//! Selects a node's events for a query, and merges the selections of all nodes into a page.
//!
//! Every broker has events for the same metadata records, but it may have applied them in other steps. So the
//! events of one stretch of the metadata log are all taken from one broker: the one that has run longest.

use crate::diagnostics::timeline::{Entry, Fencing, Recorded};
use crate::security::Access;
use inspection::{Change, EventKind, FenceCause, Timeline, TimelineEvent, TimelineQuery};
use model::security::AclOperation::Describe;
use model::security::ResourceType;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

/// Maximum partitions that an event names. It counts the others.
const PARTITIONS_NAMED_MAX: usize = 8;
/// Maximum time between the controller's record of a fencing and a broker's event for it, in milliseconds.
const FENCING_DISTANCE_MS_MAX: u64 = 10_000;

/// For each broker, the times at which a disk became full (`true`) or had space again, oldest first.
type DiskChanges = BTreeMap<i32, Vec<(i64, bool)>>;

/// One node's part of the result.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct NodeTimeline {
    /// The metadata records from which the node has derived events.
    offsets: Option<Range<i64>>,
    /// The events that may be on the page or before it.
    events: Vec<NodeEvent>,
    fencings: Vec<Fencing>,
}

#[derive(Debug, Serialize, Deserialize)]
struct NodeEvent {
    sequence: u64,
    /// The end of its metadata records, or `None` if only this node knows the event.
    end_offset: Option<i64>,
    event: TimelineEvent,
}

/// The newest events that match the query and that the client may describe.
pub(super) fn select(recorded: Recorded, access: &Access, query: &TimelineQuery) -> NodeTimeline {
    // One more than the page shows whether there is another page.
    let wanted = query.skip.saturating_add(query.limit).saturating_add(1);
    let may_describe_cluster = access.allows_cluster(Describe);
    // The merge may drop the events of the metadata, so they must not displace the others.
    let newest = |is_metadata: bool| {
        let entries = recorded.entries.iter().filter(move |entry| entry.offsets.is_some() == is_metadata);
        entries.filter_map(|entry| visible(entry, access, may_describe_cluster, query)).take(wanted)
    };
    let events = newest(true).chain(newest(false)).collect();
    let fencings = if may_describe_cluster { recorded.fencings } else { Vec::new() };
    NodeTimeline { offsets: recorded.offsets, events, fencings }
}

/// The part of an entry that matches the query and that the client may describe.
fn visible(
    entry: &Entry,
    access: &Access,
    may_describe_cluster: bool,
    query: &TimelineQuery,
) -> Option<NodeEvent> {
    let kind = entry.change.kind();
    if query.kind.is_some_and(|wanted| wanted != kind) {
        return None;
    }
    let (mut partitions, mut partition_count) = (Vec::new(), 0);
    let asks_for_partitions = query.topic.is_some() || query.partition.is_some();
    let is_visible = match &entry.change {
        Change::Rebalance { group, .. } => {
            !asks_for_partitions
                && query.group.as_ref().is_none_or(|wanted| wanted == group)
                && access.allows(Describe, ResourceType::Group, group)
        }
        _ if query.group.is_some() => false,
        _ if matches!(kind, EventKind::Broker | EventKind::Controller) => {
            !asks_for_partitions && may_describe_cluster
        }
        _ => {
            for (topic, index) in visible_partitions(entry, access, query) {
                partition_count += 1;
                if partitions.len() < PARTITIONS_NAMED_MAX {
                    partitions.push((topic.to_owned(), index));
                }
            }
            partition_count > 0
        }
    };
    is_visible.then(|| NodeEvent {
        sequence: entry.sequence,
        end_offset: entry.offsets.as_ref().map(|offsets| offsets.end),
        event: TimelineEvent {
            time_ms: entry.time_ms,
            change: entry.change.clone(),
            partitions,
            partition_count,
        },
    })
}

fn visible_partitions<'a>(
    entry: &'a Entry,
    access: &'a Access,
    query: &'a TimelineQuery,
) -> impl Iterator<Item = (&'a str, i32)> {
    let topics = entry.partitions.chunk_by(|a, b| a.0 == b.0).filter(|partitions| {
        let topic = &*partitions[0].0;
        query.topic.as_ref().is_none_or(|wanted| wanted == topic)
            && access.allows(Describe, ResourceType::Topic, topic)
    });
    let partitions = topics.flatten().map(|(topic, index)| (&**topic, *index));
    partitions.filter(|(_, index)| query.partition.is_none_or(|wanted| wanted == *index))
}

/// Whether the changes of disks match the query, and the client may describe them.
pub(super) fn selects_disks(access: &Access, query: &TimelineQuery) -> bool {
    (&query.topic, query.partition, &query.group) == (&None, None, &None)
        && query.kind.is_none_or(|kind| kind == EventKind::Broker)
        && access.allows_cluster(Describe)
}

/// `parts` has the selection of each node that responded.
pub(super) fn merge(
    parts: BTreeMap<i32, NodeTimeline>,
    disks: &DiskChanges,
    query: &TimelineQuery,
) -> Timeline {
    let mut parts: Vec<(i32, NodeTimeline)> = parts.into_iter().collect();
    parts.sort_by_key(|(_, part)| part.offsets.as_ref().map(|offsets| offsets.start));
    let (mut events, mut fencings, mut covered_to) = (Vec::new(), Vec::new(), i64::MIN);
    for (node, part) in parts {
        let new = part.events.into_iter().filter(|it| it.end_offset.is_none_or(|end| end > covered_to));
        events.extend(new.map(|it| (node, it)));
        covered_to = covered_to.max(part.offsets.map_or(i64::MIN, |offsets| offsets.end));
        fencings.extend(part.fencings);
    }
    for (&broker, changes) in disks {
        events.extend(changes.iter().zip(0..).map(|(&(time_ms, is_full), sequence)| {
            let change = if is_full { Change::DiskFull(broker) } else { Change::DiskFreed(broker) };
            let event = TimelineEvent { time_ms, change, partitions: Vec::new(), partition_count: 0 };
            (broker, NodeEvent { sequence, end_offset: None, event })
        }));
    }
    events.sort_by_key(|(node, it)| Reverse((it.event.time_ms, *node, it.sequence)));
    let has_more = events.len() > query.skip.saturating_add(query.limit);
    let page = events.into_iter().skip(query.skip).take(query.limit);
    let events = page.map(|(_, it)| with_fence_cause(it.event, &fencings, disks)).collect();
    Timeline { events, has_more, silent: Vec::new() }
}

/// Adds the cause that a controller has recorded at about the time of a fencing, or else a full disk.
fn with_fence_cause(mut event: TimelineEvent, fencings: &[Fencing], disks: &DiskChanges) -> TimelineEvent {
    if let Change::BrokerFenced(broker, cause) = &mut event.change {
        let distance = |fencing: &&Fencing| fencing.time_ms.abs_diff(event.time_ms);
        let nearest = fencings.iter().filter(|fencing| fencing.broker == *broker).min_by_key(distance);
        let recorded = nearest.filter(|fencing| distance(fencing) <= FENCING_DISTANCE_MS_MAX);
        if let (FenceCause::Unknown, Some(fencing)) = (*cause, recorded) {
            *cause = fencing.cause;
        }
        let latest = disks.get(broker).and_then(|all| all.iter().rfind(|(at, _)| *at <= event.time_ms));
        if let (FenceCause::Unknown, Some((_, true))) = (*cause, latest) {
            *cause = FenceCause::DiskFull;
        }
    }
    event
}

#[cfg(test)]
#[path = "timeline_test.rs"]
mod tests;
