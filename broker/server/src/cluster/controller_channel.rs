//! Channel to the active controller, which may be this node or another.

use crate::kraft::{Handle, Replicas};
use crate::support::node_client::Link;
use controller::NodeEndpoint;
use model::BrokerId;
use runtime::Runtime;
use std::collections::BTreeMap;

/// Where to send a request for the active controller.
pub enum Controller<'a, R: Runtime> {
    /// This node is the active controller.
    Here(&'a Handle),
    /// The active controller is another node.
    There(&'a mut Link<R>),
}

/// Finds the active controller, and keeps the connection to the last one.
pub struct Way<R: Runtime> {
    rt: R,
    me: BrokerId,
    metadata: Handle,
    voters: BTreeMap<BrokerId, NodeEndpoint>,
    client_id: String,
    link: Option<(BrokerId, Link<R>)>,
    /// Number of failed requests while this node may not know the leader. Selects the voter to try.
    turn: usize,
}

impl<R: Runtime> Way<R> {
    /// Creates an unconnected channel that sends `client_id` in its requests.
    pub fn new(rt: R, me: BrokerId, metadata: Handle, replicas: &Replicas, client_id: String) -> Way<R> {
        Way { rt, me, metadata, voters: replicas.voters.clone(), client_id, link: None, turn: 0 }
    }

    /// The active controller; `None` while this node knows of none.
    pub fn controller(&mut self) -> Option<Controller<'_, R>> {
        let leader = self.in_turn()?;
        if leader == self.me {
            return Some(Controller::Here(&self.metadata));
        }
        if self.link.as_ref().is_none_or(|(to, _)| *to != leader) {
            let at = self.voters.get(&leader)?.clone();
            self.link = Some((leader, Link::new(self.rt.clone(), at, self.client_id.clone())));
        }
        self.link.as_mut().map(|(_, link)| Controller::There(link))
    }

    /// Selects the node to contact. A node with a full disk cannot record an election, so its known leader
    /// may be stale. It tries that leader first, then the other voters in rotation.
    fn in_turn(&mut self) -> Option<BrokerId> {
        let known = self.metadata.leadership().leader;
        if !self.metadata.is_held_up() || known == Some(self.me) {
            self.turn = 0;
            return known;
        }
        let others = self.voters.keys().copied().filter(|voter| *voter != self.me && Some(*voter) != known);
        let turns: Vec<BrokerId> = known.into_iter().chain(others).collect();
        turns.get(self.turn % turns.len().max(1)).copied()
    }

    /// Records that the node did not respond or is not the active controller.
    pub fn missed(&mut self) {
        self.turn += 1;
    }

    /// Whether this node is known to be the active controller.
    pub fn leads_here(&self) -> bool {
        self.metadata.leadership().leader == Some(self.me)
    }
}
