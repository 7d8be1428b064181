//! Network fault injection for the harness.

use super::connection::{Handshake, Segment};
use super::params::{LinkParams, NetParams};
use super::traffic::Traffic;
use crate::runtime::{NodeId, World};
use std::collections::BTreeMap;

/// A cheap handle that controls the network. Changes take effect immediately.
pub struct NetControl {
    world: World,
}

impl NetControl {
    pub(crate) fn new(world: World) -> NetControl {
        NetControl { world }
    }

    /// The current parameters.
    pub fn params(&self) -> NetParams {
        self.world.shared.lock().net.params
    }

    /// Replaces the parameters.
    pub fn set_params(&self, params: NetParams) {
        self.world.shared.lock().net.params = params;
    }

    /// Sets or clears the parameter override for one direction of a link.
    pub fn set_link(&self, from: NodeId, to: NodeId, params: Option<LinkParams>) {
        self.world.shared.lock().link(from, to).params = params;
    }

    /// Sets the API keys whose responses from `from` to `to` are delayed, each with its milliseconds.
    pub fn set_delayed_responses(&self, from: NodeId, to: NodeId, delays: &[(i16, u64)]) {
        self.world.shared.lock().link(from, to).delayed_responses = delays.to_vec();
    }

    /// The effective parameters of one direction of a link.
    pub fn link(&self, from: NodeId, to: NodeId) -> LinkParams {
        self.world.shared.lock().link_params(from, to)
    }

    /// Blocks all traffic from `from` to `to`, including segments already in flight.
    pub fn block(&self, from: NodeId, to: NodeId) {
        assert_ne!(from, to, "cannot block the loopback link");
        self.world.shared.lock().link(from, to).blocked = true;
    }

    /// Undoes `block`. Blocked segments are retransmitted when their timer fires.
    pub fn unblock(&self, from: NodeId, to: NodeId) {
        self.world.shared.lock().link(from, to).blocked = false;
    }

    /// Blocks this traffic from `from` to `to`. Calls add up: the traffic flows again when
    /// [`unblock_traffic`](NetControl::unblock_traffic) has undone each of them. `unblock` undoes none.
    pub fn block_traffic(&self, from: NodeId, to: NodeId, traffic: Traffic) {
        assert_ne!(from, to, "cannot block the loopback link");
        self.world.shared.lock().link(from, to).filters.push(traffic);
    }

    /// Undoes one call of `block_traffic` with the same arguments, if there was one.
    pub fn unblock_traffic(&self, from: NodeId, to: NodeId, traffic: Traffic) {
        let mut state = self.world.shared.lock();
        let filters = &mut state.link(from, to).filters;
        if let Some(at) = filters.iter().position(|filter| *filter == traffic) {
            filters.swap_remove(at);
        }
    }

    /// Whether `client` can send a request to the listener at `port` of `server`, and get the response.
    pub fn reaches(&self, client: NodeId, server: NodeId, port: u16) -> bool {
        let mut state = self.world.shared.lock();
        [(client, server, 0), (server, client, 1)].into_iter().all(|(from, to, side)| {
            !state.link(from, to).drops(port, side) && !state.link_params(from, to).breaks
        })
    }

    /// Blocks both directions between every pair of the two groups.
    pub fn partition(&self, left: &[NodeId], right: &[NodeId]) {
        for (a, b) in left.iter().flat_map(|a| right.iter().map(move |b| (*a, *b))) {
            if a != b {
                self.block(a, b);
                self.block(b, a);
            }
        }
    }

    /// Unblocks all links. Parameter overrides are kept.
    pub fn heal(&self) {
        self.world.shared.lock().unblock_links();
    }

    /// Whether `block` has blocked all traffic from `from` to `to`.
    pub fn is_blocked(&self, from: NodeId, to: NodeId) -> bool {
        self.world.shared.lock().link(from, to).blocked
    }

    /// Resets both ends of every established connection between two machines, as a middlebox would. Returns
    /// the number of connections.
    pub fn reset(&self, a: NodeId, b: NodeId) -> usize {
        let ids = self.between(a, b);
        let mut state = self.world.shared.lock();
        ids.iter().for_each(|id| state.reset_both_ends(*id));
        ids.len()
    }

    /// Silently drops all traffic on the established connections between two machines, like a middlebox that
    /// has lost its state. New connections work. Returns the number of connections.
    pub fn forget(&self, a: NodeId, b: NodeId) -> usize {
        let ids = self.between(a, b);
        let mut state = self.world.shared.lock();
        for id in &ids {
            if let Some(connection) = state.net.connections.get_mut(*id) {
                connection.forgotten = true;
            }
        }
        ids.len()
    }

    /// Undoes `forget` for the connections that have no lost data to retransmit.
    pub fn restore_idle_connections(&self) {
        let mut state = self.world.shared.lock();
        let connections = &mut state.net.connections;
        let ids: Vec<u64> = connections.iter().map(|(id, _)| id).collect();
        for id in ids {
            let connection = connections.get_mut(id).expect("the connection was listed above");
            let mut unsent = connection.pipes.iter().flat_map(|pipe| &pipe.unsent);
            connection.forgotten &= unsent.any(|segment| matches!(segment, Segment::Data(_)));
        }
    }

    /// The number of connections that are still known to a kernel.
    pub fn connections(&self) -> usize {
        self.world.shared.lock().net.connections.len()
    }

    /// The number of sockets of established or attempted connections that each node's process holds.
    pub fn sockets_by_node(&self) -> BTreeMap<NodeId, usize> {
        let (state, mut sockets) = (self.world.shared.lock(), BTreeMap::new());
        let ends = state.net.connections.iter().flat_map(|(_, connection)| &connection.ends);
        ends.filter(|end| end.owned && end.incarnation != 0)
            .for_each(|end| *sockets.entry(end.node).or_default() += 1);
        sockets
    }

    /// The time of the last packet that was lost by chance since the previous call.
    pub fn take_last_loss(&self) -> Option<u64> {
        self.world.shared.lock().net.last_loss.take()
    }

    fn between(&self, a: NodeId, b: NodeId) -> Vec<u64> {
        let state = self.world.shared.lock();
        let wanted = [(a, b), (b, a)];
        let all = state.net.connections.iter();
        let established = all.filter(|(_, c)| matches!(c.handshake, Handshake::Established));
        established
            .filter(|(_, c)| wanted.contains(&(c.ends[0].node, c.ends[1].node)))
            .map(|(id, _)| id)
            .collect()
    }
}
