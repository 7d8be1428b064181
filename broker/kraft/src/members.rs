//! This replica's identity and the addresses of the controllers. With dynamic voters (KIP-853), the addresses
//! come from the metadata log and from the responses of other controllers.

pub(super) mod voter_addresses;

use self::voter_addresses::FoundVoter;
use super::wire::{FetchLimits, LocalReplica};
use crate::known_history::KnownHistory;
use crate::node_security::NodeSecurity;
use controller::NodeEndpoint;
use formatter::new_voter;
use log::MetaProperties;
use model::config::{BrokerSettings, Endpoint};
use model::{BrokerId, CollectByInsert, LeaderEpoch};
use raft::{ReplicaKey, voter_key};
use records::control::{Voter, VoterEndpoint, VotersRecord};
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Snapshot;

/// This replica, and how to reach the controllers.
#[derive(Clone)]
pub struct QuorumMembers {
    /// This replica.
    pub local: LocalReplica,
    /// The controllers. Only the metadata task publishes them.
    pub controllers: Arc<Snapshot<Controllers>>,
    /// The settings for connections to them.
    pub security: NodeSecurity,
    /// The history of this replica's log. Only the metadata task publishes it.
    pub history: Arc<Snapshot<KnownHistory>>,
}

/// The addresses of the controllers.
#[derive(Clone, Debug)]
pub struct Controllers {
    /// The name and the security protocol of the controller listener, without an address.
    listener: NodeEndpoint,
    /// `controller.quorum.voters`.
    configured: BTreeMap<BrokerId, NodeEndpoint>,
    /// The other addresses in `controller.quorum.bootstrap.servers`, under negative IDs.
    bootstrap: BTreeMap<BrokerId, NodeEndpoint>,
    /// The latest voter set in the log.
    pub(super) stored: Option<VotersRecord>,
    /// The last known address of the leader, which need not be in the local voter set.
    leader: Option<LeaderAddress>,
    /// The voters that respond at another address than the given one. Size limit: the voters and the leader.
    found: BTreeMap<BrokerId, FoundVoter>,
}

/// The address of an epoch's leader, from a request or a response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderAddress {
    /// The epoch.
    pub epoch: LeaderEpoch,
    /// Its leader.
    pub id: BrokerId,
    /// The leader's controller listener.
    pub endpoint: Endpoint,
}

impl QuorumMembers {
    /// `stored` is the latest voter set in the log. `is_alone` ignores the bootstrap servers.
    pub(super) fn new(
        settings: &BrokerSettings,
        meta: &MetaProperties,
        security: &NodeSecurity,
        stored: Option<VotersRecord>,
        is_alone: bool,
    ) -> QuorumMembers {
        let name = settings.security().controller_listener;
        let security_protocol = settings.security().protocol(&name) as i16;
        let listener = NodeEndpoint { name, host: String::new(), port: 0, security_protocol };
        let voters = settings.quorum_voters.iter().map(|voter| (voter.id, at(&listener, &voter.endpoint)));
        let servers = settings.other_bootstrap_servers().filter(|_| !is_alone);
        // -1 means "no node" on the wire.
        let bootstrap =
            servers.zip(2..).map(|(server, n)| (BrokerId(-n), at(&listener, server))).collect_by_insert();
        let controllers = Controllers {
            configured: voters.collect_by_insert(),
            bootstrap,
            listener,
            stored,
            leader: None,
            found: BTreeMap::new(),
        };
        let known = controllers.endpoint(settings.node_id);
        // A quorum of one with such settings becomes dynamic at its next election.
        let is_dynamic = controllers.are_dynamic() || asks_for_dynamic_quorum(settings);
        let own = match is_dynamic && settings.roles.controller {
            true => {
                let listener = |own: Endpoint| at(&controllers.listener, &own);
                let configured = settings.configured_controller_endpoint().map(listener);
                configured.or(known).or_else(|| settings.controller_endpoint().map(listener))
            }
            false => known,
        };
        let further = own.iter().flat_map(|own| settings.further_controller_listeners(&own.host)).map(|it| {
            let (Endpoint { host, port }, protocol) = (it.endpoint, settings.security().protocol(&it.name));
            NodeEndpoint { name: it.name, host, port, security_protocol: protocol as i16 }
        });
        let limit = |bytes: u32| i32::try_from(bytes).unwrap_or(i32::MAX);
        let local = LocalReplica {
            cluster: meta.cluster.clone(),
            me: ReplicaKey { id: settings.node_id, directory: meta.directory },
            endpoints: own.iter().cloned().chain(further).collect(),
            fetch_limits: FetchLimits {
                log: limit(settings.quorum.fetch_bytes_max),
                snapshot: limit(settings.quorum.fetch_snapshot_bytes_max),
            },
        };
        let history = KnownHistory::none(meta.cluster.clone());
        let (controllers, history) = (Arc::new(Snapshot::new(controllers)), Arc::new(Snapshot::new(history)));
        QuorumMembers { local, controllers, security: security.clone(), history }
    }

