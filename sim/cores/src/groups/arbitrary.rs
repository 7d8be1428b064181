//! Requests of all four protocols to one group, which follow no protocol. The checks are those of [`Broker`].
//!
//! Members join twice, use other members' instance IDs, change assignors, name old generations, and use
//! rebalance timeouts from zero to weeks. The limits are low, and the log may start with a malformed record.

use super::broker::{Broker, BrokerConfig};
use super::cluster::TOPICS;
use super::events::Event;
use super::offsets::CommitFields;
use super::requests::{ClientConfig, GROUP, encode_assignment};
use crate::check::Checked;
use crate::driver::{Kinds, Machine};
use crate::log::LogEvent;
use bytes::Bytes;
use coordinator::consumer_group::{ConsumerRequest, ConsumerResponse};
use coordinator::share_group::{ShareRequest, ShareResponse};
use coordinator::streams_group::{Role, StreamsRequest, StreamsResponse, tasks_of};
use coordinator::{GroupRequest, GroupResponse, Leave, Member, Sync, Token};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use records::group::{GroupMetadataKey, GroupMetadataValue, GroupRecord, MemberMetadata};

#[derive(Clone, Debug)]
pub(crate) struct Setup {
    broker: BrokerConfig,
    size_max: usize,
    record_bytes_max: usize,
    metadata_bytes_max: usize,
    first_record: Option<GroupMetadataValue>,
    /// If set, the case omits the other protocols, the limits on bytes and the first record.
    is_classic_only: bool,
}

/// The identity that a request claims.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Identity {
    /// An index into the member IDs, from the one in the latest response.
    id: Option<usize>,
    instance: Option<u8>,
    /// The generation or member epoch, or `None` for the member's latest.
    generation: Option<i32>,
}

/// The fields of a heartbeat of the consumer, share or streams protocol.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fields {
    config: ClientConfig,
    is_full: bool,
    /// For each partition or task, whether the member reports it.
    owned: Option<[bool; 4]>,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Join {
        identity: Identity,
        config: ClientConfig,
        defect: Option<Defect>,
    },
    /// An assignment for each of these members.
    Sync {
        identity: Identity,
        members: Vec<usize>,
        is_malformed: bool,
    },
    Heartbeat(Identity),
    Leave(Vec<Identity>),
    Commit(Identity, CommitFields),
    Consumer(Identity, Fields),
    Share(Identity, Fields),
    Streams {
        identity: Identity,
        fields: Fields,
        process: usize,
        shutdown: bool,
    },
    Broker(Event),
}

/// An unusual field of a JoinGroup request.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Defect {
    RebalanceTimeout(i32),
    SessionTimeout(i32),
    Connect,
    LacksCommonAssignor,
    RepeatsAssignor,
}

const DEFECTS: &[Defect] = &[
    Defect::RebalanceTimeout(0),
    Defect::RebalanceTimeout(-1),
    Defect::RebalanceTimeout(i32::MAX),
    Defect::SessionTimeout(1),
    Defect::Connect,
    Defect::LacksCommonAssignor,
    Defect::RepeatsAssignor,
];

fn identity() -> BoxedStrategy<Identity> {
    fields!(Identity {
        id: prop::option::weighted(0.8, 0..4usize),
        instance: prop::option::weighted(1.0 / 6.0, 0..2u8),
        generation: prop::option::weighted(4.0 / 15.0, -2..6)
    })
    .boxed()
}

/// A persisted generation that a correct coordinator would never write.
fn malformed_generation() -> impl Strategy<Value = GroupMetadataValue> {
    let name = || prop::option::of((0..3u8).prop_map(|name| name.to_string()));
    let timeout = prop_oneof![Just(-1), Just(0), 1..20_000i32];
    let member = (0..3u8, name(), timeout.clone(), timeout).prop_map(
        |(id, group_instance_id, rebalance_timeout, session_timeout)| MemberMetadata {
            // A real member never has an empty ID, but a record can.
            member_id: if id == 0 { String::new() } else { id.to_string() },
            group_instance_id,
            rebalance_timeout,
            session_timeout,
            ..Default::default()
        },
    );
    let generation = prop_oneof![Just(-1), Just(i32::MAX), Just(i32::MIN), 0..3i32];
    (generation, name(), name(), -1..1i64, prop::collection::vec(member, 0..4)).prop_map(
        |(generation, protocol, leader, current_state_timestamp, members)| GroupMetadataValue {
            protocol_type: "consumer".into(),
            generation,
            protocol,
            leader,
            current_state_timestamp,
            members,
        },
    )
}

