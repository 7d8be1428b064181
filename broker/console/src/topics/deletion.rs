//! Deletes a topic's records up to an offset or a time. It deletes exactly the previewed ones.

use super::subpage;
use crate::groups::reset_form::{self, ResetForm};
use crate::partial;
use crate::prelude::*;
use client::admin::{OffsetChange, ResetTarget};
use model::CollectByInsert;

/// The value and the label of each choice of the bound.
const BOUNDS: [(&str, &str); 3] =
    [("time", "Before a time"), ("offset", "Before an offset"), ("latest", "All records")];

#[derive(Template)]
#[template(path = "topics/deletion.html")]
struct Deletion<'a> {
    form: &'a ResetForm,
    preview: Option<Preview>,
}

struct Preview {
    rows: Vec<OffsetChange>,
    pager: Pager,
    records: i64,
    /// The new log start offsets of all partitions, also those on other pages.
    offsets: String,
    topic_id: String,
}

#[derive(Deserialize)]
pub(super) struct Previewed {
    offsets: String,
    topic_id: String,
    #[serde(flatten)]
    typed: Confirmed,
}

pub(super) async fn preview(
    cx: Context,
    Path(topic): Path<String>,
    paging: Paging,
    Query(form): Query<ResetForm>,
) -> Result<Page> {
    let (topic_id, form) = (cx.topic(&topic).await?.topic_id.to_string(), ResetForm { topic, ..form });
    let page = |preview| subpage("Delete records", &form.topic, &Deletion { form: &form, preview });
    if form.to.is_empty() {
        return Ok(page(None));
    }
    let planned = async {
        let selections = form.selections().map_err(PageError::bad_request)?;
        let before = match form.target(cx.session.node().wall_ms()).map_err(PageError::bad_request)? {
            before @ (ResetTarget::Timestamp(_) | ResetTarget::Offset(_) | ResetTarget::Latest) => before,
            _ => return Err(PageError::bad_request("Choose which records to delete.")),
        };
        let changes =
            partial::admin(&cx).await?.plan_record_deletion(&selections[0], before).await?.partitions;
        let (records, offsets) =
            (changes.iter().map(|it| it.new - it.range.start).sum(), reset_form::encode(&changes));
        let (rows, pager) = paging.cut(changes);
        Ok(Preview { rows, pager, records, offsets, topic_id })
    };
    Ok(planned.await.map_or_else(|error| page(None).rejected(error), |preview| page(Some(preview))))
}

pub(super) async fn apply(
    cx: Context,
    Path(topic): Path<String>,
    Form(form): Form<Previewed>,
) -> Result<Redirect> {
    form.typed.check(&topic)?;
    let offsets = reset_form::decode(&form.offsets).filter(|all| all.keys().all(|at| at.topic == topic));
    let offsets = offsets.ok_or_else(|| PageError::bad_request("The form has no valid offsets."))?;
    if cx.topic(&topic).await?.topic_id.to_string() != form.topic_id {
        let why = "Nothing was deleted: the topic was deleted and created again after the preview.";
        return Err(PageError::new(StatusCode::CONFLICT, why));
    }
    let starts = offsets.into_iter().map(|(at, (_, start))| (at, start)).collect_by_insert();
    let results = cx.admin().await?.delete_records(&starts).await?.into_iter();
    partial::check_all(
        results.map(|(at, result)| (at, result.map(drop))).collect_by_insert(),
        "Deleted the records of",
    )?;
    Ok(Redirect::to(format!("{}/partitions", url::topic(&topic))).flash("Deleted the records."))
}