    /// The controller listener of a node, if it is known.
    pub fn endpoint(&self, id: BrokerId) -> Option<NodeEndpoint> {
        let own = self.local.endpoints.first().filter(|_| id == self.local.me.id);
        own.cloned().or_else(|| self.controllers.load().endpoint(id))
    }

    /// The address of a node's controller listener `name`, for a client of this node's listener of that name.
    pub fn endpoint_on(&self, id: BrokerId, name: &str) -> Option<NodeEndpoint> {
        let controllers = self.controllers.load();
        if controllers.is_listener(name) {
            return self.endpoint(id);
        }
        let own = self.local.endpoints.iter().find(|own| own.name.eq_ignore_ascii_case(name))?;
        if id == self.local.me.id {
            return Some(own.clone());
        }
        let voter = controllers.stored_voter(controllers.key(id))?;
        let stored = voter.endpoints.iter().find(|stored| stored.name.eq_ignore_ascii_case(name))?;
        Some(NodeEndpoint { host: stored.host.clone(), port: stored.port, ..own.clone() })
    }

    /// The addresses of the other voters and of the bootstrap servers.
    pub(super) fn others(&self) -> Vec<NodeEndpoint> {
        let controllers = self.controllers.load();
        let mut all = controllers.voters();
        all.remove(&self.local.me.id);
        let servers = controllers.bootstrap.values().filter(|server| !all.values().any(|it| it == *server));
        all.values().chain(servers).cloned().collect()
    }

    /// Whether the quorum is known to have one voter.
    pub fn has_one_voter(&self) -> bool {
        let controllers = self.controllers.load();
        controllers.voters().len().max(usize::from(!controllers.are_dynamic())) == 1
    }

    /// This node's entry in the stored voter set, with its current listeners. `None` if it has no entry.
    fn own_voter(&self) -> Option<Voter> {
        let controllers = self.controllers.load();
        let mut voter = controllers.stored_voter(self.local.me)?.clone();
        let own = self.local.endpoints.iter().cloned();
        let own = Vec::from_iter(own.map(|at| VoterEndpoint { name: at.name, host: at.host, port: at.port }));
        // Their order has no meaning.
        let is_same = own.len() == voter.endpoints.len() && own.iter().all(|at| voter.endpoints.contains(at));
        if !own.is_empty() && !is_same {
            voter.endpoints = own;
        }
        Some(voter)
    }

    /// `own_voter`, if it differs from the stored entry.
    pub fn changed_own_voter(&self) -> Option<Voter> {
        self.own_voter().filter(|own| self.controllers.load().stored_voter(self.local.me) != Some(own))
    }
}

impl Controllers {
    /// The level of the feature `kraft.version`.
    pub fn kraft_version(&self) -> i16 {
        self.stored.is_some().into()
    }

    /// Whether the voters come from the log.
    pub fn are_dynamic(&self) -> bool {
        self.stored.is_some() || !self.bootstrap.is_empty()
    }

    /// The voters with their addresses. Empty for a quorum of one without `controller.quorum.voters`.
    pub fn voters(&self) -> BTreeMap<BrokerId, NodeEndpoint> {
        let Some(stored) = &self.stored else { return self.configured.clone() };
        let voter = |voter: &Voter| {
            let VoterEndpoint { host, port, .. } = self.own_listener(&voter.endpoints)?.clone();
            Some((BrokerId(voter.voter_id), NodeEndpoint { host, port, ..self.listener.clone() }))
        };
        stored.voters.iter().filter_map(voter).collect_by_insert()
    }

