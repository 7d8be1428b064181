//! A connection's socket, and the limits on the time and memory that a slow client can take.
//!
//! [`Transport`] and the response bodies record what the connection waits for in a [`Watch`].
//! [`Watch::run`] polls the connection, and then the one timer for that wait. All of it runs in one task, so
//! no change needs a wake-up.
//!
//! In HTTP/1.0, the end of the connection is the end of a streamed body. Until such a body is complete, the
//! socket is set to send a reset. So no error, timeout or kill can make a part look like the whole.

use crate::body::{STEP_TIME_MAX, UNPOOLED_BYTES, pool_time, step_bytes};
use crate::node::{BoxFuture, Node};
use crate::socket::Socket;
use bytes::Bytes;
use hyper::rt::ReadBufCursor;
use model::time::{Duration, Instant};
use std::future::{Future, poll_fn};
use std::io::{self, IoSlice};
use std::mem::MaybeUninit;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use sync::{Holder, Lease, Locked, Pool};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, ReadBuf};

/// Maximum time from the first byte of a request to the end of its headers.
pub(crate) const HEAD_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum time for a client to read one step of a response.
const WRITE_TIMEOUT: Duration = Duration::from_secs(60);

/// Maximum bytes of one read.
pub(crate) const READ_BYTES_MAX: usize = 64 << 10;

/// Why the node ended a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Timeout {
    #[error("idle for too long")]
    Idle,
    #[error("the head of a request did not arrive in time")]
    Head,
    #[error("the client does not read its response")]
    Write,
    #[error("the client reads too slowly, and other clients need the memory of its response")]
    Evicted,
}

#[derive(Clone, Copy)]
enum Phase {
    /// Between two requests, since this time.
    Idle(Instant),
    /// A request began to arrive at this time.
    Head(Instant),
    /// A request has no complete response yet. Its handler and its body have their own timeouts.
    Serving,
}

/// How the client finds the end of the response's body.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum BodyEnd {
    /// By its length or its last chunk.
    Framed,
    /// By the end of the connection.
    Close { is_complete: bool },
}

struct State {
    phase: Phase,
    /// Whether to ignore that the client has closed its side.
    ignores_end: bool,
    /// The start of the current step and its remaining bytes, if a write has blocked since the last flush.
    step: Option<(Instant, usize)>,
    /// The memory of the response that is not flushed yet.
    unsent: Option<Lease>,
    body_end: BodyEnd,
    is_near_send_limit: bool,
}

/// What one connection waits for.
pub(crate) struct Watch {
    node: Arc<dyn Node>,
    memory: Pool,
    holder: Holder,
    idle_max: Duration,
    state: Locked<State>,
}

impl Watch {
    /// For a connection whose first request has begun to arrive.
    pub fn new(node: Arc<dyn Node>, memory: Pool, idle_max: Duration) -> Watch {
        let state = State {
            phase: Phase::Head(node.now()),
            ignores_end: false,
            step: None,
            unsent: None,
            body_end: BodyEnd::Framed,
            is_near_send_limit: false,
        };
        Watch { node, memory, holder: Holder::default(), idle_max, state: Locked::new(state) }
    }

    /// The head of a request has arrived. Without `ignores_end`, a client that closes its side cancels it.
    pub fn begin_response(&self, ignores_end: bool) {
        self.state.with(|state| (state.phase, state.ignores_end) = (Phase::Serving, ignores_end));
    }

    /// The connection has taken `bytes` of a response, and holds them until the next flush.
    pub fn hold(&self, bytes: usize) {
        self.state.with(|state| match &mut state.unsent {
            Some(lease) => lease.resize(lease.bytes() + bytes),
            None => state.unsent = (bytes > UNPOOLED_BYTES).then(|| self.memory.charge(bytes)),
        });
    }

    /// A body that ends with the connection has begun, or is complete.
    pub fn set_body_end(&self, body_end: BodyEnd) {
        self.state.with(|state| state.body_end = body_end);
    }

    fn body_end(&self) -> BodyEnd {
        self.state.with(|state| state.body_end)
    }

