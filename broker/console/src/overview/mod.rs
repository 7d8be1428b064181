//! The first page: the health of the cluster, and its throughput, latency and lag over the last hour.

mod health;

use crate::diagnosis::warn_of_silent;
use crate::partial;
use crate::prelude::*;
use client::admin::{AdminError, StorageStatus, TopicDescription};
use futures_util::future::{join, join3};
use health::Health;
use http::inspection::{History, HistoryPoint};

/// The shortest and the longest time that the charts show.
const SPAN_MS_MIN: i64 = 300_000;
const SPAN_MS_MAX: i64 = 3_600_000;

pub(crate) fn routes() -> Router {
    Router::new().route(url::ROOT, get(overview))
}

#[derive(Template)]
#[template(path = "overview/overview.html")]
struct Overview {
    health: Health,
    /// The number of partitions that are being reassigned.
    moving: usize,
    /// The brokers in maintenance, and those that are being decommissioned.
    requests: balancer::State,
    controller: String,
    /// This node's address for clients.
    address: String,
    charts: Vec<Chart>,
}

async fn overview(cx: Context) -> Result<Page> {
    let (node, mut admin) = (cx.session.node(), partial::admin(&cx).await?);
    let (for_quorum, cluster) = (partial::admin(&cx).await?, cx.brokers().await?);
    let brokers = admin.brokers().await?;
    let history = node.inspection().history(cx.session.identity());
    let with_storage = async {
        let (mut topics, moves) = admin.topics_and_moves().await?;
        let moving = moves.exclude_adding(&mut topics);
        let (directories, registry) =
            join(partial::optional(&cx, admin.describe_log_dirs(None)), registry_failure(&cx, &topics)).await;
        let storage = match directories {
            Some(live) => admin.storage_status(&topics, live, partial::FENCED_TIMEOUT).await,
            None => StorageStatus::default(),
        };
        Ok::<_, AdminError>((topics, moving, storage, registry))
    };
    let (described, quorum, history) =
        join3(with_storage, partial::in_time(&cx, for_quorum.quorum()), history).await;
    let (topics, moving, storage, registry) = described?;
    // A principal without Describe on the cluster sees neither the quorum nor the history.
    let is_denied = history.is_err();
    let controller = quorum.and_then(|quorum| quorum.ok()?.leader);
    let health = Health::of(
        &brokers,
        &topics,
        &storage,
        controller.is_some() || is_denied && node.has_active_controller(),
    );
    let (state, tone) = if registry.is_some() { ("Unhealthy", "bad") } else { health.summary() };
    let own = cluster.brokers.iter().find(|broker| broker.node_id == node.id());
    let overview = Overview {
        health,
        moving,
        requests: partial::requests(&cx).await?,
        controller: controller.map_or_else(|| "–".to_owned(), |id| format!("Node {id}")),
        address: own.map_or_else(|| "localhost:9092".to_owned(), |own| address(&own.host, own.port)),
        charts: history.as_ref().map(|history| charts(history, node.wall_ms())).unwrap_or_default(),
    };
    let page = Page::new("Overview", &overview).badge(state, tone).live();
    let page = page.subtitle(format!("Cluster {}", cluster.cluster_id.unwrap_or_default()));
    let page = registry.into_iter().fold(page, Page::warning);
    Ok(match history {
        Ok(history) => warn_of_silent(
            warn_of_congestion(page, &history.congested),
            &history.silent,
            "throughput and lag",
        ),
        Err(_) => page.warning("The charts and the active controller need Describe on the cluster."),
    })
}

/// Why the schema registry cannot use its topic, if that is so.
async fn registry_failure(cx: &Context, topics: &[TopicDescription]) -> Option<String> {
    topics.iter().find(|topic| topic.name == model::SCHEMAS_TOPIC)?;
    let request = registry::Request::GetMode { subject: None, default_to_global: true };
    match partial::in_time(cx, cx.session.registry(request)).await? {
        Err(registry::Error::Store(why)) => Some(format!("The schema registry does not work. {why}")),
        _ => None,
    }
}

fn warn_of_congestion(page: Page, brokers: &[i32]) -> Page {
    let disks = match brokers {
        [] => return page,
        [broker] => format!("The disk of broker {broker} is"),
        brokers => format!("The disks of brokers {} are", crate::ui::format::list(brokers)),
    };
    page.warning(format!("{disks} at a limit of bandwidth or IOPS, which delays producers."))
}

/// `HOST:PORT`, with an IPv6 address in brackets.
fn address(host: &str, port: i32) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

fn charts(history: &History, now_ms: i64) -> Vec<Chart> {
    let recorded_ms = history.points.first().map_or(0, |first| now_ms - first.time_ms);
    let chart = |title: &str, unit| {
        Chart::new(title, unit, now_ms - recorded_ms.clamp(SPAN_MS_MIN, SPAN_MS_MAX), now_ms)
    };
    let points = |value: fn(&HistoryPoint) -> Option<f64>| {
        history.points.iter().filter_map(|point| Some((point.time_ms, value(point)?))).collect()
    };
    vec![
        chart("Throughput", Unit::BytesPerSecond)
            .series("In", points(|point| Some(point.bytes_in_per_second)))
            .series("Out", points(|point| Some(point.bytes_out_per_second))),
        chart("Records and requests", Unit::PerSecond)
            .series("Records in", points(|point| Some(point.records_in_per_second)))
            .series("Requests", points(|point| Some(point.requests_per_second))),
        chart("Produce latency", Unit::Millis)
            .series("p50", points(|point| point.produce_p50_ms))
            .series("p99", points(|point| point.produce_p99_ms)),
        chart("Consumer lag", Unit::Count).series("Records", points(|point| Some(point.lag? as f64))),
    ]
}
