//! Validates `listeners` and `advertised.listeners`, and derives the addresses to bind and to advertise.
//!
//! ```text
//! listeners     advertised.listeners   advertised to clients
//! any           NAME://host:port       host:port; NAME must be in listeners, as in Kafka
//! host or ip    unset                  that host or ip, as in Kafka
//! 0.0.0.0, ::   unset                  rejected, as in Kafka: clients cannot connect to it
//! empty         unset                  the host name, as in Kafka; the binary fills it in
//! unset         unset                  127.0.0.1; rejected if a controller is on another machine
//! ```
//!
//! A broker may have several listeners, for example for internal and external clients. A client receives
//! every broker's endpoint for the listener on which it connected.

use controller::NodeEndpoint;
use model::config::{BrokerSettings, Endpoint, Listener};
use runtime::Runtime;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

/// Checks that the listeners in `settings` can be served and advertised.
pub fn check(settings: &BrokerSettings) -> Result<(), String> {
    let is_explicit = settings.given.contains_key("listeners") || !settings.advertised_listeners.is_empty();
    if !is_explicit && let Some(listener) = unreachable_loopback_listener(settings) {
        return Err(format!(
            "listeners is not set, and other machines cannot connect to {listener}: set an address \
             that they can reach"
        ));
    }
    if settings.advertised_listeners.is_empty() {
        let wildcard = settings.listeners.iter().find(|listener| listener.endpoint.is_wildcard());
        return match wildcard {
            Some(listener) => Err(format!(
                "listeners: {listener} is a wildcard address, which clients cannot connect to: set \
                 advertised.listeners"
            )),
            None => Ok(()),
        };
    }
    if let Some(wildcard) = advertised(settings).find(|advertised| advertised.endpoint.is_wildcard()) {
        return Err(format!(
            "advertised.listeners: {wildcard} is a wildcard address, which clients cannot connect to"
        ));
    }
    let known = |name: &str| settings.listeners.iter().any(|listener| listener.name == name);
    if let Some(Listener { name, .. }) = advertised(settings).find(|advertised| !known(&advertised.name)) {
        return Err(format!("advertised.listeners contains {name}, which is not in listeners"));
    }
    // Other brokers use this listener, and so do clients that discover brokers through a controller.
    let inner = &settings.inter_broker_listener;
    if advertised(settings).all(|advertised| advertised.name != *inner) {
        return Err(format!("advertised.listeners does not contain the inter-broker listener {inner}"));
    }
    Ok(())
}

/// Returns the advertised inter-broker listener if it is a loopback address although a controller is remote.
/// Brokers on other machines would then connect to themselves.
pub fn unreachable_loopback_listener(settings: &BrokerSettings) -> Option<&Listener> {
    if settings.other_controllers().all(Endpoint::is_loopback) {
        return None;
    }
    let listeners = match settings.advertised_listeners.is_empty() {
        true => &settings.listeners,
        false => &settings.advertised_listeners,
    };
    let inner = listeners.iter().find(|listener| listener.name == settings.inter_broker_listener)?;
    inner.endpoint.is_loopback().then_some(inner)
}

/// The candidate addresses to bind, in order of preference. A host name is resolved.
pub async fn to_bind<R: Runtime>(rt: &R, endpoint: &Endpoint) -> Result<Vec<SocketAddr>, String> {
    let Endpoint { host, port } = endpoint;
    let ips = match host.as_str() {
        // Prefer one dual-stack socket, if the machine supports IPv6.
        "" => vec![Ipv6Addr::UNSPECIFIED.into(), Ipv4Addr::UNSPECIFIED.into()],
        "localhost" => vec![Ipv4Addr::LOCALHOST.into()],
        host => match host.parse::<IpAddr>() {
            Ok(ip) => vec![ip],
            Err(_) => {
                let found = rt.resolve(host, *port).await;
                return found.map_err(|why| format!("listeners: cannot resolve {host}: {why}"));
            }
        },
    };
    Ok(ips.into_iter().map(|ip| SocketAddr::new(ip, *port)).collect())
}

/// The endpoints to advertise, given the `bound` address of each listener in order. They come from
/// `advertised.listeners`, or else from `listeners`. Port 0 is replaced with the bound port.
pub fn advertised_endpoints(settings: &BrokerSettings, bound: &[SocketAddr]) -> Vec<NodeEndpoint> {
    let security = settings.security();
    let endpoint = |(listener, bound): (&Listener, &SocketAddr)| {
        let configured = advertised(settings).find(|configured| configured.name == listener.name);
        let (host, port) = match configured {
            Some(configured) => (configured.endpoint.host.clone(), configured.endpoint.port),
            None if settings.advertised_listeners.is_empty() => {
                // A certificate names the host, and not the address that it resolves to.
                let host = &listener.endpoint.host;
                let is_name = !host.is_empty() && !host.contains(':');
                (if is_name { host.clone() } else { bound.ip().to_string() }, bound.port())
            }
            // This listener is not advertised, so only clients that know its address use it.
            None => return None,
        };
        let port = if port == 0 { bound.port() } else { port };
        let security_protocol = security.protocol(&listener.name) as i16;
        Some(NodeEndpoint { name: listener.name.clone(), host, port, security_protocol })
    };
    settings.listeners.iter().zip(bound).filter_map(endpoint).collect()
}

/// The entries of `advertised.listeners`, without the controller listeners. Kafka's sample server.properties
/// lists those too.
fn advertised(settings: &BrokerSettings) -> impl Iterator<Item = &Listener> {
    let controllers = &settings.controller_listeners;
    let for_clients =
        |listener: &&Listener| controllers.iter().all(|controller| controller.name != listener.name);
    settings.advertised_listeners.iter().filter(for_clients)
}

#[cfg(test)]
#[path = "listeners_test.rs"]
mod tests;
