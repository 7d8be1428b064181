//! Listed differences in the group protocol.

use super::{Known, has_repeats, state};
use crate::case::elements;
use serde_json::Value;

pub const KNOWN: &[Known] = &[
    state("repeated-protocol", |d| {
        let repeats = |protocols: &&Value| has_repeats(elements(protocols).iter().map(|protocol| &protocol["Name"]));
        d.api("JoinGroup") && d.requested("Protocols").iter().any(repeats)
    }),
    state("current-subscription", |d| {
        let subscribed = "GROUP_SUBSCRIBED_TO_TOPIC";
        let protocols = d.sent("JoinGroup", "Protocols");
        let changed = protocols.iter().any(|other| other[0]["Metadata"] != protocols[0][0]["Metadata"]);
        d.api("OffsetDelete") && changed && (d.errors(subscribed, "NONE") || d.errors("NONE", subscribed))
    }),
];
