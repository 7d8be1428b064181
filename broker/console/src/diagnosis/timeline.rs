//! The timeline: why leaders changed, replicas left the ISR, brokers were fenced and groups rebalanced.

use super::explanation::{Explanation, explain};
use super::{optional_number, rows_before, selected, warn_of_silent};
use crate::prelude::*;
use crate::ui::paging::PAGE_ROWS;
use http::inspection::{Change, EventKind, TimelineEvent, TimelineQuery};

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
    pub rows: Vec<(TimelineEvent, Explanation)>,
}

impl Events {
    pub fn new(events: Vec<TimelineEvent>) -> Events {
        let row = |event: TimelineEvent| {
            let explanation = explain(&event.change);
            (event, explanation)
        };
        Events { rows: events.into_iter().map(row).collect() }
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
    let timeline = cx.session.node().inspection().timeline(cx.session.identity(), query).await?;
    let number = parameters.page.unwrap_or(1).max(1);
    let content = Filtered {
        parameters: &parameters,
        list: Events::new(timeline.events),
        number,
        newer: (number > 1).then(|| parameters.href(number - 1)),
        older: timeline.has_more.then(|| parameters.href(number + 1)),
    };
    let page = Page::new("Timeline", &content).subtitle("What changed in the cluster, and why");
    // New events would shift an older page while the user reads it.
    let page = if number == 1 { page.live() } else { page };
    Ok(warn_of_silent(page, &timeline.silent, "rebalances and elections"))
}