pub(crate) struct ArbitraryRequests {
    broker: Broker,
    /// The member IDs and generations from responses, oldest first.
    known: Vec<(String, i32)>,
    /// The requests without a response, with their member IDs.
    in_flight: Vec<(Token, String)>,
    successes: u64,
}

impl ArbitraryRequests {
    fn member(&self, identity: Identity) -> Member {
        let (member, latest) =
            identity.id.and_then(|at| self.known.iter().nth_back(at)).cloned().unwrap_or_default();
        let instance = identity.instance.map(|instance| instance.to_string());
        Member { group: GROUP.into(), member, instance, generation: identity.generation.unwrap_or(latest) }
    }

    /// The sender of a heartbeat, which chooses its own member ID, and the partitions that it reports.
    fn sender(&self, identity: Identity, fields: Fields) -> (Member, Option<Vec<i32>>) {
        let mut sender = self.member(identity);
        if sender.member.is_empty() {
            sender.member = format!("m{}", self.broker.requests);
        }
        let owned =
            fields.owned.map(|it| (0..4).filter(|at| sender.generation != 0 && it[*at as usize]).collect());
        (sender, owned)
    }

    fn send(&mut self, step: Step) -> Checked {
        let mut id = String::new();
        let request = match step {
            Step::Consumer(..) | Step::Share(..) | Step::Streams { .. } if self.broker.is_classic_only => {
                return Ok(());
            }
            Step::Join { identity, config, defect } => {
                let mut join = config.join(self.member(identity), Vec::new());
                match defect {
                    Some(Defect::RebalanceTimeout(ms)) => join.rebalance_timeout_ms = ms,
                    Some(Defect::SessionTimeout(ms)) => join.session_timeout_ms = ms,
                    Some(Defect::Connect) => join.protocol_type = "connect".into(),
                    Some(Defect::LacksCommonAssignor) => _ = join.protocols.pop(),
                    Some(Defect::RepeatsAssignor) => join.protocols.extend_from_within(..1),
                    None => {}
                }
                GroupRequest::Join(join)
            }
            Step::Sync { identity, members, is_malformed } => {
                let assignments = (0..).zip(members).map(|(index, at)| {
                    let bytes =
                        if is_malformed { Bytes::from("x") } else { encode_assignment(vec![index % 2]) };
                    (self.member(Identity { id: Some(at), ..identity }).member, bytes)
                });
                GroupRequest::Sync(Sync {
                    who: self.member(identity),
                    protocol_type: None,
                    protocol: None,
                    assignments: assignments.collect(),
                })
            }
            Step::Heartbeat(identity) => GroupRequest::Heartbeat(self.member(identity)),
            Step::Leave(all) => {
                let members = all.into_iter().map(|it| self.member(it)).map(|it| (it.member, it.instance));
                GroupRequest::Leave(Leave { group: GROUP.into(), members: members.collect() })
            }
            Step::Consumer(identity, fields) => {
                let ((sender, owned), cluster) = (self.sender(identity, fields), &self.broker.cluster);
                let mut it = fields.config.consumer_heartbeat(sender, fields.is_full, cluster);
                it.owned = owned.map(|owned| {
                    cluster.partitions(TOPICS[0]).filter(|key| owned.contains(&key.index.0)).collect()
                });
                GroupRequest::Consumer(ConsumerRequest::Heartbeat(Box::new(it)))
            }
            Step::Share(identity, fields) => {
                let it = fields.config.share_heartbeat(self.sender(identity, fields).0, fields.is_full);
                id.clone_from(&it.member);
                GroupRequest::Share(GROUP.into(), ShareRequest::Heartbeat(it))
            }
            Step::Streams { identity, fields, process, shutdown } => {
                let (sender, owned) = self.sender(identity, fields);
                let mut it = fields.config.streams_heartbeat(sender, fields.is_full, process);
                it.owned = owned.map(|owned| tasks_of(Role::Active, "0", &owned).collect());
                it.task_offsets =
                    it.owned.as_ref().map(|owned| owned.iter().map(|it| it.1.clone()).zip(0..).collect());
                (it.task_end_offsets, it.shutdown) = (it.task_offsets.clone(), shutdown);
                id.clone_from(&it.member);
                GroupRequest::Streams(StreamsRequest::Heartbeat(Box::new(it)))
            }
            Step::Commit(identity, fields) => {
                return self.broker.commit(self.member(identity), fields).map(drop);
            }
            Step::Broker(event) => return self.broker.apply(event),
        };
        self.in_flight.push((self.broker.send(request)?, id));
        Ok(())
    }

