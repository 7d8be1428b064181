//! Sends queries to the other nodes, over connections that are opened on demand and kept for the next query.

use super::messages::{Query, Reply};
use crate::context::Context;
use crate::registry::Caller;
use kraft::node_client::NodeClient;
use kraft::node_security::NodeSecurity;
use model::time::Duration;
use model::{BrokerId, Instant, Uuid};
use protocol::messages::envelope::EnvelopeRequest;
use runtime::Runtime;
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Locked;
use tracing::debug;

/// Timeout for a node's response, including a new connection and its login.
pub(super) const TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for a node that is fenced or has missed its last timeout. It is probably down, and must not delay
/// every page.
const SUSPECT_TIMEOUT: Duration = Duration::from_millis(300);
/// The only version of Envelope.
const ENVELOPE_VERSION: i16 = 0;

/// What is known of a node from the last query.
enum Link {
    Idle(Box<NodeClient>),
    Failed,
}

/// The connections to other nodes: at most one idle connection for each.
pub(super) struct Peers<R: Runtime> {
    rt: R,
    context: Arc<Context>,
    security: NodeSecurity,
    links: Locked<BTreeMap<BrokerId, Link>>,
}

impl<R: Runtime> Peers<R> {
    pub(super) fn new(rt: R, context: Arc<Context>, security: NodeSecurity) -> Peers<R> {
        Peers { rt, context, security, links: Locked::new(BTreeMap::new()) }
    }

    /// Starts a call. The future gives the node's reply, or `None` at the timeout.
    pub(super) fn call(
        self: &Arc<Self>,
        to: BrokerId,
        caller: &Caller,
        query: &Query,
    ) -> impl Future<Output = Option<Reply>> + use<R> {
        let (now, broker) = (self.rt.now(), self.context.image().broker(to).cloned());
        let has_failed = self.links.with(|links| matches!(links.get(&to), Some(Link::Failed)));
        let is_suspect = has_failed || broker.as_ref().is_some_and(|broker| broker.fenced);
        let deadline = now + if is_suspect { SUSPECT_TIMEOUT } else { TIMEOUT };
        let request = query.envelope(broker.map_or(Uuid::ZERO, |broker| broker.incarnation), caller);
        let (sender, reply) = tokio::sync::oneshot::channel();
        let (peers, rt) = (self.clone(), self.rt.clone());
        // The exchange always gets the full timeout, so that a slow node is no suspect in the next query.
        self.rt.spawn_detached("inspection", async move {
            let _ = sender.send(peers.exchange(to, &request, now + TIMEOUT).await);
        });
        async move {
            tokio::select! { biased;
                reply = reply => reply.ok().flatten(),
                () = rt.sleep_until(deadline) => None,
            }
        }
    }

    async fn exchange(&self, to: BrokerId, request: &EnvelopeRequest, deadline: Instant) -> Option<Reply> {
        let mut client = self.client(to)?;
        let response = match client.ready(deadline).await {
            Ok(()) => client.call_unadvertised(ENVELOPE_VERSION, request, deadline).await,
            Err(failure) => Err(failure),
        };
        let link = if response.is_ok() { Link::Idle(Box::new(client)) } else { Link::Failed };
        let _closed = self.links.with(|links| links.insert(to, link));
        let reply = response.as_ref().ok().and_then(Reply::decode);
        if reply.is_none() {
            let result = response.map(|response| response.error_code);
            debug!(node = %to, ?result, "a node gave no reply to an inspection request");
        }
        reply
    }

    /// The idle client for a node, or else a new one. A node that is no broker is reached on its controller
    /// listener.
    fn client(&self, to: BrokerId) -> Option<NodeClient> {
        let Context { settings, replicas, .. } = &*self.context;
        let image = self.context.image();
        let endpoint = match image.broker(to) {
            Some(broker) => broker.endpoint(&settings.inter_broker_listener)?,
            None => &replicas.endpoint(to)?,
        };
        let idle = self.links.with(|links| match links.get(&to) {
            Some(Link::Idle(client)) if client.to() == endpoint => links.remove(&to),
            _ => None,
        });
        if let Some(Link::Idle(client)) = idle {
            return Some(*client);
        }
        let new =
            if image.broker(to).is_some() { NodeClient::for_broker } else { NodeClient::for_controller };
        let client_id = format!("broker-{}-inspection", settings.node_id);
        Some(new(self.rt.clone(), &self.security, endpoint.clone(), client_id))
    }
}
