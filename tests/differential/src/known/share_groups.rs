//! Listed differences in share groups.

use super::{Known, response};

pub const KNOWN: &[Known] = &[response("repeated-state-deletion", |d| {
    d.api("DeleteShareGroupState") && d.errors("NONE", "COORDINATOR_LOAD_IN_PROGRESS")
})];