    /// Whether the next response must be the last. See [`runtime::SEND_LIMIT`].
    pub fn is_near_send_limit(&self) -> bool {
        self.state.with(|state| state.is_near_send_limit)
    }

    /// The connection has taken all of a response.
    pub fn end_response(&self) {
        self.state.with(|state| state.phase = Phase::Idle(self.node.now()));
    }

    /// The bytes since the last response were the end of its request, and not the head of the next.
    pub fn end_discarded_body(&self) {
        self.state.with(|state| {
            if let Phase::Head(_) = state.phase {
                state.phase = Phase::Idle(self.node.now());
            }
        });
    }

    /// Runs `connection` until it completes or the client is too slow.
    pub async fn run<F: Future>(&self, connection: F) -> Result<F::Output, Timeout> {
        let (mut connection, mut evicted) = (pin!(connection), pin!(self.holder.evicted()));
        // The timer stays registered until it fires, because most deadlines are replaced by later ones.
        let mut timer: Option<(Instant, BoxFuture<'static, ()>)> = None;
        poll_fn(|cx| {
            if let Poll::Ready(output) = connection.as_mut().poll(cx) {
                return Poll::Ready(Ok(output));
            }
            if evicted.as_mut().poll(cx).is_ready() {
                return Poll::Ready(Err(Timeout::Evicted));
            }
            loop {
                let Some(due) = self.check()? else { return Poll::Pending };
                timer.take_if(|(fires_at, _)| *fires_at > due);
                let (_, sleep) = timer.get_or_insert_with(|| (due, self.node.sleep_until(due)));
                ready!(sleep.as_mut().poll(cx));
                timer = None;
            }
        })
        .await
    }

    /// Reports a stall to the pool if one is due. Returns the time of the next check.
    fn check(&self) -> Result<Option<Instant>, Timeout> {
        let now = self.node.now();
        let next = self.state.with(|state| {
            let Some((began, _)) = state.step else {
                return match state.phase {
                    Phase::Idle(since) => Some((since + self.idle_max, Timeout::Idle)),
                    Phase::Head(since) => Some((since + HEAD_TIMEOUT, Timeout::Head)),
                    Phase::Serving => None,
                };
            };
            match &mut state.unsent {
                Some(_) if now < began + STEP_TIME_MAX => {
                    return Some((began + STEP_TIME_MAX, Timeout::Write));
                }
                Some(lease) => lease.stall(&self.holder, pool_time(began)),
                None => {}
            }
            Some((began + WRITE_TIMEOUT, Timeout::Write))
        });
        next.map(|(deadline, timeout)| if now < deadline { Ok(deadline) } else { Err(timeout) }).transpose()
    }

    /// Records the result of a write.
    fn wrote(&self, result: &Poll<io::Result<usize>>) {
        self.state.with(|state| {
            let step = step_bytes(state.unsent.as_ref().map_or(0, Lease::bytes));
            match (result, &mut state.step) {
                (Poll::Pending, None) => state.step = Some((self.node.now(), step)),
                (Poll::Ready(Ok(bytes)), Some((_, left))) if *bytes < *left => *left -= *bytes,
                (Poll::Ready(Ok(_)), Some(_)) => {
                    state.step = Some((self.node.now(), step));
                    state.unsent.iter_mut().for_each(Lease::resume);
                }
                (Poll::Pending, Some(_)) | (Poll::Ready(_), _) => {}
            }
        });
    }

    /// The socket has taken everything. The time for that does not count against the next request.
    fn flushed(&self) {
        self.state.with(|state| {
            state.unsent = None;
            if let (Some(_), Phase::Idle(since) | Phase::Head(since)) = (state.step.take(), &mut state.phase)
            {
                *since = self.node.now();
            }
        });
    }
}

/// A connection's socket, with hyper's traits.
pub(crate) struct Transport {
    socket: Socket,
    /// Whether the socket is set to send a reset when it is closed.
    resets: bool,
    /// Bytes that were read from the socket before hyper took over.
    pub ahead: Bytes,
    pub watch: Arc<Watch>,
}

impl Transport {
    pub fn new(socket: Socket, watch: Arc<Watch>) -> Transport {
        Transport { socket, resets: false, ahead: Bytes::new(), watch }
    }

