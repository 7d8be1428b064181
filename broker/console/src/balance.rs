//! The page of the balancer: each broker's load, the running moves with their reasons, and the plan.

use crate::brokers::{self, Badge, ONLINE};
use crate::partial;
use crate::prelude::*;
use balancer::{Broker, Load, Presence, Reason, Scope};
use client::admin::BalanceView;

pub(crate) const PAGE: &str = "/console/balance";
const RUN: &str = "/console/balance/run";
const CANCEL: &str = "/console/balance/cancel";
/// The obstacles that the page lists. `tidemark cluster balance --output json` has all.
const OBSTACLES_MAX: usize = 10;

#[derive(Template)]
#[template(path = "balance.html")]
struct Balance {
    brokers: Vec<BrokerRow>,
    /// The bytes of the fullest broker.
    bytes_max: u64,
    /// The largest deviations from the means, in percent.
    deviations: [u64; 2],
    throttle: u64,
    running: Vec<RunningRow>,
    /// The planned moves of each reason, and their bytes.
    planned: Vec<(&'static str, usize, u64)>,
    obstacles: Vec<String>,
    /// Whether there is no plan for balancing until a broker returns.
    is_paused: bool,
}

struct BrokerRow {
    id: i32,
    state: Badge,
    /// Whether the broker has reported the sizes of its logs.
    is_measured: bool,
    now: Load,
    planned: Load,
}

struct RunningRow {
    topic: String,
    partition: i32,
    from: i32,
    to: i32,
    reason: &'static str,
    copied_bytes: u64,
    total_bytes: u64,
}

pub(crate) fn routes() -> Router {
    Router::new()
        .route(PAGE, get(show))
        .route(RUN, get(ask_run).post(run))
        .route(CANCEL, get(ask_cancel).post(cancel))
}

async fn show(cx: Context) -> Result<Page> {
    let view = partial::admin(&cx).await?.balance_view().await?;
    let (is_enabled, runs_once, hidden) =
        (view.settings.is_enabled, view.state.runs_once, view.hidden_topics);
    let content = partial::compute(&cx, move || Balance::of(&view)).await;
    let page = Page::new("Balance", &content).live();
    let page = match (is_enabled, runs_once) {
        (_, true) if content.is_paused => page.badge("Run waits", "warn").danger("Cancel", CANCEL),
        (_, true) => page.badge("Running", "info").danger("Cancel", CANCEL),
        (true, _) => page.badge("Balancer on", "ok"),
        _ if content.planned.is_empty() => page.badge("Balancer off", ""),
        _ => page.badge("Balancer off", "").action("Balance now", RUN),
    };
    Ok(match hidden {
        0 => page,
        _ => page.warning(format!(
            "The plan lacks {} that you may not describe.",
            format::counted(hidden, "topic")
        )),
    })
}

async fn ask_run() -> Page {
    Confirm::new("Balance the cluster now?", "Balance", PAGE)
        .text(
            "The controller moves a few replicas at a time, with a throttle, until the cluster is balanced.",
        )
        .page()
        .crumb("Balance", PAGE)
}

async fn run(cx: Context) -> Result<Redirect> {
    let mut admin = cx.admin().await?;
    if !admin.reaches_balancer().await? {
        return Err(PageError::bad_request(balancer::NO_BALANCER));
    }
    admin.set_run_once(true).await?;
    Ok(Redirect::to(PAGE).flash("Started the balancer."))
}

async fn ask_cancel() -> Page {
    Confirm::new("Cancel this run of the balancer?", "Cancel the run", PAGE)
        .text("The partitions that are moving return to their replicas. A decommission continues.")
        .page()
        .crumb("Balance", PAGE)
}

async fn cancel(cx: Context) -> Result<Redirect> {
    cx.admin().await?.set_run_once(false).await?;
    Ok(Redirect::to(PAGE).flash("Cancelled the run."))
}

impl Balance {
    fn of(view: &BalanceView) -> Balance {
        let (cluster, plan) = (&view.cluster, view.plan(Scope::All));
        let loads = cluster.brokers.iter().zip(cluster.loads()).zip(&plan.loads);
        let row = |((broker, now), planned): ((&Broker, Load), &Load)| BrokerRow {
            id: broker.id,
            state: match broker.presence {
                Presence::Lost => ("Lost", "bad"),
                it => brokers::state(
                    broker.id,
                    it == Presence::Offline,
                    broker.directories.is_empty(),
                    &view.state,
                ),
            },
            is_measured: !broker.directories.is_empty(),
            now,
            planned: *planned,
        };
        let brokers: Vec<BrokerRow> = loads.map(row).collect();
        let serving = brokers.iter().filter(|row| row.state == ONLINE);
        let percent =
            |of: fn(&BrokerRow) -> u64| (100.0 * balancer::deviation(serving.clone().map(of))).round() as u64;
        let running = view.running.iter().map(|entry @ (at, running)| {
            let (partition, (copied_bytes, total_bytes)) = (&cluster.partitions[*at], view.progress(entry));
            let (topic, from, to, reason) =
                (partition.topic.to_string(), running.from, running.to, running.reason.description());
            RunningRow { topic, partition: partition.index, from, to, reason, copied_bytes, total_bytes }
        });
        let planned = Reason::ALL.into_iter().map(|reason| {
            let moves = plan.moves.iter().filter(|planned| planned.reason == reason);
            (reason.description(), moves.clone().count(), moves.map(|planned| planned.bytes(cluster)).sum())
        });
        let blocked = plan.blocked.iter().map(|blocked| blocked.describe(cluster));
        Balance {
            bytes_max: brokers.iter().map(|row| row.now.bytes).max().unwrap_or(0).max(1),
            deviations: [percent(|row| row.now.bytes), percent(|row| row.now.leaders)],
            throttle: view.throttle,
            is_paused: plan.is_paused(),
            running: running.collect(),
            planned: planned.filter(|(_, moves, _)| *moves > 0).collect(),
            obstacles: plan
                .notices
                .iter()
                .map(ToString::to_string)
                .chain(blocked)
                .take(OBSTACLES_MAX)
                .collect(),
            brokers,
        }
    }
}
