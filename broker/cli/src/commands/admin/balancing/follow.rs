//! Watches the cluster until a request is complete, and shows the progress.

use super::lacks_balancer;
use crate::commands::admin::progress_bar::{ProgressBar, Totals};
use crate::exit::Exit;
use balancer::{Move, NO_BALANCER, Plan, RunningMove};
use client::admin::{Admin, BalanceView};
use model::time::Duration;
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use std::collections::BTreeSet;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The time for which the command reconnects if its broker or the controller fails.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(60);
/// The time for which an obstacle must last before it is printed. A view is not one moment of the cluster.
const OBSTACLE_DELAY: Duration = Duration::from_secs(3);
const HINT: &str = "after Ctrl-C the cluster continues; run the command again to watch it";

/// What is left of a request.
#[derive(Default)]
pub struct Remaining {
    pub bytes: u64,
    pub count: usize,
    /// Why it does not advance.
    pub obstacle: Option<String>,
}

impl Remaining {
    /// The planned and the running moves for which `is_wanted` holds, given their source.
    pub fn of(view: &BalanceView, plan: &Plan, is_wanted: impl Fn(i32) -> bool) -> Remaining {
        let planned = || plan.moves.iter().filter(|it: &&Move| is_wanted(it.from));
        let running = || view.running.iter().filter(|(_, it): &&(usize, RunningMove)| is_wanted(it.from));
        let missing = running().map(|it| view.progress(it)).map(|(copied, total)| total - copied);
        let blocked = || plan.blocked.iter().filter(|blocked| is_wanted(blocked.broker));
        Remaining {
            bytes: planned().map(|it| it.bytes(&view.cluster)).chain(missing).sum(),
            count: planned().count() + running().count() + blocked().count(),
            obstacle: blocked().next().map(|blocked| blocked.describe(&view.cluster)),
        }
    }
}

/// Calls `remaining` with each view until it returns `None`, and returns that view. `unit` names what
/// [`Remaining::count`] counts.
pub async fn until_complete(
    rt: &TokioRuntime,
    admin: &mut Admin,
    unit: &'static str,
    mut remaining: impl FnMut(&BalanceView) -> Result<Option<Remaining>, Exit>,
) -> Result<BalanceView, Exit> {
    let (mut bar, mut totals) = (ProgressBar::new(rt.now(), HINT), Totals { unit, ..Totals::default() });
    let (mut last_response, mut last_free, mut printed) = (rt.now(), rt.now(), BTreeSet::new());
    loop {
        let began = rt.now();
        match admin.balance_view().await {
            Ok(view) => {
                last_response = rt.now();
                let Some(Remaining { bytes, count, obstacle }) = remaining(&view)? else { return Ok(view) };
                // Another controller may have become active since the request.
                let is_orphaned =
                    view.running.is_empty() && obstacle.is_none() && lacks_balancer(admin).await;
                match obstacle.or(is_orphaned.then(|| NO_BALANCER.to_owned())) {
                    None => last_free = rt.now(),
                    Some(line) if rt.now() >= last_free + OBSTACLE_DELAY && printed.insert(line.clone()) => {
                        bar.notice(&format!("waiting: {line}"));
                    }
                    Some(_) => {}
                }
                (totals.bytes, totals.count) = (totals.bytes.max(bytes), totals.count.max(count));
                (totals.copied_bytes, totals.complete) = (totals.bytes - bytes, totals.count - count);
                if totals.count > 0 {
                    bar.show(&totals, rt.now());
                }
            }
            Err(error) if error.is_denied() || rt.now() >= last_response + RECONNECT_TIMEOUT => {
                return Err(Exit::Client(format!(
                    "{}; the cluster continues without this command",
                    Exit::from(error)
                )));
            }
            Err(_) => {
                if let Ok(connected) = admin.connect_again().await {
                    *admin = connected;
                }
            }
        }
        // A view of a large cluster is expensive for its brokers too.
        rt.sleep_until(rt.now() + POLL_INTERVAL.max(2 * rt.now().since(began))).await;
    }
}
