//! The Partitions tab of a topic.

use super::tiers::{self, TierRow};
use super::usage::Usage;
use super::{Health, Tab, health, is_internal, topic_page};
use crate::partial;
use crate::prelude::*;
use protocol::messages::metadata::MetadataResponsePartition;

#[derive(Template)]
#[template(path = "topics/partitions.html")]
struct Partitions<'a> {
    topic: &'a str,
    is_internal: bool,
    rows: Vec<Row>,
    pager: Pager,
    offsets: Option<i64>,
    size: Option<u64>,
    in_sync: usize,
    total: usize,
    tiers: Option<Tiers>,
}

/// What the page shows of a tiered topic.
struct Tiers {
    rows: Vec<TierRow>,
    remote_bytes: Option<u64>,
    copy_lag_bytes: Option<u64>,
    store_failures: Vec<(i32, String)>,
}

struct Row {
    index: i32,
    badge: Option<(&'static str, &'static str)>,
    leader: Option<i32>,
    replicas: String,
    in_sync: String,
    /// The log start offset and the high watermark.
    offsets: Option<(i64, i64)>,
    bytes: Option<u64>,
}

pub(super) async fn partitions(cx: Context, Path(name): Path<String>, paging: Paging) -> Result<Page> {
    let topic = cx.topic(&name).await?;
    let moves = partial::moves(&cx, std::slice::from_ref(&topic)).await?;
    let usage = Usage::of(&cx, &mut cx.admin().await?, std::slice::from_ref(&topic)).await?;
    let row = |partition: &MetadataResponsePartition| Row {
        index: partition.partition_index,
        badge: health(&name, partition, &moves).badge(),
        leader: Some(partition.leader_id).filter(|id| *id >= 0),
        replicas: format::list(&partition.replica_nodes),
        in_sync: format::list(&partition.isr_nodes),
        offsets: usage.offsets(&name, partition.partition_index).map(|it| (it.start, it.end)),
        bytes: usage.bytes(&name, partition.partition_index),
    };
    let ((shown, pager), (offsets, bytes)) =
        (paging.cut(Vec::from_iter(&topic.partitions)), usage.totals(&topic));
    let tiers = tiers::of_topic(&cx, &name).await?.map(|report| {
        let row = |index| {
            TierRow::new(index, report.of(&name, index), usage.offsets(&name, index).map(|it| it.end))
        };
        Tiers {
            rows: shown.iter().map(|at| row(at.partition_index)).collect(),
            remote_bytes: tiers::total(&report, &topic, |it| it.remote_bytes),
            copy_lag_bytes: tiers::total(&report, &topic, |it| Some(it.copy_lag?.bytes)),
            store_failures: report.store_failures.into_iter().collect(),
        }
    });
    let content = Partitions {
        topic: &name,
        is_internal: is_internal(&topic),
        rows: shown.into_iter().map(row).collect(),
        pager,
        offsets,
        size: bytes,
        in_sync: topic.partitions.iter().filter(|it| health(&name, it, &moves) <= Health::Moving).count(),
        total: topic.partitions.len(),
        tiers,
    };
    Ok(topic_page(&name, &topic, &moves, Tab::Partitions, &content).live())
}
