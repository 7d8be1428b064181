//! The state of one connection: two ends, and a pipe in each direction.

use super::last_request::LastRequest;
use crate::runtime::{Key, NodeId};
use bytes::Bytes;
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::task::Waker;

/// Index of an end: 0 is the client, 1 the server. The pipe with the same index carries what that end sends.
pub(super) type Side = usize;

/// A connection, from the first SYN until both kernels have released it.
pub(super) struct Connection {
    pub(super) ends: [End; 2],
    pub(super) pipes: [Pipe; 2],
    pub(super) handshake: Handshake,
    /// Whether a middlebox has dropped its state for the connection, which blocks both directions.
    pub(super) forgotten: bool,
    pub(super) last_request: LastRequest,
}

/// The progress of the TCP handshake.
pub(super) enum Handshake {
    /// Sending SYNs. Holds the number sent, the key of the retry event and the waiting task.
    Dialling { tries: u32, retry: Option<Key>, waker: Option<Waker> },
    /// The handshake failed with this error.
    Failed(io::ErrorKind),
    /// SYN-ACK arrived.
    Established,
}

/// One end of a connection, as its machine's kernel knows it.
pub(super) struct End {
    pub(super) node: NodeId,
    /// The owning process; 0 until the connection is accepted.
    pub(super) incarnation: u32,
    pub(super) addr: SocketAddr,
    pub(super) kernel: SocketState,
    /// Whether a process or an accept queue holds this end.
    pub(super) owned: bool,
    pub(super) reader: Option<Waker>,
    pub(super) writer: Option<Waker>,
    pub(super) reader_dropped: bool,
    pub(super) writer_dropped: bool,
    /// The error that all further reads and writes return.
    pub(super) error: Option<io::ErrorKind>,
}

/// The kernel's state of one end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SocketState {
    /// A process owns it, or an accept queue.
    Open,
    /// Closed by the process, with written data still being sent. Incoming data causes a reset.
    Closing,
    /// Closed gracefully. Incoming data causes a reset, but a FIN does not.
    Closed,
    /// Unknown to the kernel: not yet opened, reset, or lost in a power loss. Any incoming segment causes a
    /// reset.
    Absent,
}

/// One direction of a connection.
#[derive(Default)]
pub(super) struct Pipe {
    /// Segments on the wire, in order. Each has an arrival event with the current `generation`.
    pub(super) in_flight: VecDeque<Segment>,
    /// A lost segment and those after it, waiting for the retransmission timer.
    pub(super) unsent: VecDeque<Segment>,
    /// Transmissions lost in a row.
    pub(super) tries: u32,
    /// Whether the retransmission timer is scheduled, which it is whenever `unsent` is not empty.
    pub(super) timer: bool,
    /// Incremented when in-flight segments are requeued, which invalidates their arrival events.
    pub(super) generation: u32,
    /// True time of the latest scheduled arrival. No later segment arrives before it, which keeps the stream
    /// in order.
    pub(super) last_arrival: u64,
    /// Bytes written but not yet read by the peer's process. The window limits this.
    pub(super) outstanding: usize,
    /// The part of `outstanding` that has been read and whose acknowledgement is in flight.
    pub(super) returning: usize,
    /// Arrived and not yet read.
    pub(super) received: VecDeque<Bytes>,
    /// The sender has queued a FIN.
    pub(super) fin_sent: bool,
    /// The FIN has arrived.
    pub(super) fin_received: bool,
}

/// A segment on an established connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Segment {
    /// The handshake's last ACK: makes the listener's kernel queue the connection.
    Open,
    /// Bytes.
    Data(Bytes),
    /// The sender has no more data.
    Fin,
    /// The connection is aborted.
    Reset,
}

impl Connection {
    pub(super) fn new(
        from: NodeId,
        incarnation: u32,
        from_addr: SocketAddr,
        to: NodeId,
        to_addr: SocketAddr,
    ) -> Connection {
        Connection {
            ends: [
                End::new(from, incarnation, from_addr, SocketState::Open),
                End::new(to, 0, to_addr, SocketState::Absent),
            ],
            pipes: [Pipe::default(), Pipe::default()],
            handshake: Handshake::Dialling { tries: 0, retry: None, waker: None },
            forgotten: false,
            last_request: LastRequest::default(),
        }
    }

    /// Whether both kernels are done with the connection.
    pub(super) fn is_finished(&self) -> bool {
        let ends = self
            .ends
            .iter()
            .all(|end| !end.owned && matches!(end.kernel, SocketState::Closed | SocketState::Absent));
        ends && self.pipes.iter().all(|pipe| pipe.in_flight.is_empty() && pipe.unsent.is_empty())
    }
}

impl End {
    fn new(node: NodeId, incarnation: u32, addr: SocketAddr, kernel: SocketState) -> End {
        End {
            node,
            incarnation,
            addr,
            kernel,
            owned: kernel == SocketState::Open,
            reader: None,
            writer: None,
            reader_dropped: false,
            writer_dropped: false,
            error: None,
        }
    }

    /// Releases the end from its process.
    pub(super) fn release(&mut self) {
        self.owned = false;
        self.reader = None;
        self.writer = None;
    }

    /// Sets the error and wakes the reader and the writer.
    pub(super) fn fail(&mut self, kind: io::ErrorKind, wakes: &mut Vec<Waker>) {
        self.error.get_or_insert(kind);
        wakes.extend(self.reader.take());
        wakes.extend(self.writer.take());
    }
}

impl Pipe {
    /// Requeues the in-flight segments for retransmission, in order.
    pub(super) fn requeue_in_flight(&mut self) {
        self.generation += 1;
        while let Some(segment) = self.in_flight.pop_back() {
            self.unsent.push_front(segment);
        }
    }
}

impl Segment {
    pub(super) fn bytes(&self) -> usize {
        if let Segment::Data(data) = self { data.len() } else { 0 }
    }
}
