//! One file per API: decode, ask the shards or the controller, encode.
//!
//! A handler has two halves. `apply` takes effect and is awaited before the connection's next request starts;
//! what it returns may still have to wait (for a sync, for data), and those waits overlap. RPC messages do not
//! leave this folder, and error codes are decided here and in the shards, nowhere below.
//!
//! One request may name 100,000 topics and partitions together; more end the connection.

mod allocate_producer_ids;
mod alter_client_quotas;
mod alter_configs;
mod alter_partition;
mod alter_partition_reassignments;
mod alter_replica_log_dirs;
mod api_versions;
mod assign_replicas_to_dirs;
mod broker_heartbeat;
mod broker_registration;
mod controller_registration;
mod coordinated;
mod create_partitions;
mod create_topics;
mod delete_groups;
mod delete_records;
mod delete_topics;
mod describe_client_quotas;
mod describe_cluster;
mod describe_configs;
mod describe_groups;
mod describe_log_dirs;
mod describe_producers;
mod describe_quorum;
mod describe_topic_partitions;
mod elect_leaders;
mod envelope;
mod fetch;
mod find_coordinator;
mod forward;
mod heartbeat;
mod incremental_alter_configs;
mod init_producer_id;
mod join_group;
mod leader_hints;
mod leave_group;
mod list_config_resources;
mod list_groups;
mod list_offsets;
mod list_partition_reassignments;
mod loggers;
mod metadata;
mod nearest;
mod offset_commit;
mod offset_delete;
mod offset_fetch;
mod offset_for_leader_epoch;
mod offset_queries;
mod produce;
mod quorum;
mod security;
pub(crate) mod shown;
mod sync_group;
mod thread_time;
mod throttle;
mod unregister_broker;
mod update_features;

pub use thread_time::{Bill, measured};

use crate::context::Context;
use crate::memory::{Kind, Reservation};
use crate::metadata::Handle;
use crate::quotas::{Account, Limited, THROTTLE_MAX};
use bytes::Bytes;
use controller::{ClusterImage, Topic};
use coordinator::Client;
use model::time::Duration;
use model::{BrokerId, Instant, TopicId, Uuid};
use protocol::{ApiKey, Frame, Request, RequestHeader, Response, Supported};
use runtime::Event;
use std::future::Future;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use sync::Lease;
use thread_time::Meter;

/// Bytes of a frame's length.
const LENGTH_LEN: usize = 4;

/// Topics and partitions that one request may name. The shortest mention of a partition takes a few bytes of the
/// request and some hundred of memory until it is answered, so that a large request could hold many times what it
/// is charged for. No client comes near: a broker serves fewer partitions. Whoever
/// names more loses the connection, since not every API's answer has a place to say so once for all of them.
const NAMED_MAX: usize = 100_000;

/// Whom a listener is for: what it offers depends on that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// Clients, and brokers as followers.
    Broker,
    /// Other nodes of the quorum, and brokers as the controller's.
    Controller,
}

impl Side {
    /// What is offered there.
    pub fn offers(self) -> &'static [Supported] {
        match self {
            Side::Broker => protocol::supported(),
            Side::Controller => protocol::supported_by_controllers(),
        }
    }
}

/// A request whose header has been read.
#[derive(Clone)]
pub struct Parsed {
    /// Its API key, known or not.
    pub api: i16,
    /// Its version, supported or not.
    pub version: i16,
    header: RequestHeader,
    body: Bytes,
    /// The whole frame: what a slice of it keeps allocated, and what is passed on.
    frame: Bytes,
}

impl Parsed {
    fn asked(&self, arrived: Instant) -> Asked {
        Asked {
            version: self.version,
            correlation: self.header.correlation_id,
            arrived,
            frame_len: self.frame.len(),
            listener: 0,
            throttle: Duration::ZERO,
        }
    }

