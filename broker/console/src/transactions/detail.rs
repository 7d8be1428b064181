//! One transaction, and its abort.

use super::held::{self, Held};
use super::{ABORT, OPEN, detail_url, tone};
use crate::partial;
use crate::prelude::*;
use client::admin::TransactionDescription;

#[derive(Template)]
#[template(path = "transactions/detail.html")]
struct Detail<'a> {
    transaction: &'a TransactionDescription,
    open_ms: Option<u64>,
    held: Held,
    pager: Pager,
}

#[derive(Deserialize)]
pub(super) struct TransactionalId {
    id: String,
}

/// Identifies the transaction that the user has confirmed, among those of its transactional ID.
#[derive(Deserialize, PartialEq, Eq)]
pub(super) struct Seen {
    epoch: i16,
    start_ms: i64,
}

pub(super) async fn show(cx: Context, paging: Paging, Query(query): Query<TransactionalId>) -> Result<Page> {
    let mut admin = partial::admin(&cx).await?;
    let transaction = admin.describe_transaction(&query.id).await?;
    let (partitions, pager) = paging.cut(transaction.partitions.clone());
    let held = held::find(&cx, &mut admin, transaction.producer_id, &partitions).await?;
    let open_ms = transaction.open_ms(cx.session.node().wall_ms());
    let page = Page::new(&query.id, &Detail { transaction: &transaction, open_ms, held, pager })
        .crumb("Transactions", OPEN)
        .badge(&transaction.state, tone(&transaction.state))
        .live();
    Ok(match transaction.is_ongoing() {
        true => page.danger("Abort", url::with_query(ABORT, &[("id", &query.id)])),
        false => page,
    })
}

pub(super) async fn ask_abort(
    cx: Context,
    Query(TransactionalId { id }): Query<TransactionalId>,
) -> Result<Page> {
    let transaction = cx.admin().await?.describe_transaction(&id).await?;
    if !transaction.is_ongoing() {
        return Err(PageError::bad_request(format!("{id} has no ongoing transaction.")));
    }
    let age = format::duration_ms(transaction.open_ms(cx.session.node().wall_ms()).unwrap_or(0));
    let partitions = format::counted(transaction.partitions.len(), "partition");
    let seen = Seen::of(&transaction);
    Ok(Confirm::new(format!("Abort the transaction of {id}?"), "Abort transaction", detail_url(&id))
        .text(format!(
            "It has been open for {age} in {partitions}. read_committed consumers will skip its records."
        ))
        .text("The abort fences the producer. If it is still running, it fails and must be restarted.")
        .field("epoch", seen.epoch)
        .field("start_ms", seen.start_ms)
        .page()
        .crumb("Transactions", OPEN))
}

pub(super) async fn abort(
    cx: Context,
    Query(TransactionalId { id }): Query<TransactionalId>,
    Form(seen): Form<Seen>,
) -> Result<Redirect> {
    let mut admin = cx.admin().await?;
    let transaction = admin.describe_transaction(&id).await?;
    if !transaction.is_ongoing() || Seen::of(&transaction) != seen {
        return Err(PageError::new(StatusCode::CONFLICT, "Nothing was aborted: that transaction has ended."));
    }
    admin.abort_transaction(&transaction).await?;
    Ok(Redirect::to(OPEN).flash(format!("Aborted the transaction of {id}.")))
}

impl Seen {
    fn of(transaction: &TransactionDescription) -> Seen {
        Seen { epoch: transaction.producer_epoch, start_ms: transaction.start_ms.unwrap_or(-1) }
    }
}
