//! `tidemark configs`: shows and changes the configs of topics, brokers, loggers and groups.

use super::report::{Output, Report, Table, failure, format_size, optional, waiting_for_brokers};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::{settings, units};
use clap::{Args, Subcommand, value_parser};
use client::admin::{Admin, AdminError, ConfigChange, ConfigEntry, ConfigResource, DEAD_LETTER_TOPIC_CONFIG};
use model::config::{Effect, Lookup, Scope, lookup};
use serde_json::json;
use std::io::{self, IsTerminal};

/// Options of `tidemark configs`.
#[derive(Debug, Args)]
pub struct Configs {
    #[command(subcommand)]
    pub command: Command,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    #[command(flatten)]
    pub output: Output,
}

/// The subcommands of `tidemark configs`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Show the configs that are set on a resource, or the named ones, with the source of each value.
    #[command(alias = "get")]
    Describe {
        #[command(flatten)]
        resource: Resource,
        /// Show these configs, also if they have their default values.
        #[arg(value_name = "KEY")]
        keys: Vec<String>,
        /// Show all configs, with inherited and default values.
        #[arg(long, conflicts_with = "keys")]
        all: bool,
    },
    /// Set configs, for example: tidemark configs set --topic orders retention.ms=1d
    Set(Values),
    /// Delete configs, so that the inherited values apply.
    Delete {
        #[command(flatten)]
        resource: Resource,
        /// The configs.
        #[arg(required = true, value_name = "KEY")]
        keys: Vec<String>,
        #[command(flatten)]
        care: Care,
    },
    /// Add items to configs that are lists.
    Append(Values),
    /// Remove items from configs that are lists.
    Subtract(Values),
}

/// The options of the subcommands that take values.
#[derive(Debug, Args)]
pub struct Values {
    #[command(flatten)]
    resource: Resource,
    /// The configs and their values. A list is separated by commas. A time or a size may have a unit, such as
    /// 7d or 10GB.
    #[arg(required = true, value_name = "KEY=VALUE", value_parser = parse_pair)]
    pairs: Vec<(String, String)>,
    #[command(flatten)]
    care: Care,
}

/// The options that guard a change.
#[derive(Clone, Copy, Debug, Args)]
pub struct Care {
    /// Only let the broker check the change, and show what it would delete.
    #[arg(long)]
    dry_run: bool,
    /// On a terminal, do not ask before a change that deletes records.
    #[arg(short, long)]
    yes: bool,
}

/// The options that name a resource. They are those of `kafka-configs`.
#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub struct Resource {
    /// A topic.
    #[arg(long, value_name = "NAME")]
    topic: Option<String>,
    /// One broker.
    #[arg(long, value_name = "ID", value_parser = value_parser!(i32).range(0..))]
    broker: Option<i32>,
    /// The dynamic defaults of all brokers.
    #[arg(long)]
    broker_defaults: bool,
    /// The log levels of one broker.
    #[arg(long, value_name = "ID", value_parser = value_parser!(i32).range(0..))]
    broker_logger: Option<i32>,
    /// A group.
    #[arg(long, value_name = "NAME")]
    group: Option<String>,
}

impl Resource {
    fn named(&self) -> ConfigResource {
        match self {
            Resource { topic: Some(name), .. } => ConfigResource::Topic(name.clone()),
            Resource { broker: Some(id), .. } => ConfigResource::Broker(*id),
            Resource { broker_logger: Some(id), .. } => ConfigResource::BrokerLoggers(*id),
            Resource { group: Some(name), .. } => ConfigResource::Group(name.clone()),
            _ => ConfigResource::BrokerDefaults,
        }
    }
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Configs) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    options.bootstrap.run(arguments, "tidemark-configs", |rt, target| async move {
        let admin = &mut target.connect(&rt).await?;
        let running = async {
            let (values, change): (_, fn(String, String) -> ConfigChange) = match &options.command {
                Command::Describe { resource, keys, all } => {
                    return describe(admin, &resource.named(), keys, *all).await;
                }
                Command::Delete { resource, keys, care } => {
                    let changes = keys.iter().cloned().map(ConfigChange::Delete).collect();
                    return alter(admin, &resource.named(), changes, *care).await;
                }
                Command::Set(values) => (values, ConfigChange::Set),
                Command::Append(values) => (values, ConfigChange::Append),
                Command::Subtract(values) => (values, ConfigChange::Subtract),
            };
            let changes = values.pairs.iter().cloned().map(|(key, value)| change(key, value)).collect();
            alter(admin, &values.resource.named(), changes, values.care).await
        };
        options.output.print(bootstrap::with_progress(&rt, waiting_for_brokers, running).await?)
    })
}

