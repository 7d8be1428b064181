//! The lists of open transactions and of all transactional IDs.

use super::{ALL, OPEN, detail_url, list_page, tone};
use crate::partial;
use crate::prelude::*;
use client::admin::{OPEN_TRANSACTION_STATES, TransactionDescription, TransactionListing};

/// The number of partitions that a row names.
const PARTITIONS_SHOWN: usize = 4;

#[derive(Template)]
#[template(path = "transactions/open.html")]
struct Open {
    rows: Vec<TransactionDescription>,
    now_ms: i64,
    pager: Pager,
}

#[derive(Template)]
#[template(path = "transactions/all.html")]
struct All {
    rows: Vec<TransactionListing>,
    pager: Pager,
}

/// The open transactions, oldest first.
pub(super) async fn open(cx: Context, paging: Paging) -> Result<Page> {
    let mut admin = partial::admin(&cx).await?;
    let mut list = admin.list_transactions(OPEN_TRANSACTION_STATES, &[]).await?;
    list.transactions.retain(|listed| paging.matches(&listed.id));
    let mut described = admin.describe_transactions(&list.transactions).await;
    let mut rows = Vec::new();
    for listed in &list.transactions {
        match described.remove(&listed.id) {
            Some(Ok(transaction)) if transaction.is_open() => rows.push(transaction),
            Some(Err(error)) => drop(list.failed_brokers.insert(listed.coordinator, error)),
            _ => {}
        }
    }
    rows.sort_by_key(|transaction| transaction.start_ms);
    let (rows, pager) = paging.cut(rows);
    let page = list_page(OPEN, &Open { rows, now_ms: cx.session.node().wall_ms(), pager }).live();
    Ok(partial::warn(page, "transactions", &list.failed_brokers))
}

pub(super) async fn all(cx: Context, paging: Paging) -> Result<Page> {
    let mut list = partial::admin(&cx).await?.list_transactions(&[], &[]).await?;
    list.transactions.retain(|listed| paging.matches(&listed.id));
    let (rows, pager) = paging.cut(list.transactions);
    Ok(partial::warn(list_page(ALL, &All { rows, pager }), "transactional IDs", &list.failed_brokers))
}
