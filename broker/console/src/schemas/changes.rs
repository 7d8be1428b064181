//! Deletes subjects and versions, and sets compatibility levels.

use super::subject::Selected;
use super::{DELETE, LIST, level, subpage, versions};
use crate::prelude::*;
use model::CollectByInsert;
use registry::{ConfigUpdate, Level, Request, Version};

/// Each level, and what it requires of a new version.
const LEVELS: [(Level, &str); 7] = [
    (Level::Backward, "The new version can read the data of the latest version."),
    (Level::BackwardTransitive, "The new version can read the data of all versions."),
    (Level::Forward, "The latest version can read the data of the new version."),
    (Level::ForwardTransitive, "All versions can read the data of the new version."),
    (Level::Full, "BACKWARD and FORWARD."),
    (Level::FullTransitive, "BACKWARD_TRANSITIVE and FORWARD_TRANSITIVE."),
    (Level::None, "The registry accepts any schema."),
];

#[derive(Deserialize)]
pub(super) struct Deletion {
    name: String,
    version: Option<i32>,
    /// The confirmation page sets this, so that a form which is sent twice cannot delete more than it said.
    #[serde(default)]
    permanent: bool,
}

#[derive(Deserialize)]
pub(super) struct Scope {
    /// Without a subject, the level is the registry's default.
    name: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Chosen {
    /// Empty for the default.
    level: String,
}

#[derive(Template)]
#[template(path = "schemas/level.html")]
struct Levels {
    is_subject: bool,
    current: Option<Level>,
    cancel: String,
}

/// Offers a soft delete, or a permanent one for what is already soft-deleted.
pub(super) async fn confirm_deletion(
    cx: Context,
    Query(Selected { name, version }): Query<Selected>,
) -> Result<Page> {
    let mut selected = versions(&cx, &name).await?;
    selected.retain(|(number, _)| version.is_none_or(|wanted| wanted == *number));
    if selected.is_empty() {
        return Err(PageError::not_found("The subject has no such version."));
    }
    let is_permanent = selected.iter().all(|(_, is_deleted)| *is_deleted);
    let (what, mut action) = (describe(&name, version), url::with_query(DELETE, &[("name", &name)]));
    action.extend(version.map(|number| format!("&version={number}")));
    let confirm = match is_permanent {
        true => Confirm::new(format!("Permanently delete {what}?"), "Delete permanently", url::subject(&name))
            .text("Consumers can no longer decode the records of a schema that no other version has. It cannot be undone.")
            .typed(&name)
            .action(format!("{action}&permanent=true")),
        false => Confirm::new(format!("Delete {what}?"), "Delete", url::subject(&name))
            .text("This is a soft delete. Producers can no longer use it, but consumers can still decode its records."),
    };
    Ok(confirm.page())
}

pub(super) async fn delete(
    cx: Context,
    Query(Deletion { name, version, permanent }): Query<Deletion>,
    Form(form): Form<Confirmed>,
) -> Result<Redirect> {
    if permanent {
        form.check(&name)?;
    }
    let subject = name.clone();
    let request = match version {
        Some(number) => Request::DeleteVersion { subject, version: Version::Number(number), permanent },
        None => Request::DeleteSubject { subject, permanent },
    };
    cx.session.registry(request).await?;
    let stays = version.is_some() && versions(&cx, &name).await.is_ok();
    let done = format!(
        "{} {}.",
        if permanent { "Permanently deleted" } else { "Soft-deleted" },
        describe(&name, version)
    );
    Ok(Redirect::to(if stays { url::subject(&name) } else { LIST.to_owned() }).flash(done))
}

fn describe(subject: &str, version: Option<i32>) -> String {
    version.map_or_else(|| format!("subject {subject}"), |number| format!("version {number} of {subject}"))
}

pub(super) async fn level_form(cx: Context, Query(scope): Query<Scope>) -> Page {
    let subject = scope.name.as_deref();
    let current = level(&cx, subject, subject.is_none()).await;
    let title = if subject.is_some() { "Compatibility" } else { "Default compatibility" };
    subpage(
        title,
        subject.unwrap_or_default(),
        &Levels { is_subject: subject.is_some(), current, cancel: scope.url() },
    )
}

pub(super) async fn set_level(
    cx: Context,
    Query(scope): Query<Scope>,
    Form(chosen): Form<Chosen>,
) -> Result<Redirect> {
    let (update, done) = match chosen.level.as_str() {
        // A null removes only the level, and keeps the subject's other settings.
        "" => (
            ConfigUpdate([("compatibility".to_owned(), ().into())].into_iter().collect_by_insert()),
            "the default".to_owned(),
        ),
        name => Level::parse(name).map(|level| (ConfigUpdate::level(level), level.to_string()))?,
    };
    cx.session.registry(Request::SetConfig { subject: scope.name.clone(), update: Box::new(update) }).await?;
    Ok(Redirect::to(scope.url()).flash(format!("Set the compatibility level to {done}.")))
}

impl Scope {
    fn url(&self) -> String {
        self.name.as_deref().map_or_else(|| LIST.to_owned(), url::subject)
    }
}