    /// Bytes that the request may take until it has taken effect: its frame, and what decoding may make of it.
    pub fn memory(&self) -> usize {
        let decoding = ApiKey::from_key(self.api).map_or(0, |api| api.decoding_bytes_max(self.body.len()));
        self.frame.len().saturating_add(decoding)
    }

    /// Whose memory that is.
    pub fn kind(&self, side: Side) -> Kind {
        match (side, ApiKey::from_key(self.api)) {
            // By it voters probe their leader.
            (_, Some(ApiKey::ApiVersions)) => Kind::Quorum,
            (Side::Broker, Some(api)) if forward::is_forwarded(api) => Kind::Changes,
            (Side::Broker, _) => Kind::Data,
            (
                Side::Controller,
                Some(
                    ApiKey::Vote
                    | ApiKey::BeginQuorumEpoch
                    | ApiKey::EndQuorumEpoch
                    | ApiKey::Fetch
                    | ApiKey::FetchSnapshot
                    | ApiKey::BrokerHeartbeat,
                ),
            ) => Kind::Quorum,
            (Side::Controller, _) => Kind::Changes,
        }
    }

    /// Bytes that the request may keep until it is answered; what was to be appended is in a log by then.
    pub fn kept(&self) -> usize {
        if self.api == ApiKey::Produce as i16 { 0 } else { self.frame.len() }
    }

    /// Whether a coordinator prepares a response, of any size, before the connection is ready to write it.
    pub fn prepares_response(&self) -> bool {
        let api = ApiKey::from_key(self.api);
        matches!(api, Some(ApiKey::DescribeGroups | ApiKey::ListGroups | ApiKey::OffsetFetch))
    }
}

/// What the requests of one connection leave for those that come after them.
pub struct Conversation {
    /// Its fetch session.
    pub fetches: fetch::Fetches,
    /// What its produce requests have left.
    produces: produce::Session,
    /// Where the client is.
    peer: IpAddr,
    /// By which listener it came.
    listener: usize,
    /// The broker that sends its heartbeats here, if one does.
    pub heartbeats: Option<BrokerId>,
    /// Until when it is not read from: its client has taken more than it may.
    pub muted_until: Option<Instant>,
    /// What the present request takes of threads, where its client's use of them is limited.
    meter: Option<Meter>,
    /// Whether it is a follower's, whom no quota of clients holds up.
    pub is_follower: bool,
    /// The memory of the present request.
    pub memory: Reservation,
}

impl Conversation {
    /// Of a connection from `peer` that has just been accepted by a listener; `drawn` is random.
    pub fn new(drawn: u64, peer: IpAddr, listener: usize) -> Conversation {
        let fetches = fetch::Fetches::new(drawn);
        Conversation {
            fetches,
            produces: produce::Session::default(),
            peer,
            listener,
            heartbeats: None,
            muted_until: None,
            meter: None,
            is_follower: false,
            memory: Reservation::default(),
        }
    }

    /// How long the client has to wait for what its earlier requests took of threads.
    fn owed(&self) -> Duration {
        self.meter.map_or(Duration::ZERO, |meter| meter.owed)
    }

    /// Has nothing be read of it for so long once the present request is served. The longest wait counts.
    fn mute(&mut self, now: Instant, throttle: Duration) {
        let until = (!throttle.is_zero()).then(|| now + throttle.min(THROTTLE_MAX));
        self.muted_until = self.muted_until.max(until);
    }
}

/// What a handler may ask about the request that it serves, besides its body.
#[derive(Clone, Copy, Debug)]
pub struct Asked {
    /// The version of its message.
    pub version: i16,
    /// Tells the answer apart from others on the connection.
    pub correlation: i32,
    /// When its last byte arrived.
    pub arrived: Instant,
    /// Memory that a slice of its body keeps allocated.
    pub frame_len: usize,
    /// By which of the broker's listeners for clients it came: they are told where others are on the same one.
    pub listener: usize,
    /// How long its client has to wait for what it has asked before: the answer tells that.
    pub throttle: Duration,
}

