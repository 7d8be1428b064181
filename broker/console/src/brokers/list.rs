//! The list of brokers, with the replicas and the disk usage of each.

use super::{Counts, all_log_dirs, disk_usage, disk_warning, state};
use crate::partial;
use crate::prelude::*;
use client::admin::{BrokerDescription, LogDirDescription};
use futures_util::future::join3;

#[derive(Template)]
#[template(path = "brokers/list.html")]
struct List {
    rows: Vec<Row>,
    controller: Option<i32>,
    pager: Pager,
}

struct Row {
    broker: BrokerDescription,
    state: (&'static str, &'static str),
    counts: Counts,
    /// Empty if the broker did not report them.
    directories: Vec<LogDirDescription>,
}

pub(super) async fn show(cx: Context, paging: Paging) -> Result<Page> {
    let (mut admin, mut sizes) = (partial::admin(&cx).await?, partial::admin(&cx).await?);
    let (brokers, pager) = paging.cut(admin.brokers().await?);
    let quorum = partial::optional(&cx, admin.quorum());
    let (quorum, topics, log_dirs) = join3(quorum, admin.topics_and_moves(), all_log_dirs(&mut sizes)).await;
    let ((topics, moves), mut log_dirs) = (topics?, log_dirs?);
    let requests = partial::requests(&cx).await?;
    let row = |broker: BrokerDescription| {
        let directories = log_dirs.remove(&broker.id).unwrap_or(Ok(Vec::new()));
        let is_silent = directories.as_ref().is_err_and(|error| error.code().is_none());
        let state = state(broker.id, broker.is_fenced, is_silent, &requests);
        Row {
            state,
            counts: Counts::of(broker.id, &topics, &moves),
            directories: directories.unwrap_or_default(),
            broker,
        }
    };
    let rows = brokers.into_iter().map(row).collect();
    let controller = quorum.and_then(|quorum| quorum.leader);
    Ok(Page::new("Brokers", &List { rows, controller, pager }).live())
}

fn stored_bytes(directories: &[LogDirDescription]) -> u64 {
    directories.iter().map(LogDirDescription::stored_bytes).sum()
}

fn offline_count(directories: &[LogDirDescription]) -> usize {
    directories.iter().filter(|directory| directory.is_offline).count()
}
