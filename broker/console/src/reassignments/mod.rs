//! The pages for partition reassignments: their progress, a previewed plan, and cancellation.

mod plan;
mod plan_form;
mod progress;

use crate::prelude::*;

const LIST: &str = "/console/reassignments";
const PLAN: &str = "/console/reassignments/plan";
const CANCEL: &str = "/console/reassignments/cancel";

pub(crate) fn routes() -> Router {
    Router::new()
        .route(LIST, get(progress::list))
        .route(PLAN, get(plan::preview).post(plan::start))
        .route(CANCEL, get(progress::ask_cancel).post(progress::cancel))
        .route("/console/reassignments/unthrottle", post(progress::remove_throttle))
}
