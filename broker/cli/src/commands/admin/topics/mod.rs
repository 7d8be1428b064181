//! `tidemark topics`: the operations of kafka-topics. `batch` creates and deletes topics, and `partitions`
//! has the operations on offsets and records. `replicas` changes a replication factor, and `tiers` has the
//! options and the output for tiered topics.

mod batch;
mod copy;
mod partitions;
mod replicas;
mod tiers;

pub(super) use tiers::store_failure_lines;

use super::report::{Output, Report, Table, comma_list, count, optional, waiting_for_brokers};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap, Target};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use batch::{Create, Delete};
use clap::{Args, Subcommand, value_parser};
use client::admin::{Admin, Moves, TierReport, TopicDescription, enables_tiering, may_be_moving};
use model::CollectByInsert;
use model::text::escape;
use partitions::{DeleteRecords, Offsets};
use replicas::SetReplicas;
use runtime_tokio::TokioRuntime;
use serde_json::{Value, json};

/// Options of `tidemark topics`.
#[derive(Debug, Args)]
pub struct Topics {
    /// The subcommand to run. Defaults to `list`.
    #[command(subcommand)]
    pub command: Option<Command>,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    #[command(flatten)]
    pub output: Output,
}

/// The subcommands of `tidemark topics`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// List the topics: with their partitions and replicas on a terminal, and only their names in a pipe.
    #[command(alias = "ls")]
    List,
    /// Create topics. Use --config KEY=VALUE to override topic configs.
    Create(Create),
    /// Show the leader, replicas and ISR of each partition, and both tiers of a tiered topic. A pipe gets the
    /// format of kafka-topics.
    Describe {
        /// The topics to describe. Defaults to all topics.
        #[arg(value_name = "TOPIC")]
        topics: Vec<String>,
    },
    /// Add partitions to a topic. This changes the partition of most keys, and cannot be undone.
    AddPartitions {
        /// The topic.
        topic: String,
        /// The number of partitions that the topic has afterwards.
        #[arg(long, value_name = "N", value_parser = value_parser!(i32).range(1..))]
        total: i32,
    },
    /// Preview a change of a topic's replication factor, or make it with --execute.
    SetReplicas(SetReplicas),
    /// Show the start offset, the last stable offset and the end offset of each partition.
    Offsets(Offsets),
    /// Copy records to another topic with their partitions, timestamps and headers. The same command
    /// continues an interrupted copy without duplicates.
    Copy(copy::Copy),
    /// Preview the deletion of a topic's oldest records, or delete them with --execute.
    DeleteRecords(DeleteRecords),
    /// Delete topics, by their names or by regular expressions.
    Delete(Delete),
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Topics) -> Result<(), Exit> {
    if !matches!(options.command, Some(Command::Create(_))) {
        bootstrap::reject_settings(arguments)?;
    }
    options.bootstrap.run(arguments, "tidemark-topics", |rt, target| topics(rt, target, arguments, options))
}

async fn topics(
    rt: TokioRuntime,
    target: Target,
    arguments: &Arguments,
    options: &Topics,
) -> Result<(), Exit> {
    let (mut admin, command) =
        (target.connect(&rt).await?, options.command.as_ref().unwrap_or(&Command::List));
    if let Command::Copy(copy) = command {
        return options.output.print(copy::run(&rt, &target, admin, copy).await?);
    }
    let admin = &mut admin;
    // It shows the progress of its reassignments itself.
    if let Command::SetReplicas(replicas) = command {
        return options.output.print(replicas::set(&rt, admin, replicas).await?);
    }
    let waiting = match command {
        Command::Create(_) | Command::AddPartitions { .. } | Command::Delete(_) => {
            bootstrap::waiting_for_controller
        }
        _ => waiting_for_brokers,
    };
    let running = async {
        match command {
            Command::List => list(admin, options.output).await,
            Command::Create(create) => batch::create(admin, create, &arguments.set).await,
            Command::Describe { topics } => describe(admin, topics, options.output).await,
            Command::AddPartitions { topic, total } => {
                admin
                    .add_partitions(topic, *total)
                    .await
                    .map_err(|error| bootstrap::topic_error(topic, &error))?;
                let line = format!("topic {topic} now has {total} partitions");
                Ok(Report::lines([line], json!({"topic": topic, "partitions": total})))
            }
            Command::SetReplicas(_) | Command::Copy(_) => unreachable!("handled above"),
            Command::Offsets(offsets) => partitions::offsets(admin, offsets).await,
            Command::DeleteRecords(records) => partitions::delete_records(admin, records).await,
            Command::Delete(delete) => batch::delete(admin, delete).await,
        }
    };
    options.output.print(bootstrap::with_progress(&rt, waiting, running).await?)
}

/// The reassignments among `topics`. There are none for a client that may not list them.
async fn moves_of(admin: &Admin, topics: &[TopicDescription]) -> Moves {
    if may_be_moving(topics) { admin.moves().await.unwrap_or_default() } else { Moves::default() }
}

async fn list(admin: &mut Admin, output: Output) -> Result<Report, Exit> {
    let topics = admin.topics().await?;
    let shows_factor = output.is_json() || output.wants_table();
    let moves = if shows_factor { moves_of(admin, &topics).await } else { Moves::default() };
    let objects = topics.iter().map(|topic| {
        json!({
            "topic": topic.name, "internal": topic.internal, "partitions": topic.partitions.len(),
            "replication_factor": replication_factor(topic, &moves),
        })
    });
    if !output.wants_table() {
        return Ok(Report::lines(topics.iter().map(|topic| &topic.name), objects.collect()));
    }
    let mut table = Table::new(["TOPIC", "PARTITIONS", "REPLICAS"]);
    for topic in &topics {
        table.row([&topic.name, &topic.partitions.len(), &replication_factor(topic, &moves)]);
    }
    Ok(Report::new(table.render(), objects.collect()))
}

