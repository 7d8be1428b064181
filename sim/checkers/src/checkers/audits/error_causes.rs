//! Invariant I100: without a fault, every error that reports a failure of the cluster has a cause in the
//! history.
//!
//! Clients retry such errors, so they would otherwise hide a broker that fails without a reason. The recorder
//! reads them from the sockets. Errors that depend on the contents of a request belong to the checker of its
//! feature.

use super::{Audited, Observation};
use crate::checkers::support::conditions::{SLACK, SLACK_MS};
use crate::checkers::support::faults::RECOVERY;
use crate::checkers::support::leaders::{OFFSETS_TOPIC, SHARE_STATE_TOPIC};
use crate::checkers::transactions::STATE_TOPIC;
use crate::checkers::{Checker, Context, Outcome, Report, Rule, Seen, TopicPartition, share};
use crate::time::{Duration, Instant, START, earlier_by, whole_ms};
use model::{BrokerId, PartitionIndex, PartitionKey, TopicId};
use protocol::{ApiKey, ErrorCode};
use std::collections::{BTreeMap, VecDeque};

const NO_UNKNOWN_ERROR: Rule = Rule::new(
    "no_unknown_error",
    "No client gets UNKNOWN_SERVER_ERROR, unless a share-partition has no state yet, or a replaced share \
     coordinator lacks it.",
);
const STORAGE: Rule = Rule::new(
    "storage",
    "Without a fault, a broker reports no storage error and no corrupt log, except when a topic's tiering ends.",
);
const LEADER: Rule = Rule::new(
    "leader",
    "Without a fault, a leader reports that it does not lead or know its partition only around a leader change. \
     The same holds for a missing leader or controller.",
);
const COORDINATOR: Rule = Rule::new(
    "coordinator",
    "Without a fault, a coordinator is unavailable only around its election. It lacks a new producer ID only \
     around the controller's election.",
);
const REPLICAS: Rule = Rule::new(
    "replicas",
    "Too few replicas are in sync only after a start, a fault, a reassignment or the end of a topic's tiering.",
);
const TIMEOUT: Rule = Rule::new(
    "timeout",
    "A request with a timeout of 3 s or more times out only with a fault or a leader change.",
);

const METADATA_TOPIC: &str = "__cluster_metadata";
/// An error is checked this much later, because a broker may respond before it reports the cause.
const CHECKED_AFTER: Duration = Duration::from_millis(1_500);
/// Time for which a leader repeats a retriable error for the batches that follow a missing one.
const SEQUENCE_GATE: Duration = Duration::from_secs(60);
/// Time for which a new group coordinator waits for a deletion of share state that it finds in its log.
const SHARE_DELETION: Duration = Duration::from_secs(10);
/// The history's text for a request that got no response before the client's deadline.
const NO_RESPONSE: &str = "request timed out";

/// One error code of a response.
#[derive(Clone, Debug)]
pub struct ErrorResponse {
    pub broker: BrokerId,
    pub request: RequestFields,
    pub code: ErrorCode,
    pub partition: Option<(Topic, i32)>,
}

/// A topic, as a response identifies it.
#[derive(Clone, Debug)]
pub enum Topic {
    Name(String),
    Id(TopicId),
}

/// The fields of a request that can explain an error.
#[derive(Clone, Debug)]
pub struct RequestFields {
    pub api: ApiKey,
    pub groups: Vec<String>,
    pub transactional_ids: Vec<String>,
    /// The kind of coordinator in FindCoordinator.
    pub key_type: i64,
    pub timeout_ms: Option<i64>,
}

impl RequestFields {
    /// A request that has none of the fields.
    pub fn of(api: ApiKey) -> RequestFields {
        RequestFields {
            api,
            groups: Vec::new(),
            transactional_ids: Vec::new(),
            key_type: 0,
            timeout_ms: None,
        }
    }
}

/// The state of the `error_causes` checker.
#[derive(Default)]
pub(crate) struct ErrorCauses {
    unchecked: VecDeque<ClientError>,
    /// The start of each open operation.
    invoked: BTreeMap<u64, Instant>,
    /// The first delivery from each share-partition since the harness last began to replace their states.
    delivered: BTreeMap<TopicPartition, Instant>,
}