    /// Whether dropping the transport resets the connection.
    pub fn resets(&self) -> bool {
        self.resets
    }

    fn set_resets(&mut self, resets: bool) -> io::Result<()> {
        if resets != self.resets {
            self.socket.writer.set_reset_on_close(resets)?;
            self.resets = resets;
        }
        Ok(())
    }

    /// Ends the output. The socket must not be set to send a reset.
    pub async fn shut_down(&mut self) -> io::Result<()> {
        self.socket.writer.shutdown().await
    }

    /// Writes and flushes `parts`, without hyper.
    pub async fn send(&mut self, parts: &[Bytes]) -> io::Result<()> {
        self.watch.hold(parts.iter().map(Bytes::len).sum());
        let mut slices: Vec<IoSlice<'_>> = parts.iter().map(|part| IoSlice::new(part)).collect();
        let mut rest = &mut slices[..];
        while !rest.is_empty() {
            match poll_fn(|cx| hyper::rt::Write::poll_write_vectored(Pin::new(&mut *self), cx, rest)).await? {
                0 => return Err(io::ErrorKind::WriteZero.into()),
                written => IoSlice::advance_slices(&mut rest, written),
            }
        }
        poll_fn(|cx| hyper::rt::Write::poll_flush(Pin::new(&mut *self), cx)).await
    }

    /// Passes the next bytes of the socket, at most `max`, to `take`. They are empty at the end.
    pub fn poll_bytes<T>(
        &mut self,
        cx: &mut Context<'_>,
        max: usize,
        take: impl FnOnce(&[u8]) -> T,
    ) -> Poll<io::Result<T>> {
        let mut scratch = [MaybeUninit::uninit(); READ_BYTES_MAX];
        let mut received = ReadBuf::uninit(&mut scratch[..max.min(READ_BYTES_MAX)]);
        while let Err(error) = ready!(Pin::new(&mut self.socket.reader).poll_read(cx, &mut received)) {
            if error.kind() != runtime::SEND_LIMIT {
                return Poll::Ready(Err(error));
            }
            tracing::info!(%error, "closing an HTTP connection after its next response");
            self.watch.state.with(|state| state.is_near_send_limit = true);
        }
        Poll::Ready(Ok(take(received.filled())))
    }
}

impl hyper::rt::Read for Transport {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        mut buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.ahead.is_empty() {
            let length = self.ahead.len().min(buffer.remaining());
            buffer.put_slice(&self.ahead[..length]);
            // An empty slice does not keep the buffer allocated.
            self.ahead = self.ahead.slice(length..);
            return Poll::Ready(Ok(()));
        }
        let has_ended = ready!(self.poll_bytes(cx, buffer.remaining(), |bytes| {
            buffer.put_slice(bytes);
            bytes.is_empty()
        }))?;
        self.watch.state.with(|state| {
            if let Phase::Idle(_) = state.phase {
                state.phase = Phase::Head(self.watch.node.now());
            }
            if has_ended && state.ignores_end { Poll::Pending } else { Poll::Ready(Ok(())) }
        })
    }
}

impl hyper::rt::Write for Transport {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        // Also for a complete body, until the socket has taken all of it.
        let resets = self.watch.body_end() != BodyEnd::Framed;
        self.set_resets(resets)?;
        let result = Pin::new(&mut self.socket.writer).poll_write_vectored(cx, slices);
        self.watch.wrote(&result);
        result
    }

    /// Otherwise hyper would copy each response into a buffer that never shrinks.
    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let result = Pin::new(&mut self.socket.writer).poll_flush(cx);
        match result {
            Poll::Ready(_) => self.watch.flushed(),
            Poll::Pending => self.watch.wrote(&Poll::Pending),
        }
        result
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.as_mut().poll_flush(cx))?;
        if self.watch.body_end() == (BodyEnd::Close { is_complete: false }) {
            return Poll::Ready(Ok(()));
        }
        self.set_resets(false)?;
        let result = Pin::new(&mut self.socket.writer).poll_shutdown(cx);
        if result.is_pending() {
            self.watch.wrote(&Poll::Pending);
        }
        result
    }
}