async fn describe(admin: &mut Admin, names: &[String], output: Output) -> Result<Report, Exit> {
    let mut topics = if names.is_empty() { admin.topics().await? } else { Vec::new() };
    for name in names {
        topics.push(admin.topic(name).await.map_err(|error| bootstrap::topic_error(name, &error))?);
    }
    let moves = moves_of(admin, &topics).await;
    let names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
    let mut overrides = admin.topic_overrides(&names).await?;
    let is_tiered = |topic: &&TopicDescription| overrides.get(&topic.name).is_some_and(enables_tiering);
    let report = admin.describe_tiers(&Vec::from_iter(topics.iter().filter(is_tiered).cloned())).await?;
    store_failure_lines(&report.store_failures).for_each(|line| eprintln_escaped!("{line}"));
    let (format, separator): (fn(&_, &_, &_, Option<&_>) -> String, _) =
        if output.wants_table() { (as_table, "\n") } else { (as_kafka_topics, "") };
    let (mut texts, mut objects) = (Vec::new(), Vec::new());
    for topic in &topics {
        let configs = match overrides.remove(&topic.name) {
            Some(configs) => configs,
            // The request for this topic alone returns the reason.
            None => admin.topic_configs(&topic.name).await?.into_iter().collect_by_insert(),
        };
        let pairs: Vec<String> = configs.iter().map(|(key, value)| format!("{key}={value}")).collect();
        let tiered = enables_tiering(&configs).then_some(&report);
        texts.push(format(topic, &moves, pairs.as_slice(), tiered));
        let partitions = topic.partitions.iter().map(|at| {
            let mut object = json!({
                "partition": at.index, "leader": at.leader, "leader_epoch": at.leader_epoch,
                "replicas": at.replicas, "isr": at.in_sync,
            });
            if let Some(report) = tiered {
                object["tiers"] = tiers::to_json(report.of(&topic.name, at.index));
            }
            object
        });
        objects.push(json!({
            "topic": topic.name, "id": topic.id.to_string(), "internal": topic.internal, "configs": configs,
            "replication_factor": replication_factor(topic, &moves), "partitions": partitions.collect::<Value>(),
        }));
    }
    Ok(Report::new(texts.join(separator), objects.into()))
}

/// Formats a topic as the other commands format their results. `configs` are `KEY=VALUE`.
fn as_table(
    topic: &TopicDescription,
    moves: &Moves,
    configs: &[String],
    tiered: Option<&TierReport>,
) -> String {
    let (partitions, replicas) =
        (count(topic.partitions.len(), "partition"), replication_factor(topic, moves));
    let mut lines =
        vec![format!("topic {}: {partitions}, replication factor {replicas}, id {}", topic.name, topic.id)];
    lines.extend(configs.iter().map(|config| format!("  {config}")));
    for at in &topic.partitions {
        if let Some(moving) = moves.of(&topic.name, at.index, &at.replicas) {
            lines.push(format!("  partition {} is moving to {}", at.index, comma_list(&moving.target())));
        }
    }
    let mut table = Table::new(["PARTITION", "LEADER", "REPLICAS", "ISR"]);
    for at in &topic.partitions {
        table.row([&at.index, &optional(at.leader), &comma_list(&at.replicas), &comma_list(&at.in_sync)]);
    }
    let tiers = tiered.map(|report| format!("\n{}", tiers::table(topic, report))).unwrap_or_default();
    format!("{}\n{}{tiers}", Report::lines(lines, Value::Null).text, table.render())
}

/// Formats a topic as `kafka-topics --describe` does.
fn as_kafka_topics(
    topic: &TopicDescription,
    moves: &Moves,
    configs: &[String],
    tiered: Option<&TierReport>,
) -> String {
    let TopicDescription { name, id, partitions, .. } = topic;
    let (name, configs) = (escape(name), escape(&configs.join(",")).into_owned());
    let replicas = replication_factor(topic, moves);
    let mut output = format!(
        "Topic: {name}\tTopicId: {id}\tPartitionCount: {}\tReplicationFactor: {replicas}\tConfigs: {configs}\n",
        partitions.len(),
    );
    for partition in partitions {
        let leader = partition.leader.map_or("none".to_owned(), |leader| leader.to_string());
        output += &format!(
            "\tTopic: {name}\tPartition: {}\tLeader: {leader}\tReplicas: {}\tIsr: {}",
            partition.index,
            comma_list(&partition.replicas),
            comma_list(&partition.in_sync)
        );
        if let Some(moving) = moves.of(&topic.name, partition.index, &partition.replicas) {
            let (adding, removing) = (comma_list(&moving.adding), comma_list(&moving.removing));
            output += &format!("\tAdding Replicas: {adding}\tRemoving Replicas: {removing}");
        }
        output.extend(tiered.map(|report| tiers::fields(report.of(&topic.name, partition.index))));
        output.push('\n');
    }
    output
}

/// As in `kafka-topics`: the first partition's number of replicas, without those that are being added.
fn replication_factor(topic: &TopicDescription, moves: &Moves) -> usize {
    let first = topic.partitions.first();
    first.map_or(0, |at| at.replicas.len() - moves.adding(&topic.name, at.index, &at.replicas).len())
}