impl ErrorCauses {
    /// Whether the error may report a share-partition without state, for which Kafka has no other code.
    ///
    /// The state may be missing from the log. Or the leader has read it from a replaced share coordinator,
    /// which lacks what its successor has stored. As in Kafka, a read that fails writes nothing, so it does
    /// not show the coordinator that it has been replaced.
    fn may_lack_share_state(&self, error: &ClientError, context: &Context) -> bool {
        error.response.code == ErrorCode::UnknownServerError
            && matches!(error.response.request.api, ApiKey::ShareFetch | ApiKey::ShareAcknowledge)
            && error.partition(context).is_some_and(|(topic, index)| {
                self.delivered.get(&(topic.to_owned(), index)).is_none_or(|at| error.sent < *at)
                    || context.had_replaced_leader(SHARE_STATE_TOPIC, earlier_by(error.sent, SLACK))
            })
    }
}

struct ClientError {
    client: String,
    sent: Instant,
    responded: Instant,
    response: ErrorResponse,
}

impl Checker for ErrorCauses {
    identify!("error_causes", "I100", [NO_UNKNOWN_ERROR, STORAGE, LEADER, COORDINATOR, REPLICAS, TIMEOUT]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        while let Some(error) =
            self.unchecked.front().filter(|it| it.responded + CHECKED_AFTER <= context.now())
        {
            if !self.may_lack_share_state(error, context) {
                error.check(context, report);
            }
            self.unchecked.pop_front();
        }
        match seen {
            Seen::Audited(Audited { client, began, what: Observation::Error(response) }) => {
                let (client, response) = (client.to_string(), response.clone());
                self.unchecked.push_back(ClientError {
                    client,
                    sent: *began,
                    responded: context.now(),
                    response,
                });
            }
            Seen::Audited(Audited { what: Observation::Share(observed), .. }) => match observed {
                share::Observed::Delivered(_, partition, records) if !records.is_empty() => {
                    self.delivered.entry(partition.clone()).or_insert(context.now());
                }
                share::Observed::Reset(..) => self.delivered.clear(),
                _ => {}
            },
            Seen::Invoked(operation) => _ = self.invoked.insert(operation.id, context.now()),
            Seen::Done(operation, outcome) => {
                if let (Some(sent), Outcome::Info(NO_RESPONSE)) =
                    (self.invoked.remove(&operation.id), outcome)
                {
                    report.evaluated(TIMEOUT);
                    let ms = whole_ms(context.now() - sent);
                    if ms >= SLACK_MS && !may_be_slow(sent, context) {
                        report.violation(format!(
                            "{} got no response to #{} in {ms} ms without a fault",
                            operation.client, operation.id
                        ));
                    }
                }
            }
            _ => {}
        }
    }
}

/// Whether a fault, a leader change or the scenario's settings may have delayed a request since `time`.
fn may_be_slow(time: Instant, context: &Context) -> bool {
    let conditions = &context.conditions;
    !conditions.is_timed_since(time)
        || conditions.overloaded_since(time)
        || conditions.config("replica.fetch.min.bytes", 1) > 1
}

impl ClientError {
    fn check(&self, context: &Context, report: &mut Report) {
        report.evaluated(NO_UNKNOWN_ERROR);
        let Some((rule, has_cause)) = self.cause(context) else { return };
        report.evaluated(rule);
        if !has_cause {
            let ErrorResponse { broker, request: RequestFields { api, .. }, code, .. } = &self.response;
            let subject =
                self.partition(context).map_or(String::new(), |(topic, index)| format!("{topic}-{index}: "));
            report.violation(format!(
                "{subject}{api:?} of {} got {code:?} from broker {broker} at {} ms without a cause",
                self.client,
                whole_ms(self.responded - START)
            ));
        }
    }

