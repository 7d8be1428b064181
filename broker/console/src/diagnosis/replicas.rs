//! The page of a partition: its replicas side by side, and its latest events.

use super::timeline::{self, Events};
use crate::prelude::*;
use http::inspection::{PartitionReplicas, Replica, ReplicaLog, ReplicaState, TimelineQuery};
use model::CollectByInsert;
use std::collections::BTreeSet;

/// The events on the page. The timeline has the older ones.
const EVENTS_SHOWN: usize = 10;

/// The label of an offset, and its value in a log.
type Offset = (&'static str, fn(&ReplicaLog) -> i64);

const OFFSETS: [Offset; 5] = [
    ("Log start offset", |log| log.log_start),
    ("Last stable offset", |log| log.last_stable),
    ("High watermark", |log| log.high_watermark),
    ("Durable end", |log| log.durable_end),
    ("Log end offset", |log| log.log_end),
];

#[derive(Template)]
#[template(path = "diagnosis/replicas.html")]
struct Comparison<'a> {
    partition: &'a PartitionReplicas,
    in_sync: usize,
    logs: Vec<Row>,
    epochs: Vec<Row>,
    list: Events,
    timeline_href: String,
}

/// One property of all replicas.
#[derive(Debug, PartialEq, Eq)]
struct Row {
    label: String,
    /// `None` for a replica without the property.
    cells: Vec<Option<Cell>>,
}

#[derive(Debug, PartialEq, Eq)]
struct Cell {
    text: String,
    /// How the value differs from the leader's, if it does.
    difference: Option<String>,
}

pub(super) async fn page(cx: Context, Path((topic, index)): Path<(String, i32)>) -> Result<Page> {
    let (inspection, identity) = (cx.session.node().inspection(), cx.session.identity());
    let (name, limit) = (Some(topic.clone()), EVENTS_SHOWN);
    let query = TimelineQuery { topic: name, partition: Some(index), limit, ..TimelineQuery::default() };
    let (partition, events) = futures_util::future::join(
        inspection.replicas(identity, &topic, index),
        inspection.timeline(identity, query),
    )
    .await;
    let partition = partition?;
    let in_sync = partition.replicas.iter().filter(|replica| replica.is_in_sync).count();
    let content = Comparison {
        partition: &partition,
        in_sync,
        logs: log_rows(&partition),
        epochs: epoch_rows(&partition),
        list: Events::new(events?.events),
        timeline_href: url::with_query(
            timeline::PATH,
            &[("topic", &topic), ("partition", &index.to_string())],
        ),
    };
    let (health, tone) = health(&partition);
    let mut page = Page::new(format!("Partition {index}"), &content)
        .crumb("Topics", "/console/topics")
        .crumb(&topic, url::topic(&topic))
        .badge(health, tone);
    if index > 0 {
        page = page.secondary("Previous partition", url::partition(&topic, index - 1));
    }
    if usize::try_from(index).is_ok_and(|index| index + 1 < partition.partition_count) {
        page = page.secondary("Next partition", url::partition(&topic, index + 1));
    }
    Ok(page.live())
}

/// The text and the tone of the page's badge. A replica that is being added need not be in sync.
fn health(partition: &PartitionReplicas) -> (&'static str, &'static str) {
    let any = |test: fn(&Replica) -> bool| partition.replicas.iter().any(test);
    match partition.leader {
        None => ("Offline", "bad"),
        Some(_) if any(|it| !it.is_in_sync && !it.is_adding) => ("Under-replicated", "warn"),
        Some(_) if any(|it| it.is_adding) => ("Moving", "info"),
        Some(_) => ("In sync", "ok"),
    }
}

fn log_of(replica: &Replica) -> Option<&ReplicaLog> {
    match &replica.state {
        ReplicaState::Open(log) => Some(log),
        ReplicaState::NotOpen | ReplicaState::Silent => None,
    }
}

/// A row of offsets, each compared with the leader's.
fn offset_row(
    partition: &PartitionReplicas,
    label: String,
    value: impl Fn(&ReplicaLog) -> Option<i64>,
) -> Row {
    let of = |replica| log_of(replica).and_then(&value);
    let leaders =
        partition.replicas.iter().find(|replica| Some(replica.broker) == partition.leader).and_then(of);
    let cell = |offset: i64| {
        let ahead =
            leaders.map(|leaders| i128::from(offset) - i128::from(leaders)).filter(|ahead| *ahead != 0);
        let in_words = |ahead: i128| {
            format!("{} {}", format::count(ahead.abs()), if ahead > 0 { "ahead" } else { "behind" })
        };
        Cell { text: format::count(offset), difference: ahead.map(in_words) }
    };
    Row { label, cells: partition.replicas.iter().map(|replica| of(replica).map(cell)).collect() }
}

fn log_rows(partition: &PartitionReplicas) -> Vec<Row> {
    let plain = |label: &str, text: fn(&ReplicaLog) -> String| {
        let cell = |log| Cell { text: text(log), difference: None };
        Row {
            label: label.to_owned(),
            cells: partition.replicas.iter().map(|it| log_of(it).map(cell)).collect(),
        }
    };
    let offsets =
        OFFSETS.map(|(label, value)| offset_row(partition, label.to_owned(), |log| Some(value(log))));
    let others = [
        offset_row(partition, "Leader epoch".to_owned(), |log| Some(log.leader_epoch.into())),
        plain("Open transactions", |log| format::count(log.open_transactions)),
        plain("Size", |log| format::bytes(log.bytes)),
        plain("Segments", |log| format::count(log.segments)),
    ];
    offsets.into_iter().chain(others).collect()
}

/// The start offset of each leader epoch that any replica has, the latest first.
fn epoch_rows(partition: &PartitionReplicas) -> Vec<Row> {
    let logs = partition.replicas.iter().filter_map(log_of);
    let epochs: BTreeSet<i32> = logs.flat_map(|log| &log.epochs).map(|entry| entry.epoch).collect_by_insert();
    let start = |log: &ReplicaLog, epoch| Some(log.epochs.iter().find(|entry| entry.epoch == epoch)?.start);
    let row = |epoch| offset_row(partition, format!("Start of epoch {epoch}"), |log| start(log, epoch));
    epochs.into_iter().rev().map(row).collect()
}

/// The labels of a replica, with their tones.
fn badges(replica: &Replica, partition: &PartitionReplicas) -> Vec<(&'static str, &'static str)> {
    let is_leader = partition.leader == Some(replica.broker);
    let all = [
        (is_leader, "Leader", "info"),
        (!is_leader && log_of(replica).is_some_and(|log| log.is_leader), "Still acts as leader", "bad"),
        (replica.is_in_sync, "In ISR", "ok"),
        (!replica.is_in_sync, "Not in ISR", if replica.is_adding { "" } else { "warn" }),
        (replica.is_eligible, "In ELR", ""),
        (replica.is_adding, "Being added", ""),
        (replica.is_removing, "Being removed", ""),
        (replica.is_fenced, "Fenced", "bad"),
        (replica.state == ReplicaState::NotOpen, "Log not open", "warn"),
        (replica.state == ReplicaState::Silent, "Not responding", "bad"),
    ];
    all.into_iter().filter(|badge| badge.0).map(|(_, text, tone)| (text, tone)).collect()
}

#[cfg(test)]
#[path = "replicas_test.rs"]
mod tests;
