//! Auditors, and the `[audits]` table of a distribution.
//!
//! An auditor is a client that exercises one feature of the broker and reports what it observes to a checker
//! in `checkers/audits`. It runs in the fault phase, and again in the audit phase, which has no faults.

use super::distribution::Range;
use super::security::RESTRICTED;
use super::{Action, ClientKind, ClientSpec, Group, Scenario, TopicSpec};
use serde::{Deserialize, Serialize};
use sim_runtime::random::Stream;

/// The start of the names of the auditors of topic recreation, and of their topics.
pub const RECREATED: &str = "recreated";

/// Auditors' producer numbers begin here, above those of all other producers.
const AUDITORS_FROM: u32 = 10_000;

/// The feature that an auditor exercises.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::VariantNames)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Audit {
    /// Compares ListOffsets and OffsetForLeaderEpoch responses with the records in the log.
    Lookups,
    /// Consumes through incremental fetch sessions with long polls, and abandons some sessions.
    FetchSessions,
    /// Runs a healthy group member beside one that follows only a part of the protocol.
    Rebalances,
    /// Sets a quota for itself, exceeds it and removes it.
    Quotas,
    /// Obtains producer IDs, uses each for one batch and abandons it.
    ProducerExpiry,
    /// Commits offsets that expire, and fetches them.
    OffsetExpiry,
    /// Requests preferred leader elections.
    Elections,
    /// Sends nothing. The harness checks that retention and compaction have run.
    Cleanup,
    /// Administers a topic of its own, and compares the responses with a model.
    Topics,
    /// Deletes keys in a compacted topic of its own, and waits until they are gone.
    Compaction,
    /// Takes groups through their life, and compares the responses with a model.
    Groups,
    /// Writes to a topic that it deletes and creates again and again.
    Recreation,
    /// Takes transactional IDs through their life, and compares the responses with a model.
    Transactions,
    /// Sends invalid admin requests, and compares the error codes with Kafka's.
    Rejections,
    /// Changes the ACLs, SCRAM credentials and delegation tokens of a secured cluster.
    SecurityAdmin,
    /// Logs in and sends requests, with and without the rights for them.
    RestrictedUser,
    /// Registers, reads and deletes schemas, and produces over HTTP to a topic that validates its keys.
    Registry,
    /// Adds and removes voters. A cluster with this auditor has a dynamic quorum.
    VoterChanges,
    /// Is a member of a consumer group of KIP-848.
    ConsumerMember,
    /// Is a member of a group in which it alternates between the classic protocol and that of KIP-848.
    MixedMember,
    /// Is a member of a share group, and produces to its topics.
    ShareMember,
    /// Commits and aborts transactions in the topics of the share group, which then has `read_committed`.
    ShareTransactions,
    /// Is a member of a streams group.
    StreamsMember,
    /// Copies records of its own topic, abandons each copy at a random time, and continues it.
    Copies,
}

/// The `[audits]` table: the number of auditors of each kind.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct Audits {
    lookups: Option<Range>,
    fetch_sessions: Option<Range>,
    rebalances: Option<Range>,
    quotas: Option<Range>,
    producer_expiry: Option<Range>,
    offset_expiry: Option<Range>,
    elections: Option<Range>,
    cleanup: Option<Range>,
    topics: Option<Range>,
    compaction: Option<Range>,
    groups: Option<Range>,
    recreation: Option<Range>,
    transactions: Option<Range>,
    rejections: Option<Range>,
    security_admins: Option<Range>,
    restricted_users: Option<Range>,
    registry_clients: Option<Range>,
    voter_changes: Option<Range>,
    consumer_members: Option<Range>,
    mixed_members: Option<Range>,
    share_members: Option<Range>,
    share_transactions: Option<Range>,
    streams_members: Option<Range>,
    copies: Option<Range>,
}

