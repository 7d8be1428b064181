//! Invariant I125: at the end of a run, the healthy cluster's responses equal those of exact models.

use super::{Observed, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};

pub const PRODUCE: Rule = Rule::new(
    "produce",
    "A valid batch gets the next offset, the log start offset and, only with `LogAppendTime`, an append \
     time.",
);
pub const INVALID_BATCHES: Rule = Rule::new(
    "invalid_batches",
    "A Produce request with one invalid field gets Kafka's error code and appends nothing.",
);
pub const DELETE_RECORDS: Rule = Rule::new(
    "delete_records",
    "DeleteRecords returns the new log start offset, and rejects an offset beyond the log.",
);
pub const LIST_OFFSETS: Rule = Rule::new(
    "list_offsets",
    "ListOffsets returns the exact offset and timestamp, also if timestamps are out of order or the log \
     starts inside a batch.",
);
pub const FETCH: Rule = Rule::new(
    "fetch",
    "A fetch returns the produced keys, values and timestamps. Only its first batch may exceed a size \
     limit.",
);
pub const RETENTION: Rule = Rule::new(
    "retention",
    "Retention deletes the segments that the records' timestamps and `retention.bytes` select.",
);
pub const QUOTA_ENTITIES: Rule = Rule::new(
    "quota_entities",
    "Of the eight entities of users and client IDs, the quota of the first match applies, also to a null \
     or empty client ID.",
);
pub const SASL_FIELDS: Rule =
    Rule::new("sasl_fields", "A broker accepts a PLAIN or SCRAM login if and only if every field is valid.");
pub const SASL_ORDER: Rule = Rule::new(
    "sasl_order",
    "A broker serves no Metadata request before a login is complete or after it has failed.",
);
pub const SASL_SESSIONS: Rule = Rule::new(
    "sasl_sessions",
    "A login returns the session lifetime, and a re-authentication cannot change the user.",
);
pub const SHARED_QUOTAS: Rule = Rule::new(
    "shared_quotas",
    "The client IDs of a user share a quota if and only if its entity has no client ID.",
);
pub const MUTATION_QUOTA: Rule = Rule::new(
    "mutation_quota",
    "Above its mutation quota, a client is throttled, and rejected if its version has that error. A \
     validation is not charged.",
);
pub const TOPIC_LIMITS: Rule = Rule::new(
    "topic_limits",
    "A leader rejects exactly the batches above `max.message.bytes` or with a compressed record above \
     `max.decompressed.message.bytes`, and names each record with a timestamp out of range or without a \
     required key.",
);
pub const ENTRIES: Rule = Rule::new(
    "entries",
    "Each valid, unknown, duplicated or invalid entry of a request gets Kafka's result. A validation \
     changes nothing, and DescribeConfigs returns no password.",
);
pub const OFFSET_ENTRIES: Rule = Rule::new(
    "offset_entries",
    "OffsetCommit and OffsetDelete apply exactly their valid entries. No client produces to the offsets \
     topic or deletes its records.",
);
pub const SESSION_EPOCHS: Rule = Rule::new(
    "session_epochs",
    "A fetch session accepts only its ID and its next epoch, omits unchanged partitions, and repeats \
     errors.",
);
pub const REQUIRED_ACLS: Rule = Rule::new(
    "required_acls",
    "A node denies a request if and only if the user lacks an ACL that Kafka requires, with the error \
     code of that resource type.",
);
pub const LISTED_RESOURCES: Rule = Rule::new(
    "listed_resources",
    "A response lists only the resources that the user may describe, and exactly the authorized \
     operations.",
);
pub const TOKENS: Rule = Rule::new(
    "tokens",
    "A delegation token stays within its period and its lifetime. An unrelated user cannot create, see, \
     renew or expire it.",
);
pub const SEQUENCE_RESTARTS: Rule = Rule::new(
    "sequence_restarts",
    "A leader accepts an unknown producer at any sequence. It stores the next batch of a producer that \
     restarts its sequence in the same epoch, at the latest after an epoch bump.",
);
pub const REVOKED_ACLS: Rule = Rule::new(
    "revoked_acls",
    "A fetch that waits while its ACL is deleted returns no later record, nor does a fetch behind it. The \
     ACLs at its arrival decide a produce behind it.",
);

/// The state of the `conformance` checker.
pub(crate) struct Conformance;

impl Checker for Conformance {
    identify!(
        "conformance",
        "I125",
        [
            PRODUCE,
            INVALID_BATCHES,
            DELETE_RECORDS,
            LIST_OFFSETS,
            FETCH,
            RETENTION,
            QUOTA_ENTITIES,
            SASL_FIELDS,
            SASL_ORDER,
            SASL_SESSIONS,
            SHARED_QUOTAS,
            MUTATION_QUOTA,
            TOPIC_LIMITS,
            ENTRIES,
            OFFSET_ENTRIES,
            SESSION_EPOCHS,
            REQUIRED_ACLS,
            LISTED_RESOURCES,
            TOKENS,
            SEQUENCE_RESTARTS,
            REVOKED_ACLS,
        ]
    );

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        if let Some(Observed::Conformance(rule, difference)) = observed(seen) {
            report.evaluated(*rule);
            difference.iter().for_each(|what| report.violation(what));
        }
    }
}
