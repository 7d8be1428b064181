//! The Records tab of a topic. Each request runs one step of a search.
//!
//! `records.js` requests this page again to continue a search or to follow the topic, and moves the new rows
//! into its table. Without JavaScript, a link continues the search.

use super::content::{Extent, ShownRecord};
use super::cursor::Cursor;
use super::leaders::{Leaders, describe_failures};
use super::query::{PARTITIONS_MAX, Parameters, Selection, Start};
use super::search::{Budget, Direction};
use crate::partial;
use crate::prelude::*;
use crate::topics::{Tab, topic_page};
use axum::Extension;
use http::ReadLimit;
use model::time::Duration;
use std::collections::BTreeMap;

/// The time of the first step of a search, which the user waits for before the page appears.
const FIRST_STEP_TIME: Duration = Duration::from_millis(300);
const STEP_TIME: Duration = Duration::from_secs(2);
const STEP_BYTES: u64 = 1 << 30;

#[derive(Template)]
#[template(path = "records/browse.html")]
struct Browse {
    path: String,
    form: Parameters,
    results: Option<Results>,
}

#[derive(Default)]
struct Results {
    rows: Vec<ShownRecord>,
    limit: usize,
    warnings: Vec<String>,
    /// A message for each batch that could not be decoded.
    skipped: Vec<String>,
    /// The number of offsets that `read_committed` hides.
    unstable: i64,
    /// The URL of the next step, if offsets remain.
    next: Option<String>,
    /// The URL that returns the records after these, if the page can follow the topic.
    follow: Option<String>,
    /// `done`, `full`, `failed`, or `paused` if the budget was spent.
    state: &'static str,
    records_read: u64,
    bytes_read: u64,
    offsets_remaining: i64,
}

pub(super) async fn browse(
    cx: Context,
    Extension(limit): Extension<ReadLimit>,
    Path(name): Path<String>,
    Query(form): Query<Parameters>,
) -> Result<Page> {
    let topic = cx.topic(&name).await?;
    let moves = partial::moves(&cx, std::slice::from_ref(&topic)).await?;
    let selected = form.selection().and_then(|it| Ok((it.partitions(topic.partitions.len() as i32)?, it)));
    let page = |form, results| {
        topic_page(&name, &topic, &moves, Tab::Records, &Browse { path: url::topic(&name), form, results })
            .script("records.js")
    };
    let (partitions, selection) = match selected {
        Ok(selected) => selected,
        Err(why) => return Ok(page(form, None).error(why)),
    };
    let _permit = limit.acquire(&cx.session.identity().principal)?;
    let results = step(Leaders::new(&cx, &name, &topic), &name, partitions, &form, &selection).await;
    Ok(page(form, Some(results)))
}

async fn step(
    mut leaders: Leaders,
    topic: &str,
    mut partitions: Vec<i32>,
    form: &Parameters,
    selection: &Selection,
) -> Results {
    let mut results = Results { limit: selection.limit, ..Results::default() };
    if let Some(first_omitted) = partitions.get(PARTITIONS_MAX) {
        results.warnings.push(format!(
            "A search reads {PARTITIONS_MAX} partitions at most. To read those from {first_omitted} on, enter a range \
             under Partitions."
        ));
        partitions.truncate(PARTITIONS_MAX);
    }
    // A partition whose offsets are not known keeps the position that the request has for it.
    let kept = |cursor: &Option<Cursor>, partition| cursor.as_ref().and_then(|it| *it.0.get(&partition)?);
    let (mut next, mut ends) = (Cursor::default(), Cursor::default());
    let (mut spans, mut failures) = (BTreeMap::new(), BTreeMap::new());
    for (partition, offsets) in leaders.offsets(&partitions, selection.start).await {
        match offsets {
            Ok(offsets) => {
                spans.insert(partition, selection.span(partition, &offsets));
                ends.0.insert(partition, Some(selection.end(&offsets)));
                results.unstable += offsets.high_watermark - selection.end(&offsets);
            }
            Err(why) => {
                failures.insert(partition, why);
                next.0.insert(partition, kept(&selection.cursor, partition));
                ends.0.insert(partition, kept(&selection.after, partition));
            }
        }
    }
    let is_first = form.has_filter() && selection.cursor.is_none() && selection.after.is_none();
    let budget = Budget {
        hits: selection.limit,
        time: if is_first { FIRST_STEP_TIME } else { STEP_TIME },
        bytes: STEP_BYTES,
    };
    let mut search = form.search(selection, selection.direction());
    let step = search.step(&mut leaders, spans, budget).await;
    for hit in &step.hits {
        leaders.load_schemas(&hit.record, &mut search.schemas).await;
        results.rows.push(ShownRecord::new(topic, hit, &search.schemas, Extent::ROW));
        runtime::yield_now().await;
    }
    for (partition, span) in &step.remaining {
        let is_forward = search.direction == Direction::Forward;
        next.0.insert(*partition, Some(if is_forward { span.offsets.start } else { span.offsets.end }));
        results.offsets_remaining += span.offsets.end - span.offsets.start;
    }
    failures.extend(step.failures);
    results.state = match () {
        () if step.is_full || (step.hits.len() == selection.limit && !next.0.is_empty()) => "full",
        () if next.0.is_empty() => "done",
        () if next.0.len() == failures.len() => "failed",
        () => "paused",
    };
    results.warnings.extend(describe_failures(&failures).into_iter().chain(search.schemas.problem));
    let path = url::topic(topic);
    results.next = (!next.0.is_empty()).then(|| form.url(&path, ("cursor", &next.to_string())));
    let can_follow = selection.start == Start::Newest && selection.cursor.is_none();
    results.follow = can_follow.then(|| form.url(&path, ("after", &ends.to_string())));
    Results { records_read: step.records_read, bytes_read: step.bytes_read, skipped: step.skipped, ..results }
}

impl Browse {
    fn export_url(&self, format: &str) -> String {
        self.form.url(&format!("{}/export", self.path), ("format", format))
    }
}
