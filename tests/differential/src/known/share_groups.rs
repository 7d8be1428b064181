//! Listed differences in share groups.

use super::{Known, response};

pub const KNOWN: &[Known] = &[
    response("repeated-state-deletion", |d| {
        d.api("DeleteShareGroupState") && d.errors("NONE", "COORDINATOR_LOAD_IN_PROGRESS")
    }),
    response("share-version-2", |d| {
        d.key_in("SupportedFeatures") == Some("share.version")
            && d.field() == "MaxVersion"
            && *d.tidemark == 2
    }),
    response("share-group-epoch", |d| {
        (d.api("ShareGroupHeartbeat") || d.api("ShareGroupDescribe"))
            && ["GroupEpoch", "AssignmentEpoch", "MemberEpoch"].iter().any(|field| d.field() == *field)
            && d.kafka.as_i64() > Some(0)
            && d.tidemark.as_i64() > d.kafka.as_i64()
    }),
];
