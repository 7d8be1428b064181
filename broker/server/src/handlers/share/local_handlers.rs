//! Lets share-partitions produce dead letters and create their topics through this broker's handlers. So a
//! broker needs no connection to its own advertised address, and no login there.

use crate::context::Context;
use crate::handlers::common::response::LENGTH_LEN;
use crate::handlers::common::{ListenerType, Outcome, RequestContext};
use crate::handlers::connection_state::ConnectionState;
use crate::handlers::data::produce;
use crate::handlers::forward;
use crate::security::Access;
use crate::share::{BoxFuture, LocalHandlers};
use crate::support::principal::Principal;
use bytes::Bytes;
use model::time::Duration;
use protocol::Frame;
use protocol::messages::create_topics::CreateTopicsRequest;
use protocol::messages::produce::{ProduceRequest, ProduceResponse};
use std::net::Ipv4Addr;
use std::sync::{Arc, Weak};
use tracing::debug;

/// The first Produce version with topic IDs.
const PRODUCE_VERSION: i16 = 13;
/// Timeout for the creation of a topic.
const CREATE_TIMEOUT: Duration = Duration::from_secs(5);

/// The reference is weak because the context owns the share service.
impl LocalHandlers for Weak<Context> {
    fn produce(&self, request: ProduceRequest) -> BoxFuture<Option<ProduceResponse>> {
        let context = self.upgrade();
        Box::pin(async move { produce_locally(&context?, request).await })
    }

    fn create_topics(&self, request: CreateTopicsRequest) -> BoxFuture<()> {
        let context = self.upgrade();
        Box::pin(async move {
            let Some(context) = context else { return };
            let result =
                forward::create_topics(&context, None, &request, context.now() + CREATE_TIMEOUT).await;
            debug!(?result, "requested the creation of a dead-letter topic");
        })
    }
}

/// No ACL and no quota applies.
async fn produce_locally(context: &Arc<Context>, request: ProduceRequest) -> Option<ProduceResponse> {
    let (peer, listener_type) = (Ipv4Addr::UNSPECIFIED.into(), ListenerType::Broker);
    let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    let frame_len = partitions.filter_map(|it| it.records.as_ref()).map(Bytes::len).sum();
    let request_ctx = RequestContext {
        version: PRODUCE_VERSION,
        correlation_id: 0,
        client_id: None,
        principal: Principal::Anonymous,
        access: Access::UNRESTRICTED,
        peer,
        listener_type,
        listener: 0,
        bypasses_broker: false,
        arrived: context.now(),
        frame_len,
        throttle: Duration::ZERO,
    };
    let mut connection = ConnectionState::new(0, peer, listener_type, 0);
    let response =
        match produce::apply(context, &mut connection, request_ctx, Duration::ZERO, request).await.ok()? {
            Outcome::Ready(response) => response,
            Outcome::Delayed(response) => response.await,
            Outcome::NoResponse(_) => return None,
        };
    let frame = Bytes::from(response.ok()?.parts.concat()).slice(LENGTH_LEN..);
    Some(Frame::decode_response::<ProduceRequest>(frame, PRODUCE_VERSION).ok()?.1)
}
