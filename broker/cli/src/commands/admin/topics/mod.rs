//! `tidemark topics`: the operations of kafka-topics. `partitions` has those on offsets and records.

mod partitions;

use super::configs;
use super::report::{Output, Report, comma_list, waiting_for_brokers};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap, Target};
use crate::exit::Exit;
use clap::{Args, Subcommand, value_parser};
use client::admin::{Admin, ConfigResource, NewTopic, TopicDescription};
use model::CollectByInsert;
use model::text::escape;
use partitions::{DeleteRecords, Offsets};
use runtime_tokio::TokioRuntime;
use serde_json::{Value, json};
use std::collections::BTreeMap;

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
    /// List the names of all topics.
    List,
    /// Create a topic. Use --config KEY=VALUE to override topic configs.
    Create {
        /// The topic to create.
        topic: String,
        /// Number of partitions. Defaults to the cluster's num.partitions.
        #[arg(short, long, value_name = "N")]
        partitions: Option<i32>,
        /// Number of replicas of each partition. Defaults to the cluster's default.replication.factor.
        #[arg(short, long, value_name = "N")]
        replication_factor: Option<i16>,
        /// Succeed if the topic already exists.
        #[arg(long)]
        if_not_exists: bool,
    },
    /// Show the leader, replicas and ISR of each partition.
    Describe {
        /// The topic to describe. Defaults to all topics.
        topic: Option<String>,
    },
    /// Add partitions to a topic. This changes the partition of most keys, and cannot be undone.
    AddPartitions {
        /// The topic.
        topic: String,
        /// The number of partitions that the topic has afterwards.
        #[arg(long, value_name = "N", value_parser = value_parser!(i32).range(1..))]
        total: i32,
    },
    /// Show the start offset, the last stable offset and the end offset of each partition.
    Offsets(Offsets),
    /// Preview the deletion of a topic's oldest records, or delete them with --execute.
    DeleteRecords(DeleteRecords),
    /// Delete a topic.
    Delete {
        /// The topic to delete.
        topic: String,
        /// Succeed if the topic does not exist.
        #[arg(long)]
        if_exists: bool,
    },
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Topics) -> Result<(), Exit> {
    if !matches!(options.command, Some(Command::Create { .. })) {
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
    let admin = &mut target.connect(&rt).await?;
    let command = options.command.as_ref().unwrap_or(&Command::List);
    let waiting = match command {
        Command::Create { .. } | Command::AddPartitions { .. } | Command::Delete { .. } => {
            bootstrap::waiting_for_controller
        }
        _ => waiting_for_brokers,
    };
    let running = async {
        match command {
            Command::List => Ok(list(&admin.topics().await?)),
            Command::Create { topic, partitions, replication_factor, if_not_exists } => {
                let new = NewTopic {
                    name: topic.clone(),
                    partitions: *partitions,
                    replication_factor: *replication_factor,
                    configs: arguments.set.clone(),
                };
                create(admin, &new, *if_not_exists).await
            }
            Command::Describe { topic } => describe(admin, topic.as_deref()).await,
            Command::AddPartitions { topic, total } => {
                admin
                    .add_partitions(topic, *total)
                    .await
                    .map_err(|error| bootstrap::topic_error(topic, &error))?;
                let line = format!("topic {topic} now has {total} partitions");
                Ok(Report::lines([line], json!({"topic": topic, "partitions": total})))
            }
            Command::Offsets(offsets) => partitions::offsets(admin, offsets).await,
            Command::DeleteRecords(records) => partitions::delete_records(admin, records).await,
            Command::Delete { topic, if_exists } => delete(admin, topic, *if_exists).await,
        }
    };
    options.output.print(bootstrap::with_progress(&rt, waiting, running).await?)
}

fn list(topics: &[TopicDescription]) -> Report {
    let objects = topics.iter().map(|topic| {
        json!({
            "topic": topic.name, "internal": topic.internal, "partitions": topic.partitions.len(),
            "replication_factor": replication_factor(topic),
        })
    });
    Report::lines(topics.iter().map(|topic| &topic.name), objects.collect())
}

async fn create(
    admin: &mut Admin<TokioRuntime>,
    new: &NewTopic,
    if_not_exists: bool,
) -> Result<Report, Exit> {
    let (name, resource) = (&new.name, ConfigResource::Topic(new.name.clone()));
    let keys: Vec<&str> = new.configs.iter().map(|(key, _)| key.as_str()).collect();
    match admin.create_topic(new).await {
        Ok(()) => {
            configs::warn_of_ignored(&resource, &keys);
            Ok(Report::lines([format!("created topic {name}")], json!({"topic": name, "created": true})))
        }
        Err(error) if if_not_exists && error.is_existing_topic() => {
            Ok(Report::new(String::new(), json!({"topic": name, "created": false})))
        }
        Err(error) => Err(configs::with_suggestion(bootstrap::topic_error(name, &error), &resource, &keys)),
    }
}

async fn delete(admin: &mut Admin<TokioRuntime>, name: &str, if_exists: bool) -> Result<Report, Exit> {
    match admin.delete_topic(name).await {
        Ok(()) => {
            Ok(Report::lines([format!("deleted topic {name}")], json!({"topic": name, "deleted": true})))
        }
        Err(error) if if_exists && error.is_unknown_topic() => {
            Ok(Report::new(String::new(), json!({"topic": name, "deleted": false})))
        }
        Err(error) => Err(bootstrap::topic_error(name, &error)),
    }
}

async fn describe(admin: &mut Admin<TokioRuntime>, name: Option<&str>) -> Result<Report, Exit> {
    let topics = match name {
        Some(name) => vec![admin.topic(name).await.map_err(|error| bootstrap::topic_error(name, &error))?],
        None => admin.topics().await?,
    };
    let names: Vec<String> = topics.iter().map(|topic| topic.name.clone()).collect();
    let mut overrides = admin.topic_overrides(&names).await?;
    let (mut text, mut objects) = (String::new(), Vec::new());
    for topic in &topics {
        let configs = match overrides.remove(&topic.name) {
            Some(configs) => configs,
            // The request for this topic alone returns the reason.
            None => admin.topic_configs(&topic.name).await?.into_iter().collect_by_insert(),
        };
        text += &describe_topic(topic, &configs);
        let partitions = topic.partitions.iter().map(|at| {
            json!({
                "partition": at.index, "leader": at.leader, "leader_epoch": at.leader_epoch,
                "replicas": at.replicas, "isr": at.in_sync,
            })
        });
        objects.push(json!({
            "topic": topic.name, "id": topic.id.to_string(), "internal": topic.internal, "configs": configs,
            "replication_factor": replication_factor(topic), "partitions": partitions.collect::<Value>(),
        }));
    }
    Ok(Report::new(text, objects.into()))
}

/// Formats a topic as `kafka-topics --describe` does.
fn describe_topic(topic: &TopicDescription, configs: &BTreeMap<String, String>) -> String {
    let TopicDescription { name, id, partitions, .. } = topic;
    let configs: Vec<String> = configs.iter().map(|(key, value)| format!("{key}={value}")).collect();
    let (name, configs) = (escape(name), escape(&configs.join(",")).into_owned());
    let replicas = replication_factor(topic);
    let mut output = format!(
        "Topic: {name}\tTopicId: {id}\tPartitionCount: {}\tReplicationFactor: {replicas}\tConfigs: {configs}\n",
        partitions.len(),
    );
    for partition in partitions {
        let leader = partition.leader.map_or("none".to_owned(), |leader| leader.to_string());
        output += &format!(
            "\tTopic: {name}\tPartition: {}\tLeader: {leader}\tReplicas: {}\tIsr: {}\n",
            partition.index,
            comma_list(&partition.replicas),
            comma_list(&partition.in_sync)
        );
    }
    output
}

fn replication_factor(topic: &TopicDescription) -> usize {
    topic.partitions.first().map_or(0, |partition| partition.replicas.len())
}
