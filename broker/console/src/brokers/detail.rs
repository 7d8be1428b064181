//! One broker: its log directories, its replicas and its configs.

use super::{Counts, LIST, all_log_dirs, disk_usage, disk_warning, state};
use crate::partial;
use crate::prelude::*;
use client::admin::{
    Admin, AdminError, BrokerDescription, ConfigEntry, ConfigResource, ConfigSource, DirectoryMove,
    LogDirDescription,
};
use futures_util::future::join;
use model::CollectByInsert;
use std::cmp::Reverse;
use std::collections::BTreeMap;

const MOVES_SHOWN_MAX: usize = 10;

#[derive(Template)]
#[template(path = "brokers/replicas.html")]
struct Replicas<'a> {
    counts: Counts,
    directories: &'a [LogDirDescription],
    /// The first moves between the directories, those that have copied the most first.
    moves: Vec<DirectoryMove>,
    further_moves: usize,
    rows: Vec<Replica<'a>>,
    pager: Pager,
}

struct Replica<'a> {
    topic: &'a str,
    partition: i32,
    is_leader: bool,
    is_in_sync: bool,
    is_adding: bool,
    bytes: Option<u64>,
    directory: Option<&'a str>,
    /// Whether the broker has responded without this log.
    is_not_open: bool,
}

#[derive(Template)]
#[template(path = "brokers/configs.html")]
struct Configs {
    rows: Vec<ConfigEntry>,
    pager: Pager,
}

/// The broker's replicas: those that are out of sync, and then the largest first.
pub(super) async fn replicas(cx: Context, paging: Paging, Path(id): Path<i32>) -> Result<Page> {
    let (mut admin, mut sizes) = (partial::admin(&cx).await?, partial::admin(&cx).await?);
    let broker = find(&mut admin, id).await?;
    let (topics, log_dirs) = join(admin.topics_and_moves(), all_log_dirs(&mut sizes)).await;
    let directories = log_dirs?.remove(&id).unwrap_or(Err(AdminError::Unreachable("fenced".to_owned())));
    let ((topics, moves), error) = (topics?, directories.as_ref().err());
    let directories = directories.as_deref().unwrap_or_default();
    let logs = directories.iter().flat_map(|it| it.replicas.iter().map(|log| (log, it.path.as_str())));
    let logs: BTreeMap<_, _> = logs
        .map(|(log, path)| ((&log.partition.topic, log.partition.partition), (log.bytes, path)))
        .collect_by_insert();
    let mut rows = Vec::new();
    for topic in topics.iter().filter(|topic| paging.matches(&topic.name)) {
        rows.extend(topic.partitions.iter().filter(|at| at.replicas.contains(&id)).map(|at| Replica {
            topic: &topic.name,
            partition: at.index,
            is_leader: at.leader == Some(id),
            is_in_sync: at.in_sync.contains(&id),
            is_adding: moves.adding(&topic.name, at.index, &at.replicas).contains(&id),
            bytes: logs.get(&(&topic.name, at.index)).map(|(bytes, _)| *bytes),
            directory: logs.get(&(&topic.name, at.index)).map(|(_, path)| *path),
            is_not_open: error.is_none() && !logs.contains_key(&(&topic.name, at.index)),
        }));
    }
    rows.sort_by_key(|row| (row.is_in_sync && !row.is_not_open, Reverse(row.bytes)));
    let (rows, pager) = paging.cut(rows);
    let counts = Counts::of(id, &topics, &moves);
    let mut moves = DirectoryMove::of_broker(id, directories);
    moves.sort_by_key(|at| Reverse(at.progress.copied_bytes));
    let further_moves = moves.len().saturating_sub(MOVES_SHOWN_MAX);
    moves.truncate(MOVES_SHOWN_MAX);
    let content = Replicas { counts, directories, moves, further_moves, rows, pager };
    let page = frame(&broker, &content, false, error, &partial::requests(&cx).await?).live();
    Ok(partial::warn(page, "log directories", error.map(|error| (&id, error))))
}

/// The broker's configs: those that are set, and then the defaults.
pub(super) async fn configs(cx: Context, paging: Paging, Path(id): Path<i32>) -> Result<Page> {
    let mut admin = partial::admin(&cx).await?;
    let broker = find(&mut admin, id).await?;
    let (mut rows, error) = match admin.describe_configs(&ConfigResource::Broker(id)).await {
        Ok(rows) => (rows, None),
        Err(error) if error.code().is_none() => (Vec::new(), Some(error)),
        Err(error) => return Err(error.into()),
    };
    rows.retain(|config| paging.matches(&config.name));
    rows.sort_by_key(|config| config.source == ConfigSource::Default);
    let (rows, pager) = paging.cut(rows);
    let page = frame(&broker, &Configs { rows, pager }, true, error.as_ref(), &partial::requests(&cx).await?);
    Ok(partial::warn(page, "configs", error.as_ref().map(|error| (&id, error))))
}

async fn find(admin: &mut Admin, id: i32) -> Result<BrokerDescription> {
    let broker = admin.brokers().await?.into_iter().find(|broker| broker.id == id);
    broker.ok_or_else(|| PageError::not_found(format!("Broker {id} is not registered.")))
}

/// The title and the tabs that the pages of a broker share. `error` is that of a request to the broker.
fn frame(
    broker: &BrokerDescription,
    content: &impl Template,
    shows_configs: bool,
    error: Option<&AdminError>,
    requests: &balancer::State,
) -> Page {
    let (state, tone) =
        state(broker.id, broker.is_fenced, error.is_some_and(|error| error.code().is_none()), requests);
    let endpoint = broker.endpoint.as_ref().map(ToString::to_string);
    let rack = broker.rack.as_ref().map(|rack| format!("rack {rack}"));
    Page::new(format!("Broker {}", broker.id), content)
        .crumb("Brokers", LIST)
        .badge(state, tone)
        .subtitle(format::list(endpoint.into_iter().chain(rack)))
        .tab("Replicas", url::broker(broker.id), !shows_configs)
        .tab("Configs", format!("{}/configs", url::broker(broker.id)), shows_configs)
        .secondary("Drain", format!("/console/reassignments/plan?goal=drain&brokers={}", broker.id))
}

/// Where a config's value comes from.
fn source(config: &ConfigEntry) -> &'static str {
    match config.source {
        ConfigSource::Broker => "This broker, dynamic",
        ConfigSource::BrokerDefaults => "All brokers, dynamic",
        ConfigSource::Static => "Startup settings",
        ConfigSource::Default => "Default",
        other => other.name(),
    }
}
