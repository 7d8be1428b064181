//! Finds hanging transactions in all partitions, and aborts one with a marker.

use super::{HANGING, detail_url, held, list_page};
use crate::partial;
use crate::prelude::*;
use client::admin::{HangingTransaction, TopicPartition};

#[derive(Template)]
#[template(path = "transactions/hanging.html")]
struct List {
    rows: Vec<HangingTransaction>,
    /// The number of partitions that the search has checked.
    checked: usize,
    pager: Pager,
}

/// Identifies a transaction by its first record.
#[derive(Deserialize)]
pub(super) struct FirstRecord {
    topic: String,
    partition: i32,
    offset: i64,
}

pub(super) async fn list(cx: Context, paging: Paging) -> Result<Page> {
    let mut admin = partial::admin(&cx).await?;
    let mut topics = admin.topics().await?;
    topics.retain(|topic| paging.matches(&topic.name));
    let search = admin.find_hanging_transactions(&topics).await?;
    let checked = topics.iter().map(|topic| topic.partitions.len()).sum::<usize>() - search.unchecked.len();
    let (rows, pager) = paging.cut(search.hanging);
    let page = list_page(HANGING, &List { rows, checked, pager });
    let unchecked = format::counted(search.unchecked.len(), "partition");
    Ok(match search.unchecked.into_iter().next() {
        Some((first, error)) => page
            .warning(format!("The search could not check {unchecked}. {first}: {}", PageError::from(error))),
        None => page,
    })
}

pub(super) async fn ask_abort(cx: Context, Query(first): Query<FirstRecord>) -> Result<Page> {
    let mut admin = partial::admin(&cx).await?;
    let partition = TopicPartition::new(first.topic, first.partition);
    let hanging = admin.hanging_transaction(&partition, first.offset).await?;
    let held = held::find(&cx, &mut admin, hanging.producer.id, std::slice::from_ref(&partition)).await?;
    let page = Confirm::new(
        format!("Abort the hanging transaction in {partition}?"),
        "Abort transaction",
        HANGING,
    )
    .text(format!(
        "The leader writes an abort marker for producer {}. read_committed consumers skip the records of \
             the transaction, and continue.",
        hanging.producer.id
    ))
    .details(&held)
    .page()
    .crumb("Transactions", HANGING);
    Ok(match hanging.transactional_id {
        Some(_) => page,
        None => page.warning(
            "No coordinator lists this producer to you. If you may not describe all transactional IDs, its \
             transaction may still be running, and this abort would remove a part of it.",
        ),
    })
}

pub(super) async fn abort(cx: Context, Query(first): Query<FirstRecord>) -> Result<Redirect> {
    let mut admin = cx.admin().await?;
    let partition = TopicPartition::new(first.topic, first.partition);
    let hanging = admin.hanging_transaction(&partition, first.offset).await?;
    admin.abort_hanging_transaction(&hanging).await?;
    Ok(Redirect::to(HANGING).flash(format!("Aborted the hanging transaction in {partition}.")))
}
