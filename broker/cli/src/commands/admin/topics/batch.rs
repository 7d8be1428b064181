//! `tidemark topics create` and `delete`, which take several topics. A failure does not stop the others.

use super::tiers::Tiering;
use crate::commands::admin::configs;
use crate::commands::admin::report::{Report, count};
use crate::commands::admin::selection::{matching_topics, whole_names};
use crate::commands::{REMOTE_LOG_METADATA_TOPIC, bootstrap};
use crate::exit::Exit;
use crate::units;
use clap::Args;
use client::admin::{Admin, ConfigResource, NewTopic};
use serde_json::{Value, json};

/// The topics of the schema registry and of tiered storage. Like internal topics, they are deleted only by
/// their names.
pub(super) const PROTECTED_TOPICS: [&str; 2] = ["_schemas", REMOTE_LOG_METADATA_TOPIC];

/// Options of `tidemark topics create`.
#[derive(Debug, Args)]
pub struct Create {
    /// The topics to create.
    #[arg(required = true, value_name = "TOPIC")]
    topics: Vec<String>,
    /// Number of partitions. Defaults to the cluster's num.partitions.
    #[arg(short, long, value_name = "N")]
    partitions: Option<i32>,
    /// Number of replicas of each partition. Defaults to the cluster's default.replication.factor.
    #[arg(short, long, alias = "replicas", value_name = "N")]
    replication_factor: Option<i16>,
    #[command(flatten)]
    tiering: Tiering,
    /// Succeed if a topic already exists.
    #[arg(long)]
    if_not_exists: bool,
}

/// Options of `tidemark topics delete`.
#[derive(Debug, Args)]
pub struct Delete {
    /// The topics to delete.
    #[arg(required = true, value_name = "TOPIC")]
    topics: Vec<String>,
    /// Each TOPIC is a regular expression for whole names. Internal topics, _schemas and
    /// __remote_log_metadata never match. Without --execute, only list the matches.
    #[arg(short, long)]
    regex: bool,
    /// Delete the topics that --regex matches. This cannot be undone.
    #[arg(long, requires = "regex")]
    execute: bool,
    /// Succeed if a topic does not exist, or if no topic matches.
    #[arg(long)]
    if_exists: bool,
}

pub async fn create(
    admin: &mut Admin,
    options: &Create,
    configs: &[(String, String)],
) -> Result<Report, Exit> {
    let configs = options.tiering.added_to(configs)?;
    let keys: Vec<&str> = configs.iter().map(|(key, _)| key.as_str()).collect();
    let values = configs.iter().map(|(key, value)| (key.clone(), units::config_value(key, value)));
    let (partitions, replication_factor) = (options.partitions, options.replication_factor);
    let mut new = NewTopic { name: String::new(), partitions, replication_factor, configs: values.collect() };
    let mut outcomes = Vec::new();
    for name in &options.topics {
        new.name.clone_from(name);
        let resource = ConfigResource::Topic(name.clone());
        let outcome = match admin.create_topic(&new).await {
            Ok(()) => Ok(true),
            Err(error) if options.if_not_exists && error.is_existing_topic() => Ok(false),
            Err(error) => {
                Err(configs::with_suggestion(bootstrap::topic_error(name, &error), &resource, &keys))
            }
        };
        outcomes.push((name.as_str(), outcome));
    }
    if outcomes.iter().any(|(_, outcome)| matches!(outcome, Ok(true))) {
        configs::warn_of_ignored(&ConfigResource::Topic(new.name), &keys);
    }
    report("created", outcomes, options.topics.len() == 1)
}

pub async fn delete(admin: &mut Admin, options: &Delete) -> Result<Report, Exit> {
    let mut names = options.topics.clone();
    if options.regex {
        let matches =
            matching_topics(admin, &whole_names(&options.topics)?).await?.into_iter().map(|topic| topic.name);
        names = matches.filter(|name| !PROTECTED_TOPICS.contains(&name.as_str())).collect();
        if names.is_empty() && !options.if_exists {
            return Err(Exit::Client(format!("no topic matches {}", options.topics.join(" or "))));
        }
        if !options.execute {
            let preview = format!("preview: add --execute to delete {}", count(names.len(), "topic"));
            let objects = names.iter().map(|name| json!({"topic": name, "deleted": false})).collect();
            return Ok(Report::lines(names.iter().chain([&preview]), objects));
        }
    }
    let mut outcomes = Vec::new();
    for name in &names {
        let outcome = match admin.delete_topic(name).await {
            Ok(()) => Ok(true),
            Err(error) if options.if_exists && error.is_unknown_topic() => Ok(false),
            Err(error) => Err(bootstrap::topic_error(name, &error)),
        };
        outcomes.push((name.as_str(), outcome));
    }
    report("deleted", outcomes, !options.regex && names.len() == 1)
}

/// Reports for each topic whether the command has changed it. For a single name, the JSON is an object
/// instead of an array, and a failure prints no JSON.
fn report(verb: &str, outcomes: Vec<(&str, Result<bool, Exit>)>, is_single: bool) -> Result<Report, Exit> {
    let (mut lines, mut objects, mut failures) = (Vec::new(), Vec::new(), Vec::new());
    for (name, outcome) in outcomes {
        match outcome {
            Ok(is_changed) => {
                lines.extend(is_changed.then(|| format!("{verb} topic {name}")));
                objects.push(json!({"topic": name, verb: is_changed}));
            }
            Err(failure) if is_single => return Err(failure),
            Err(failure) => failures.push(failure.to_string()),
        }
    }
    let json = if is_single { objects.remove(0) } else { Value::from(objects) };
    Ok(Report::lines(lines, json).with_failures(failures))
}