async fn describe(
    admin: &mut Admin,
    resource: &ConfigResource,
    keys: &[String],
    all: bool,
) -> Result<Report, Exit> {
    let mut entries =
        admin.describe_configs(resource).await.map_err(|error| resource_error(resource, &error))?;
    let missing = keys.iter().filter(|key| entries.iter().all(|entry| entry.name != **key));
    let failures = missing.map(|key| match scope(resource).map(|scope| lookup(scope, key)) {
        Some(Lookup::Known(_)) => format!("{resource}: {key} is not set"),
        _ => format!("{resource}: no config {key}{}", suggestion(resource, key)),
    });
    let failures = failures.collect();
    entries.retain(|entry| all || keys.contains(&entry.name) || keys.is_empty() && entry.is_set_on(resource));

    let mut table = Table::new(["KEY", "VALUE", "SOURCE"]);
    let mut objects = Vec::new();
    for ConfigEntry { name, value, source, is_read_only, is_sensitive, .. } in &entries {
        let shown = if *is_sensitive { "(hidden)".to_owned() } else { optional(value.as_ref()) };
        table.row([name, &shown, &source.name()]);
        objects.push(json!({
            "key": name, "value": value, "source": source.name(), "read_only": is_read_only,
            "sensitive": is_sensitive,
        }));
    }
    if entries.is_empty() && keys.is_empty() && !all {
        eprintln_escaped!("no configs are set on {resource}; --all also shows inherited and default values");
    }
    let text = if entries.is_empty() { String::new() } else { table.render() };
    Ok(Report::new(text, objects.into()).with_failures(failures))
}

/// The report has no values, because some are passwords.
async fn alter(
    admin: &mut Admin,
    resource: &ConfigResource,
    changes: Vec<ConfigChange>,
    Care { dry_run, yes }: Care,
) -> Result<Report, Exit> {
    let keys: Vec<&str> = changes.iter().map(ConfigChange::name).collect();
    let failed = |error| with_suggestion(resource_error(resource, &error), resource, &keys);
    let losses = admin.config_losses(resource, &changes, format_size).await;
    if !losses.is_empty() {
        // A missing topic or a missing right to change it fails here, before the question.
        admin.alter_configs(resource, &changes, true).await.map_err(failed)?;
        losses.iter().for_each(|loss| eprintln_escaped!("with this change, the brokers delete {loss}"));
        if !dry_run && !yes && io::stdin().is_terminal() && io::stderr().is_terminal() && !is_confirmed() {
            return Err(Exit::Client("nothing was changed".to_owned()));
        }
    }
    admin.alter_configs(resource, &changes, dry_run).await.map_err(failed)?;
    if changes.iter().all(|change| !matches!(change, ConfigChange::Delete(_))) {
        warn_of_ignored(resource, &keys);
    }
    for change in &changes {
        if let (ConfigResource::Group(_), ConfigChange::Set(key, topic)) = (resource, change)
            && key == DEAD_LETTER_TOPIC_CONFIG
            && !topic.is_empty()
        {
            for problem in admin.dead_letter_problems(topic).await {
                eprintln_escaped!("warning: dead letters will not reach topic {topic}, because {problem}");
            }
        }
    }
    let verb = if dry_run { "would change" } else { "changed" };
    let line = format!("{verb} {} on {resource}", keys.join(", "));
    Ok(Report::lines([line], json!({"keys": keys, "executed": !dry_run, "deletes": losses})))
}

fn is_confirmed() -> bool {
    eprint!("This cannot be undone. Type yes to continue: ");
    io::stdin().lines().next().is_some_and(|line| line.is_ok_and(|line| line.trim() == "yes"))
}

fn resource_error(resource: &ConfigResource, error: &AdminError) -> Exit {
    match resource {
        ConfigResource::Topic(name) => bootstrap::topic_error(name, error),
        _ => Exit::Client(failure(resource, error)),
    }
}

fn scope(resource: &ConfigResource) -> Option<Scope> {
    match resource {
        ConfigResource::Topic(_) => Some(Scope::Topic),
        ConfigResource::Broker(_) | ConfigResource::BrokerDefaults => Some(Scope::Broker),
        _ => None,
    }
}

/// The end of a message about a key that looks misspelt, or nothing.
fn suggestion(resource: &ConfigResource, key: &str) -> String {
    let unknown_in = scope(resource).filter(|scope| matches!(lookup(*scope, key), Lookup::Unknown));
    let closest = unknown_in.and_then(|scope| settings::closest_name(scope, key));
    closest.map_or_else(String::new, |name| format!("; did you mean {name}?"))
}

/// Adds a suggestion to an error that names a misspelt key.
pub fn with_suggestion(error: Exit, resource: &ConfigResource, keys: &[&str]) -> Exit {
    let message = error.to_string();
    let mut suggestions =
        keys.iter().filter(|key| message.contains(**key)).map(|key| suggestion(resource, key));
    suggestions.find(|text| !text.is_empty()).map_or(error, |text| Exit::Client(format!("{message}{text}")))
}

/// Warns about the configs that Tidemark stores but ignores.
pub fn warn_of_ignored(resource: &ConfigResource, keys: &[&str]) {
    let Some(scope) = scope(resource) else { return };
    let is_ignored = |key: &&str| matches!(lookup(scope, key), Lookup::Known(entry) if entry.effect == Effect::AcceptedWithoutEffect);
    let ignored: Vec<&str> = keys.iter().copied().filter(is_ignored).collect();
    if !ignored.is_empty() {
        eprintln_escaped!("Tidemark stores these configs but ignores them: {}", ignored.join(", "));
    }
}

fn parse_pair(text: &str) -> Result<(String, String), String> {
    let pair = text.split_once('=').filter(|(key, _)| !key.trim().is_empty());
    let (key, value) = pair.ok_or("expected KEY=VALUE")?;
    Ok((key.trim().to_owned(), units::config_value(key.trim(), value.trim())))
}
