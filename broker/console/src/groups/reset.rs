//! Saves and resets a group's offsets. The preview changes nothing, and the reset commits exactly the
//! previewed offsets, unless the group has moved since.

use super::detail::{describe, warn_of_members};
use super::reset_form::{self, ResetForm, TARGETS};
use super::{GroupId, LIST, LOAD, RESET, SAVE};
use crate::partial;
use crate::prelude::*;
use crate::records::attachment;
use axum::http::header::CONTENT_TYPE;
use client::admin::{OffsetChange, ResetTarget, TopicSelection};
use client::input::offset_file;

#[derive(Template)]
#[template(path = "groups/reset.html")]
struct Reset<'a> {
    id: &'a str,
    form: &'a ResetForm,
    /// The text of the form for a file.
    csv: &'a str,
    preview: Option<Preview>,
}

struct Preview {
    rows: Vec<OffsetChange>,
    /// `None` for the offsets of a file, which no link can repeat.
    pager: Option<Pager>,
    partitions: usize,
    /// The number of records that the group will read again, and that it will never read.
    repeated: u64,
    skipped: u64,
    /// The new offsets of all partitions, also those on other pages.
    offsets: String,
}

#[derive(Deserialize)]
pub(super) struct Previewed {
    offsets: String,
}

#[derive(Deserialize)]
pub(super) struct Loaded {
    csv: String,
}

pub(super) async fn preview(
    cx: Context,
    paging: Paging,
    Query(GroupId { id }): Query<GroupId>,
    Query(form): Query<ResetForm>,
) -> Result<Page> {
    let request = || Ok((form.selections()?, form.target(cx.session.node().wall_ms())?));
    let request = (!form.to.is_empty()).then(|| request().map_err(str::to_owned));
    show(&cx, Reset { id: &id, form: &form, csv: "", preview: None }, request, Some(&paging)).await
}

pub(super) async fn load(
    cx: Context,
    Query(GroupId { id }): Query<GroupId>,
    Form(file): Form<Loaded>,
) -> Result<Page> {
    let offsets = offset_file::read(&file.csv, &id).map_err(|why| format!("The text is not usable: {why}."));
    let request = offsets.map(|offsets| (Vec::new(), ResetTarget::Listed(offsets)));
    let content = Reset { id: &id, form: &ResetForm::default(), csv: &file.csv, preview: None };
    show(&cx, content, Some(request), None).await
}

async fn show(
    cx: &Context,
    mut content: Reset<'_>,
    request: Option<Result<(Vec<TopicSelection>, ResetTarget), String>>,
    paging: Option<&Paging>,
) -> Result<Page> {
    let (mut admin, id) = (partial::admin(cx).await?, content.id);
    let group = describe(&mut admin, id).await?;
    let planned = async {
        let Some((selections, target)) = request.transpose().map_err(PageError::bad_request)? else {
            return Ok(());
        };
        let changes = admin.plan_offset_reset(id, &selections, target).await?;
        if changes.is_empty() {
            return Err(PageError::bad_request("The group has no offsets. Enter a topic."));
        }
        content.preview = Some(Preview::new(changes, paging));
        Ok(())
    };
    let error = planned.await.err();
    let page = Page::new("Reset offsets", &content).crumb("Groups", LIST).crumb(id, url::group(id));
    let page = page.secondary("Save the offsets", url::with_query(SAVE, &[("id", id)]));
    Ok(error.into_iter().fold(warn_of_members(page, &group), Page::rejected))
}

pub(super) async fn save(cx: Context, Query(GroupId { id }): Query<GroupId>) -> Result<Response> {
    let mut admin = cx.admin().await?;
    describe(&mut admin, &id).await?;
    let csv = offset_file::write(&admin.plan_offset_reset(&id, &[], ResetTarget::Current).await?);
    Ok(attachment(([(CONTENT_TYPE, "text/csv")], csv).into_response(), "offsets.csv"))
}

pub(super) async fn apply(
    cx: Context,
    Query(GroupId { id }): Query<GroupId>,
    Form(form): Form<Previewed>,
) -> Result<Redirect> {
    let offsets = reset_form::decode(&form.offsets);
    let offsets = offsets.ok_or_else(|| PageError::bad_request("The form has no valid offsets."))?;
    let mut admin = cx.admin().await?;
    // A commit would create a group that was deleted after the preview.
    describe(&mut admin, &id).await?;
    partial::check_all(admin.reset_offsets(&id, &offsets).await?, "Reset")?;
    let partitions = format::counted(offsets.len(), "partition");
    Ok(Redirect::to(url::group(&id)).flash(format!("Reset the offsets of {partitions}.")))
}

impl Preview {
    fn new(changes: Vec<OffsetChange>, paging: Option<&Paging>) -> Preview {
        let sum = |sign: i64| {
            let moves = changes.iter().filter_map(moved).filter(|moved| moved.signum() == sign);
            moves.map(i64::unsigned_abs).fold(0, u64::saturating_add)
        };
        let (repeated, skipped) = (sum(-1), sum(1));
        let (partitions, offsets) = (changes.len(), reset_form::encode(&changes));
        let (rows, pager) = match paging.map(|paging| paging.cut(changes.clone())) {
            Some((rows, pager)) => (rows, Some(pager)),
            None => (changes, None),
        };
        Preview { rows, pager, partitions, repeated, skipped, offsets }
    }
}

/// The number of existing offsets by which a reset moves the group. It is negative for a move back.
fn moved(change: &OffsetChange) -> Option<i64> {
    Some(change.new - change.current?.clamp(change.range.start, change.range.end))
}
