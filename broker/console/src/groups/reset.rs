//! Resets a group's offsets. The preview changes nothing, and the reset commits exactly the previewed
//! offsets.

use super::detail::{describe, warn_of_members};
use super::reset_form::{self, ResetForm, TARGETS};
use super::{GroupId, LIST};
use crate::partial;
use crate::prelude::*;
use client::admin::{Admin, GroupDescription, OffsetChange};

#[derive(Template)]
#[template(path = "groups/reset.html")]
struct Reset<'a> {
    id: &'a str,
    form: &'a ResetForm,
    preview: Option<Preview>,
}

struct Preview {
    rows: Vec<OffsetChange>,
    pager: Pager,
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

pub(super) async fn preview(
    cx: Context,
    paging: Paging,
    Query(GroupId { id }): Query<GroupId>,
    Query(form): Query<ResetForm>,
) -> Result<Page> {
    let mut admin = partial::admin(&cx).await?;
    let group = describe(&mut admin, &id).await?;
    let page = |preview| {
        let page = Page::new("Reset offsets", &Reset { id: &id, form: &form, preview });
        warn_of_members(page.crumb("Groups", LIST).crumb(&id, url::group(&id)), &group)
    };
    if form.to.is_empty() {
        return Ok(page(None));
    }
    Ok(match plan(&mut admin, &group, &form).await {
        Ok(changes) => page(Some(Preview::new(changes, &paging))),
        Err(error) => page(None).rejected(error),
    })
}

async fn plan(admin: &mut Admin, group: &GroupDescription, form: &ResetForm) -> Result<Vec<OffsetChange>> {
    let selections = form.selections().map_err(PageError::bad_request)?;
    let target = form.target().map_err(PageError::bad_request)?;
    let changes = match group.is_share() {
        true => admin.plan_share_offset_reset(&group.id, &selections, target).await?,
        false => admin.plan_offset_reset(&group.id, &selections, target).await?,
    };
    match changes {
        changes if changes.is_empty() => {
            Err(PageError::bad_request("The group has no offsets. Enter a topic."))
        }
        changes => Ok(changes),
    }
}

pub(super) async fn apply(
    cx: Context,
    Query(GroupId { id }): Query<GroupId>,
    Form(form): Form<Previewed>,
) -> Result<Redirect> {
    let offsets = reset_form::decode(&form.offsets);
    let offsets = offsets.ok_or_else(|| PageError::bad_request("The form has no valid offsets."))?;
    let mut admin = cx.admin().await?;
    let results = match admin.describe_group(&id).await.is_ok_and(|group| group.is_share()) {
        true => admin.set_share_offsets(&id, &offsets).await?,
        false => admin.commit_offsets(&id, &offsets).await?,
    };
    partial::check_all(results, "Reset")?;
    let partitions = format::counted(offsets.len(), "partition");
    Ok(Redirect::to(url::group(&id)).flash(format!("Reset the offsets of {partitions}.")))
}

impl Preview {
    fn new(changes: Vec<OffsetChange>, paging: &Paging) -> Preview {
        let sum = |sign: i64| {
            let moves = changes.iter().filter_map(moved).filter(|moved| moved.signum() == sign);
            moves.map(i64::unsigned_abs).fold(0, u64::saturating_add)
        };
        let (repeated, skipped) = (sum(-1), sum(1));
        let (partitions, offsets) = (changes.len(), reset_form::encode(&changes));
        let (rows, pager) = paging.cut(changes);
        Preview { rows, pager, partitions, repeated, skipped, offsets }
    }
}

/// The number of existing offsets by which a reset moves the group. It is negative for a move back.
fn moved(change: &OffsetChange) -> Option<i64> {
    Some(change.new - change.current?.clamp(change.range.start, change.range.end))
}