    /// The rule for the error, if there is one, and whether the history has a cause.
    fn cause(&self, context: &Context) -> Option<(Rule, bool)> {
        let ErrorResponse { request, code, .. } = &self.response;
        let (conditions, is_produce) = (&context.conditions, request.api == ApiKey::Produce);
        let is_gated =
            is_produce && !matches!(code, ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId);
        let since = earlier_by(self.sent, if is_gated { SEQUENCE_GATE } else { SLACK });
        if *code != ErrorCode::UnknownServerError && conditions.faults.any_since(since) {
            return None;
        }
        let is_untiered = self.partition(context).is_some_and(|(topic, _)| {
            !is_produce && conditions.tiered_topics.contains(topic) && context.bucket.is_released(topic)
        });
        let leads = || self.partition(context).map(|(topic, index)| self.leads(topic, index, since, context));
        Some(match code {
            ErrorCode::UnknownServerError => (NO_UNKNOWN_ERROR, false),
            ErrorCode::KafkaStorageError => (STORAGE, is_untiered),
            // A closed log gives this code only to a debugger. It would stop a consumer.
            ErrorCode::CorruptMessage if !is_produce => {
                (STORAGE, request.api == ApiKey::ListOffsets && self.may_refetch(context))
            }
            // A leader returns it for the acknowledgements of a partition that no share session has. I93
            // checks those of a member that holds the records.
            ErrorCode::UnknownTopicOrPartition
                if matches!(request.api, ApiKey::ShareFetch | ApiKey::ShareAcknowledge) =>
            {
                return None;
            }
            // Before version 6, Fetch reports a storage error with this code.
            ErrorCode::NotLeaderOrFollower if request.api == ApiKey::Fetch && is_untiered => (STORAGE, true),
            ErrorCode::OffsetNotAvailable if self.precedes_epoch_start(context) => (LEADER, true),
            ErrorCode::NotLeaderOrFollower
            | ErrorCode::OffsetNotAvailable
            | ErrorCode::UnknownTopicOrPartition
            | ErrorCode::UnknownTopicId => (LEADER, !leads()?),
            ErrorCode::LeaderNotAvailable => {
                (LEADER, !conditions.undisturbed_since(since) || leads() == Some(false))
            }
            ErrorCode::NotController => (LEADER, !self.leads(METADATA_TOPIC, 0, since, context)),
            ErrorCode::CoordinatorLoadInProgress if self.needs_new_leader(since, context) => {
                (COORDINATOR, true)
            }
            ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::CoordinatorLoadInProgress => (COORDINATOR, !self.has_coordinator(since, context)),
            ErrorCode::NotEnoughReplicas | ErrorCode::NotEnoughReplicasAfterAppend => {
                (REPLICAS, self.may_lack_replicas(context)?)
            }
            ErrorCode::RequestTimedOut | ErrorCode::NetworkException => {
                (TIMEOUT, self.is_expected_timeout() || may_be_slow(since, context))
            }
            _ => return None,
        })
    }

    /// Whether too few replicas may be in sync without a fault. `None` if that depends on an unknown topic.
    fn may_lack_replicas(&self, context: &Context) -> Option<bool> {
        // Produce also reports the retriable errors of a transaction's verification this way.
        let is_verified = !self.response.request.transactional_ids.is_empty();
        // A new partition's ISR lacks the brokers that are still starting.
        let is_starting = self.sent < context.conditions.brokers_joined_at + SLACK;
        Some(
            is_starting
                || is_verified
                || context.moved(self.partition(context)?.0)
                || self.may_refetch(context),
        )
    }

    /// Whether the topic's tiering has just ended. A follower then closes its log and replicates it again if
    /// the leader's disk has earlier records.
    fn may_refetch(&self, context: &Context) -> bool {
        let disabled_at = self.partition(context).and_then(|(topic, _)| context.bucket.disabled_at(topic));
        disabled_at.is_some_and(|at| context.conditions.faults.may_delay(at, earlier_by(self.sent, RECOVERY)))
    }

    /// Whether a partition that this request depends on has changed its leader.
    fn needs_new_leader(&self, since: Instant, context: &Context) -> bool {
        match self.response.request.api {
            // The controller allocates producer IDs. EndTxn needs one when the epochs are exhausted.
            ApiKey::InitProducerId | ApiKey::EndTxn => context.leader_changed(METADATA_TOPIC, None, since),
            ApiKey::DeleteShareGroupOffsets => {
                context.leader_changed(OFFSETS_TOPIC, None, earlier_by(since, SHARE_DELETION))
            }
            _ => false,
        }
    }

