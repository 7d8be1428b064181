//! Recognizes the requests and responses that can trigger a fault.

use crate::fault::{Fault, Trigger};
use crate::findings::Sent;
use bytes::Bytes;
use model::Uuid;
use protocol::messages::end_txn::EndTxnRequest;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::offset_commit::OffsetCommitRequest;
use protocol::messages::produce::ProduceRequest;
use protocol::messages::share_fetch::ShareFetchRequest;
use protocol::messages::txn_offset_commit::TxnOffsetCommitRequest;
use protocol::{ApiKey, Frame, Request};

/// Gives the name of a topic ID.
type Names<'a> = &'a dyn Fn(Uuid) -> String;

/// A request or a response that can trigger a fault.
#[derive(Clone, Debug)]
pub(super) struct Occasion {
    pub(super) trigger: Trigger,
    pub(super) broker: i32,
    pub(super) lane: String,
    pub(super) partitions: Vec<(String, i32)>,
    pub(super) group: Option<String>,
    /// The member that commits.
    pub(super) member: Option<String>,
    pub(super) transactional_id: Option<String>,
    pub(super) body_bytes: usize,
    /// False with `acks=0`.
    pub(super) has_response: bool,
}

impl Occasion {
    pub(super) fn new(trigger: Trigger, broker: i32, lane: &str) -> Occasion {
        let (partitions, group, member, transactional_id, body_bytes) = Default::default();
        let (lane, has_response) = (lane.into(), true);
        Occasion {
            trigger,
            broker,
            lane,
            partitions,
            group,
            member,
            transactional_id,
            body_bytes,
            has_response,
        }
    }

    pub(super) fn of_request(sent: &Sent, broker: i32, names: Names<'_>) -> Option<Occasion> {
        let mut it =
            Occasion { body_bytes: sent.body.len(), ..Occasion::new(Trigger::Produce, broker, &sent.lane) };
        match sent.api {
            ApiKey::Produce => {
                let request: ProduceRequest = decode(sent)?;
                (it.transactional_id, it.has_response) = (request.transactional_id, request.acks != 0);
                for topic in request.topic_data {
                    it.add(topic.name, topic.topic_id, names, topic.partition_data.iter().map(|p| p.index));
                }
            }
            ApiKey::OffsetCommit => {
                let OffsetCommitRequest { group_id, member_id, topics, .. } = decode(sent)?;
                (it.trigger, it.group, it.member) = (Trigger::OffsetCommit, Some(group_id), Some(member_id));
                for topic in topics {
                    it.add(
                        topic.name,
                        topic.topic_id,
                        names,
                        topic.partitions.iter().map(|p| p.partition_index),
                    );
                }
            }
            ApiKey::TxnOffsetCommit => {
                let TxnOffsetCommitRequest { transactional_id, group_id, member_id, topics, .. } =
                    decode(sent)?;
                (it.trigger, it.transactional_id) = (Trigger::TxnOffsetCommit, Some(transactional_id));
                (it.group, it.member) = (Some(group_id), Some(member_id));
                for topic in topics {
                    it.add(
                        topic.name,
                        topic.topic_id,
                        names,
                        topic.partitions.iter().map(|p| p.partition_index),
                    );
                }
            }
            ApiKey::EndTxn => {
                let EndTxnRequest { transactional_id, .. } = decode(sent)?;
                (it.trigger, it.transactional_id) = (Trigger::EndTxn, Some(transactional_id));
            }
            _ => return None,
        }
        it.member.take_if(|member| member.is_empty());
        Some(it)
    }

    /// Whether it counts for the fault.
    pub(super) fn matches(&self, fault: &Fault) -> bool {
        fault.trigger() == Some(self.trigger)
            && fault.broker.is_none_or(|broker| broker == self.broker)
            && (fault.topic.is_none()
                || self.partitions.iter().any(|(name, index)| fault.selects(name, *index)))
            && (fault.group.is_none() || fault.group == self.group)
            && (fault.transactional_id.is_none() || fault.transactional_id == self.transactional_id)
    }

    fn add(&mut self, name: String, id: Uuid, names: Names<'_>, indexes: impl Iterator<Item = i32>) {
        let name = if name.is_empty() { names(id) } else { name };
        self.partitions.extend(indexes.map(|index| (name.clone(), index)));
    }
}

/// The occasion of a response that has records, or that reports a success for the occasion `request`.
pub(super) fn of_response(
    sent: &Sent,
    request: Option<Occasion>,
    broker: i32,
    frame: &Bytes,
    names: Names<'_>,
) -> Option<Occasion> {
    let mut it = request.unwrap_or_else(|| Occasion::new(Trigger::Fetch, broker, &sent.lane));
    let counts = match sent.api {
        ApiKey::Fetch => {
            for topic in response::<FetchRequest>(sent, frame)?.responses {
                let fetched = topic.partitions.iter().filter(|p| !p.records.is_empty());
                it.add(topic.topic, topic.topic_id, names, fetched.map(|p| p.partition_index));
            }
            !it.partitions.is_empty()
        }
        ApiKey::ShareFetch => {
            for topic in response::<ShareFetchRequest>(sent, frame)?.responses {
                let fetched = topic.partitions.iter().filter(|p| !p.acquired_records.is_empty());
                it.add(String::new(), topic.topic_id, names, fetched.map(|p| p.partition_index));
            }
            !it.partitions.is_empty()
        }
        ApiKey::Produce => {
            let topics = response::<ProduceRequest>(sent, frame)?.responses;
            topics.iter().flat_map(|topic| &topic.partition_responses).any(|p| p.error_code == 0)
        }
        ApiKey::OffsetCommit => {
            let topics = response::<OffsetCommitRequest>(sent, frame)?.topics;
            topics.iter().flat_map(|topic| &topic.partitions).any(|p| p.error_code == 0)
        }
        ApiKey::TxnOffsetCommit => {
            let topics = response::<TxnOffsetCommitRequest>(sent, frame)?.topics;
            topics.iter().flat_map(|topic| &topic.partitions).any(|p| p.error_code == 0)
        }
        ApiKey::EndTxn => response::<EndTxnRequest>(sent, frame)?.error_code == 0,
        _ => false,
    };
    counts.then(|| Occasion { trigger: it.trigger.response(), ..it })
}

fn decode<Q: Request>(sent: &Sent) -> Option<Q> {
    Q::decode_body(sent.body.clone(), sent.version).ok()
}

fn response<Q: Request>(sent: &Sent, frame: &Bytes) -> Option<Q::Response> {
    Some(Frame::decode_response::<Q>(frame.clone(), sent.version).ok()?.1)
}
