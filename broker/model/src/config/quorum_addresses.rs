//! The addresses of the controllers that follow from a node's settings.

use super::{BrokerSettings, Endpoint};

impl BrokerSettings {
    /// The members of `controller.quorum.bootstrap.servers` that are neither this node nor a static voter.
    pub fn other_bootstrap_servers(&self) -> impl Iterator<Item = &Endpoint> {
        let is_own = |server: &Endpoint| {
            let mut all =
                self.controller_listeners.iter().chain(&self.listeners).chain(&self.advertised_listeners);
            let is_own_host = server.is_loopback() || all.any(|own| own.endpoint.host == server.host);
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

    /// The address of this node's controller listener for a voter set. It comes from
    /// `controller.quorum.voters`, `advertised.listeners` or `listeners`. A listener on all interfaces gets the
    /// advertised host of the inter-broker listener. `None` if none of these gives a host.
    pub fn controller_endpoint(&self) -> Option<Endpoint> {
        let bound = self.controller_listeners.first()?;
        let advertised = |name: &str| self.advertised_listeners.iter().find(|listener| listener.name == name);
        let voter = self.quorum_voters.iter().find(|voter| voter.id == self.node_id);
        let of_broker = advertised(&self.inter_broker_listener)
            .map(|broker| Endpoint { host: broker.endpoint.host.clone(), port: bound.endpoint.port });
        let candidates = [
            voter.map(|voter| voter.endpoint.clone()),
            advertised(&bound.name).map(|listener| listener.endpoint.clone()),
            Some(bound.endpoint.clone()),
            of_broker,
        ];
        candidates.into_iter().flatten().find(|at| !at.host.is_empty() && !at.is_wildcard())
    }
}
