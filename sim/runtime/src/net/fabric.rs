//! The network's state: links, listeners, connections, and what happens to them when a process or machine
//! dies.

use super::connection::{Connection, End, Handshake, Segment, Side, SocketState};
use super::connections::Connections;
use super::params::{LOOPBACK, LinkParams, NetParams};
use super::traffic::Traffic;
use crate::random::Stream;
use crate::runtime::{NodeId, ScheduledEvent, State};
use std::collections::{BTreeMap, VecDeque};
use std::io::ErrorKind;
use std::net::IpAddr;
use std::task::Waker;

/// Links, listeners and connections.
pub(crate) struct Fabric {
    seed: u64,
    pub(super) params: NetParams,
    /// Indexed by sender, then by receiver.
    links: Vec<Vec<Option<Box<Link>>>>,
    pub(super) listeners: BTreeMap<(NodeId, u16), Listening>,
    pub(super) connections: Connections,
    next_port: BTreeMap<NodeId, u16>,
    pub(super) tap: Option<super::tap::Tap>,
    /// When a link last lost a packet by chance.
    pub(super) last_loss: Option<u64>,
}

/// One direction between two machines.
pub(super) struct Link {
    pub(super) params: Option<LinkParams>,
    pub(super) blocked: bool,
    /// The traffic that is blocked even if `blocked` is not set, once for each caller that blocked it.
    pub(super) filters: Vec<Traffic>,
    /// API keys whose responses are delayed, each with the delay in milliseconds.
    pub(super) delayed_responses: Vec<(i16, u64)>,
    /// Decides latency and loss on this link, and nothing else.
    pub(super) wire: Stream,
    /// Decides the size of partial reads and writes over this link.
    pub(super) calls: Stream,
    /// True time, in nanoseconds, until which the link is busy transmitting.
    pub(super) busy_until: u64,
}

impl Link {
    /// Whether the link drops what end `side` of a connection to the listener at `port` sends.
    pub(super) fn drops(&self, port: u16, side: Side) -> bool {
        self.blocked || self.filters.iter().any(|traffic| traffic.includes(port, side))
    }
}

/// A listening socket.
pub(super) struct Listening {
    pub(super) incarnation: u32,
    /// Whether it is bound to 127.0.0.1 and so refuses other machines.
    pub(super) loopback_only: bool,
    pub(super) queue: VecDeque<u64>,
    pub(super) waker: Option<Waker>,
}

/// A scheduled network event.
#[derive(Clone, Copy, Debug)]
pub(crate) enum NetDue {
    /// A SYN reaches the listener's machine.
    Syn { connection: u64 },
    /// The response to a SYN (SYN-ACK or RST) reaches the client.
    SynResponse { connection: u64, accepted: bool },
    /// The SYN timer fires.
    SynRetry { connection: u64 },
    /// The next segment in flight arrives.
    Arrival { connection: u64, side: Side, generation: u32 },
    /// The retransmission timer fires.
    Retransmit { connection: u64, side: Side },
    /// The acknowledgement of bytes read reaches the sender.
    Window { connection: u64, side: Side },
    /// A reset reaches this end.
    Reset { connection: u64, side: Side },
}

impl Fabric {
    pub(crate) fn new(seed: u64, params: NetParams) -> Fabric {
        Fabric {
            seed,
            params,
            links: Vec::new(),
            listeners: BTreeMap::new(),
            connections: Connections::new(),
            next_port: BTreeMap::new(),
            tap: None,
            last_loss: None,
        }
    }

    /// An ephemeral port, for an outgoing connection or a listener on port 0.
    pub(super) fn free_port(&mut self, node: NodeId) -> u16 {
        let next = self.next_port.entry(node).or_insert(32768);
        loop {
            let port = *next;
            *next = if port >= 60999 { 32768 } else { port + 1 };
            if !self.listeners.contains_key(&(node, port)) {
                return port;
            }
        }
    }

    /// Removes the connection if both kernels are done with it.
    pub(super) fn remove_if_finished(&mut self, id: u64) {
        if self.connections.get(id).is_some_and(Connection::is_finished) {
            self.connections.remove(id);
        }
    }
}

