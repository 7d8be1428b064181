//! Invariant I120: the response to an admin request agrees with the request and with the scenario.

use super::{Observed, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};

pub const NODES: Rule = Rule::new(
    "nodes",
    "DescribeCluster lists only nodes with the requested role, at their addresses, and fenced brokers only \
     on request. It rejects an endpoint type that is not the listener's.",
);
pub const ENTRIES: Rule =
    Rule::new("entries", "A response has the requested entries, and none that a filter or limit excludes.");
pub const OPERATIONS: Rule = Rule::new(
    "authorized_operations",
    "A response has authorized operations if and only if they were requested.",
);
pub const ERRORS: Rule = Rule::new(
    "errors",
    "A request for a broker, broker epoch, log directory or user that never existed gets Kafka's \
     error code.",
);
pub const REPLICAS: Rule = Rule::new(
    "replicas",
    "A described partition has distinct replicas on brokers. They include the ISR, which includes the leader \
     and no eligible leader replica.",
);
pub const MEMBERS: Rule = Rule::new(
    "members",
    "The description of a stable group has each member's assignment and rack, as the member knows them.",
);
pub const LOG_DIRS: Rule =
    Rule::new("log_dirs", "AlterReplicaLogDirs accepts the directory that DescribeLogDirs returns.");
pub const COMMIT_FIELDS: Rule =
    Rule::new("commit_fields", "OffsetFetch returns the leader epoch and the metadata of the commit.");
pub const SEARCHES: Rule = Rule::new(
    "searches",
    "A search by timestamp returns no offset below the earliest, and none from the latest of its \
     isolation level on.",
);

/// The state of the `admin_responses` checker.
pub(crate) struct AdminResponses;

impl Checker for AdminResponses {
    identify!(
        "admin_responses",
        "I120",
        [NODES, ENTRIES, OPERATIONS, ERRORS, REPLICAS, MEMBERS, LOG_DIRS, COMMIT_FIELDS, SEARCHES]
    );

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        if let Some(Observed::Compared(rule, difference)) = observed(seen) {
            report.evaluated(*rule);
            difference.iter().for_each(|what| report.violation(what));
        }
    }
}
