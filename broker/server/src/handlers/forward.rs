//! Requests of clients that the active controller decides: served here when that is this node, else passed on to it in
//! an envelope (KIP-590).
//!
//! While there is no active controller, or the one asked is it no more, the request waits and is tried again: a client
//! notices a change of controllers by the time that it takes. One that hangs is waited for until another leads. A change
//! that was sent and not answered is not sent again: the first copy may still be on its way, to be carried out after what
//! the client does next. It is refused with NOT_CONTROLLER, which tells clients to try again. What a request has changed
//! shows on this broker when the answer leaves, unless this broker is behind for long.
//!
//! Upon NOT_CONTROLLER the Admin of Kafka 4 repeats changes of topics, partitions, replicas and configs by itself, and leaves those of quotas,
//! elections and unregistered brokers to its user. Only a broken connection would have it repeat them all, and a first copy that comes late could
//! undo what was done in between. Kafka's brokers send a change again themselves, for a minute, and take that risk for everybody.
//!
//! Whoever has changed more than it may is told by the controller to wait (KIP-599), and not read from here meanwhile.

use super::{Answer, Conversation, LENGTH_LEN, Outcome, Parsed, change, controller, parse, throttle};
use crate::context::Context;
use crate::forwarder::{Forwarded, envelope};
use bytes::Bytes;
use model::time::Duration;
use model::{Instant, Offset};
use protocol::{ApiKey, Frame, Request};
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

/// How long a request may wait for a controller. Then whatever this node has to say about it is answered.
const PATIENCE: Duration = Duration::from_secs(30);
/// How long the answer to a change may wait until this broker shows it.
const SHOW_MAX: Duration = Duration::from_secs(1);
/// Between two tries.
const PAUSE: Duration = Duration::from_millis(20);

/// The client on whose behalf the broker sends a request to the controller.
#[derive(Clone, Copy)]
pub(super) struct Origin<'a> {
    /// Its `client.id`.
    pub(super) id: Option<&'a str>,
    /// Its address.
    pub(super) host: IpAddr,
}

impl Origin<'_> {
    /// The broker itself.
    pub(super) const BROKER: Origin<'static> = Origin { id: None, host: IpAddr::V4(Ipv4Addr::UNSPECIFIED) };
}

/// Whether an API's requests are the active controller's to decide.
pub(super) fn is_forwarded(api: ApiKey) -> bool {
    is_change(api) || api == ApiKey::DescribeQuorum
}

pub(super) fn is_change(api: ApiKey) -> bool {
    matches!(
        api,
        ApiKey::CreateTopics
            | ApiKey::DeleteTopics
            | ApiKey::CreatePartitions
            | ApiKey::AlterPartitionReassignments
            | ApiKey::AlterClientQuotas
            | ApiKey::AlterConfigs
            | ApiKey::IncrementalAlterConfigs
            | ApiKey::ElectLeaders
            | ApiKey::UnregisterBroker
            | ApiKey::UpdateFeatures
    )
}

pub(super) async fn apply(
    context: &Arc<Context>,
    conversation: &mut Conversation,
    parsed: Parsed,
    arrived: Instant,
) -> Result<Outcome, String> {
    let (api, version) = (ApiKey::from_key(parsed.api).expect("an API that is offered"), parsed.version);
    let mut outcome = carry(context, parsed, conversation.peer, arrived, arrived + PATIENCE).await?;
    if let Outcome::Ready(Ok(answer)) = &mut outcome
        && is_change(api)
    {
        let throttle = throttle::tell(&mut answer.parts, api, version, conversation.owed());
        conversation.mute(context.now(), throttle);
    }
    Ok(outcome)
}

/// Asks the active controller for what a client needs, in its name, or in that of this broker itself. Whatever comes of it shows in the
/// image, if it does before the deadline.
pub(super) async fn ask<Q: Request>(
    context: &Arc<Context>,
    client: Origin<'_>,
    version: i16,
    request: &Q,
    deadline: Instant,
) -> Result<(), String> {
    let frame = Frame::request(0, client.id, version, request).map_err(|error| error.to_string())?;
    let parsed = parse(Bytes::from(frame.concat()).slice(LENGTH_LEN..))?;
    carry(context, parsed, client.host, context.now(), deadline).await.map(drop)
}

async fn carry(
    context: &Arc<Context>,
    parsed: Parsed,
    host: IpAddr,
    arrived: Instant,
    deadline: Instant,
) -> Result<Outcome, String> {
    let api = ApiKey::from_key(parsed.api).expect("an API that is offered");
    loop {
        // One that is not heard of is not asked: it might carry a change out that nobody waits for any more.
        let leader = context.metadata.decider();
        let patient = context.now() < deadline;
        match leader {
            Some(leader) if leader != context.settings.node_id && patient => {
                let request = envelope(parsed.frame.clone(), host);
                let passed = context.forwarder.pass_on(leader, request, is_change(api), deadline);
                match passed.await {
                    Forwarded::Answer { answer, committed } => {
                        if let Some(end) = committed {
                            show(context, end).await;
                        }
                        return Ok(Outcome::Ready(Ok(framed(answer))));
                    }
                    Forwarded::Refused(code) => {
                        return Err(format!("the controller does not take {api:?} from here: {code}"));
                    }
                    Forwarded::Unanswered if is_change(api) => {
                        let (asked, client) = (parsed.asked(arrived), parsed.header.client_id);
                        return change(&context.metadata.refusing(), api, client, asked, parsed.body).await;
                    }
                    Forwarded::Elsewhere | Forwarded::Unanswered => {}
                }
            }
            None if patient => {}
            _ => {
                let outcome = controller(context, api, parsed.clone(), arrived).await?;
                let elsewhere = matches!(&outcome, Outcome::Ready(Ok(Answer { not_controller: true, .. })));
                if !elsewhere || !patient {
                    return Ok(outcome);
                }
            }
        }
        let again = context.now() + PAUSE;
        tokio::select! { biased;
            () = context.closing() => return Err("the broker stops".to_owned()),
            () = context.sleep_until(again) => {}
        }
    }
}

/// Waits until this broker shows what is committed below `end`, but not for long: it may be cut off.
async fn show(context: &Context, end: Offset) {
    tokio::select! { biased;
        _ = context.metadata.applied(end) => {}
        () = context.closing() => {}
        () = context.sleep_until(context.now() + SHOW_MAX) => {}
    }
}

/// An answer without its length as a frame.
fn framed(answer: Bytes) -> Answer {
    let length = i32::try_from(answer.len()).expect("it came in a frame");
    let parts = vec![Bytes::from([&length.to_be_bytes()[..], &answer[..]].concat())];
    Answer { parts, events: Vec::new(), not_controller: false, holds: None, bill: None }
}