/// Bytes for the socket, and the facts that they make true.
pub struct Answer {
    /// The frame, length included.
    pub parts: Vec<Bytes>,
    /// What happens by their leaving.
    pub events: Vec<Event>,
    /// It only says that another node has to be asked: whoever passed the request on asks there.
    pub not_controller: bool,
    /// Memory that it takes until it has left.
    pub holds: Option<Lease>,
    /// What it has taken of threads, where its client's use of them is limited.
    pub bill: Option<Box<Bill>>,
}

/// An answer, or why there can be none: then the connection ends.
pub type Answered = Result<Answer, String>;

/// A boxed wait.
pub type Later<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// A broker at work on a request. On the heap, for as long as it takes: each connection's task would have room for the largest of them, also
/// while it is idle.
type Serving<'a> = Pin<Box<dyn Future<Output = Result<Outcome, String>> + Send + 'a>>;

/// A request that has taken effect.
pub enum Outcome {
    /// Its answer is known.
    Ready(Answered),
    /// Its answer has to be waited for.
    Later(Later<Answered>),
    /// It wants no answer (acks=0), but keeps its place and its memory until it is done.
    Silent(Later<()>),
}

/// Reads a request's header. An error ends the connection: nothing after it can be trusted.
pub fn parse(frame: Bytes) -> Result<Parsed, String> {
    let (header, body) = RequestHeader::decode(frame.clone()).map_err(|error| error.to_string())?;
    Ok(Parsed { api: header.api_key, version: header.api_version, header, body, frame })
}

/// The broker whose heartbeat this is, if it is one.
pub fn heartbeat_of(side: Side, parsed: &Parsed) -> Option<BrokerId> {
    let heartbeat = side == Side::Controller && parsed.api == ApiKey::BrokerHeartbeat as i16;
    heartbeat.then(|| broker_heartbeat::sender(parsed.body.clone(), parsed.version)).flatten()
}

/// Lets a request take effect. An error ends the connection.
pub async fn apply(
    context: &Arc<Context>,
    conversation: &mut Conversation,
    side: Side,
    parsed: Parsed,
    arrived: Instant,
) -> Result<Outcome, String> {
    let Parsed { api, version, .. } = parsed;
    let supported = side.offers().iter().find(|range| range.key as i16 == api);
    let Some(supported) = supported else {
        let name = ApiKey::from_key(api).map_or_else(|| format!("API {api}"), |key| format!("{key:?}"));
        return Err(format!("{name} is not offered here"));
    };
    if supported.key == ApiKey::ApiVersions {
        let asked = parsed.asked(arrived);
        return Ok(Outcome::Ready(api_versions::answer(context, side, &asked, parsed.body)));
    }
    if !supported.accepts(version) {
        return Err(format!("version {version} of {:?} is not offered here", supported.key));
    }
    if supported.key == ApiKey::IncrementalAlterConfigs {
        let request = decode(parsed.body.clone(), version)?;
        if loggers::are_meant(&request) {
            return loggers::alter(context, &parsed.asked(arrived), request);
        }
    }
    let api = supported.key;
    if side == Side::Controller {
        return Box::pin(controller(context, api, parsed, arrived)).await;
    }
    if !conversation.is_follower
        && let Some(account) = Account::of(context, parsed.header.client_id.as_deref(), Limited::Worked)
    {
        return Box::pin(thread_time::serve(context, conversation, account, api, parsed, arrived)).await;
    }
    serve(context, conversation, api, parsed, arrived).await
}

/// Has this broker serve a request, or see to it that it is served.
fn serve<'a>(
    context: &'a Arc<Context>,
    conversation: &'a mut Conversation,
    api: ApiKey,
    parsed: Parsed,
    arrived: Instant,
) -> Serving<'a> {
    match forward::is_forwarded(api) {
        true => Box::pin(forward::apply(context, conversation, parsed, arrived)),
        false => Box::pin(broker(context, conversation, api, parsed, arrived)),
    }
}

