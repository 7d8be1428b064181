//! `tidemark topics set-replicas`: changes a topic's replication factor by a reassignment. It is a preview
//! unless `--execute` is given.

use crate::commands::admin::balancing::requests_or_warn;
use crate::commands::admin::reassign::{self, Pace};
use crate::commands::admin::report::{Report, Table, comma_list, count, partition_json};
use crate::commands::bootstrap;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use clap::{Args, value_parser};
use client::admin::{Admin, plan_replication_factor};
use runtime_tokio::TokioRuntime;
use serde_json::json;

/// Options of `tidemark topics set-replicas`.
#[derive(Debug, Args)]
pub struct SetReplicas {
    /// The topic.
    topic: String,

    /// The number of replicas that each partition has afterwards.
    #[arg(value_name = "N", value_parser = value_parser!(u16).range(1..))]
    replicas: u16,

    /// Start the reassignments, and show their progress until they complete.
    #[arg(long)]
    execute: bool,

    #[command(flatten)]
    pace: Pace,
}

pub async fn set(
    rt: &TokioRuntime,
    admin: &mut Admin,
    SetReplicas { topic: name, replicas, execute, pace }: &SetReplicas,
) -> Result<Report, Exit> {
    let factor = usize::from(*replicas);
    let moving = admin.reassignments().await?;
    let topic = admin.topic(name).await.map_err(|error| bootstrap::topic_error(name, &error))?;
    let mut current = reassign::settled_assignment(admin).await?;
    let (brokers, state) = (admin.brokers().await?, requests_or_warn(admin).await);
    let mut plan = plan_replication_factor(&topic, factor, &current, &brokers, &state)
        .map_err(|error| Exit::Client(error.to_string()))?;
    // A partition that is already moving to its target stays in the plan, so that the command waits for it.
    current.extend(moving.iter().map(|at| (at.partition.clone(), at.original())));
    plan.retain(|at, replicas| current.get(at) != Some(replicas));
    if let Some([setting, ..]) = balancer::factor_settings(name)
        && factor < balancer::DEFAULT_FACTOR_MAX.min(brokers.len())
    {
        eprintln_escaped!(
            "the controller adds replicas to {name} again, unless the nodes set {setting} or the topic has {}=true",
            balancer::EXCLUDE
        );
    }

    let mut table = Table::new(["TOPIC", "PARTITION", "REPLICAS", "NEW-REPLICAS"]);
    let mut objects = Vec::new();
    for (at, new) in &plan {
        let old = current.get(at).map_or(&[][..], Vec::as_slice);
        table.row([&at.topic, &at.partition, &comma_list(old), &comma_list(new)]);
        objects.push(partition_json(at, json!({"old_replicas": old, "new_replicas": new})));
    }
    let mut json =
        json!({"topic": name, "replication_factor": factor, "executed": execute, "partitions": objects});
    let (replicas, partitions) = (count(factor, "replica"), count(plan.len(), "partition"));
    if plan.is_empty() {
        return Ok(Report::lines([format!("topic {name} already has {replicas}")], json));
    }
    if !execute {
        let text = format!("{}\npreview: add --execute to give {partitions} {replicas}\n", table.render());
        return Ok(Report::new(text, json));
    }
    let report = reassign::start(rt, admin, None, pace, plan.into()).await?;
    json["reassignment"] = report.json;
    Ok(Report::new(format!("{}\n{}", table.render(), report.text), json).with_failures(report.failures))
}