impl State {
    /// The link's state, made on first use.
    pub(super) fn link(&mut self, from: NodeId, to: NodeId) -> &mut Link {
        let seed = self.net.seed;
        let (machines, links) = (&self.machines, &mut self.net.links);
        let row = entry_for(links, from);
        entry_for(row, to).get_or_insert_with(|| {
            let name = |node: NodeId| machines[node.0 as usize - 1].name.as_str();
            let pair = format!("{}>{}", name(from), name(to));
            Box::new(Link {
                params: None,
                blocked: false,
                filters: Vec::new(),
                delayed_responses: Vec::new(),
                wire: Stream::new(seed, &format!("wire/{pair}")),
                calls: Stream::new(seed, &format!("calls/{pair}")),
                busy_until: 0,
            })
        })
    }

    pub(super) fn link_params(&mut self, from: NodeId, to: NodeId) -> LinkParams {
        let default = if from == to { LOOPBACK } else { self.net.params.link };
        self.link(from, to).params.unwrap_or(default)
    }

    pub(super) fn unblock_links(&mut self) {
        for link in self.net.links.iter_mut().flatten().flatten() {
            link.blocked = false;
            link.filters.clear();
        }
    }

    /// The machine behind an address, as seen from `from`.
    pub(super) fn locate(&self, from: NodeId, ip: IpAddr) -> Option<NodeId> {
        if ip.is_loopback() || ip.is_unspecified() { Some(from) } else { self.by_ip.get(&ip).copied() }
    }

    pub(crate) fn net_due(&mut self, due: NetDue) {
        match due {
            NetDue::Syn { connection } => self.syn_arrives(connection),
            NetDue::SynResponse { connection, accepted } => self.syn_response_arrives(connection, accepted),
            NetDue::SynRetry { connection } => self.send_syn(connection),
            NetDue::Arrival { connection, side, generation } => {
                self.segment_arrives(connection, side, generation)
            }
            NetDue::Retransmit { connection, side } => self.retransmit(connection, side),
            NetDue::Window { connection, side } => self.window_opens(connection, side),
            NetDue::Reset { connection, side } => self.reset_arrives(connection, side),
        }
    }

    /// The process of `node` was killed: its kernel resets what it had open.
    pub(crate) fn net_process_killed(&mut self, node: NodeId) {
        for (id, side) in self.ends(node, |end| end.owned) {
            self.abandon(id, side, true);
        }
        self.net.listeners.retain(|(owner, _), _| *owner != node);
    }

    /// The process of `node` exited: its kernel closes what it had open, and resets what it had not accepted.
    pub(crate) fn net_process_exited(&mut self, node: NodeId) {
        for (id, side) in self.ends(node, |end| end.owned) {
            let accepted = self.net.connections[id].ends[side].incarnation != 0;
            if accepted { self.close(id, side) } else { self.abandon(id, side, true) }
        }
        self.net.listeners.retain(|(owner, _), _| *owner != node);
    }

    /// The machine lost power: its connection state is lost and nothing is sent to the peers.
    pub(crate) fn net_power_lost(&mut self, node: NodeId) {
        for (id, side) in self.ends(node, |end| end.owned || end.kernel != SocketState::Absent) {
            self.abandon(id, side, false);
        }
        self.net.listeners.retain(|(owner, _), _| *owner != node);
    }

    /// Removes every connection and listener, and returns them for the caller to drop outside the lock.
    pub(crate) fn net_clear(&mut self) -> impl Sized + use<> {
        self.net.links.clear();
        (self.net.connections.clear(), std::mem::take(&mut self.net.listeners))
    }

    fn ends(&self, node: NodeId, wanted: impl Fn(&End) -> bool) -> Vec<(u64, Side)> {
        let mut found = Vec::new();
        for (id, connection) in self.net.connections.iter() {
            for side in 0..2 {
                if connection.ends[side].node == node && wanted(&connection.ends[side]) {
                    found.push((id, side));
                }
            }
        }
        found
    }

