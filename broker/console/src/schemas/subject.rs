//! One version of a subject, with its references in both directions.

use super::{
    COMPATIBILITY, DELETE, DIFF, LIST, REGISTER, call, level, readable_text, type_name, version, version_url,
    versions,
};
use crate::prelude::*;
use registry::{Level, Request, SchemaInfo, SubjectVersion, Version};

/// Maximum number of referring schemas that a page lists.
const REFERRERS_MAX: usize = 50;

#[derive(Deserialize)]
pub(super) struct Selected {
    pub name: String,
    /// By default the latest version.
    pub version: Option<i32>,
}

#[derive(Template)]
#[template(path = "schemas/subject.html")]
struct Subject<'a> {
    name: &'a str,
    number: i32,
    is_deleted: bool,
    /// Newest first, with whether each is soft-deleted.
    versions: Vec<(i32, bool)>,
    schema: SchemaInfo,
    level: Option<Level>,
    referrers: Vec<SubjectVersion>,
    has_more_referrers: bool,
    /// The URL that compares this version with the one before.
    diff: Option<String>,
}

pub(super) async fn show(
    cx: Context,
    Query(Selected { name, version: wanted }): Query<Selected>,
) -> Result<Page> {
    let mut versions = versions(&cx, &name).await?;
    versions.reverse();
    let latest = versions.iter().find(|(_, is_deleted)| !is_deleted).copied();
    let found = match wanted {
        Some(wanted) => versions.iter().find(|(number, _)| *number == wanted).copied(),
        None => latest.or(versions.first().copied()),
    };
    let (number, is_deleted) =
        found.ok_or_else(|| PageError::not_found("The subject has no such version."))?;
    let (referrers, has_more_referrers) = referrers(&cx, &name, number).await;
    let previous = versions.iter().find(|(other, _)| *other < number);
    let link = |path| url::with_query(path, &[("name", &name)]);
    let content = Subject {
        name: &name,
        number,
        is_deleted,
        diff: previous.map(|(previous, _)| format!("{}&from={previous}&to={number}", link(DIFF))),
        versions,
        schema: version(&cx, &name, Version::Number(number)).await?,
        level: level(&cx, Some(&name), true).await,
        referrers,
        has_more_referrers,
    };
    let page = Page::new(&name, &content).crumb("Schemas", LIST).action("New version", link(REGISTER));
    let page = page.secondary("Compatibility", link(COMPATIBILITY)).danger("Delete", link(DELETE));
    Ok(if latest.is_none() { page.badge("Soft-deleted", "warn") } else { page })
}

/// Redirects from the schema id of a record to a version that has the schema, if possible in its topic's
/// subject.
pub(super) async fn find_id(cx: Context, Path(id): Path<i32>, Query(hint): Query<Hint>) -> Result<Redirect> {
    let found = versions_of_id(&cx, id, None, true).await?;
    let best = found.iter().find(|it| Some(&it.subject) == hint.subject.as_ref()).or(found.first());
    let best = best
        .ok_or_else(|| PageError::not_found(format!("No subject that you may read has the schema {id}.")))?;
    Ok(Redirect::to(version_url(&best.subject, best.version)))
}

#[derive(Deserialize)]
pub(super) struct Hint {
    subject: Option<String>,
}

/// The versions that reference this one, and whether there are more.
async fn referrers(cx: &Context, subject: &str, number: i32) -> (Vec<SubjectVersion>, bool) {
    let page = registry::Page { offset: 0, limit: Some(REFERRERS_MAX + 1) };
    let request = Request::ReferencedBy {
        subject: subject.to_owned(),
        version: Version::Number(number),
        deleted: false,
        page,
    };
    // The registry reports a soft-deleted version as not found.
    let (ids, mut found) = (call!(cx, request => Numbers).unwrap_or_default(), Vec::new());
    for id in &ids {
        found.extend(versions_of_id(cx, *id, Some(subject), false).await.unwrap_or_default());
    }
    let has_more = found.len() > REFERRERS_MAX;
    found.truncate(REFERRERS_MAX);
    (found, has_more)
}

/// `subject` selects the context.
async fn versions_of_id(
    cx: &Context,
    id: i32,
    subject: Option<&str>,
    deleted: bool,
) -> Result<Vec<SubjectVersion>> {
    let (subject, page) = (subject.map(str::to_owned), registry::Page::default());
    call!(cx, Request::VersionsOfId { id, subject, deleted, page } => SubjectVersions)
}
