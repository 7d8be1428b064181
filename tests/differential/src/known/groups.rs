//! Listed differences in the group protocol.

use super::{Known, has_repeats, response, state};
use crate::case::{Step, elements, find_all};
use crate::compare::Difference;
use crate::pair::Exchange;
use serde_json::Value;

pub const KNOWN: &[Known] = &[
    state("repeated-protocol", |d| {
        let repeats =
            |protocols: &&Value| has_repeats(elements(protocols).iter().map(|protocol| &protocol["Name"]));
        d.api("JoinGroup") && d.requested("Protocols").iter().any(repeats)
    }),
    response(crate::regroup::ID, |d| {
        d.api("OffsetFetch")
            && d.path[0] == "Groups"
            && has_repeats(d.requested_elements("Groups").iter().map(|group| &group["GroupId"]))
    }),
    state("current-subscription", |d| {
        let subscribed = "GROUP_SUBSCRIBED_TO_TOPIC";
        let protocols = d.sent("JoinGroup", "Protocols");
        let changed = protocols.iter().any(|other| other[0]["Metadata"] != protocols[0][0]["Metadata"]);
        d.api("OffsetDelete") && changed && (d.errors(subscribed, "NONE") || d.errors("NONE", subscribed))
    }),
    state("rejected-join", |d| {
        let rejected =
            d.earlier.iter().any(|exchange| exchange.kafka["ErrorCode"] == "INCONSISTENT_GROUP_PROTOCOL");
        let no_group =
            ["GROUP_ID_NOT_FOUND", "ILLEGAL_GENERATION", "Dead"].iter().any(|value| d.tidemark == value);
        rejected && (no_group || d.api("ListGroups") && d.tidemark.is_null())
    }),
    state("pending-member", |d| {
        let is_group_api =
            d.step().api.contains("Group") || ["Heartbeat", "OffsetCommit"].iter().any(|api| d.api(api));
        is_group_api && (0..d.steps.len()).any(|at| removes_a_pending_member(d, at))
    }),
];

/// Whether this step is a LeaveGroup for a client whose last JoinGroup only gave it a member id.
fn removes_a_pending_member(d: &Difference, at: usize) -> bool {
    let is_pending = |member: &Value| {
        let mut earlier = d.steps[..at].iter().zip(d.earlier);
        let joins = |step: &Step, exchange: &Exchange| {
            let failed = exchange.kafka["ErrorCode"]
                .as_str()
                .is_some_and(|error| !["NONE", "MEMBER_ID_REQUIRED"].contains(&error));
            step.api == "JoinGroup" && step.body["MemberId"] == *member && !failed
        };
        earlier
            .rfind(|(step, exchange)| joins(step, exchange))
            .is_some_and(|(_, it)| it.kafka["ErrorCode"] == "MEMBER_ID_REQUIRED")
    };
    d.steps[at].api == "LeaveGroup" && find_all(&d.steps[at].body, "MemberId").into_iter().any(is_pending)
}