/// What a broker answers itself.
async fn broker(
    context: &Arc<Context>,
    conversation: &mut Conversation,
    api: ApiKey,
    parsed: Parsed,
    arrived: Instant,
) -> Result<Outcome, String> {
    let (listener, throttle) = (conversation.listener, conversation.owed());
    let asked = Asked { listener, throttle, ..parsed.asked(arrived) };
    let body = parsed.body;
    let version = asked.version;
    if coordinated::is_of_groups(api) {
        let client = || Client {
            id: parsed.header.client_id.unwrap_or_default(),
            host: format!("/{}", conversation.peer),
        };
        return of_groups(context, api, asked, body, client).await;
    }
    if matches!(api, ApiKey::Fetch | ApiKey::ListOffsets | ApiKey::DeleteRecords) {
        conversation.produces.own_writes.wait(context).await;
    }
    match api {
        ApiKey::Produce => {
            let client = parsed.header.client_id.as_deref();
            let throttle = match Account::of(context, client, Limited::Produced) {
                Some(account) => account.charge(context, asked.frame_len).await,
                None => Duration::ZERO,
            };
            conversation.mute(context.now(), throttle);
            let throttle = throttle.max(asked.throttle);
            let appending = conversation.meter.as_mut().map(|meter| &mut meter.appending);
            produce::apply(
                context,
                (&mut conversation.produces, &mut conversation.memory),
                asked,
                throttle,
                appending,
                decode(body, version)?,
            )
            .await
        }
        ApiKey::Fetch => {
            let request = decode(body, version)?;
            let client = parsed.header.client_id.as_deref();
            let account = Account::of(context, client, Limited::Fetched);
            // Followers pay nothing.
            conversation.is_follower = fetch::follower(&request).is_some();
            let account = account.filter(|_| !conversation.is_follower);
            if conversation.is_follower {
                conversation.muted_until = None;
            }
            let owed = match &account {
                Some(account) => account.charge(context, 0).await,
                None => Duration::ZERO,
            };
            conversation.mute(context.now(), owed);
            fetch::apply(context, &mut conversation.fetches, asked, (account, owed), request).await
        }
        ApiKey::ListOffsets => {
            list_offsets::apply(context, &mut conversation.memory, asked, decode(body, version)?).await
        }
        ApiKey::Metadata => {
            let client = forward::Origin { id: parsed.header.client_id.as_deref(), host: conversation.peer };
            metadata::apply(context, asked, client, decode(body, version)?).await
        }
        ApiKey::InitProducerId => Ok(init_producer_id::apply(context, asked, decode(body, version)?)),
        ApiKey::OffsetForLeaderEpoch => {
            offset_for_leader_epoch::apply(context, asked, decode(body, version)?).await
        }
        ApiKey::DeleteRecords => delete_records::apply(context, asked, decode(body, version)?).await,
        ApiKey::DescribeConfigs => describe_configs::apply(context, asked, decode(body, version)?),
        ApiKey::DescribeClientQuotas => describe_client_quotas::apply(context, asked, decode(body, version)?),
        ApiKey::AlterReplicaLogDirs => alter_replica_log_dirs::apply(context, asked, decode(body, version)?),
        ApiKey::DescribeLogDirs => describe_log_dirs::apply(context, asked, decode(body, version)?).await,
        ApiKey::ListPartitionReassignments => {
            list_partition_reassignments::apply(context, asked, decode(body, version)?)
        }
        ApiKey::DescribeProducers => describe_producers::apply(context, asked, decode(body, version)?),
        ApiKey::DescribeCluster => {
            describe_cluster::apply(context, Side::Broker, asked, decode(body, version)?)
        }
        ApiKey::DescribeTopicPartitions => {
            describe_topic_partitions::apply(context, asked, decode(body, version)?)
        }
        ApiKey::DescribeAcls => Ok(security::describe_acls(&asked)),
        ApiKey::CreateAcls => security::create_acls(&asked, &decode(body, version)?),
        ApiKey::DeleteAcls => security::delete_acls(&asked, &decode(body, version)?),
        ApiKey::DescribeUserScramCredentials => {
            security::describe_user_scram_credentials(&asked, decode(body, version)?)
        }
        ApiKey::ListConfigResources => list_config_resources::apply(context, asked, decode(body, version)?),
        other => unreachable!("{other:?} is advertised without a handler"),
    }
}

