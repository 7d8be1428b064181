//! The page of a share group: its start offset, lag and records in flight in each partition.

use super::detail::frame;
use crate::prelude::*;
use client::admin::{Admin, GroupDescription, ShareOffset, TopicPartition};
use http::inspection::PartitionInFlight;
use model::CollectByInsert;
use std::collections::BTreeMap;

#[derive(Template)]
#[template(path = "groups/share.html")]
struct Share<'a> {
    group: &'a GroupDescription,
    lag: String,
    acquired: i64,
    released: i64,
    dead_letters: Option<DeadLetters>,
    has_partitions: bool,
    rows: Vec<(&'a TopicPartition, &'a ShareOffset, Option<&'a PartitionInFlight>)>,
    pager: Pager,
}

struct DeadLetters {
    topic: String,
    /// The number of dropped dead letters, with what it covers.
    dropped: String,
    /// The reasons why the topic gets no dead letters.
    problems: Vec<String>,
}

pub(super) async fn show(
    cx: &Context,
    admin: &mut Admin,
    group: &GroupDescription,
    paging: &Paging,
) -> Result<Page> {
    let offsets = admin.share_group_offsets(&group.id).await?;
    let in_flight = cx.session.node().inspection().share_group(cx.session.identity(), &group.id).await?;
    let by_partition: BTreeMap<TopicPartition, &PartitionInFlight> = in_flight
        .partitions
        .iter()
        .map(|at| (TopicPartition::new(&at.topic, at.partition), at))
        .collect_by_insert();
    let partitions = offsets.0.iter().filter(|(at, _)| paging.matches(&at.topic));
    let (rows, pager) =
        paging.cut(partitions.map(|(at, offset)| (at, offset, by_partition.get(at).copied())).collect());
    let content = Share {
        group,
        lag: offsets.lag().map_or("–".to_owned(), format::count),
        acquired: by_partition.values().map(|at| at.acquired).sum(),
        released: by_partition.values().map(|at| at.released).sum(),
        dead_letters: dead_letters(cx, admin, &group.id).await?,
        has_partitions: !offsets.0.is_empty(),
        rows,
        pager,
    };
    let mut page = frame(group, &content, false);
    for problem in content.dead_letters.iter().flat_map(|it| &it.problems) {
        page = page.warning(format!("Dead letters do not reach their topic, because {problem}."));
    }
    Ok(match &in_flight.silent[..] {
        [] => page,
        silent => page.warning(format!(
            "The records in flight leave out the brokers that did not respond: {}.",
            format::list(silent)
        )),
    })
}

/// `None` if the group has no dead-letter topic, or if its configs cannot be described.
async fn dead_letters(cx: &Context, admin: &mut Admin, group: &str) -> Result<Option<DeadLetters>> {
    let Ok(Some(topic)) = admin.dead_letter_topic(group).await else { return Ok(None) };
    let problems = admin.dead_letter_problems(&topic).await;
    let counted = cx.session.node().inspection().dropped_dead_letters(cx.session.identity(), group).await?;
    let mut dropped = format!("{} since the brokers started", format::count(counted.count));
    if !counted.silent.is_empty() {
        dropped += &format!(", without the brokers that did not respond: {}", format::list(&counted.silent));
    }
    Ok(Some(DeadLetters { topic, dropped, problems }))
}

/// Such as "1×: 480, 3×: 2".
fn deliveries(partition: &PartitionInFlight) -> String {
    let counts = partition.by_deliveries.iter();
    Vec::from_iter(counts.map(|(times, records)| format!("{times}×: {}", format::count(*records)))).join(", ")
}
