//! The reassignments in progress, their cancellation, and the throttle that outlasts them.

use super::{CANCEL, LIST, PLAN};
use crate::partial;
use crate::prelude::*;
use client::admin::{Admin, AdminError, ConfigResource, CopyProgress, Reassignment, TopicPartition};

/// The broker config that limits the rate at which new replicas copy.
const THROTTLE: &str = "follower.replication.throttled.rate";

#[derive(Template)]
#[template(path = "reassignments/list.html")]
struct List {
    /// Each reassignment with its progress, and with what blocks it.
    rows: Vec<(Reassignment, CopyProgress, Option<String>)>,
    /// The sum over all reassignments, also those on other pages.
    total: CopyProgress,
    /// The lowest throttle of any broker, in bytes per second.
    throttle: Option<u64>,
    pager: Pager,
}

/// One partition, or with no fields all of them.
#[derive(Deserialize)]
pub(super) struct Selection {
    topic: Option<String>,
    partition: Option<i32>,
}

pub(super) async fn list(cx: Context, paging: Paging) -> Result<Page> {
    let mut admin = partial::admin(&cx).await?;
    let reassignments = admin.reassignments().await?;
    let progress = admin.reassignment_progress(&reassignments).await?;
    let total = CopyProgress {
        copied_bytes: progress.iter().map(|copy| copy.copied_bytes).sum(),
        total_bytes: progress.iter().map(|copy| copy.total_bytes).sum(),
    };
    let throttle = partial::optional(&cx, throttle(&mut admin)).await.flatten();
    let sample = partial::optional(&cx, admin.sample_moves(&reassignments)).await.unwrap_or_default();
    let blockers =
        sample.blockers(&reassignments, None).into_iter().map(|it| Some(it?.describe(format::bytes)));
    let rows = reassignments
        .into_iter()
        .zip(progress)
        .zip(blockers)
        .map(|((at, copy), blocker)| (at, copy, blocker));
    let (rows, pager) = paging.cut(rows.collect());
    let is_idle = pager.total == 0;
    let page = Page::new("Reassignments", &List { rows, total, throttle, pager }).live();
    Ok(if is_idle { page } else { page.danger("Cancel all", CANCEL) }.action("Plan a reassignment", PLAN))
}

async fn throttle(admin: &mut Admin) -> Result<Option<u64>, AdminError> {
    let mut rates = Vec::new();
    for broker in admin.live_brokers().await? {
        let configs = admin.describe_configs(&ConfigResource::Broker(broker)).await.unwrap_or_default();
        let set = configs
            .into_iter()
            .find(|it| it.name == THROTTLE && it.is_set_on(&ConfigResource::Broker(broker)));
        rates.extend(set.and_then(|config| config.value?.parse::<u64>().ok()));
    }
    Ok(rates.into_iter().min())
}

pub(super) async fn ask_cancel(cx: Context, Query(selection): Query<Selection>) -> Result<Page> {
    let partitions = selection.in_progress(&mut cx.admin().await?).await?;
    let question = match partitions.as_slice() {
        [partition] => format!("Cancel the reassignment of {partition}?"),
        all => format!("Cancel {}?", format::counted(all.len(), "reassignment")),
    };
    Ok(Confirm::new(question, "Cancel reassignment", LIST)
        .text("A partition returns to its original replicas, and the new replicas delete what they have copied.")
        .page()
        .crumb("Reassignments", LIST))
}

pub(super) async fn cancel(cx: Context, Query(selection): Query<Selection>) -> Result<Redirect> {
    let mut admin = cx.admin().await?;
    let partitions = selection.in_progress(&mut admin).await?;
    let results = admin.cancel_reassignments(&partitions).await?;
    let cancelled = results.len();
    partial::check_all(results, "Cancelled")?;
    Ok(Redirect::to(LIST).flash(format!("Cancelled {}.", format::counted(cancelled, "reassignment"))))
}

pub(super) async fn remove_throttle(cx: Context) -> Result<Redirect> {
    let mut admin = cx.admin().await?;
    if !admin.reassignments().await?.is_empty() {
        return Err(PageError::new(
            StatusCode::CONFLICT,
            "The throttle stays while a reassignment is in progress.",
        ));
    }
    let topics: Vec<String> = admin.topics().await?.into_iter().map(|topic| topic.name).collect();
    admin.remove_reassignment_throttle(&topics).await?;
    Ok(Redirect::to(LIST).flash("Removed the throttle."))
}

impl Selection {
    async fn in_progress(&self, admin: &mut Admin) -> Result<Vec<TopicPartition>> {
        let is_selected = |at: &TopicPartition| {
            self.topic.as_ref().is_none_or(|topic| *topic == at.topic)
                && self.partition.is_none_or(|partition| partition == at.partition)
        };
        let partitions = admin.reassignments().await?.into_iter().map(|reassignment| reassignment.partition);
        let selected: Vec<TopicPartition> = partitions.filter(is_selected).collect();
        match selected.is_empty() {
            true => Err(PageError::not_found("The reassignment is no longer in progress.")),
            false => Ok(selected),
        }
    }
}