/// What a broker answers as a coordinator of groups. `client`: who asks.
async fn of_groups(
    context: &Arc<Context>,
    api: ApiKey,
    asked: Asked,
    body: Bytes,
    client: impl FnOnce() -> Client,
) -> Result<Outcome, String> {
    let version = asked.version;
    match api {
        ApiKey::FindCoordinator => find_coordinator::apply(context, asked, decode(body, version)?).await,
        ApiKey::JoinGroup => join_group::apply(context, asked, client(), decode(body, version)?).await,
        ApiKey::SyncGroup => sync_group::apply(context, asked, decode(body, version)?).await,
        ApiKey::Heartbeat => heartbeat::apply(context, asked, decode(body, version)?).await,
        ApiKey::LeaveGroup => leave_group::apply(context, asked, decode(body, version)?).await,
        ApiKey::OffsetCommit => offset_commit::apply(context, asked, decode(body, version)?).await,
        ApiKey::OffsetFetch => offset_fetch::apply(context, asked, decode(body, version)?).await,
        ApiKey::OffsetDelete => offset_delete::apply(context, asked, decode(body, version)?).await,
        ApiKey::DescribeGroups => describe_groups::apply(context, asked, decode(body, version)?).await,
        ApiKey::ListGroups => list_groups::apply(context, asked, decode(body, version)?).await,
        ApiKey::DeleteGroups => delete_groups::apply(context, asked, decode(body, version)?).await,
        other => unreachable!("{other:?} is advertised without a handler"),
    }
}

/// What a controller answers, the active one or, as far as that has a meaning, any.
async fn controller(
    context: &Arc<Context>,
    api: ApiKey,
    parsed: Parsed,
    arrived: Instant,
) -> Result<Outcome, String> {
    let (asked, body) = (parsed.asked(arrived), parsed.body);
    let version = asked.version;
    match api {
        api if forward::is_change(api) => {
            change(&context.metadata, api, parsed.header.client_id, asked, body).await
        }
        ApiKey::AlterPartition => alter_partition::apply(context, asked, decode(body, version)?).await,
        ApiKey::AllocateProducerIds => {
            allocate_producer_ids::apply(context, asked, decode(body, version)?).await
        }
        ApiKey::ControllerRegistration => {
            controller_registration::apply(context, asked, decode(body, version)?).await
        }
        ApiKey::AssignReplicasToDirs => {
            assign_replicas_to_dirs::apply(context, asked, decode(body, version)?).await
        }
        ApiKey::Vote => quorum::vote(context, asked, decode(body, version)?).await,
        ApiKey::BeginQuorumEpoch => quorum::begin_epoch(context, asked, decode(body, version)?).await,
        ApiKey::EndQuorumEpoch => quorum::end_epoch(context, asked, decode(body, version)?).await,
        ApiKey::Fetch => quorum::fetch(context, asked, decode(body, version)?).await,
        ApiKey::FetchSnapshot => quorum::fetch_snapshot(context, asked, decode(body, version)?).await,
        ApiKey::DescribeQuorum => describe_quorum::apply(context, asked, decode(body, version)?).await,
        ApiKey::DescribeCluster => {
            describe_cluster::apply(context, Side::Controller, asked, decode(body, version)?)
        }
        ApiKey::DescribeConfigs => describe_configs::apply(context, asked, decode(body, version)?),
        ApiKey::ListPartitionReassignments => {
            list_partition_reassignments::apply(context, asked, decode(body, version)?)
        }
        ApiKey::Envelope => envelope::apply(context, asked, decode(body, version)?).await,
        ApiKey::BrokerRegistration => {
            broker_registration::apply(context, asked, decode(body, version)?).await
        }
        ApiKey::BrokerHeartbeat => broker_heartbeat::apply(context, asked, decode(body, version)?).await,
        other => unreachable!("{other:?} is advertised without a handler"),
    }
}