impl Audits {
    /// Adds the auditors to a scenario, with the broker configs that make their timers fire within a run.
    pub(super) fn add_to(&self, scenario: &mut Scenario, stream: &dyn Fn(&str) -> Stream) {
        let kinds = [
            ("lookups", Audit::Lookups, self.lookups, Range(100, 1_000)),
            ("sessions", Audit::FetchSessions, self.fetch_sessions, Range(20, 300)),
            ("rebalances", Audit::Rebalances, self.rebalances, Range(50, 1_000)),
            ("quotas", Audit::Quotas, self.quotas, Range(100, 1_000)),
            ("ids", Audit::ProducerExpiry, self.producer_expiry, Range(100, 1_000)),
            ("commits", Audit::OffsetExpiry, self.offset_expiry, Range(100, 500)),
            ("elections", Audit::Elections, self.elections, Range(300, 5_000)),
            ("cleanup", Audit::Cleanup, self.cleanup, Range(1_000, 1_000)),
            ("administered", Audit::Topics, self.topics, Range(200, 1_500)),
            // The prefix marks the auditor's topic as compacted.
            ("compacted_keys", Audit::Compaction, self.compaction, Range(500, 3_000)),
            ("lifecycles", Audit::Groups, self.groups, Range(300, 2_000)),
            (RECREATED, Audit::Recreation, self.recreation, Range(200, 2_000)),
            // The prefix marks the auditor's topic as transactional.
            ("transactional_audit", Audit::Transactions, self.transactions, Range(300, 2_000)),
            ("rejections", Audit::Rejections, self.rejections, Range(200, 1_000)),
            ("security", Audit::SecurityAdmin, self.security_admins, Range(50, 500)),
            (RESTRICTED, Audit::RestrictedUser, self.restricted_users, Range(20, 200)),
            ("registry", Audit::Registry, self.registry_clients, Range(50, 500)),
            ("voters", Audit::VoterChanges, self.voter_changes, Range(100, 1_500)),
            ("consumer-member", Audit::ConsumerMember, self.consumer_members, Range(40, 200)),
            ("mixed-member", Audit::MixedMember, self.mixed_members, Range(40, 150)),
            ("share-member", Audit::ShareMember, self.share_members, Range(30, 120)),
            ("share-transactions", Audit::ShareTransactions, self.share_transactions, Range(150, 600)),
            ("streams-member", Audit::StreamsMember, self.streams_members, Range(40, 200)),
            ("copier", Audit::Copies, self.copies, Range(100, 1_000)),
        ];
        let mut number = AUDITORS_FROM;
        for (prefix, audit, count, gap_ms) in kinds {
            let Some(count) = count else { continue };
            let own = &mut stream(&format!("audits/{prefix}"));
            // Two auditors of topics would change the same broker configs.
            let count_max = if audit == Audit::Topics { 1 } else { u64::MAX };
            for n in 1..=count.sample(own).min(count_max) {
                // Each auditor has two producer numbers, one for each phase.
                number += 2;
                let (name, gap_us) = (format!("{prefix}{n}"), 1_000 * gap_ms.sample_log(own));
                let kind = ClientKind::Auditor { audit, number };
                scenario.clients.push(ClientSpec { name, gap_us, burst: 1, operations_max: None, kind });
                configure(audit, scenario, own);
            }
        }
    }
}

