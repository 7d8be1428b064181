//! `tidemark cluster maintenance`: moves the leaders off a broker so that it can stop, and back afterwards.

use super::follow::{Remaining, until_complete};
use super::{Action, check_brokers, hidden_topics, refusal, view_with_balancer};
use crate::commands::admin::report::{Report, count, split_failures};
use crate::commands::admin::voters;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use balancer::{Intent, MAINTENANCE, Partition, Presence, min_isr_violations};
use clap::{Args, value_parser};
use client::admin::{Admin, BalanceView, Election, TopicPartition};
use runtime_tokio::TokioRuntime;
use serde_json::json;

/// Options of `tidemark cluster maintenance`.
#[derive(Debug, Args)]
pub struct Maintenance {
    /// The broker's ID.
    #[arg(value_parser = value_parser!(i32).range(0..))]
    id: i32,
    #[command(flatten)]
    action: Action,
    /// Begin although stopping the broker would make partitions or the quorum unavailable.
    #[arg(long)]
    force: bool,
}

pub async fn run(rt: &TokioRuntime, admin: &mut Admin, options: &Maintenance) -> Result<Report, Exit> {
    let Maintenance { id, action, force } = *options;
    let view = view_with_balancer(admin).await?;
    if action.cancel {
        return end(rt, admin, &view, options).await;
    }
    check_brokers(&view, &[id])?;
    let (found, leaders) = (obstacles(admin, &view, id).await?, led_by(&view, id).count());
    if !action.execute {
        let json = json!({"broker": id, "leaders": leaders, "obstacles": found});
        let line =
            format!("broker {id} can stop safely; add --execute to move its {}", count(leaders, "leader"));
        return Ok(Report::lines(found.is_empty().then_some(line), json).with_failures(found));
    }
    let refuse = |found: &[String]| Err(refusal(&format!("broker {id} cannot stop safely"), found));
    if !found.is_empty() && !force {
        return refuse(&found);
    }
    admin.set_listed(MAINTENANCE, &[id], true).await?;
    // Another operator may have passed the same check for another broker.
    let again = admin.balance_view().await?;
    let found = obstacles(admin, &again, id).await?;
    if !found.is_empty() && !force && !view.state.maintenance.contains(&id) {
        admin.set_listed(MAINTENANCE, &[id], false).await?;
        return refuse(&found);
    }
    let json = json!({"broker": id, "maintenance": true});
    if action.no_wait {
        return Ok(Report::lines(
            [format!("broker {id} is in maintenance, and its leaders are moving")],
            json,
        ));
    }
    let remaining = |view: &BalanceView| {
        let has_successor = |partition: &&Partition| {
            let in_sync = partition.replicas.iter().filter(|it| it.is_in_sync && it.broker != id);
            in_sync.into_iter().any(|it| !view.state.maintenance.contains(&it.broker))
        };
        let count = led_by(view, id).filter(has_successor).count();
        Ok((count > 0).then_some(Remaining { count, ..Remaining::default() }))
    };
    until_complete(rt, admin, "leaders", remaining).await?;
    let line = format!(
        "broker {id} is in maintenance and may stop; afterwards run `tidemark cluster maintenance {id} --end`"
    );
    Ok(Report::lines([line], json))
}

/// What would be unavailable while the broker is stopped.
async fn obstacles(admin: &mut Admin, view: &BalanceView, id: i32) -> Result<Vec<String>, Exit> {
    let quorum = voters::describe(admin, &[id]).await?;
    let stopped = Vec::from_iter(view.state.maintenance.iter().copied().chain([id]));
    let majority = quorum.voter(id).and_then(|_| quorum.lacks_majority(&stopped, &[]));
    let partitions = min_isr_violations(&view.cluster, id).into_iter().map(|it| it.describe(&view.cluster));
    Ok(partitions.chain(majority).chain(hidden_topics(view)).collect())
}

fn led_by(view: &BalanceView, id: i32) -> impl Iterator<Item = &Partition> {
    view.cluster.partitions.iter().filter(move |partition| partition.leader == Some(id))
}

/// Waits until the broker is in its ISRs again, so that the next broker can stop when this returns.
async fn end(
    rt: &TokioRuntime,
    admin: &mut Admin,
    view: &BalanceView,
    Maintenance { id, action, .. }: &Maintenance,
) -> Result<Report, Exit> {
    let (id, json) = (*id, json!({"broker": id, "maintenance": false}));
    if !view.state.maintenance.contains(&id) {
        check_brokers(view, &[id])?;
        eprintln_escaped!("broker {id} was not in maintenance");
    }
    admin.set_listed(MAINTENANCE, &[id], false).await?;
    if action.no_wait || view.cluster.broker(id).is_none() {
        return Ok(Report::lines([format!("broker {id} is not in maintenance")], json));
    }
    let remaining = |view: &BalanceView| {
        let is_online = view.cluster.broker(id).is_some_and(|broker| broker.presence == Presence::Online);
        let lags = |it: &&Partition| {
            it.replica(id).is_some_and(|it| !it.is_in_sync && it.role != balancer::Role::Adding)
        };
        let mut lagging = view.cluster.partitions.iter().filter(lags).peekable();
        let obstacle = match is_online {
            true => lagging.peek().map(|_| format!("broker {id} is catching up")),
            false => Some(format!("broker {id} is offline")),
        };
        Ok(obstacle.is_some().then(|| Remaining { bytes: 0, count: lagging.count(), obstacle }))
    };
    let view = until_complete(rt, admin, "replicas", remaining).await?;
    let preferred =
        view.cluster.partitions.iter().filter(|it| it.replicas[0].broker == id && it.leader != Some(id));
    let preferred = Vec::from_iter(preferred.map(|it| TopicPartition::new(&*it.topic, it.index)));
    let mut failures = Vec::new();
    for batch in preferred.chunks(1000).filter(|_| view.state.intent(id) != Intent::Decommission) {
        failures.extend(split_failures(admin.elect_leaders(Election::Preferred, Some(batch)).await?).1);
    }
    Ok(Report::lines([format!("broker {id} is in sync, and has its leaders again")], json)
        .with_failures(failures))
}