/// What brokers pass on to the active controller because it changes metadata. `client`: the id of whoever asks.
async fn change(
    metadata: &Handle,
    api: ApiKey,
    client: Option<String>,
    asked: Asked,
    body: Bytes,
) -> Result<Outcome, String> {
    let version = asked.version;
    match api {
        ApiKey::CreateTopics => create_topics::apply(metadata, asked, client, decode(body, version)?).await,
        ApiKey::DeleteTopics => delete_topics::apply(metadata, asked, client, decode(body, version)?).await,
        ApiKey::CreatePartitions => {
            create_partitions::apply(metadata, asked, client, decode(body, version)?).await
        }
        ApiKey::AlterPartitionReassignments => {
            alter_partition_reassignments::apply(metadata, asked, decode(body, version)?).await
        }
        ApiKey::AlterClientQuotas => {
            alter_client_quotas::apply(metadata, asked, decode(body, version)?).await
        }
        ApiKey::AlterConfigs => alter_configs::apply(metadata, asked, decode(body, version)?).await,
        ApiKey::IncrementalAlterConfigs => {
            incremental_alter_configs::apply(metadata, asked, decode(body, version)?).await
        }
        ApiKey::ElectLeaders => elect_leaders::apply(metadata, asked, decode(body, version)?).await,
        ApiKey::UnregisterBroker => unregister_broker::apply(metadata, asked, decode(body, version)?).await,
        ApiKey::UpdateFeatures => update_features::apply(metadata, asked, decode(body, version)?).await,
        other => unreachable!("{other:?} changes nothing"),
    }
}

/// Refuses a request that names too much: for each topic, how many partitions.
fn check_named(topics: impl Iterator<Item = usize>) -> Result<(), String> {
    let named = topics.fold(0usize, |named, partitions| named.saturating_add(partitions).saturating_add(1));
    if named > NAMED_MAX {
        return Err(format!("{named} topics and partitions in one request, {NAMED_MAX} allowed"));
    }
    Ok(())
}

fn decode<T: Request>(body: Bytes, version: i16) -> Result<T, String> {
    T::decode_body(body, version).map_err(|error| format!("{:?}: {error}", T::KEY))
}

/// Encodes an answer to `asked`.
fn encode<T: Response>(asked: &Asked, response: &T, events: Vec<Event>) -> Answered {
    let parts = Frame::response(asked.correlation, asked.version, response);
    let mut parts = parts.map_err(|error| error.to_string())?;
    if !asked.throttle.is_zero() && throttle::is_first::<T>(asked.version) {
        throttle::tell(&mut parts, T::KEY, asked.version, asked.throttle);
    }
    Ok(Answer { parts, events, not_controller: false, holds: None, bill: None })
}

/// Encodes an answer of the controller. `not_controller`: it says that another one has to be asked.
fn encode_of_controller<T: Response>(asked: &Asked, response: &T, not_controller: bool) -> Answered {
    Ok(Answer { not_controller, ..encode(asked, response, Vec::new())? })
}

/// An answer that is made when it is about to leave: one that waits behind others costs what its question does.
fn when_leaving<T: Response>(
    context: &Arc<Context>,
    asked: Asked,
    respond: impl FnOnce(&Context) -> T + Send + 'static,
) -> Outcome {
    let context = context.clone();
    Outcome::Later(Box::pin(async move { encode(&asked, &respond(&context), Vec::new()) }))
}

/// The topic that a request means: by id where it has ids, by name otherwise.
fn topic<'a>(image: &'a ClusterImage, name: &str, id: Uuid) -> Option<&'a Arc<Topic>> {
    if id == Uuid::ZERO { image.topic_named(name) } else { image.topic(TopicId(id)) }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
