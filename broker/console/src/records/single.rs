//! One record on a page of its own, and its key or value as a file.

use super::content::{Extent, ShownRecord};
use super::decode::{Schemas, Side, bytes_of};
use super::export::attachment;
use super::leaders::{Leaders, describe_failures};
use super::query::Start;
use super::search::{Budget, Direction, Hit, Matcher, Search, Span};
use crate::prelude::*;
use axum::Extension;
use axum::http::header::CONTENT_TYPE;
use http::ReadLimit;
use model::time::Duration;
use std::collections::BTreeMap;

#[derive(Deserialize)]
pub(super) struct Position {
    partition: i32,
    offset: i64,
    /// `key` or `value`, for a download.
    part: Option<String>,
}

#[derive(Template)]
#[template(path = "records/single.html")]
struct Single<'a> {
    topic: &'a str,
    record: ShownRecord,
    download: String,
}

pub(super) async fn show(
    cx: Context,
    Extension(limit): Extension<ReadLimit>,
    Path(topic): Path<String>,
    Query(at): Query<Position>,
) -> Result<Page> {
    let _permit = limit.acquire(&cx.session.identity().principal)?;
    let (mut leaders, hit) = read(&cx, &topic, &at).await?;
    let (mut schemas, path) = (Schemas::default(), url::topic(&topic));
    leaders.load_schemas(&hit.record, &mut schemas).await;
    let Position { partition, offset, .. } = at;
    let record = ShownRecord::new(&topic, &hit, &schemas, Extent::PAGE);
    let download = format!("{path}/record/download?partition={partition}&offset={offset}");
    let page = Page::new(
        format!("Partition {partition}, offset {offset}"),
        &Single { topic: &topic, record, download },
    )
    .crumb("Topics", "/console/topics")
    .crumb(&topic, &path)
    .secondary("Browse from here", format!("{path}?partitions={partition}&from=offset&at={offset}"));
    Ok(schemas.problem.into_iter().fold(page, Page::warning))
}

pub(super) async fn download(
    cx: Context,
    Extension(limit): Extension<ReadLimit>,
    Path(topic): Path<String>,
    Query(at): Query<Position>,
) -> Result<Response> {
    let _permit = limit.acquire(&cx.session.identity().principal)?;
    let (_, hit) = read(&cx, &topic, &at).await?;
    let side = if at.part.as_deref() == Some("key") { Side::Key } else { Side::Value };
    let bytes = bytes_of(&hit.record, side)
        .ok_or_else(|| PageError::not_found(format!("The {} is null.", side.name())))?;
    let response = ([(CONTENT_TYPE, "application/octet-stream")], bytes.clone()).into_response();
    Ok(attachment(response, &format!("{topic}-{}-{}-{}.bin", at.partition, at.offset, side.name())))
}

async fn read(
    cx: &Context,
    topic: &str,
    &Position { partition, offset, .. }: &Position,
) -> Result<(Leaders, Hit)> {
    let metadata = cx.topic(topic).await?;
    if !metadata.partitions.iter().any(|it| it.partition_index == partition) {
        return Err(PageError::not_found(format!("The topic has no partition {partition}.")));
    }
    let mut leaders = Leaders::new(cx, topic, &metadata);
    let offsets = leaders.offsets(&[partition], Start::Oldest).await.remove(&partition);
    let offsets = offsets.expect("each partition has a result").map_err(PageError::unavailable)?;
    let missing = || {
        PageError::not_found(format!(
            "Partition {partition} has no record at offset {offset}. The offset is a transaction marker, has not been \
             written yet, or was removed by retention or compaction."
        ))
    };
    if !(offsets.log_start..offsets.high_watermark).contains(&offset) {
        return Err(missing());
    }
    let span = Span { offsets: offset..offset + 1, last_stable_offset: offsets.last_stable };
    let (matcher, schemas) = (Matcher::default(), Schemas::default());
    let mut search = Search { direction: Direction::Forward, matcher, includes_aborted: true, schemas };
    let budget = Budget { hits: 1, time: Duration::ZERO, bytes: 0 };
    let mut step = search.step(&mut leaders, BTreeMap::from([(partition, span)]), budget).await;
    match (step.hits.pop(), describe_failures(&step.failures).pop().or(step.skipped.pop())) {
        (Some(hit), _) => Ok((leaders, hit)),
        (None, Some(why)) => Err(PageError::unavailable(why)),
        (None, None) if step.remaining.is_empty() => Err(missing()),
        (None, None) => {
            Err(PageError::unavailable("The principal has used up its consumer quota. Try again later."))
        }
    }
}
