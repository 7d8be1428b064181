//! The list of subjects, in all contexts.

use super::{COMPATIBILITY, LIST, REGISTER, call, level, type_name, version};
use crate::prelude::*;
use registry::subject::ALL_CONTEXTS;
use registry::{Deleted, Level, Request, SchemaInfo, Version};

const DELETED: &str = "/console/schemas?deleted=true";

#[derive(Template)]
#[template(path = "schemas/list.html")]
struct List {
    rows: Vec<Row>,
    pager: Pager,
    has_subjects: bool,
    is_deleted: bool,
}

struct Row {
    subject: String,
    /// The format, the number and the id of the latest version. A soft-deleted subject has none.
    latest: Option<(&'static str, i32, i32)>,
    level: Option<Level>,
}

#[derive(Deserialize)]
pub(super) struct Filter {
    #[serde(default)]
    deleted: bool,
}

pub(super) async fn list(cx: Context, Query(filter): Query<Filter>, paging: Paging) -> Result<Page> {
    let deleted = if filter.deleted { Deleted::Only } else { Deleted::Exclude };
    let request =
        Request::Subjects { prefix: ALL_CONTEXTS.to_owned(), deleted, page: registry::Page::default() };
    let mut subjects = call!(cx, request => Names)?;
    let has_subjects = !subjects.is_empty();
    subjects.retain(|subject| paging.matches(subject));
    let ((subjects, pager), mut rows) = (paging.cut(subjects), Vec::new());
    for subject in subjects {
        let (latest, level) =
            tokio::join!(biased; version(&cx, &subject, Version::Latest), level(&cx, Some(&subject), true));
        let summary = |it: SchemaInfo| (type_name(&it), it.version.unwrap_or_default(), it.id);
        rows.push(Row { subject, latest: latest.ok().map(summary), level });
    }
    Ok(Page::new("Schemas", &List { rows, pager, has_subjects, is_deleted: filter.deleted })
        .action("Register schema", REGISTER)
        .secondary("Default compatibility", COMPATIBILITY)
        .tab("Subjects", LIST, !filter.deleted)
        .tab("Soft-deleted", DELETED, filter.deleted))
}
