//! `tidemark topics`: the most common operations of kafka-topics.

use super::bootstrap;
use super::bootstrap::{Bootstrap, Target};
use crate::arguments::Arguments;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::settings;
use clap::{Args, Subcommand};
use client::admin::{Admin, AdminError, NewTopic, TopicDescription};
use model::config::{Effect, Lookup, Scope, lookup};
use model::text::escape;
use runtime_tokio::TokioRuntime;

/// Options of `tidemark topics`.
#[derive(Debug, Args)]
pub struct Topics {
    /// The subcommand to run. Defaults to `list`.
    #[command(subcommand)]
    pub command: Option<Command>,

    #[command(flatten)]
    pub bootstrap: Bootstrap,
}

/// The subcommands of `tidemark topics`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// List the names of all topics.
    List,
    /// Create a topic. Use --set to override topic configs.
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
    let mut admin = target.connect(&rt).await?;
    let failed = |error: AdminError| bootstrap::admin_error(&error);
    let output = match &options.command {
        None | Some(Command::List) => {
            let topics = admin.topics().await.map_err(failed)?;
            topics.into_iter().map(|topic| format!("{}\n", escape(&topic.name))).collect()
        }
        Some(Command::Create { topic, partitions, replication_factor, if_not_exists }) => {
            let new = NewTopic {
                name: topic.clone(),
                partitions: *partitions,
                replication_factor: *replication_factor,
                configs: arguments.set.clone(),
            };
            let creating = admin.create_topic(&new);
            match bootstrap::with_progress(&rt, bootstrap::waiting_for_controller, creating).await {
                Err(error) if *if_not_exists && error.is_existing_topic() => String::new(),
                created => {
                    created.map_err(|error| creation_error(&new, &error))?;
                    warn_of_ignored(&new);
                    format!("created topic {}\n", escape(topic))
                }
            }
        }
        Some(Command::Describe { topic }) => {
            let topics = match topic {
                Some(name) => {
                    vec![admin.topic(name).await.map_err(|error| bootstrap::topic_error(name, &error))?]
                }
                None => admin.topics().await.map_err(failed)?,
            };
            let mut output = String::new();
            for topic in topics {
                output += &describe_topic(&mut admin, &topic).await.map_err(failed)?;
            }
            output
        }
        Some(Command::Delete { topic, if_exists }) => {
            let deleting = admin.delete_topic(topic);
            match bootstrap::with_progress(&rt, bootstrap::waiting_for_controller, deleting).await {
                Err(error) if *if_exists && error.is_unknown_topic() => String::new(),
                deleted => {
                    deleted.map_err(|error| bootstrap::topic_error(topic, &error))?;
                    format!("deleted topic {}\n", escape(topic))
                }
            }
        }
    };
    bootstrap::print(&output)
}

/// Warns about the configs of a new topic that Tidemark stores but ignores.
fn warn_of_ignored(new: &NewTopic) {
    let is_ignored = |name: &&str| matches!(lookup(Scope::Topic, name), Lookup::Known(entry) if entry.effect == Effect::AcceptedWithoutEffect);
    let ignored: Vec<&str> = new.configs.iter().map(|(name, _)| name.as_str()).filter(is_ignored).collect();
    if !ignored.is_empty() {
        eprintln_escaped!("Tidemark stores these configs but ignores them: {}", ignored.join(", "));
    }
}

/// The exit for a failed topic creation, with a suggestion if an unknown config looks misspelt.
fn creation_error(new: &NewTopic, error: &AdminError) -> Exit {
    let why = bootstrap::topic_error(&new.name, error);
    let message = why.to_string();
    let is_unknown = |name: &&str| matches!(lookup(Scope::Topic, name), Lookup::Unknown);
    let names = new.configs.iter().map(|(name, _)| name.as_str());
    let rejected = names.filter(is_unknown).find(|name| message.contains(*name));
    match rejected.and_then(|name| settings::closest_name(Scope::Topic, name)) {
        Some(suggestion) => Exit::Client(format!("{message}; did you mean {suggestion}?")),
        None => why,
    }
}

/// Formats a topic as `kafka-topics --describe` does.
async fn describe_topic(
    admin: &mut Admin<TokioRuntime>,
    topic: &TopicDescription,
) -> Result<String, AdminError> {
    let TopicDescription { name, id, partitions, .. } = topic;
    let configs = admin.topic_configs(name).await?;
    let configs: Vec<String> = configs.iter().map(|(key, value)| format!("{key}={value}")).collect();
    let (name, configs) = (escape(name), escape(&configs.join(",")).into_owned());
    let replicas = partitions.first().map_or(0, |partition| partition.replicas.len());
    let mut output = format!(
        "Topic: {name}\tTopicId: {id}\tPartitionCount: {}\tReplicationFactor: {replicas}\tConfigs: {configs}\n",
        partitions.len(),
    );
    for partition in partitions {
        let leader = partition.leader.map_or("none".to_owned(), |leader| leader.to_string());
        output += &format!(
            "\tTopic: {name}\tPartition: {}\tLeader: {leader}\tReplicas: {}\tIsr: {}\n",
            partition.index,
            list(&partition.replicas),
            list(&partition.in_sync)
        );
    }
    Ok(output)
}

fn list(brokers: &[i32]) -> String {
    brokers.iter().map(i32::to_string).collect::<Vec<_>>().join(",")
}