    /// Learns member IDs and generations from the responses, even from those that wait for the log.
    fn collect_responses(&mut self) {
        self.in_flight.retain(|(token, sender)| {
            let (id, generation) = match self.broker.peek(*token) {
                None => return self.broker.is_pending(*token),
                Some(GroupResponse::Joined(Ok(it))) => (&it.member, it.generation),
                Some(GroupResponse::Joined(Err(it)))
                    if it.refusal == coordinator::GroupError::MemberIdRequired =>
                {
                    (&it.member, 0)
                }
                Some(GroupResponse::Consumer(ConsumerResponse::Heartbeat(Ok(it)))) => (&it.member, it.epoch),
                Some(GroupResponse::Streams(StreamsResponse::Heartbeat(Ok(it)))) => (sender, it.epoch),
                Some(GroupResponse::Share(ShareResponse::Membership(it))) => (sender, it.epoch),
                Some(other) => {
                    self.successes += u64::from(*other == GroupResponse::Alive(Ok(())));
                    return false;
                }
            };
            self.known.retain(|known| known.0 != *id);
            self.known.push((id.clone(), generation.max(0)));
            false
        });
    }
}

impl Machine for ArbitraryRequests {
    type Setup = Setup;
    type Operation = Step;

    fn setup() -> BoxedStrategy<Setup> {
        let limit = |low: std::ops::Range<usize>| prop_oneof![3 => Just(1_000_000), 1 => low];
        let setup = fields!(Setup {
            broker: BrokerConfig::strategy(),
            size_max: limit(1..4),
            record_bytes_max: limit(200..2000),
            metadata_bytes_max: limit(4000..40_000),
            first_record: prop::option::weighted(0.3, malformed_generation()),
            is_classic_only: prop::bool::weighted(0.3)
        });
        let plain =
            |it| Setup { record_bytes_max: 1 << 30, metadata_bytes_max: 1 << 30, first_record: None, ..it };
        setup.prop_map(move |it| if it.is_classic_only { plain(it) } else { it }).boxed()
    }

    fn operations() -> Kinds<Step> {
        let owned = prop::option::weighted(0.8, any::<[bool; 4]>());
        let fields =
            fields!(Fields { config: ClientConfig::strategy(), is_full: any::<bool>(), owned }).boxed();
        let (rarely, defect) = (prop::bool::weighted(0.1), prop::option::weighted(0.2, select(DEFECTS)));
        let kinds = kinds![
            24 => fields!(Step::Join { identity: identity(), config: ClientConfig::strategy(), defect }),
            20 => (identity(), vec(0..4usize, 0..4), rarely)
                .prop_map(|(identity, members, is_malformed)| Step::Sync { identity, members, is_malformed }),
            8 => identity().prop_map(Step::Heartbeat),
            4 => vec(identity(), 0..3).prop_map(Step::Leave),
            4 => (identity(), CommitFields::strategy()).prop_map(|(sender, it)| Step::Commit(sender, it)),
            10 => (identity(), fields.clone()).prop_map(|(identity, it)| Step::Consumer(identity, it)),
            3 => (identity(), fields.clone()).prop_map(|(identity, it)| Step::Share(identity, it)),
            8 => fields!(Step::Streams {
                identity: identity(), fields, process: 0..2usize, shutdown: rarely
            }),
        ];
        Event::added_to(kinds, Step::Broker)
    }

    fn create(setup: Setup) -> Checked<Self> {
        let mut broker = Broker::new(setup.broker)?;
        (broker.settings.size_max, broker.settings.record_bytes_max) =
            (setup.size_max, setup.record_bytes_max);
        broker.metadata_bytes_max = setup.metadata_bytes_max;
        broker.change_cluster(|cluster| {
            for name in ["group.consumer.max.size", "group.share.max.size", "group.streams.max.size"] {
                cluster.configure(name, setup.size_max.min(1000) as u64);
            }
        });
        let generation = setup.first_record.as_ref().map_or(0, |value| value.generation);
        if setup.first_record.is_some() {
            broker.append(
                &[GroupRecord::Group(GroupMetadataKey { group: GROUP.into() }, setup.first_record)],
                None,
            )?;
            broker.log.apply(LogEvent::COMMIT_ALL);
        }
        let (groups, effects) = broker.load()?;
        broker.start(groups, effects)?;
        if setup.is_classic_only {
            broker.model_classic_protocol();
        }
        let known = ["1", "2"].map(|id| (id.into(), generation)).into();
        Ok(ArbitraryRequests { broker, known, in_flight: Vec::new(), successes: 0 })
    }

    fn apply(&mut self, step: Step) -> Checked {
        self.send(step)?;
        self.collect_responses();
        Ok(())
    }

    fn audit(&mut self) -> Checked {
        self.broker.audit()
    }

    fn finish(&mut self) -> Checked {
        self.broker.finish()
    }

    fn effects(&self) -> String {
        format!("{} {}", self.broker.effects(), self.successes)
    }
}
