//! The reassignments in progress, their cancellation, and the end of their throttle.

use super::plan_form::{self, Move};
use super::{CANCEL, LIST, PLAN};
use crate::partial;
use crate::prelude::*;
use client::admin::{AdminError, CopyProgress, Reassignment, ReplacedRates, TopicPartition};
use model::time::Duration;
use std::collections::BTreeSet;

/// The time between two checks whether throttled reassignments have ended.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Template)]
#[template(path = "reassignments/list.html")]
struct List {
    /// Each reassignment with its progress, and with what blocks it.
    rows: Vec<(Reassignment, CopyProgress, Option<String>)>,
    /// The sum over all reassignments, also those on other pages.
    total: CopyProgress,
    /// The throttle of an operator's reassignments, in bytes per second.
    throttle: Option<u64>,
    /// The partitions that the balancer moves, and its throttle.
    balanced: BTreeSet<TopicPartition>,
    balancer_throttle: Option<u64>,
    pager: Pager,
}

impl List {
    fn shown_throttle(&self) -> Option<u64> {
        self.throttle.or(self.balancer_throttle)
    }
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
    let throttle = partial::optional(&cx, admin.reassignment_throttle()).await.flatten();
    let balanced = partial::optional(&cx, admin.balancer_moves()).await.unwrap_or_default();
    let balancer_throttle = match balanced.is_empty() {
        true => None,
        false => partial::optional(&cx, admin.balance_view()).await.map(|view| view.throttle),
    };
    let is_idle = reassignments.iter().all(|at| balanced.contains(&at.partition));
    let sample = partial::optional(&cx, admin.sample_moves(&reassignments)).await.unwrap_or_default();
    let blockers =
        sample.blockers(&reassignments, None).into_iter().map(|it| Some(it?.describe(format::bytes)));
    let rows = reassignments
        .into_iter()
        .zip(progress)
        .zip(blockers)
        .map(|((at, copy), blocker)| (at, copy, blocker));
    let (rows, pager) = paging.cut(rows.collect());
    let page =
        Page::new("Reassignments", &List { rows, total, throttle, balanced, balancer_throttle, pager })
            .live();
    Ok(if is_idle { page } else { page.danger("Cancel all", CANCEL) }.action("Plan a reassignment", PLAN))
}

/// The reassignments that a question has shown.
#[derive(Deserialize)]
pub(super) struct Shown {
    moves: String,
}

fn move_of(at: &Reassignment) -> Move {
    Move { partition: at.partition.clone(), from: at.original(), to: at.target() }
}

pub(super) async fn ask_cancel(cx: Context, Query(selection): Query<Selection>) -> Result<Page> {
    let mut admin = cx.admin().await?;
    let balanced = admin.balancer_moves().await.unwrap_or_default();
    let is_selected = |at: &TopicPartition| {
        selection.topic.as_ref().is_none_or(|topic| *topic == at.topic)
            && selection.partition.is_none_or(|partition| partition == at.partition)
    };
    let mut moves = Vec::from_iter(admin.reassignments().await?.iter().map(move_of));
    moves.retain(|it| is_selected(&it.partition));
    let selected = moves.len();
    moves.retain(|it| !balanced.contains(&it.partition));
    let question = match moves.as_slice() {
        [] if selected > 0 => {
            let why = "The balancer would start this move again. Cancel its run on the page Balance.";
            return Err(PageError::new(StatusCode::CONFLICT, why));
        }
        [] => return Err(PageError::not_found("The reassignment is no longer in progress.")),
        [only] => format!("Cancel the reassignment of {}?", only.partition),
        all => format!("Cancel {}?", format::counted(all.len(), "reassignment")),
    };
    Ok(Confirm::new(question, "Cancel reassignment", LIST)
        .text("A partition returns to its original replicas, and the new replicas delete what they have copied.")
        .field("moves", plan_form::encode(&moves))
        .page()
        .crumb("Reassignments", LIST))
}

pub(super) async fn cancel(cx: Context, Form(shown): Form<Shown>) -> Result<Redirect> {
    let shown = plan_form::decode(&shown.moves)
        .ok_or_else(|| PageError::bad_request("The form has no reassignment."))?;
    let shown = BTreeSet::from_iter(shown.into_iter().map(|it| (it.partition, it.to)));
    let mut admin = cx.admin().await?;
    let mut running = admin.reassignments().await?;
    running.retain(|at| shown.contains(&(at.partition.clone(), at.target())));
    if running.is_empty() {
        return Err(PageError::not_found("The reassignment is no longer in progress."));
    }
    let partitions = Vec::from_iter(running.iter().map(|at| at.partition.clone()));
    partial::check_all(admin.cancel_reassignments(&partitions).await?, "Cancelled")?;
    admin.remove_throttles_of_ended_moves(&running, &ReplacedRates::new()).await?;
    Ok(Redirect::to(LIST).flash(format!("Cancelled {}.", format::counted(partitions.len(), "reassignment"))))
}

/// Starts a task that removes the throttle of `partitions` once they have moved, and restores the `replaced`
/// rates. If the node stops or the login ends first, the list offers to remove the throttle.
pub(super) fn end_throttle_after(
    cx: &Context,
    partitions: BTreeSet<TopicPartition>,
    replaced: ReplacedRates,
) {
    let (node, cx) = (cx.session.node().clone(), cx.clone());
    let watch = async move {
        let node = cx.session.node();
        loop {
            let Ok(mut admin) = cx.admin().await else { return };
            let ended = async {
                let is_running =
                    admin.reassignments().await?.iter().any(|at| partitions.contains(&at.partition));
                if !is_running {
                    admin.remove_throttles_of_ended_moves(&[], &replaced).await?;
                }
                Ok::<_, AdminError>(!is_running)
            };
            if ended.await.unwrap_or_else(|error| error.is_denied()) {
                return;
            }
            tokio::select! { biased;
                () = node.stopping() => return,
                () = node.sleep_until(node.now() + WATCH_INTERVAL) => {}
            }
        }
    };
    node.spawn("throttle", Box::pin(watch));
}

pub(super) async fn remove_throttle(cx: Context) -> Result<Redirect> {
    cx.admin().await?.remove_throttles_of_ended_moves(&[], &ReplacedRates::new()).await?;
    Ok(Redirect::to(LIST).flash("Removed the throttle of the reassignments that have ended."))
}
