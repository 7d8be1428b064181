//! Binds a node's listeners, before the start writes anything.

use crate::handlers::ListenerType;
use crate::network::connection::Port;
use crate::network::listeners;
use formatter::StartError;
use model::config::{BrokerSettings, Endpoint};
use runtime::{Listener, Runtime};
use std::net::SocketAddr;
use tracing::{info, warn};

/// A node's bound listeners: for clients on a broker, and for other nodes on a controller.
pub(super) struct Listeners<L> {
    /// In the order of `listeners`.
    pub clients: Vec<(L, SocketAddr)>,
    /// The ports of `tidemark.http.listeners`.
    pub http_only: Vec<(L, Port)>,
    /// In the order of `controller.listener.names`.
    pub controllers: Vec<(L, SocketAddr)>,
}

impl<L: Listener> Listeners<L> {
    pub fn none() -> Listeners<L> {
        Listeners { clients: Vec::new(), http_only: Vec::new(), controllers: Vec::new() }
    }

    pub async fn bind<R: Runtime<Listener = L>>(
        rt: &R,
        settings: &BrokerSettings,
    ) -> Result<Listeners<L>, StartError> {
        if let Some(listener) =
            settings.roles.broker.then(|| listeners::unreachable_loopback_listener(settings)).flatten()
        {
            warn!(
                "other machines can't connect to {listener}: set advertised.listeners if there are brokers on any"
            );
        }
        let mut bound = Listeners::none();
        for listener in settings.listeners.iter().filter(|_| settings.roles.broker) {
            bound.clients.push(bind(rt, &listener.endpoint).await?);
        }
        for extra in settings.http().listeners {
            let listener = settings.listeners.iter().position(|listener| listener.name == extra.name);
            let listener = listener.expect("the settings name a broker listener");
            let (socket, addr) = bind(rt, &extra.endpoint).await?;
            info!(%addr, listener = extra.name, "listening for HTTP");
            bound
                .http_only
                .push((socket, Port { listener_type: ListenerType::Broker, listener, is_http_only: true }));
        }
        for listener in settings.controller_listeners.iter().filter(|_| settings.roles.controller) {
            bound.controllers.push(bind(rt, &listener.endpoint).await?);
        }
        Ok(bound)
    }
}

/// The Kafka listeners of one type, in the order of their settings.
pub(super) fn with_ports<L>(
    bound: Vec<(L, SocketAddr)>,
    listener_type: ListenerType,
) -> impl Iterator<Item = (L, Port)> {
    let port = move |listener| Port { listener_type, listener, is_http_only: false };
    bound.into_iter().enumerate().map(move |(at, (socket, _))| (socket, port(at)))
}

async fn bind<R: Runtime>(rt: &R, endpoint: &Endpoint) -> Result<(R::Listener, SocketAddr), StartError> {
    let mut failed = StartError::Settings(format!("listeners: {endpoint} resolves to no address"));
    for addr in listeners::to_bind(rt, endpoint).await.map_err(StartError::Settings)? {
        let listening = async {
            let listener = rt.listen(addr).await?;
            let addr = listener.local_addr()?;
            Ok((listener, addr))
        };
        match listening.await {
            Ok(bound) => return Ok(bound),
            Err(error) => failed = StartError::Listen { addr, error },
        }
    }
    Err(failed)
}
