//! The pages that show what the Kafka protocol does not carry: replicas, connections and the timeline.

mod connections;
mod explanation;
mod replicas;
mod timeline;

use crate::prelude::*;
use crate::ui::paging::PAGE_ROWS;
use http::inspection::InspectionError;

pub(crate) fn routes() -> Router {
    Router::new()
        .route("/console/partitions/{topic}/{partition}", get(replicas::page))
        .route(connections::PATH, get(connections::page))
        .route(timeline::PATH, get(timeline::page))
}

impl From<InspectionError> for PageError {
    fn from(error: InspectionError) -> PageError {
        match error {
            InspectionError::Denied(_) => PageError::forbidden(error),
            InspectionError::UnknownPartition => PageError::not_found(error),
        }
    }
}

/// Adds a warning if any node is `silent`. `missing` names what the page lacks.
pub(crate) fn warn_of_silent(page: Page, silent: &[i32], missing: &str) -> Page {
    match silent {
        [] => page,
        [node] => page.warning(format!("Node {node} is not responding. Its {missing} are missing.")),
        nodes => page.warning(format!(
            "Nodes {} are not responding. Their {missing} are missing.",
            format::list(nodes)
        )),
    }
}

/// The rows before a page, whose numbers begin at 1.
fn rows_before(page: Option<usize>) -> usize {
    page.unwrap_or(1).saturating_sub(1).saturating_mul(PAGE_ROWS)
}

/// Parses a number from a form, in which an empty field means none.
fn optional_number(name: &str, text: &str) -> Result<Option<i32>> {
    let parsed = Some(text.trim()).filter(|text| !text.is_empty()).map(str::parse).transpose();
    parsed.map_err(|_| PageError::bad_request(format!("The {name} must be a number.")))
}

/// The value of a `<select>` among its options, which are the name in the URL, the label and the value.
pub(crate) fn selected<T: Copy>(name: &str, text: &str, options: &[(&str, &str, T)]) -> Result<T> {
    options.iter().find(|option| option.0 == text).map(|option| option.2).ok_or_else(|| {
        let known = options.iter().map(|option| option.0).filter(|it| !it.is_empty());
        PageError::bad_request(format!("The {name} must be one of {}.", format::list(known)))
    })
}
