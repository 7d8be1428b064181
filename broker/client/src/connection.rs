//! A single connection to a broker, with pipelined requests.
//!
//! Two tasks serve it: one writes frames in submission order, and the other reads responses and delivers each
//! to its caller. Kafka responds in request order, so an out-of-order response closes the connection, as in
//! Kafka's own clients. A queued request is sent even if its caller no longer waits for the response.

mod raw;
mod secured;

pub use raw::RawConnection;

use crate::environment::{Abort, ClientRuntime, ToClientRuntime};
use crate::error::{CallError, ConnectError, Ending};
use crate::socket::Socket;
use bytes::{Buf, BufMut, Bytes};
use futures_util::future::BoxFuture;
use model::time::Instant;
use protocol::{Frame, Request};
use runtime::Stream;
use std::collections::VecDeque;
use std::future::Future;
use std::io;
use std::marker::PhantomData;
use std::net::SocketAddr;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::sync::{mpsc, oneshot};

/// Maximum response size, in bytes.
const RESPONSE_BYTES_MAX: i32 = 256 << 20;
/// Minimum number of bytes preallocated for a response before its body arrives.
const PREALLOC_MIN: usize = 64 << 10;
/// Maximum number of bytes preallocated because earlier responses were large. It covers a follower's fetch of
/// one partition plus headers. The buffer for a larger response doubles from this size.
const PREALLOC_MAX: usize = (1 << 20) + PREALLOC_MIN;
/// Size of the read buffer in bytes. A response that fits takes one system call instead of three.
const READ_BUFFER_BYTES: usize = 16 << 10;
/// Maximum number of requests waiting to be written or awaiting a response. `send` waits at the limit.
const IN_FLIGHT_MAX: usize = 256;

/// A connection to a broker. Dropping it closes the socket and fails pending calls with [`Ending::Here`].
pub struct Connection {
    pub(crate) runtime: ClientRuntime,
    client_id: Option<String>,
    next_correlation_id: i32,
    outbox: mpsc::Sender<Outgoing>,
    /// The queue of expected responses. The reader closes it when the connection ends.
    expect: mpsc::Sender<Expected>,
    abort_writer: Abort,
    abort_reader: Abort,
    /// Whether the connection has TLS or SASL. Its writer may then end it, after a failed login.
    is_secured: bool,
}

/// A frame to write and the caller that waits for its response.
struct Outgoing {
    frame: Vec<Bytes>,
    expected: Option<Expected>,
}

struct Expected {
    correlation_id: i32,
    response: oneshot::Sender<Result<Bytes, Ending>>,
}

/// An in-flight request. Dropping it does not cancel the request.
#[must_use = "the response is discarded unless it is awaited"]
pub struct Pending<Q: Request> {
    pub(crate) frame: PendingFrame,
    request: PhantomData<fn() -> Q>,
}

/// An in-flight request of any type. Code that waits for it is compiled once.
pub(crate) struct PendingFrame {
    runtime: ClientRuntime,
    version: i16,
    answer: oneshot::Receiver<Result<Bytes, Ending>>,
}

/// A response that is not yet decoded.
pub(crate) struct ResponseFrame {
    bytes: Bytes,
    version: i16,
}

