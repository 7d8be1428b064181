//! The checkers of what [auditors](sim_scenario::scenario::Audit) and the harness observe: the contents
//! of responses that the history does not record, and the times at which the broker acts.

pub(crate) mod controlled_shutdown;
pub mod degraded_service;
pub mod error_causes;
pub mod fetch_sessions;
pub(crate) mod fetch_waits;
pub mod group_timeouts;
pub(crate) mod offset_expiry;
pub(crate) mod producer_ids;
pub mod quotas;
pub mod responses;
pub(crate) mod same_state;

use model::{BrokerId, Instant, Offset, PartitionKey};

/// An observation of an auditor or of the harness. All times are on the true clock.
#[derive(Clone, Debug)]
pub struct Audited<'a> {
    /// The observer's name.
    pub client: &'a str,
    /// When the observed request, or the first of several, was sent.
    pub began: Instant,
    pub what: Observation,
}

/// The contents of an observation.
#[derive(Clone, Debug)]
pub enum Observation {
    /// A fetch was sent that waits for one byte at these offsets.
    FetchSent(Vec<(PartitionKey, Offset)>),
    /// A fetch in a session got its response.
    Fetched(fetch_sessions::SessionFetch),
    /// A healthy member stopped waiting for the removal of a misbehaving member.
    Rebalance(group_timeouts::Rebalance),
    /// A client sent requests back to back under a quota, and one more after it removed the quota.
    QuotaUse(quotas::QuotaUse),
    /// InitProducerId returned this ID.
    ProducerId(i64),
    /// A producer's only batch was acknowledged. `expired` is whether its timestamp is older than
    /// `producer.id.expiration.ms`.
    ProducerWrote { id: i64, expired: bool },
    /// DescribeProducers returned these IDs for the observer's own partition.
    Producers(Vec<i64>),
    /// A group's only commit was acknowledged. Without a retention time, the broker's applies.
    OffsetCommitted { group: String, retention_ms: Option<u64> },
    /// OffsetFetch told whether a group has an offset.
    OffsetFetched { group: String, found: bool },
    /// The harness asked a broker to shut down while all others were running.
    ShutdownRequested(BrokerId),
    /// This broker's process was paused.
    Paused(BrokerId),
    /// This broker's process has resumed.
    Resumed(BrokerId),
    /// The harness has started a test of the liveness phase.
    Liveness(super::Attempt),
    /// The harness has cut the link from this voter to the quorum leader, or with `None` restored it.
    LinkCut(Option<BrokerId>),
    /// The quorum leader lost its leadership while only this voter could not reach it.
    LeaderReplaced { leader: BrokerId, voter: BrokerId },
    /// The harness stopped waiting for the work that this text describes.
    Overdue(String),
    /// The periodic work that the harness waited for is done.
    WorkDone,
    /// A client got a response that no fault explains, as this text describes.
    Unexpected(String),
    /// An auditor has compared a response with its model. The text describes a difference.
    Compared(responses::Assumptions, Option<String>),
    /// The harness compares the state of the idle cluster across a restart.
    StateCompared,
    /// A broker has sent an error code to a client.
    Error(error_causes::ErrorResponse),
    /// The state of the idle cluster differs between brokers or across a restart, as this text describes.
    StateDiffers(String),
    /// A client of the transactional topics has sent or received something.
    Transactional(super::transactions::Observed),
    /// A security client has sent or received something, or a security record was committed.
    Security(super::security::observed::Observed),
    /// An administrator has got a response.
    Admin(super::admin::Observed),
    /// The harness or an administrator has observed the disks of a broker that has several.
    LogDirs(super::log_dirs::Observed),
    /// A metadata record was committed, or the harness has watched the balancer.
    Balancer(super::admin::balancing::Observed),
    /// The harness or an administrator has observed the bucket, or a tiered topic.
    Tiers(super::tiers::Observed),
    /// A member of a classic group has reset its position, or an administrator deletes the group's offsets.
    ClassicGroup(super::groups::Observed),
    /// The schema registry has responded.
    Registry(super::registry::Observed),
    /// The harness tells the model of the records what it cannot see.
    Records(super::records::Observed),
    /// The harness has evaluated a rule of the degraded phase.
    Degraded(super::Rule, Result<(), String>),
    /// The harness or an operator has observed the voters of a dynamic quorum.
    Voters(super::quorum::voter_sets::Observed),
    /// This member of a consumer, share or streams group has sent or received something.
    Membership(String, super::membership::Observed),
    /// A client of the share group has fetched, acknowledged or reset records.
    Share(super::share::Observed),
}
