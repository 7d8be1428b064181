//! The address of a node's web console, which the start prints.

use model::config::BrokerSettings;
use std::net::SocketAddr;

/// The console's URL on a node whose first listener is bound to `address`, if the node serves the console.
pub fn console_url(settings: &BrokerSettings, address: SocketAddr) -> Option<String> {
    let http = settings.http();
    let listener = settings.listeners.first().filter(|_| settings.roles.broker)?;
    let scheme = if settings.security().protocol(&listener.name).uses_tls() { "https" } else { "http" };
    (http.is_enabled && http.has_console).then(|| match address.ip().is_unspecified() {
        true => format!("{scheme}://localhost:{}", address.port()),
        false => format!("{scheme}://{address}"),
    })
}

#[cfg(test)]
#[path = "console_url_test.rs"]
mod tests;
