//! Copies a range of records to another topic of this cluster, as `tidemark topics copy` does.

mod jobs;

use crate::groups::reset_form::ResetForm;
use crate::once::Once;
use crate::prelude::*;
use axum::Extension;
use client::admin::{CopyBound, CopyRequest, TopicCopy};
use jobs::{Job, Jobs};

const LIST: &str = "/console/copies";
const NEW: &str = "/console/copies/new";
const STOP: &str = "/console/copies/stop";
/// The value and the label of each kind of bound.
const KINDS: [(&str, &str); 2] = [("time", "Times"), ("offset", "Offsets")];

pub(crate) fn routes() -> Router {
    Router::new()
        .route(LIST, get(list))
        .route(NEW, get(preview).post(start))
        .route(STOP, post(stop))
        .layer(Extension(Jobs::new()))
}

/// The form as the user has filled it in. It stays in the URL of the preview, which the start is posted to.
#[derive(Clone, Default, Deserialize, Hash)]
#[serde(default)]
struct Input {
    from: String,
    partitions: String,
    to: String,
    /// One of [`KINDS`], or empty until the user asks for a preview.
    kind: String,
    start: String,
    end: String,
    append: Option<String>,
}

#[derive(Deserialize)]
struct Started {
    #[serde(default)]
    once: String,
}

#[derive(Deserialize)]
struct Stopped {
    id: u64,
}

#[derive(Template)]
#[template(path = "copies/new.html")]
struct New<'a> {
    input: &'a Input,
    planned: Option<&'a TopicCopy>,
    once: String,
}

#[derive(Template)]
#[template(path = "copies/list.html")]
struct List {
    rows: Vec<Job>,
}

impl Input {
    fn request(&self) -> Result<CopyRequest, &'static str> {
        let source =
            ResetForm { topic: self.from.clone(), partitions: self.partitions.clone(), ..Default::default() };
        let from = source.selections()?.pop().ok_or("Enter the topic to copy.")?;
        let to =
            Some(self.to.trim().to_owned()).filter(|to| !to.is_empty()).ok_or("Enter the target topic.")?;
        let bound = |text: &str| match text.trim() {
            "" => Ok(CopyBound::Open),
            text if self.kind == "time" => Ok(CopyBound::Time(text.to_owned())),
            text => text
                .parse()
                .ok()
                .filter(|it| *it >= 0)
                .map(CopyBound::Offset)
                .ok_or("Enter offsets of 0 or more."),
        };
        Ok(CopyRequest {
            from,
            to,
            start: bound(&self.start)?,
            end: bound(&self.end)?,
            appends: self.append.is_some(),
        })
    }

    async fn plan(&self, cx: &Context) -> Result<TopicCopy> {
        let request = self.request().map_err(PageError::bad_request)?;
        let planned = TopicCopy::plan(cx.admin().await?, cx.admin().await?, request).await;
        planned.map_err(|why| PageError::bad_request(format!("Nothing was copied: {why}.")))
    }

    fn page(&self, cx: &Context, planned: Option<&TopicCopy>) -> Page {
        Page::new("Copy records", &New { input: self, planned, once: Once::token(cx) }).crumb("Copies", LIST)
    }
}

async fn preview(cx: Context, Query(input): Query<Input>) -> Page {
    if input.kind.is_empty() {
        return input.page(&cx, None);
    }
    match input.plan(&cx).await {
        Ok(planned) => input.page(&cx, Some(&planned)),
        Err(error) => input.page(&cx, None).rejected(error),
    }
}

async fn start(
    cx: Context,
    (Extension(jobs), Extension(forms)): (Extension<Jobs>, Extension<Once>),
    Query(input): Query<Input>,
    Form(Started { once }): Form<Started>,
) -> Response {
    let (own, form) = (cx.clone(), input.clone());
    let start = async move {
        jobs.start(&own, form.plan(&own).await?, form)?;
        Ok(Redirect::to(LIST).flash("Started the copy."))
    };
    forms
        .run(&cx, &once, &input, start)
        .await
        .map_err(|error| input.page(&cx, None).rejected(error))
        .into_response()
}

async fn list(cx: Context, Extension(jobs): Extension<Jobs>) -> Page {
    Page::new("Copies", &List { rows: jobs.of(&cx) })
        .subtitle("The copies that you have started on this node since its start")
        .action("Copy records", NEW)
        .live()
}

async fn stop(
    cx: Context,
    Extension(jobs): Extension<Jobs>,
    Form(Stopped { id }): Form<Stopped>,
) -> Redirect {
    jobs.stop(&cx, id);
    Redirect::to(LIST).flash("The copy stops after the records that it is writing.")
}

/// The preview of the same copy, which continues it.
fn again_url(Input { from, partitions, to, kind, start, end, append }: &Input) -> String {
    let fields = [
        ("from", from),
        ("partitions", partitions),
        ("to", to),
        ("kind", kind),
        ("start", start),
        ("end", end),
    ];
    let fields = fields.into_iter().chain(append.as_ref().map(|on| ("append", on)));
    url::with_query(NEW, &Vec::from_iter(fields.map(|(name, value)| (name, value.as_str()))))
}
