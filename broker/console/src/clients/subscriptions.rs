//! Lists, saves and deletes the subscriptions to the metrics of clients (KIP-714).

use super::{LIST, SUBSCRIPTIONS};
use crate::prelude::*;
use crate::topics::propagated;
use client::admin::Subscription;
use client::input::units;

pub(super) const DELETE: &str = "/console/clients/subscriptions/delete";

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Input {
    name: String,
    metrics: String,
    interval: String,
    matches: String,
}

#[derive(Template)]
#[template(path = "clients/subscriptions.html")]
struct Subscriptions<'a> {
    rows: Vec<Subscription>,
    input: &'a Input,
}

async fn page(cx: &Context, input: &Input) -> Result<Page> {
    let rows = cx.admin().await?.subscriptions().await?;
    Ok(Page::new("Metrics subscriptions", &Subscriptions { rows, input }).crumb("Clients", LIST))
}

pub(super) async fn list(cx: Context) -> Result<Page> {
    page(&cx, &Input { metrics: "*".to_owned(), interval: "30s".to_owned(), ..Input::default() }).await
}

pub(super) async fn save(cx: Context, Form(input): Form<Input>) -> Result<Response> {
    let [name, metrics, matches] =
        [&input.name, &input.metrics, &input.matches].map(|text| text.trim().to_owned());
    let interval_ms = units::config_value("interval.ms", input.interval.trim());
    if let Err(why) =
        cx.admin().await?.subscribe(Subscription { name: name.clone(), metrics, interval_ms, matches }).await
    {
        return Ok(page(&cx, &input).await?.rejected(why.into()).into_response());
    }
    propagated(&cx, || async { exists(&cx, &name).await == Ok(true) }).await;
    let done = format!("Saved subscription {name}. Running clients learn of it within five minutes.");
    Ok(Redirect::to(SUBSCRIPTIONS).flash(done).into_response())
}

pub(super) async fn delete(cx: Context, Form(Input { name, .. }): Form<Input>) -> Result<Redirect> {
    cx.admin().await?.unsubscribe(&name).await?;
    propagated(&cx, || async { exists(&cx, &name).await == Ok(false) }).await;
    Ok(Redirect::to(SUBSCRIPTIONS).flash(format!("Deleted subscription {name}.")))
}

async fn exists(cx: &Context, name: &str) -> Result<bool> {
    Ok(cx.admin().await?.subscriptions().await?.iter().any(|it| it.name == name))
}
