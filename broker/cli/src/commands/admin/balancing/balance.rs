//! `tidemark cluster balance`: previews the balancer's plan, or runs it once.

use super::follow::{Remaining, until_complete};
use super::preview::{self, with_line};
use super::{Action, hidden_topics, lacks_balancer, view_with_balancer};
use crate::commands::admin::report::Report;
use crate::exit::Exit;
use balancer::{ENABLE, NO_BALANCER, Plan, Scope};
use client::admin::{Admin, BalanceView};
use model::time::Duration;
use runtime::Runtime;
use runtime_tokio::TokioRuntime;
use serde_json::json;

/// The time that a broker's metadata may take to show the request.
/// A short run may end before any view has it.
const METADATA_DELAY_MAX: Duration = Duration::from_secs(2);

pub async fn run(rt: &TokioRuntime, admin: &mut Admin, action: Action) -> Result<Report, Exit> {
    if action.cancel {
        return cancel(admin).await;
    }
    if !action.execute {
        let has_balancer = !lacks_balancer(admin).await;
        let view = admin.balance_view().await?;
        let plan = view.plan(Scope::All);
        let report = hidden_topics(&view).iter().fold(describe(&view, &plan), |it, line| with_line(it, line));
        return Ok(with_line(report, &next_step(&view, &plan, has_balancer)));
    }
    view_with_balancer(admin).await?;
    admin.set_run_once(true).await?;
    if action.no_wait {
        let line = "the balancer runs until it has nothing to do: follow it with `tidemark cluster balance`";
        return Ok(Report::lines([line], json!({"started": true})));
    }
    let mut unseen_until = Some(rt.now() + METADATA_DELAY_MAX);
    let remaining = |view: &BalanceView| {
        unseen_until.take_if(|until| view.state.runs_once || rt.now() >= *until);
        let is_running = view.state.runs_once || unseen_until.is_some();
        let plan = view.plan(Scope::All);
        let waits = view.state.runs_once && plan.is_paused() && view.running.is_empty();
        Ok((is_running && !waits).then(|| Remaining::of(view, &plan, |_| true)))
    };
    let view = until_complete(rt, admin, "moves", remaining).await?;
    // Producers have gone on, so the result is judged by the tolerance at which balancing would begin.
    let plan = balancer::plan(&view.cluster, &view.settings.goal);
    let report = describe(&view, &plan);
    match (plan.moves.len(), plan.blocked.len() + plan.notices.len()) {
        _ if view.state.runs_once => {
            let why = "the balancer has stopped before its goal; the run continues when the broker is back, unless \
                       you end it with `tidemark cluster balance --cancel`";
            Ok(report.with_failures(vec![why.to_owned()]))
        }
        (0, 0) => Ok(with_line(report, "the cluster is balanced")),
        (0, _) => Ok(report.with_failures(vec!["the balancer has stopped before its goal".to_owned()])),
        _ => {
            let why = "the run has ended with moves left: it was cancelled, or the active controller's log says why";
            Ok(report.with_failures(vec![why.to_owned()]))
        }
    }
}

fn describe(view: &BalanceView, plan: &Plan) -> Report {
    const BLOCKED_SHOWN_MAX: usize = 10;
    let blocked = plan.blocked.iter().take(BLOCKED_SHOWN_MAX).map(|blocked| blocked.describe(&view.cluster));
    let more = plan.blocked.len().checked_sub(BLOCKED_SHOWN_MAX).filter(|more| *more > 0);
    let lines = blocked.chain(more.map(|more| format!("and {more} more")));
    lines.fold(preview::report(view, plan), |report, line| with_line(report, &line))
}

fn next_step(view: &BalanceView, plan: &Plan, has_balancer: bool) -> String {
    let (summary, percent) = (preview::summary(view, plan), view.settings.goal.tolerance_percent);
    match (plan.moves.is_empty(), has_balancer) {
        (true, _) if view.state.runs_once && plan.is_paused() => "a run waits for that broker".to_owned(),
        (true, _) => "the plan has no further move".to_owned(),
        (false, false) => format!("the plan has {summary}; {NO_BALANCER}"),
        _ if view.state.runs_once => format!("the balancer is running; the plan has {summary}"),
        _ if view.settings.is_enabled => {
            format!(
                "the plan has {summary}; the balancer is on, and balances once a broker is {percent}% off the mean"
            )
        }
        _ => format!("the plan has {summary}; add --execute to run it"),
    }
}

async fn cancel(admin: &mut Admin) -> Result<Report, Exit> {
    // Any controller can delete the request, which an earlier one may have stored.
    let view = admin.balance_view().await?;
    admin.set_run_once(false).await?;
    let line = match (view.settings.is_enabled, view.state.runs_once) {
        (true, _) => format!(
            "the balancer stays on: stop it with `tidemark configs set --broker-defaults {ENABLE}=false`"
        ),
        (_, true) => "cancelled the run; the partitions that were moving return to their replicas".to_owned(),
        (_, false) => "no run is in progress".to_owned(),
    };
    Ok(Report::lines([line], json!({"cancelled": view.state.runs_once, "enabled": view.settings.is_enabled})))
}
