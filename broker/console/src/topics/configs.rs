//! The Configs tab of a topic, and the form that changes one config.

use super::changes::propagated;
use super::{Tab, subpage, topic_page};
use crate::partial;
use crate::prelude::*;
use client::admin::{ConfigChange, ConfigEntry, ConfigResource};
use client::input::units;

/// Larger values of a config in milliseconds or bytes stand for "no limit".
const READABLE_MAX: i64 = 1 << 53;

#[derive(Template)]
#[template(path = "topics/configs.html")]
struct Configs<'a> {
    topic: &'a str,
    rows: Vec<Row>,
    pager: Pager,
}

struct Row {
    name: String,
    value: String,
    /// The value with a unit, if that is easier to read.
    readable: Option<String>,
    /// Whether the topic sets the config, instead of using the cluster's default.
    is_set: bool,
    is_read_only: bool,
    documentation: Option<String>,
}

#[derive(Template)]
#[template(path = "topics/config.html")]
struct Edit<'a> {
    topic: &'a str,
    config: &'a Row,
    value: &'a str,
}

#[derive(Deserialize)]
pub(super) struct Name {
    name: String,
}

#[derive(Deserialize)]
pub(super) struct Input {
    value: String,
    /// The button that removes the topic's own value.
    reset: Option<String>,
    /// Set by the page that has said what the change deletes.
    confirmed: Option<String>,
}

pub(super) async fn list(cx: Context, Path(name): Path<String>, paging: Paging) -> Result<Page> {
    let (topic, mut rows) = (cx.topic(&name).await?, rows(&cx, &name).await?);
    rows.retain(|row| paging.matches(&row.name));
    rows.sort_by_key(|row| !row.is_set);
    let (rows, pager) = paging.cut(rows);
    let moves = partial::moves(&cx, std::slice::from_ref(&topic)).await?;
    Ok(topic_page(&name, &topic, &moves, Tab::Configs, &Configs { topic: &name, rows, pager }))
}

pub(super) async fn form(
    cx: Context,
    Path(topic): Path<String>,
    Query(Name { name }): Query<Name>,
) -> Result<Page> {
    let config = row(&cx, &topic, &name).await?;
    Ok(subpage(&name, &topic, &Edit { topic: &topic, config: &config, value: &config.value }))
}

pub(super) async fn change(
    cx: Context,
    Path(topic): Path<String>,
    Query(Name { name }): Query<Name>,
    Form(input): Form<Input>,
) -> Result<Response> {
    let (config, value) = (row(&cx, &topic, &name).await?, units::config_value(&name, input.value.trim()));
    let (change, done) = match input.reset {
        Some(_) => (ConfigChange::Delete(name.clone()), format!("Reset {name} to the default.")),
        None => (ConfigChange::Set(name.clone(), value.clone()), format!("Changed {name}.")),
    };
    let (mut admin, resource, changes) = (cx.admin().await?, ConfigResource::Topic(topic.clone()), [change]);
    let losses = match input.confirmed {
        Some(_) => Vec::new(),
        None => admin.config_losses(&resource, &changes, format::bytes).await,
    };
    if let Err(why) = admin.alter_configs(&resource, &changes, !losses.is_empty()).await {
        let page = subpage(&name, &topic, &Edit { topic: &topic, config: &config, value: &input.value });
        return Ok(page.error(PageError::from(why).message).into_response());
    }
    if !losses.is_empty() {
        return Ok(ask(&topic, &changes[0], &losses).into_response());
    }
    let is_applied =
        |now: Row| if input.reset.is_some() { !now.is_set } else { now.is_set && now.value == value };
    propagated(&cx, || async { row(&cx, &topic, &name).await.is_ok_and(is_applied) }).await;
    Ok(Redirect::to(format!("{}/configs", url::topic(&topic))).flash(done).into_response())
}

fn ask(topic: &str, change: &ConfigChange, losses: &[String]) -> Page {
    let (name, list) = (change.name(), format!("{}/configs", url::topic(topic)));
    let confirm = match change {
        ConfigChange::Set(_, value) => {
            let shown = readable(name, value).unwrap_or_else(|| value.clone());
            Confirm::new(format!("Set {name} to {shown}?"), "Save and delete", list).field("value", value)
        }
        _ => Confirm::new(format!("Reset {name} to the default?"), "Reset and delete", list)
            .field("value", "")
            .field("reset", "true"),
    };
    let confirm =
        losses.iter().fold(confirm, |confirm, loss| confirm.text(format!("The brokers then delete {loss}.")));
    confirm
        .text("This cannot be undone.")
        .field("confirmed", "true")
        .page()
        .crumb("Topics", super::LIST)
        .crumb(topic, url::topic(topic))
}

async fn row(cx: &Context, topic: &str, name: &str) -> Result<Row> {
    let found = rows(cx, topic).await?.into_iter().find(|row| row.name == name);
    found.ok_or_else(|| PageError::not_found(format!("A topic has no config {name}.")))
}

async fn rows(cx: &Context, topic: &str) -> Result<Vec<Row>> {
    let resource = ConfigResource::Topic(topic.to_owned());
    let row = |entry: ConfigEntry| Row {
        is_set: entry.is_set_on(&resource),
        readable: entry.value.as_deref().and_then(|value| readable(&entry.name, value)),
        name: entry.name,
        value: entry.value.unwrap_or_default(),
        is_read_only: entry.is_read_only,
        documentation: entry.documentation.filter(|text| !text.is_empty()),
    };
    Ok(cx.admin().await?.describe_configs(&resource).await?.into_iter().map(row).collect())
}

fn readable(name: &str, value: &str) -> Option<String> {
    match (name.rsplit('.').next()?, value.parse::<i64>().ok()?) {
        (unit, -2) if name.starts_with("local.retention.") => Some(format!("as retention.{unit}")),
        (unit, -1) if name.starts_with("remote.copy.lag.") => Some(format!("as local.retention.{unit}")),
        ("ms" | "bytes", -1 | READABLE_MAX..) => Some("no limit".into()),
        ("ms", ms @ 0..) => Some(format::duration_ms(ms)),
        ("bytes", bytes @ 0..) => Some(format::bytes(bytes)),
        _ => None,
    }
}
