//! The list of topics. It asks the brokers only about the topics on the page.

use super::usage::Usage;
use super::{badge, is_internal, name_of, replication_factor, tiers};
use crate::partial;
use crate::prelude::*;
use client::admin::{TIERED_CONFIG, enables_tiering};
use protocol::messages::metadata::MetadataResponseTopic;
use std::collections::BTreeMap;

const POLICY: &str = "cleanup.policy";
const RETENTION: &str = "retention.ms";

#[derive(Template)]
#[template(path = "topics/list.html")]
struct List {
    rows: Vec<Row>,
    pager: Pager,
    has_topics: bool,
}

struct Row {
    name: String,
    is_internal: bool,
    badge: Option<(&'static str, &'static str)>,
    partitions: usize,
    replicas: usize,
    offsets: Option<i64>,
    bytes: Option<u64>,
    is_tiered: bool,
    remote_bytes: Option<u64>,
    retention: String,
}

pub(super) async fn list(cx: Context, paging: Paging) -> Result<Page> {
    let mut topics = cx.topics().await?;
    let has_topics = !topics.is_empty();
    topics.retain(|topic| paging.matches(name_of(topic)));
    topics.sort_by_key(is_internal);
    let (topics, pager) = paging.cut(topics);
    let moves = partial::moves(&cx, &topics).await?;
    let mut admin = cx.admin().await?;
    let usage = Usage::of(&cx, &mut admin, &topics).await?;
    let names: Vec<String> = topics.iter().map(|topic| name_of(topic).to_owned()).collect();
    let configs = admin.topic_config_values(&names, &[POLICY, RETENTION, TIERED_CONFIG]).await?;
    let is_tiered = |name: &String| configs.get(name).is_some_and(enables_tiering);
    let report =
        tiers::describe(&cx, &Vec::from_iter(names.iter().filter(|it| is_tiered(it)).cloned())).await?;
    let row = |(topic, name): (&MetadataResponseTopic, String)| {
        let (offsets, bytes) = usage.totals(topic);
        Row {
            is_internal: is_internal(topic),
            badge: badge(topic, &moves),
            partitions: topic.partitions.len(),
            replicas: replication_factor(topic, &moves),
            offsets,
            bytes,
            is_tiered: is_tiered(&name),
            remote_bytes: tiers::total(&report, topic, |it| it.remote_bytes),
            retention: configs.get(&name).and_then(retention).unwrap_or_else(|| "–".into()),
            name,
        }
    };
    let rows = topics.iter().zip(names).map(row).collect();
    Ok(Page::new("Topics", &List { rows, pager, has_topics }).action("Create topic", "/console/create-topic"))
}

fn retention(configs: &BTreeMap<String, String>) -> Option<String> {
    let (policy, ms) = (configs.get(POLICY)?, configs.get(RETENTION)?.parse::<i64>().ok()?);
    Some(match (policy.contains("compact"), policy.contains("delete") && ms >= 0) {
        (true, true) => format!("Compacted, {}", format::duration_ms(ms)),
        (true, false) => "Compacted".into(),
        (false, true) => format::duration_ms(ms),
        (false, false) => "No time limit".into(),
    })
}
