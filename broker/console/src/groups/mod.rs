//! The pages for groups: the list, one group's lag and members, an offset reset, and deletion.

mod detail;
mod lag;
mod list;
mod reset;
pub(crate) mod reset_form;
mod share;

use crate::prelude::*;

const LIST: &str = "/console/groups";
const MEMBERS: &str = "/console/groups/members";
const RESET: &str = "/console/groups/reset";
const LOAD: &str = "/console/groups/load";
const SAVE: &str = "/console/groups/save";
const DELETE: &str = "/console/groups/delete";

pub(crate) fn routes() -> Router {
    Router::new()
        .route(LIST, get(list::show))
        .route("/console/groups/group", get(detail::offsets))
        .route(MEMBERS, get(detail::members))
        .route(RESET, get(reset::preview).post(reset::apply))
        .route(LOAD, get(reset::preview).post(reset::load))
        .route(SAVE, get(reset::save))
        .route(DELETE, get(detail::ask_delete).post(detail::delete))
}

/// The query of a page about one group.
#[derive(Deserialize)]
struct GroupId {
    id: String,
}

/// The tone of the badge for a group's state.
pub(crate) fn tone(state: &str) -> &'static str {
    match state {
        "Stable" => "ok",
        "Empty" => "info",
        "Dead" => "bad",
        _ => "warn",
    }
}