    /// Whether a healthy cluster may respond to the request with a timeout.
    fn is_expected_timeout(&self) -> bool {
        let request = &self.response.request;
        let took_ms = whole_ms(self.responded - self.sent);
        let is_short = request.timeout_ms.is_some_and(|ms| ms < SLACK_MS as i64 && ms <= took_ms as i64 + 1);
        // As in Kafka, the leader also rejects a voter change this way while another one is pending.
        let is_rejected = took_ms < SLACK_MS
            && matches!(
                request.api,
                ApiKey::AddRaftVoter | ApiKey::RemoveRaftVoter | ApiKey::UpdateRaftVoter
            );
        is_short || is_rejected
    }

    fn partition<'a>(&'a self, context: &'a Context) -> Option<(&'a str, i32)> {
        match self.response.partition.as_ref()? {
            (Topic::Name(name), index) => Some((name, *index)),
            (Topic::Id(id), index) => Some((context.names.get(id)?, *index)),
        }
    }

    /// Whether the leader had not committed the records of earlier epochs. Slow followers prolong that.
    fn precedes_epoch_start(&self, context: &Context) -> bool {
        let Some((topic, index)) = self.partition(context) else { return false };
        context.names.iter().filter(|(_, name)| *name == topic).any(|(id, _)| {
            let partition = PartitionKey { topic: *id, index: PartitionIndex(index) };
            context.epoch_starts.was_behind(self.response.broker, partition, self.sent)
        })
    }

    /// Whether the responding broker has been the partition's only leader since `time`.
    fn leads(&self, topic: &str, index: i32, time: Instant, context: &Context) -> bool {
        context
            .leaderships(topic, Some(index))
            .map(|it| it.stable_leader(time))
            .eq([Some(self.response.broker)])
    }

    /// Whether the request went to its coordinator, and the coordinators that it needs are stable since
    /// `time`.
    fn has_coordinator(&self, time: Instant, context: &Context) -> bool {
        let RequestFields { api, groups, transactional_ids, key_type, .. } = &self.response.request;
        let partitions = |topic| context.leaderships(topic, None).count() as i32;
        let is_stable = |topic| partitions(topic) > 0 && !context.leader_changed(topic, None, time);
        let coordinates = |topic, keys: &[String]| {
            is_stable(topic)
                && keys
                    .iter()
                    .all(|key| self.leads(topic, coordinator_hash(key) % partitions(topic), time, context))
        };
        match api {
            ApiKey::FindCoordinator => [OFFSETS_TOPIC, STATE_TOPIC, SHARE_STATE_TOPIC]
                .get(*key_type as usize)
                .is_some_and(|topic| is_stable(topic)),
            ApiKey::ShareFetch | ApiKey::ShareAcknowledge => is_stable(SHARE_STATE_TOPIC),
            ApiKey::DescribeShareGroupOffsets
            | ApiKey::AlterShareGroupOffsets
            | ApiKey::DeleteShareGroupOffsets => {
                is_stable(SHARE_STATE_TOPIC) && coordinates(OFFSETS_TOPIC, groups)
            }
            // The group coordinator also reports a concurrent transaction this way.
            ApiKey::TxnOffsetCommit => {
                self.response.code == ErrorCode::NotCoordinator && coordinates(OFFSETS_TOPIC, groups)
            }
            ApiKey::ListTransactions | ApiKey::Produce => is_stable(STATE_TOPIC),
            _ if !transactional_ids.is_empty() => coordinates(STATE_TOPIC, transactional_ids),
            _ => coordinates(OFFSETS_TOPIC, groups),
        }
    }
}

/// Kafka's hash of a group ID or a transactional ID.
pub fn coordinator_hash(key: &str) -> i32 {
    let java = key.encode_utf16().fold(0i32, |sum, unit| sum.wrapping_mul(31).wrapping_add(unit.into()));
    java.checked_abs().unwrap_or(0)
}

#[cfg(test)]
#[path = "error_causes_test.rs"]
mod tests;
