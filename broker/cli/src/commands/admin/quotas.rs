//! `tidemark quotas`: lists, sets and deletes client quotas.

use super::report::{Output, Report, Table, optional};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap};
use crate::exit::Exit;
use crate::units;
use clap::{ArgGroup, Args, Subcommand};
use client::admin::{Admin, Quota, QuotaEntity, QuotaName};
use model::CollectByInsert;
use model::text::show_padding;
use serde_json::{Map, Value, json};

/// Options of `tidemark quotas`.
#[derive(Debug, Args)]
pub struct Quotas {
    /// The subcommand to run. Defaults to `list`.
    #[command(subcommand)]
    pub command: Option<Command>,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    #[command(flatten)]
    pub output: Output,
}

/// The subcommands of `tidemark quotas`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// List all quotas.
    List,
    /// Set quotas, for example: tidemark quotas set --user alice producer_byte_rate=1MiB
    Set {
        #[command(flatten)]
        entity: Entity,
        /// producer_byte_rate, consumer_byte_rate, request_percentage or controller_mutation_rate; for an IP
        /// address, connection_creation_rate.
        #[arg(required = true, value_name = "KEY=VALUE", value_parser = parse_limit)]
        limits: Vec<(String, f64)>,
    },
    /// Delete some quotas of an entity, or all of them.
    Delete {
        #[command(flatten)]
        entity: Entity,
        /// The quotas to delete. Defaults to all.
        #[arg(value_name = "KEY")]
        keys: Vec<String>,
    },
}

/// The clients to which a quota applies.
#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
#[command(group = ArgGroup::new("address").conflicts_with_all(["any_user", "any_client"]))]
pub struct Entity {
    /// A user's name.
    #[arg(long, value_name = "NAME", group = "any_user")]
    user: Option<String>,
    /// Each user without a quota of its own.
    #[arg(long, group = "any_user")]
    user_defaults: bool,
    /// A client ID. With a user, the quota applies to the pair.
    #[arg(long, value_name = "ID", group = "any_client")]
    client_id: Option<String>,
    /// Each client ID without a quota of its own.
    #[arg(long, group = "any_client")]
    client_defaults: bool,
    /// An IP address.
    #[arg(long, value_name = "ADDRESS", group = "address")]
    ip: Option<String>,
    /// Each IP address without a quota of its own.
    #[arg(long, group = "address")]
    ip_defaults: bool,
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Quotas) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    match &options.command {
        Some(Command::Set { entity, limits }) => entity.check_keys(limits.iter().map(|(key, _)| key))?,
        Some(Command::Delete { entity, keys }) => entity.check_keys(keys)?,
        None | Some(Command::List) => {}
    }
    options.bootstrap.run(arguments, "tidemark-quotas", |rt, target| async move {
        let admin = &mut target.connect(&rt).await?;
        let running = async {
            match &options.command {
                None | Some(Command::List) => Ok(list(&admin.quotas().await?)),
                Some(Command::Set { entity, limits }) => set(admin, entity.resolve(), limits).await,
                Some(Command::Delete { entity, keys }) => delete(admin, entity.resolve(), keys).await,
            }
        };
        options.output.print(bootstrap::with_progress(&rt, bootstrap::waiting_for_controller, running).await?)
    })
}

fn list(quotas: &[Quota]) -> Report {
    let mut table = Table::new(["USER", "CLIENT-ID", "IP", "QUOTA", "VALUE"]);
    for Quota { entity, values } in quotas {
        let [user, client_id, ip] = [&entity.user, &entity.client_id, &entity.ip]
            .map(|part| optional(part.as_ref().map(|name| show_padding(name.name().unwrap_or("<default>")))));
        values.iter().for_each(|(key, value)| table.row([&user, &client_id, &ip, key, value]));
    }
    Report::new(table.render(), quotas.iter().map(quota_json).collect())
}

async fn set(admin: &mut Admin, entity: QuotaEntity, limits: &[(String, f64)]) -> Result<Report, Exit> {
    let changes: Vec<_> = limits.iter().map(|(key, value)| (key.clone(), Some(*value))).collect();
    admin.alter_quotas(&entity, &changes).await?;
    Ok(changed("set", &Quota { entity, values: limits.iter().cloned().collect_by_insert() }))
}

async fn delete(admin: &mut Admin, entity: QuotaEntity, keys: &[String]) -> Result<Report, Exit> {
    let current = admin.quotas().await?.into_iter().find(|quota| quota.entity == entity);
    let mut values = current.map(|quota| quota.values).unwrap_or_default();
    values.retain(|key, _| keys.is_empty() || keys.contains(key));
    if values.is_empty() {
        return Err(Exit::Client(format!("{entity} has no such quota: list quotas with `tidemark quotas`")));
    }
    let removals: Vec<_> = values.keys().map(|key| (key.clone(), None)).collect();
    admin.alter_quotas(&entity, &removals).await?;
    Ok(changed("deleted", &Quota { entity, values }))
}

fn changed(verb: &str, quota: &Quota) -> Report {
    let lines = quota.values.iter().map(|(key, value)| format!("{verb} {key}={value} for {}", quota.entity));
    Report::lines(lines, quota_json(quota))
}

/// The entity has a field for each of its parts, whose value is null for the default.
fn quota_json(quota: &Quota) -> Value {
    let parts = quota.entity.parts().map(|(part, name)| (part.replace('-', "_"), json!(name.name())));
    json!({"entity": Map::from_iter(parts), "values": quota.values})
}

impl Entity {
    fn resolve(&self) -> QuotaEntity {
        let part = |name: &Option<String>, is_default: bool| {
            name.clone().map(QuotaName::Named).or(is_default.then_some(QuotaName::Default))
        };
        QuotaEntity {
            user: part(&self.user, self.user_defaults),
            client_id: part(&self.client_id, self.client_defaults),
            ip: part(&self.ip, self.ip_defaults),
        }
    }

    fn check_keys<'a>(&self, keys: impl IntoIterator<Item = &'a String>) -> Result<(), Exit> {
        let entity = self.resolve();
        match keys.into_iter().find(|key| !entity.keys().contains(&key.as_str())) {
            Some(key) => Err(Exit::Usage(format!(
                "{key} is not a quota of {entity}: use {}",
                entity.keys().join(", ")
            ))),
            None => Ok(()),
        }
    }
}

fn parse_limit(text: &str) -> Result<(String, f64), String> {
    let (key, value) = text.split_once('=').ok_or("expected KEY=VALUE")?;
    if key.ends_with("_byte_rate") && value.ends_with(|c: char| c.is_ascii_alphabetic()) {
        return Ok((key.to_owned(), units::rate(value)? as f64));
    }
    let value = value.parse().ok().filter(|value: &f64| value.is_finite() && *value > 0.0);
    Ok((key.to_owned(), value.ok_or("expected a number above 0")?))
}