    /// Aborts this end and discards its unsent data. The peer gets a reset if `send_reset` is set, and
    /// otherwise nothing.
    pub(super) fn abandon(&mut self, id: u64, side: Side, send_reset: bool) {
        let Some(connection) = self.net.connections.get_mut(id) else { return };
        let dialling = side == 0 && !matches!(connection.handshake, Handshake::Established);
        let (own, other) = (&mut connection.ends[side], side ^ 1);
        let before = own.kernel;
        own.release();
        own.kernel = SocketState::Absent;
        connection.pipes[side].unsent.clear();
        connection.pipes[other].received.clear();
        if dialling {
            self.end_dial(id, ErrorKind::ConnectionAborted);
        } else if send_reset && matches!(before, SocketState::Open | SocketState::Closing) {
            self.send(id, side, Segment::Reset);
        }
        self.net.remove_if_finished(id);
    }

    /// Closes an end whose halves were both dropped: sends a FIN after the written data, or a reset if there
    /// is unread data.
    pub(super) fn close(&mut self, id: u64, side: Side) {
        let Some(connection) = self.net.connections.get_mut(id) else { return };
        let dialling = side == 0 && !matches!(connection.handshake, Handshake::Established);
        let open = connection.ends[side].kernel == SocketState::Open;
        if dialling || (open && !connection.pipes[side ^ 1].received.is_empty()) {
            return self.abandon(id, side, true);
        }
        connection.ends[side].release();
        if open {
            connection.ends[side].kernel = SocketState::Closing;
            self.send_fin(id, side);
            self.close_if_drained(id, side);
        } else {
            self.net.remove_if_finished(id);
        }
    }

    /// Queues the FIN, once.
    pub(super) fn send_fin(&mut self, id: u64, side: Side) {
        let Some(connection) = self.net.connections.get_mut(id) else { return };
        let pipe = &mut connection.pipes[side];
        if !std::mem::replace(&mut pipe.fin_sent, true) {
            self.send(id, side, Segment::Fin);
        }
    }

    /// Moves a closing end to closed once all its data has arrived.
    pub(super) fn close_if_drained(&mut self, id: u64, side: Side) {
        let Some(connection) = self.net.connections.get_mut(id) else { return };
        let pipe = &connection.pipes[side];
        let drained = pipe.in_flight.is_empty() && pipe.unsent.is_empty();
        if drained && connection.ends[side].kernel == SocketState::Closing {
            connection.ends[side].kernel = SocketState::Closed;
        }
        self.net.remove_if_finished(id);
    }

    /// Both ends fail at once, as when a middlebox injects resets.
    pub(super) fn reset_both_ends(&mut self, id: u64) {
        for side in 0..2 {
            self.fail_end(id, side, ErrorKind::ConnectionReset);
        }
    }

    /// Aborts this end in its kernel. Its process gets the error `kind`.
    pub(super) fn fail_end(&mut self, id: u64, side: Side, kind: ErrorKind) {
        let (connections, wakes) = (&mut self.net.connections, &mut self.wakes);
        let Some(connection) = connections.get_mut(id) else { return };
        let dialling = side == 0 && matches!(connection.handshake, Handshake::Dialling { .. });
        connection.ends[side].kernel = SocketState::Absent;
        connection.ends[side].fail(kind, wakes);
        connection.pipes[side].requeue_in_flight();
        connection.pipes[side].unsent.clear();
        if dialling {
            self.end_dial(id, kind);
        }
        self.net.remove_if_finished(id);
    }

    /// Schedules a network event `after` nanoseconds from now.
    pub(super) fn net_after(&mut self, after: u64, due: NetDue) {
        let at = self.queue.now() + after;
        self.queue.insert(at, ScheduledEvent::Net(due));
    }
}

/// The entry for `machine` in a list indexed by machine ID, which grows as needed.
fn entry_for<T: Default>(list: &mut Vec<T>, machine: NodeId) -> &mut T {
    let at = machine.0 as usize;
    if at >= list.len() {
        list.resize_with(at + 1, T::default);
    }
    &mut list[at]
}
