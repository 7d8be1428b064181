//! `tidemark cluster decommission`: moves all replicas off some brokers, and takes them out of the quorum.

use super::follow::{Remaining, until_complete};
use super::preview::{self, with_line};
use super::{Action, check_brokers, hidden_topics, refusal, view_with_balancer};
use crate::commands::admin::report::{Report, comma_list};
use crate::commands::admin::voters;
use crate::exit::Exit;
use balancer::{DECOMMISSIONED, Intent, MAINTENANCE, Presence, Scope};
use clap::{Args, value_parser};
use client::admin::{Admin, BalanceView};
use runtime_tokio::TokioRuntime;
use serde_json::json;

/// Options of `tidemark cluster decommission`.
#[derive(Debug, Args)]
pub struct Decommission {
    /// The brokers. Name all that are to leave, so that no replica moves twice.
    #[arg(required = true, value_name = "ID", value_delimiter = ',', value_parser = value_parser!(i32).range(0..))]
    ids: Vec<i32>,
    #[command(flatten)]
    action: Action,
    /// Begin although some replicas cannot move yet. They wait until they can.
    #[arg(long)]
    force: bool,
}

pub async fn run(rt: &TokioRuntime, admin: &mut Admin, options: &Decommission) -> Result<Report, Exit> {
    let Decommission { ids, action, force } = options;
    let mut view = view_with_balancer(admin).await?;
    if action.cancel {
        return cancel(admin, &view, ids).await;
    }
    let quorum = voters::describe(admin, ids).await?;
    // The controller unregisters an empty broker that has stopped, but leaves its voter to this command.
    check_brokers(&view, &Vec::from_iter(ids.iter().copied().filter(|id| quorum.voter(*id).is_none())))?;
    let is_resumed = ids.iter().all(|id| view.state.decommissioned.contains(id));
    let leaving = view.cluster.brokers.iter_mut().filter(|broker| ids.contains(&broker.id));
    leaving.for_each(|broker| broker.intent = Intent::Decommission);
    let plan = view.plan(Scope::Drains);
    voters::check_removal(&quorum, ids)?;
    let blocked = plan.blocked.iter().map(|blocked| blocked.describe(&view.cluster));
    let obstacles = Vec::from_iter(blocked.chain(hidden_topics(&view)));
    if !action.execute {
        let mut report = preview::report(&view, &plan);
        for id in ids.iter().filter(|id| quorum.voter(**id).is_some()) {
            report = with_line(report, &format!("node {id} will leave the controller quorum"));
        }
        let report = quorum.lost_tolerance(ids).iter().fold(report, |report, line| with_line(report, line));
        let line = format!("the plan has {}; add --execute to run it", preview::summary(&view, &plan));
        return Ok(if obstacles.is_empty() {
            with_line(report, &line)
        } else {
            report.with_failures(obstacles)
        });
    }
    if !obstacles.is_empty() && !force && !is_resumed {
        return Err(refusal(&format!("cannot decommission {}", brokers(ids)), &obstacles));
    }
    let known = Vec::from_iter(ids.iter().copied().filter(|id| view.cluster.broker(*id).is_some()));
    if !known.is_empty() {
        admin.set_listed(DECOMMISSIONED, &known, true).await?;
    }
    if action.no_wait {
        let line = format!("draining {}: run the command again to finish the decommission", brokers(ids));
        return Ok(Report::lines([line], json!({"started": ids})));
    }
    let view = drain(rt, admin, ids).await?;
    finish(admin, &view, ids).await
}

async fn drain(rt: &TokioRuntime, admin: &mut Admin, ids: &[i32]) -> Result<BalanceView, Exit> {
    let mut was_listed = false;
    let remaining = |view: &BalanceView| {
        let has_replica = |id: &i32| view.cluster.partitions.iter().any(|it| it.replica(*id).is_some());
        let Some(id) = ids.iter().find(|id| has_replica(id)) else { return Ok(None) };
        let is_listed = view.state.decommissioned.contains(id);
        if std::mem::replace(&mut was_listed, is_listed) && !is_listed {
            return Err(Exit::Client(format!("the decommission of broker {id} was cancelled")));
        }
        Ok(Some(Remaining::of(view, &view.plan(Scope::Drains), |id| ids.contains(&id))))
    };
    until_complete(rt, admin, "replicas", remaining).await
}

/// Removes the voters, and unregisters the brokers that are offline.
async fn finish(admin: &mut Admin, view: &BalanceView, ids: &[i32]) -> Result<Report, Exit> {
    let (mut lines, mut removed_voters, mut unregistered) = (Vec::new(), Vec::new(), Vec::new());
    let mut quorum = voters::describe(admin, ids).await?;
    voters::check_removal(&quorum, ids)?;
    let warning = quorum.lost_tolerance(ids);
    // Each step must leave a majority, so the voters that are down go first. The leader goes last.
    quorum.voters.retain(|voter| ids.contains(&voter.id));
    quorum.voters.sort_by_key(|voter| (voter.is_caught_up, quorum.leader == Some(voter.id)));
    for voter in &quorum.voters {
        admin.remove_voter(voter).await?;
        lines.push(format!("node {} is no longer a voter", voter.id));
        removed_voters.push(voter.id);
    }
    lines.extend(warning);
    let registered = admin.brokers().await?;
    for &id in ids {
        if view.cluster.broker(id).is_some_and(|broker| broker.presence == Presence::Online) {
            lines.push(format!("broker {id} is empty: stop it, and the controller unregisters it"));
            continue;
        }
        if registered.iter().any(|broker| broker.id == id) {
            admin.unregister_broker(id).await?;
        }
        lines.push(format!("broker {id} is empty and unregistered"));
        unregistered.push(id);
    }
    for list in [DECOMMISSIONED, MAINTENANCE].into_iter().filter(|_| !unregistered.is_empty()) {
        admin.set_listed(list, &unregistered, false).await?;
    }
    Ok(Report::lines(
        lines,
        json!({"drained": ids, "removed_voters": removed_voters, "unregistered": unregistered}),
    ))
}

async fn cancel(admin: &mut Admin, view: &BalanceView, ids: &[i32]) -> Result<Report, Exit> {
    if let Some(id) = ids.iter().find(|id| !view.state.decommissioned.contains(id)) {
        return Err(Exit::Client(format!("broker {id} is not being decommissioned")));
    }
    admin.set_listed(DECOMMISSIONED, ids, false).await?;
    let line = format!(
        "cancelled the decommission of {}; `tidemark cluster balance` makes up for the replicas that have left",
        brokers(ids)
    );
    Ok(Report::lines([line], json!({"cancelled": ids})))
}

fn brokers(ids: &[i32]) -> String {
    format!("{} {}", if ids.len() == 1 { "broker" } else { "brokers" }, comma_list(ids))
}
