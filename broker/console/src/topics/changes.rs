//! Creates a topic, adds partitions to it, and deletes it.

use super::usage::Usage;
use super::{LIST, subpage, tiers};
use crate::prelude::*;
use client::admin::{NewTopic, TIERED_CONFIG};
use client::input::units;
use model::time::Duration;
use std::str::FromStr;

/// The time to wait for this node's metadata to show a change.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(3);
const PROPAGATION_POLL: Duration = Duration::from_millis(20);

/// The form for a new topic. An empty field stands for the cluster's default.
#[derive(Default, Deserialize, Template)]
#[serde(default)]
#[template(path = "topics/create.html")]
pub(super) struct Create {
    name: String,
    partitions: String,
    replication_factor: String,
    cleanup_policy: String,
    retention_ms: String,
    /// The value of `remote.storage.enable`.
    tiered: String,
    local_retention_ms: String,
    /// One `name=value` on each line.
    configs: String,
}

#[derive(Template)]
#[template(path = "topics/grow.html")]
struct Grow<'a> {
    topic: &'a str,
    current: usize,
    total: &'a str,
}

#[derive(Deserialize)]
pub(super) struct Total {
    total: String,
}

pub(super) async fn create_form() -> Page {
    Create::default().page()
}

pub(super) async fn create(cx: Context, Form(form): Form<Create>) -> Result<Response> {
    let created = async {
        let topic = form.topic().map_err(PageError::bad_request)?;
        cx.admin().await?.create_topic(&topic).await?;
        Ok::<_, PageError>(topic.name)
    };
    let name = match created.await {
        Ok(name) => name,
        Err(why) => return Ok(form.page().error(why.message).into_response()),
    };
    propagated(&cx, || async { cx.topic(&name).await.is_ok() }).await;
    Ok(Redirect::to(url::topic(&name)).flash(format!("Created topic {name}.")).into_response())
}

pub(super) async fn grow_form(cx: Context, Path(topic): Path<String>) -> Result<Page> {
    let current = cx.topic(&topic).await?.partitions.len();
    Ok(subpage("Add partitions", &topic, &Grow { topic: &topic, current, total: &(current + 1).to_string() }))
}

pub(super) async fn grow(
    cx: Context,
    Path(topic): Path<String>,
    Form(form): Form<Total>,
) -> Result<Response> {
    let current = cx.topic(&topic).await?.partitions.len();
    let grown = async {
        let total = form.total.trim().parse::<i32>().ok().filter(|total| i64::from(*total) > current as i64);
        let total =
            total.ok_or_else(|| PageError::bad_request(format!("The total must be more than {current}.")))?;
        cx.admin().await?.add_partitions(&topic, total).await?;
        Ok::<_, PageError>(total as usize)
    };
    let total = match grown.await {
        Ok(total) => total,
        Err(why) => {
            let page =
                subpage("Add partitions", &topic, &Grow { topic: &topic, current, total: &form.total });
            return Ok(page.error(why.message).into_response());
        }
    };
    propagated(&cx, || async { cx.topic(&topic).await.is_ok_and(|it| it.partitions.len() >= total) }).await;
    let done = format!("The topic now has {} partitions.", format::count(total));
    Ok(Redirect::to(format!("{}/partitions", url::topic(&topic))).flash(done).into_response())
}

pub(super) async fn confirm_deletion(cx: Context, Path(name): Path<String>) -> Result<Page> {
    let topic = cx.topic(&name).await?;
    let usage = Usage::of(&cx, &mut cx.admin().await?, std::slice::from_ref(&topic)).await?;
    let mut size =
        usage.totals(&topic).1.map(|bytes| format!(" ({})", format::bytes(bytes))).unwrap_or_default();
    if let Some(report) = tiers::of_topic(&cx, &name).await? {
        size += ", its segments in the object store";
        let remote = tiers::total(&report, &topic, |it| it.remote_bytes);
        size.extend(remote.map(|bytes| format!(" ({})", format::bytes(bytes))));
    }
    let consequence = match name.as_str() {
        model::SCHEMAS_TOPIC => {
            "This topic stores the schema registry. Deleting it deletes every schema.".to_owned()
        }
        tiers::METADATA_TOPIC => {
            "This topic lists the remote segments. Deleting it makes those of every tiered topic unreadable."
                .to_owned()
        }
        _ => format!(
            "This deletes all records of the topic{size}, and the offsets that groups have committed for it."
        ),
    };
    let confirm = Confirm::new(format!("Delete topic {name}?"), "Delete topic", url::topic(&name));
    Ok(confirm.text(format!("{consequence} It cannot be undone.")).typed(&name).page())
}

pub(super) async fn delete(
    cx: Context,
    Path(name): Path<String>,
    Form(form): Form<Confirmed>,
) -> Result<Redirect> {
    form.check(&name)?;
    cx.admin().await?.delete_topic(&name).await?;
    propagated(&cx, || async { cx.topic(&name).await.is_err() }).await;
    Ok(Redirect::to(LIST).flash(format!("Deleted topic {name}.")))
}

/// Waits a short time for this node to apply a change, so that the next page shows it.
pub(crate) async fn propagated<F: Future<Output = bool>>(cx: &Context, is_applied: impl Fn() -> F) {
    let node = cx.session.node();
    let deadline = node.now() + PROPAGATION_TIMEOUT;
    while !is_applied().await && node.now() < deadline {
        node.sleep_until(node.now() + PROPAGATION_POLL).await;
    }
}

impl Create {
    fn page(&self) -> Page {
        Page::new("Create topic", self).crumb("Topics", LIST)
    }

    fn topic(&self) -> Result<NewTopic, String> {
        if self.tiered.is_empty() && !self.local_retention_ms.is_empty() {
            return Err("A local retention needs tiered storage.".to_owned());
        }
        let chosen = [
            ("cleanup.policy", &self.cleanup_policy),
            ("retention.ms", &self.retention_ms),
            (TIERED_CONFIG, &self.tiered),
            ("local.retention.ms", &self.local_retention_ms),
        ];
        let chosen = chosen.into_iter().filter(|(_, value)| !value.is_empty());
        let mut configs: Vec<(String, String)> =
            chosen.map(|(name, value)| (name.to_owned(), value.clone())).collect();
        for (index, line) in self.configs.lines().enumerate().filter(|(_, line)| !line.trim().is_empty()) {
            let (name, value) = line
                .split_once('=')
                .ok_or_else(|| format!("Line {} of the configs is not name=value.", index + 1))?;
            if configs.iter().any(|(other, _)| other == name.trim()) {
                return Err(format!("The config {} is set twice.", name.trim()));
            }
            configs.push((name.trim().to_owned(), units::config_value(name.trim(), value.trim())));
        }
        Ok(NewTopic {
            name: self.name.trim().to_owned(),
            partitions: positive(&self.partitions, "number of partitions")?,
            replication_factor: positive(&self.replication_factor, "replication factor")?,
            configs,
        })
    }
}

/// Parses a field that may be empty.
fn positive<T: FromStr + PartialOrd + Default>(text: &str, what: &str) -> Result<Option<T>, String> {
    let parse = |text: &str| text.parse().ok().filter(|number| *number > T::default());
    let number = Some(text.trim()).filter(|text| !text.is_empty());
    number.map(|text| parse(text).ok_or_else(|| format!("{text} is not a valid {what}."))).transpose()
}

#[cfg(test)]
#[path = "changes_test.rs"]
mod tests;