/// Shortens the broker's intervals that an audit depends on, unless the scenario sets them.
fn configure(audit: Audit, scenario: &mut Scenario, stream: &mut Stream) {
    let configs: &[(&str, Range)] = match audit {
        Audit::Rebalances => &[("group.min.session.timeout.ms", Range(100, 100))],
        // A clock that jumps ahead would expire the idle producers of other clients, whose retries are then
        // appended again.
        Audit::ProducerExpiry if scenario.has_steady_clocks() => {
            &[("producer.id.expiration.check.interval.ms", Range(50, 2_000))]
        }
        Audit::OffsetExpiry | Audit::Groups => &[("offsets.retention.check.interval.ms", Range(50, 2_000))],
        Audit::Compaction => &[("log.cleaner.backoff.ms", Range(100, 1_000))],
        Audit::Transactions => &[
            ("transaction.state.log.num.partitions", Range(1, 3)),
            ("transaction.abort.timed.out.transaction.cleanup.interval.ms", Range(100, 1_000)),
            ("transaction.remove.expired.transaction.cleanup.interval.ms", Range(100, 1_000)),
        ],
        Audit::RestrictedUser => &[
            ("offsets.topic.num.partitions", Range(3, 3)),
            ("transaction.state.log.num.partitions", Range(1, 3)),
        ],
        // `_schemas` is compacted only once its segments roll.
        Audit::Registry => {
            &[("log.roll.ms", Range(1_000, 10_000)), ("log.cleaner.backoff.ms", Range(100, 1_000))]
        }
        Audit::Copies => &[("offsets.topic.num.partitions", Range(1, 3))],
        Audit::ShareTransactions => &[
            ("transaction.state.log.num.partitions", Range(1, 1)),
            ("transaction.abort.timed.out.transaction.cleanup.interval.ms", Range(500, 1_000)),
        ],
        Audit::Elections if stream.chance(500_000) => {
            &[("leader.imbalance.check.interval.seconds", Range(1, 8))]
        }
        _ => &[],
    };
    let configs = configs.iter().map(|(key, range)| (key.to_string(), *range));
    for (key, range) in configs.chain(Group::of(audit).into_iter().flat_map(Group::broker_configs)) {
        let value = range.sample_log(stream).to_string();
        scenario.brokers.configs.entry(key).or_insert(value);
    }
    // Otherwise two brokers wait for a third for longer than most scenarios last.
    if matches!(audit, Audit::Registry | Audit::Copies) && scenario.broker_ids().len() == 2 {
        scenario.brokers.configs.entry("offsets.topic.replication.factor".into()).or_insert("2".into());
    }
    if matches!(audit, Audit::Rebalances | Audit::OffsetExpiry | Audit::Groups | Audit::Transactions) {
        scenario.brokers.configs.entry("offsets.topic.num.partitions".into()).or_insert("3".into());
    }
}

impl Scenario {
    /// Whether no fault makes a clock jump or drift.
    pub fn has_steady_clocks(&self) -> bool {
        !self.faults.iter().any(|fault| matches!(fault.action, Action::Clock { .. }))
    }

    /// Whether the scenario has an auditor of this kind.
    pub fn audits(&self, wanted: Audit) -> bool {
        let is_wanted =
            |kind: &ClientKind| matches!(kind, ClientKind::Auditor { audit, .. } if *audit == wanted);
        self.clients.iter().any(|client| is_wanted(&client.kind))
    }

    /// The topics that belong to auditors. Most have their auditor's name, and no other client writes to
    /// them.
    pub fn auditor_topics(&self) -> Vec<TopicSpec> {
        let replicas = self.broker_ids().len().min(3) as i16;
        let topic = |client: &ClientSpec| {
            let ClientKind::Auditor { audit, .. } = client.kind else { return None };
            let own: &[(&str, &str)] = match audit {
                Audit::ProducerExpiry
                | Audit::OffsetExpiry
                | Audit::Topics
                | Audit::Groups
                | Audit::Copies
                | Audit::Transactions
                | Audit::Rejections => &[],
                Audit::Compaction => &[
                    ("cleanup.policy", "compact"),
                    ("delete.retention.ms", "2000"),
                    ("min.cleanable.dirty.ratio", "0"),
                ],
                Audit::Registry => &[("confluent.key.schema.validation", "true")],
                _ => return None,
            };
            let min_insync = replicas.min(2).to_string();
            let configs = [
                ("min.insync.replicas", min_insync.as_str()),
                ("unclean.leader.election.enable", "false"),
                ("retention.ms", "-1"),
                ("internal.segment.bytes", "2048"),
            ];
            let configs =
                configs.iter().chain(own).map(|(key, value)| (key.to_string(), value.to_string())).collect();
            Some(TopicSpec { replicas, configs, ..TopicSpec::plain(&client.name, 1, true) })
        };
        let shared = self.heartbeat_groups().flat_map(|group| group.topic_specs(self.broker_ids().len()));
        self.clients.iter().filter_map(topic).chain(shared).collect()
    }
}
