//! How a node finds and joins the quorum, according to its settings.

use super::static_configs::StaticConfigs;
use super::{BrokerSettings, Endpoint, Listener};

/// The host of a loopback endpoint, with one spelling for the addresses that `localhost` can have.
fn loopback_host(endpoint: &Endpoint) -> &str {
    if matches!(endpoint.host.as_str(), "127.0.0.1" | "::1") { "localhost" } else { &endpoint.host }
}

impl BrokerSettings {
    /// `controller.quorum.auto.join.enable`, which has no effect on a node that is only a broker.
    pub fn quorum_auto_join(&self) -> bool {
        self.roles.controller && StaticConfigs(&self.given).value("controller.quorum.auto.join.enable").bool()
    }

    /// The members of `controller.quorum.bootstrap.servers` that are neither this node nor a static voter.
    pub fn other_bootstrap_servers(&self) -> impl Iterator<Item = &Endpoint> {
        let is_own = |server: &Endpoint| {
            let mut all =
                self.controller_listeners.iter().chain(&self.listeners).chain(&self.advertised_listeners);
            // Several nodes of one machine may have the same port, each on its own loopback address.
            let is_beside = |own: &Endpoint| own.is_loopback() && loopback_host(own) != loopback_host(server);
            let is_own_loopback =
                server.is_loopback() && !self.controller_listeners.iter().all(|own| is_beside(&own.endpoint));
            let is_own_host = is_own_loopback || all.any(|own| own.endpoint.host == server.host);
            let is_own_port = self.controller_listeners.iter().any(|own| own.endpoint.port == server.port);
            self.roles.controller && is_own_host && is_own_port
        };
        let is_voter = |server: &Endpoint| self.quorum_voters.iter().any(|voter| voter.endpoint == *server);
        self.quorum_bootstrap_servers.iter().filter(move |server| !is_own(server) && !is_voter(server))
    }

    /// The configured addresses of the other controllers: static voters and bootstrap servers.
    pub fn other_controllers(&self) -> impl Iterator<Item = &Endpoint> {
        let voters = self.quorum_voters.iter().filter(|voter| voter.id != self.node_id);
        voters.map(|voter| &voter.endpoint).chain(self.other_bootstrap_servers())
    }

    /// The address of this node's controller listener for a voter set, from `controller.quorum.voters`,
    /// `advertised.listeners` or `listeners`. `None` if none of them gives a host.
    pub fn configured_controller_endpoint(&self) -> Option<Endpoint> {
        let voter = self.quorum_voters.iter().find(|voter| voter.id == self.node_id);
        self.reachable_endpoint(self.controller_listeners.first()?, voter.map(|voter| &voter.endpoint))
    }

    /// The controller listeners after the first, each at its advertised or bound address, or else on `host`.
    pub fn further_controller_listeners<'a>(&'a self, host: &'a str) -> impl Iterator<Item = Listener> + 'a {
        self.controller_listeners.iter().skip(1).map(move |bound| {
            let on_host = || Endpoint { host: host.to_owned(), port: bound.endpoint.port };
            let endpoint = self.reachable_endpoint(bound, None).unwrap_or_else(on_host);
            Listener { name: bound.name.clone(), endpoint }
        })
    }

    fn reachable_endpoint(&self, bound: &Listener, preferred: Option<&Endpoint>) -> Option<Endpoint> {
        let candidates =
            preferred.into_iter().chain(self.advertised_as(&bound.name)).chain([&bound.endpoint]);
        candidates.into_iter().find(|at| !at.host.is_empty() && !at.is_wildcard()).cloned()
    }

    /// As [`BrokerSettings::configured_controller_endpoint`], or else with the broker's advertised host.
    pub fn controller_endpoint(&self) -> Option<Endpoint> {
        self.configured_controller_endpoint().or_else(|| {
            let host = self.advertised_as(&self.inter_broker_listener)?.host.clone();
            Some(Endpoint { host, port: self.controller_listeners.first()?.endpoint.port })
        })
    }

    fn advertised_as(&self, name: &str) -> Option<&Endpoint> {
        self.advertised_listeners
            .iter()
            .find(|listener| listener.name == name)
            .map(|listener| &listener.endpoint)
    }
}