    /// The endpoint that has the name of this node's controller listener.
    pub(crate) fn own_listener<'a>(&self, endpoints: &'a [VoterEndpoint]) -> Option<&'a VoterEndpoint> {
        endpoints.iter().find(|endpoint| self.is_listener(&endpoint.name))
    }

    /// Whether `name` is that of the controller listener.
    pub fn is_listener(&self, name: &str) -> bool {
        name.eq_ignore_ascii_case(&self.listener.name)
    }

    /// The negative IDs of the bootstrap servers.
    pub(super) fn bootstrap_ids(&self) -> Vec<BrokerId> {
        self.bootstrap.keys().copied().collect()
    }

    /// These addresses with the leader's, unless it is known or older than `epoch`. Static voters keep their
    /// configured addresses.
    pub(super) fn with_leader(&self, leader: LeaderAddress, epoch: LeaderEpoch) -> Option<Controllers> {
        let is_new = leader.epoch >= epoch && self.leader.as_ref() != Some(&leader);
        (is_new && self.are_dynamic()).then(|| Controllers { leader: Some(leader), ..self.clone() })
    }

    /// These addresses after a change of the stored voter set. They keep the address of `leader`, because a
    /// leader that removes itself leads until its followers have fetched and committed the removal.
    pub(super) fn with_stored(
        &self,
        stored: Option<VotersRecord>,
        leader: Option<BrokerId>,
        epoch: LeaderEpoch,
    ) -> Controllers {
        let mut changed = Controllers { stored, ..self.clone() };
        if let Some(id) = leader.filter(|id| changed.endpoint(*id).is_none())
            && let Some(NodeEndpoint { host, port, .. }) = self.endpoint(id)
            && self.leader.as_ref().is_none_or(|known| known.epoch <= epoch)
        {
            changed.leader = Some(LeaderAddress { epoch, id, endpoint: Endpoint { host, port } });
        }
        // A voter's new address is stored only after the leader has reached the voter there.
        let (before, after) = (self.voters(), changed.voters());
        changed.found.retain(|id, _| before.get(id) == after.get(id));
        changed
    }

    /// These addresses with the result of a search, unless it changes nothing or is out of date.
    pub(super) fn with_found(&self, voter: FoundVoter) -> Option<Controllers> {
        let is_current = self.given_endpoint(voter.id) == Some(self.listener_at(&voter.given));
        if !is_current || self.endpoint(voter.id) == Some(self.listener_at(&voter.at)) {
            return None;
        }
        let mut changed = self.clone();
        changed.found.retain(|id, _| self.given_endpoint(*id).is_some());
        changed.found.insert(voter.id, voter);
        Some(changed)
    }

    /// The given address of a voter, and all addresses at which it may be, in order of preference.
    pub(super) fn possible_addresses(&self, id: BrokerId) -> Option<(Endpoint, Vec<Endpoint>)> {
        let (given, stored) = (self.given_endpoint(id)?, self.voters().remove(&id));
        let all = [&given].into_iter().chain(&stored).chain(self.configured.values());
        let mut addresses = Vec::new();
        for address in all.chain(self.bootstrap.values().rev()).map(address_of) {
            if !addresses.contains(&address) {
                addresses.push(address);
            }
        }
        Some((address_of(&given), addresses))
    }

    /// The address of `voter`'s controller listener, unless the stored voter set has it for that voter.
    pub(super) fn new_address(&self, voter: &Voter) -> Option<Endpoint> {
        let address = |voter: &Voter| {
            self.own_listener(&voter.endpoints).map(|at| Endpoint { host: at.host.clone(), port: at.port })
        };
        let stored = self.stored_voter(voter_key(voter)).and_then(address);
        address(voter).filter(|new| stored.as_ref() != Some(new))
    }

    /// The voters as `ID@HOST:PORT`, separated by commas.
    pub(super) fn voter_list(&self) -> String {
        let entries = self.voters().into_iter().map(|(id, at)| format!("{id}@{}", address_of(&at)));
        entries.collect::<Vec<_>>().join(",")
    }

    /// A controller listener at `address`.
    pub(super) fn listener_at(&self, address: &Endpoint) -> NodeEndpoint {
        at(&self.listener, address)
    }

    /// Forgets the leader's address once another node leads, because its entry in the voter set may be newer.
    pub(super) fn without_former_leader(&self, leader: BrokerId, epoch: LeaderEpoch) -> Option<Controllers> {
        let is_former = self.leader.as_ref().is_some_and(|known| known.id != leader && known.epoch < epoch);
        is_former.then(|| Controllers { leader: None, ..self.clone() })
    }

    /// The key to address a request to. It has the directory ID if the stored voter set has the node.
    pub(super) fn key(&self, id: BrokerId) -> ReplicaKey {
        let mut keys = self.stored.iter().flat_map(|stored| &stored.voters).map(voter_key);
        keys.find(|key| key.id == id).unwrap_or(ReplicaKey { id, directory: None })
    }

    /// An entry for a voter set, for a node that runs this software.
    pub(super) fn new_voter(&self, key: ReplicaKey, endpoint: &Endpoint) -> Voter {
        new_voter(key, &self.listener.name, endpoint)
    }

    fn endpoint(&self, id: BrokerId) -> Option<NodeEndpoint> {
        let given = self.given_endpoint(id)?;
        let found = self.found.get(&id).filter(|found| found.given == address_of(&given));
        Some(found.map_or(given, |found| self.listener_at(&found.at)))
    }

    /// The address that the leader, the voter set or the settings give.
    fn given_endpoint(&self, id: BrokerId) -> Option<NodeEndpoint> {
        match (&self.leader, &self.stored) {
            (Some(leader), _) if leader.id == id => Some(at(&self.listener, &leader.endpoint)),
            _ if id.0 < 0 => self.bootstrap.get(&id).cloned(),
            (_, Some(_)) => self.voters().remove(&id),
            (_, None) => self.configured.get(&id).cloned(),
        }
    }

    /// The entry of the stored voter set with this node ID and directory ID.
    pub(super) fn stored_voter(&self, key: ReplicaKey) -> Option<&Voter> {
        self.stored.as_ref()?.voters.iter().find(|voter| voter_key(voter) == key)
    }
}

pub(super) fn asks_for_dynamic_quorum(settings: &BrokerSettings) -> bool {
    settings.quorum_voters.is_empty() && !settings.quorum_bootstrap_servers.is_empty()
}

fn at(listener: &NodeEndpoint, endpoint: &Endpoint) -> NodeEndpoint {
    NodeEndpoint { host: endpoint.host.clone(), port: endpoint.port, ..listener.clone() }
}

fn address_of(endpoint: &NodeEndpoint) -> Endpoint {
    Endpoint { host: endpoint.host.clone(), port: endpoint.port }
}

#[cfg(test)]
#[path = "members_test.rs"]
mod tests;
