//! Channel to the active controller, which may be this node or another.

use client::{ClientRuntime, ToClientRuntime};
use kraft::known_history::Mismatch;
use kraft::node_client::NodeClient;
use kraft::{Handle, QuorumMembers};
use model::BrokerId;

/// Where to send a request for the active controller.
pub enum ControllerTarget<'a> {
    /// This node is the active controller.
    Local(&'a Handle),
    /// The active controller is another node.
    Remote(&'a mut NodeClient),
}

/// Finds the active controller, and keeps the connection to the last one.
pub struct ControllerChannel {
    rt: ClientRuntime,
    me: BrokerId,
    metadata: Handle,
    members: QuorumMembers,
    client_id: String,
    link: Option<(BrokerId, NodeClient)>,
    /// Number of failed requests while this node may not know the leader. Selects the voter to try.
    attempts: usize,
}

impl ControllerChannel {
    /// Creates an unconnected channel that sends `client_id` in its requests.
    pub fn new(
        rt: impl ToClientRuntime,
        me: BrokerId,
        metadata: Handle,
        replicas: &QuorumMembers,
        client_id: String,
    ) -> ControllerChannel {
        let rt = rt.to_client_runtime();
        ControllerChannel { rt, me, metadata, members: replicas.clone(), client_id, link: None, attempts: 0 }
    }

    /// The active controller; `None` while this node knows of none.
    pub fn controller(&mut self) -> Option<ControllerTarget<'_>> {
        let leader = self.select_target()?;
        if leader == self.me {
            return Some(ControllerTarget::Local(&self.metadata));
        }
        let at = self.members.endpoint(leader)?;
        if self.link.as_ref().is_none_or(|(to, link)| *to != leader || *link.to() != at) {
            let link = NodeClient::for_controller(
                self.rt.clone(),
                &self.members.security,
                at,
                self.client_id.clone(),
            )
            .refusing(Mismatch::Behind, &self.members.history);
            self.link = Some((leader, link));
        }
        self.link.as_mut().map(|(_, link)| ControllerTarget::Remote(link))
    }

    /// Selects the node to contact. A node with a full disk cannot record an election, so its known leader
    /// may be stale. It tries that leader first, then the other voters in rotation.
    fn select_target(&mut self) -> Option<BrokerId> {
        let known = self.metadata.leadership().leader;
        if !self.metadata.is_disk_full() || known == Some(self.me) {
            self.attempts = 0;
            return known;
        }
        let others = self
            .members
            .controllers
            .load()
            .voters()
            .into_keys()
            .filter(|voter| *voter != self.me && Some(*voter) != known);
        let candidates: Vec<BrokerId> = known.into_iter().chain(others).collect();
        candidates.get(self.attempts % candidates.len().max(1)).copied()
    }

    /// Records that the node did not respond or is not the active controller.
    pub fn request_failed(&mut self) {
        self.attempts += 1;
    }

    /// Whether this node is known to be the active controller.
    pub fn is_local(&self) -> bool {
        self.metadata.leadership().leader == Some(self.me)
    }
}
