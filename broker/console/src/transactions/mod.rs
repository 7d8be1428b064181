//! The pages for open and hanging transactions, with the partitions and the groups that wait for them.

mod detail;
mod hanging;
mod held;
mod list;

use crate::prelude::*;

const OPEN: &str = "/console/transactions";
const HANGING: &str = "/console/transactions/hanging";
const ALL: &str = "/console/transactions/all";
const DETAIL: &str = "/console/transactions/transaction";
const ABORT: &str = "/console/transactions/abort";

pub(crate) fn routes() -> Router {
    Router::new()
        .route(OPEN, get(list::open))
        .route(ALL, get(list::all))
        .route(DETAIL, get(detail::show))
        .route(ABORT, get(detail::ask_abort).post(detail::abort))
        .route(HANGING, get(hanging::list))
        .route("/console/transactions/hanging/abort", get(hanging::ask_abort).post(hanging::abort))
}

/// A list with the tabs that lead to the other lists.
fn list_page(path: &str, content: &impl Template) -> Page {
    let tabs = [("Open", OPEN), ("Hanging", HANGING), ("All IDs", ALL)];
    let page = Page::new("Transactions", content);
    tabs.into_iter().fold(page, |page, (label, href)| page.tab(label, href, href == path))
}

fn detail_url(id: &str) -> String {
    url::with_query(DETAIL, &[("id", id)])
}

/// The tone of the badge for a transaction's state.
fn tone(state: &str) -> &'static str {
    match state {
        "Ongoing" => "info",
        "CompleteCommit" => "ok",
        state if state.starts_with("Prepare") => "warn",
        _ => "",
    }
}