impl Connection {
    /// Connects, or times out at `deadline`. `client_id` is sent in every request header.
    pub fn open<'a>(
        runtime: &'a dyn ToClientRuntime,
        addr: SocketAddr,
        client_id: &'a str,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<Connection, ConnectError>> {
        Box::pin(async move {
            let runtime = &runtime.to_client_runtime();
            let stream = Self::connect(runtime, addr, deadline).await?;
            Ok(Connection::start_plaintext(runtime, client_id, stream))
        })
    }

    /// Opens only the TCP stream.
    pub async fn connect(
        runtime: &ClientRuntime,
        addr: SocketAddr,
        deadline: Instant,
    ) -> Result<Socket, ConnectError> {
        tokio::select! {
            biased;
            stream = runtime.connect(addr) => stream.map_err(|e| ConnectError::Failed(e.kind())),
            () = runtime.sleep_until(deadline) => Err(ConnectError::TimedOut),
        }
    }

    fn start_plaintext(runtime: &ClientRuntime, client_id: &str, stream: Socket) -> Connection {
        let (reader, writer) = stream.into_split();
        Connection::start(runtime, client_id, reader, |outgoing, expect| write(writer, outgoing, expect))
    }

    /// Starts the two tasks. `writer` returns the future of the one that writes.
    fn start<F: Future<Output = ()> + Send + 'static>(
        runtime: &ClientRuntime,
        client_id: &str,
        reader: impl AsyncRead + Send + Unpin + 'static,
        writer: impl FnOnce(mpsc::Receiver<Outgoing>, mpsc::Sender<Expected>) -> F,
    ) -> Connection {
        let (outbox, outgoing) = mpsc::channel(IN_FLIGHT_MAX);
        let (expect, expected) = mpsc::channel(IN_FLIGHT_MAX);
        Connection {
            runtime: runtime.clone(),
            client_id: Some(client_id.to_string()),
            next_correlation_id: 0,
            outbox,
            expect: expect.clone(),
            abort_writer: runtime.spawn("client-writer", writer(outgoing, expect)),
            abort_reader: runtime.spawn("client-reader", read(reader, expected)),
            is_secured: false,
        }
    }

    /// Sets the client ID of later requests, which the protocol allows to be null.
    pub fn set_client_id(&mut self, client_id: Option<&str>) {
        self.client_id = client_id.map(String::from);
    }

    /// Whether the connection is still open, as far as this side knows.
    pub fn is_open(&self) -> bool {
        !(self.expect.is_closed() || self.is_secured && self.outbox.is_closed())
    }

    /// Queues a request for writing. Use [`Pending::response`] to wait for the response.
    pub async fn send<Q: Request>(&mut self, version: i16, request: &Q) -> Result<Pending<Q>, CallError> {
        let (sender, response) = oneshot::channel();
        self.submit(version, request, Some(sender)).await?;
        Ok(self.pending(version, response))
    }

    /// Like [`Connection::send`], but fails instead of waiting when too many requests are in flight.
    pub fn post<Q: Request>(&mut self, version: i16, request: &Q) -> Result<Pending<Q>, CallError> {
        let (sender, response) = oneshot::channel();
        let outgoing = self.outgoing(version, request, Some(sender))?;
        self.try_enqueue(outgoing)?;
        Ok(self.pending(version, response))
    }

    /// Like [`Connection::send_unanswered`], but never waits.
    pub fn post_unanswered<Q: Request>(&mut self, version: i16, request: &Q) -> Result<(), CallError> {
        let outgoing = self.outgoing(version, request, None)?;
        self.try_enqueue(outgoing)
    }

    /// Sends a request that has no response: a produce with acks=0.
    pub async fn send_unanswered<Q: Request>(&mut self, version: i16, request: &Q) -> Result<(), CallError> {
        self.submit(version, request, None).await
    }

    /// Sends a request and waits for its response.
    pub async fn call<Q: Request>(
        &mut self,
        version: i16,
        request: &Q,
        deadline: Instant,
    ) -> Result<Q::Response, CallError> {
        self.send(version, request).await?.response(deadline).await
    }

    async fn submit<Q: Request>(
        &mut self,
        version: i16,
        request: &Q,
        response: Option<oneshot::Sender<Result<Bytes, Ending>>>,
    ) -> Result<(), CallError> {
        let outgoing = self.outgoing(version, request, response)?;
        self.enqueue(outgoing).await
    }

    fn outgoing<Q: Request>(
        &mut self,
        version: i16,
        request: &Q,
        response: Option<oneshot::Sender<Result<Bytes, Ending>>>,
    ) -> Result<Outgoing, CallError> {
        let correlation_id = self.next_correlation_id;
        self.next_correlation_id = correlation_id.wrapping_add(1);
        let frame = Frame::request(correlation_id, self.client_id.as_deref(), version, request)
            .map_err(CallError::Encode)?;
        let expected = response.map(|response| Expected { correlation_id, response });
        Ok(Outgoing { frame, expected })
    }

    fn pending<Q: Request>(
        &self,
        version: i16,
        answer: oneshot::Receiver<Result<Bytes, Ending>>,
    ) -> Pending<Q> {
        Pending {
            frame: PendingFrame { runtime: self.runtime.clone(), version, answer },
            request: PhantomData,
        }
    }

    fn try_enqueue(&mut self, outgoing: Outgoing) -> Result<(), CallError> {
        self.outbox.try_send(outgoing).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => CallError::Busy,
            mpsc::error::TrySendError::Closed(_) => CallError::Closed(Ending::There),
        })
    }

    async fn enqueue(&mut self, outgoing: Outgoing) -> Result<(), CallError> {
        self.outbox.send(outgoing).await.map_err(|_| CallError::Closed(Ending::There))
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        (self.abort_writer)();
        (self.abort_reader)();
    }
}

impl<Q: Request> Pending<Q> {
    /// Waits for the response until `deadline`.
    pub async fn response(self, deadline: Instant) -> Result<Q::Response, CallError> {
        self.frame.response(deadline).await?.decode::<Q>()
    }
}

impl PendingFrame {
    pub(crate) async fn response(self, deadline: Instant) -> Result<ResponseFrame, CallError> {
        let bytes = tokio::select! {
            biased;
            // A dropped sender means that the connection was dropped or the writer failed before this
            // request.
            response = self.answer => response.unwrap_or(Err(Ending::Here)).map_err(CallError::Closed)?,
            () = self.runtime.sleep_until(deadline) => return Err(CallError::TimedOut),
        };
        Ok(ResponseFrame { bytes, version: self.version })
    }
}

