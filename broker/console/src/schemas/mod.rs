//! The schema registry: subjects, their versions, the differences between versions, and changes to them.

mod changes;
mod diff;
mod list;
mod register;
mod subject;

use crate::json_text;
use crate::prelude::*;
use registry::{Deleted, Level, Request, SchemaInfo, Version, View};
use schema::Format;

const LIST: &str = "/console/schemas";
const REGISTER: &str = "/console/schemas/register";
const DIFF: &str = "/console/schemas/diff";
const DELETE: &str = "/console/schemas/delete";
const COMPATIBILITY: &str = "/console/schemas/compatibility";

pub(crate) fn routes() -> Router {
    Router::new()
        .route(LIST, get(list::list))
        .route("/console/schemas/subject", get(subject::show))
        .route("/console/schemas/id/{id}", get(subject::find_id))
        .route(DIFF, get(diff::show))
        .route(REGISTER, get(register::form).post(register::register))
        .route(DELETE, get(changes::confirm_deletion).post(changes::delete))
        .route(COMPATIBILITY, get(changes::level_form).post(changes::set_level))
}

/// Sends a request to the registry, and takes the content of the one response variant that it gets.
macro_rules! call {
    ($cx:expr, $request:expr => $variant:ident) => {
        match $cx.session.registry($request).await {
            Ok(registry::Response::$variant(content)) => Ok(content),
            Ok(_) => Err(PageError::unavailable("The registry returned an unexpected response.")),
            Err(why) => Err(PageError::from(why)),
        }
    };
}
use call;

/// The name of a schema format, for people.
pub(crate) fn format_name(format: Format) -> &'static str {
    match format {
        Format::Avro => "Avro",
        Format::Json => "JSON Schema",
        Format::Protobuf => "Protobuf",
    }
}

fn type_name(schema: &SchemaInfo) -> &'static str {
    schema.schema_type.parse().map_or("Unknown", format_name)
}

/// The schema on several lines. The registry stores Avro and JSON Schema on one.
fn readable_text(schema: &SchemaInfo) -> String {
    match json_text::check(&schema.schema) {
        Ok(()) => json_text::indent(&schema.schema, usize::MAX),
        Err(_) => schema.schema.trim_end().to_owned(),
    }
}

fn version_url(subject: &str, version: impl ToString) -> String {
    format!("{}&version={}", url::subject(subject), version.to_string())
}

/// A version, which may be soft-deleted.
async fn version(cx: &Context, subject: &str, version: Version) -> Result<SchemaInfo> {
    let view = View { qualified_references: true, ..View::default() };
    let deleted = version != Version::Latest;
    let request = Request::SchemaByVersion { subject: subject.to_owned(), version, deleted, view };
    call!(cx, request => Schema).map(|schema| *schema)
}

/// The versions of a subject, oldest first, and whether each is soft-deleted.
async fn versions(cx: &Context, subject: &str) -> Result<Vec<(i32, bool)>> {
    let (subject, page) = (subject.to_owned(), registry::Page::default());
    let request = Request::Versions { subject, deleted: Deleted::Include, deleted_as_negative: true, page };
    Ok(call!(cx, request => Numbers)?.into_iter().map(|number| (number.abs(), number < 0)).collect())
}

/// The compatibility level of a subject or of the registry. Without `inherits`, only a subject's own counts.
async fn level(cx: &Context, subject: Option<&str>, inherits: bool) -> Option<Level> {
    let request = Request::GetConfig { subject: subject.map(str::to_owned), default_to_global: inherits };
    call!(cx, request => Config).ok()?.compatibility_level
}

/// A page below a subject, or below the list if the subject is empty.
fn subpage(title: &str, subject: &str, content: &impl Template) -> Page {
    let page = Page::new(title, content).crumb("Schemas", LIST);
    if subject.is_empty() { page } else { page.crumb(subject, url::subject(subject)) }
}
