//! The timeline: why leaders changed, replicas left the ISR, brokers were fenced and groups rebalanced.

use super::explanation::{Explanation, explain_disk, explain_event};
use super::{optional_number, rows_before, selected, warn_of_silent};
use crate::prelude::*;
use crate::ui::paging::PAGE_ROWS;
use futures_util::future::join;
use http::inspection::{Change, DiskChange, EventKind, TimelineEvent, TimelineQuery};
use std::cmp::Reverse;

pub(super) const PATH: &str = "/console/timeline";

const KINDS: &[(&str, &str, Option<EventKind>)] = &[
    ("", "All", None),
    ("leader", "Leader changes", Some(EventKind::Leader)),
    ("isr", "ISR changes", Some(EventKind::Isr)),
    ("broker", "Brokers", Some(EventKind::Broker)),
    ("controller", "Controller elections", Some(EventKind::Controller)),
    ("rebalance", "Rebalances", Some(EventKind::Rebalance)),
];

/// The filter form. An empty field selects everything.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Parameters {
    kind: String,
    topic: String,
    partition: String,
    group: String,
    page: Option<usize>,
}

impl Parameters {
    fn filters(&self) -> Vec<(&str, &str)> {
        let all = [
            ("kind", &self.kind),
            ("topic", &self.topic),
            ("partition", &self.partition),
            ("group", &self.group),
        ];
        all.into_iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| (name, value.as_str()))
            .collect()
    }

    fn href(&self, page: usize) -> String {
        url::with_query(&url::with_query(PATH, &self.filters()), &[("page", &page.to_string())])
    }
}

/// A list of events, for a card of any page.
#[derive(Template)]
#[template(path = "diagnosis/events.html")]
pub(crate) struct Events {
    /// Newest first.
    pub rows: Vec<Row>,
}

/// One entry of the list.
pub(crate) struct Row {
    time_ms: i64,
    explanation: Explanation,
    /// `None` for the change of a disk.
    event: Option<TimelineEvent>,
}

impl Events {
    /// The events, and the changes of `disks` whose time `is_listed`.
    pub fn new(events: Vec<TimelineEvent>, disks: &[DiskChange], is_listed: impl Fn(i64) -> bool) -> Events {
        let of_event = |event: TimelineEvent| Row {
            time_ms: event.time_ms,
            explanation: explain_event(&event, disks),
            event: Some(event),
        };
        let of_disk =
            |disk: &DiskChange| Row { time_ms: disk.time_ms, explanation: explain_disk(disk), event: None };
        let listed = disks.iter().filter(|disk| is_listed(disk.time_ms)).map(of_disk);
        let mut rows: Vec<Row> = events.into_iter().map(of_event).chain(listed).collect();
        rows.sort_by_key(|row| Reverse(row.time_ms));
        Events { rows }
    }
}

#[derive(Template)]
#[template(path = "diagnosis/timeline.html")]
struct Filtered<'a> {
    parameters: &'a Parameters,
    list: Events,
    number: usize,
    newer: Option<String>,
    older: Option<String>,
}

pub(super) async fn page(cx: Context, Query(parameters): Query<Parameters>) -> Result<Page> {
    let named = |name: &str| (!name.is_empty()).then(|| name.to_owned());
    let query = TimelineQuery {
        topic: named(parameters.topic.trim()),
        partition: optional_number("partition", &parameters.partition)?,
        group: named(&parameters.group),
        kind: selected("kind", &parameters.kind, KINDS)?,
        skip: rows_before(parameters.page),
        limit: PAGE_ROWS,
    };
    let has_brokers = (&query.topic, query.partition, &query.group) == (&None, None, &None)
        && query.kind.is_none_or(|kind| kind == EventKind::Broker);
    let (inspection, identity) = (cx.session.node().inspection(), cx.session.identity());
    let disks = async { if has_brokers { inspection.disk_changes(identity).await.ok() } else { None } };
    let (timeline, disks) = join(inspection.timeline(identity, query), disks).await;
    let (timeline, number) = (timeline?, parameters.page.unwrap_or(1).max(1));
    let time = |event: Option<&TimelineEvent>| event.map_or(i64::MIN, |event| event.time_ms);
    let newest = if number == 1 { i64::MAX } else { time(timeline.events.first()) };
    let oldest = time(timeline.events.last().filter(|_| timeline.has_more));
    let is_on_page = |time_ms| (oldest..=newest).contains(&time_ms);
    let content = Filtered {
        parameters: &parameters,
        list: Events::new(timeline.events, &disks.unwrap_or_default(), is_on_page),
        number,
        newer: (number > 1).then(|| parameters.href(number - 1)),
        older: timeline.has_more.then(|| parameters.href(number + 1)),
    };
    let page = Page::new("Timeline", &content).subtitle("What changed in the cluster, and why");
    // New events would shift an older page while the user reads it.
    let page = if number == 1 { page.live() } else { page };
    Ok(warn_of_silent(page, &timeline.silent, "rebalances and elections"))
}