impl ResponseFrame {
    pub(crate) fn decode<Q: Request>(self) -> Result<Q::Response, CallError> {
        let (_, response) =
            Frame::decode_response::<Q>(self.bytes, self.version).map_err(CallError::Answer)?;
        Ok(response)
    }
}

/// Writes frames in order. Each expected response is registered with the reader before its request is
/// written.
async fn write(
    mut to: impl AsyncWrite + Send + Unpin,
    mut outgoing: mpsc::Receiver<Outgoing>,
    expect: mpsc::Sender<Expected>,
) {
    while let Some(Outgoing { frame, expected }) = outgoing.recv().await {
        if let Some(expected) = expected
            && expect.send(expected).await.is_err()
        {
            return;
        }
        if write_frame(&mut to, frame).await.is_err() {
            return;
        }
    }
}

async fn write_frame(to: &mut (impl AsyncWrite + Send + Unpin), frame: Vec<Bytes>) -> io::Result<()> {
    let mut pieces: VecDeque<Bytes> = frame.into_iter().filter(|piece| !piece.is_empty()).collect();
    while !pieces.is_empty() {
        let slices: Vec<io::IoSlice<'_>> =
            pieces.iter().take(64).map(|piece| io::IoSlice::new(piece)).collect();
        let mut written = to.write_vectored(&slices).await?;
        if written == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
        while let Some(piece) = pieces.front_mut() {
            let step = written.min(piece.len());
            piece.advance(step);
            written -= step;
            if piece.has_remaining() {
                break;
            }
            pieces.pop_front();
        }
    }
    to.flush().await
}

/// Reads responses until the connection ends, then fails all pending calls with the reason.
async fn read(from: impl AsyncRead + Send + Unpin, mut expected: mpsc::Receiver<Expected>) {
    let mut from = BufReader::with_capacity(READ_BUFFER_BYTES, from);
    let mut prealloc = PREALLOC_MIN;
    let ending = loop {
        let frame = match read_frame(&mut from, prealloc).await {
            Ok(frame) => frame,
            Err(ending) => break ending,
        };
        prealloc = prealloc.max(frame.len().min(PREALLOC_MAX));
        let came = Frame::correlation_id(&frame).unwrap_or(-1);
        // Expected responses are registered before the write, so an empty queue means an unsolicited
        // response.
        match expected.try_recv() {
            Ok(next) if next.correlation_id == came => {
                // The send fails if the caller has stopped waiting.
                let _ = next.response.send(Ok(frame));
            }
            Ok(next) => {
                let ending = Ending::Order { due: next.correlation_id, came };
                let _ = next.response.send(Err(ending));
                break ending;
            }
            Err(_) => break Ending::Order { due: -1, came },
        }
    };
    expected.close();
    while let Some(next) = expected.recv().await {
        let _ = next.response.send(Err(ending));
    }
}

/// Reads the next response frame. At most `prealloc` bytes are allocated before the body arrives.
async fn read_frame(from: &mut (impl AsyncRead + Send + Unpin), prealloc: usize) -> Result<Bytes, Ending> {
    let mut prefix = [0; 4];
    fill(from.read_exact(&mut prefix)).await?;
    let length = i32::from_be_bytes(prefix);
    if !(4..=RESPONSE_BYTES_MAX).contains(&length) {
        return Err(Ending::Length(length));
    }
    let length = length as usize;
    let mut frame: Vec<u8> = Vec::with_capacity(length.min(prealloc));
    while frame.len() < length {
        let left = length - frame.len();
        if frame.len() == frame.capacity() {
            frame.reserve_exact(left.min(frame.len()));
        }
        let spare = left.min(frame.capacity() - frame.len());
        match from.read_buf(&mut (&mut frame).limit(spare)).await {
            Ok(0) => return Err(Ending::There),
            Ok(_) => {}
            Err(error) => return Err(Ending::Failed(error.kind())),
        }
    }
    Ok(frame.into())
}

/// Returns the deadline for the first of `addresses` connection attempts, dividing the remaining time
/// equally.
pub fn attempt_deadline(now: Instant, deadline: Instant, addresses: usize) -> Instant {
    assert!(addresses > 0, "there must be at least one address");
    now + (deadline - now) / u32::try_from(addresses).unwrap_or(u32::MAX)
}

async fn fill(reading: impl Future<Output = io::Result<usize>>) -> Result<(), Ending> {
    match reading.await {
        Ok(_) => Ok(()),
        Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => Err(Ending::There),
        Err(e) => Err(Ending::Failed(e.kind())),
    }
}

#[cfg(test)]
#[path = "connection_test.rs"]
mod tests;
