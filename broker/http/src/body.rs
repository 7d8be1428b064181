//! Reads request bodies within the limits on size, time and memory.
//!
//! The first [`UNPOOLED_BYTES`] of a body need no lease. When they have arrived, the request leases its whole
//! length from a pool, and the connection is not read while it waits. A request never waits while it holds a
//! lease, so requests cannot deadlock. If its body then arrives slowly, the pool may take the lease back for
//! other requests.

use crate::error::ApiError;
use crate::login::{Login, ended_error};
use crate::node::Node;
use axum::body::Body;
use axum::extract::{FromRequest, Request};
use axum::http::StatusCode;
use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::body::Body as _;
use model::time::{Duration, Instant};
use std::ops::Deref;
use std::sync::Arc;
use sync::{Holder, Lease, Pool, Ticket};

/// Bytes of a request body, and of a response, that a connection may hold without a lease.
pub(crate) const UNPOOLED_BYTES: usize = 64 << 10;

/// Maximum time for a whole body to arrive.
const BODY_TIMEOUT: Duration = Duration::from_secs(120);

/// Maximum wait for the memory of a body.
const MEMORY_TIMEOUT: Duration = Duration::from_secs(30);

/// A transfer has stalled if one step takes longer than this.
pub(crate) const STEP_TIME_MAX: Duration = Duration::from_millis(300);

/// The bytes of one step of a transfer that holds `leased` bytes. A transfer that never stalls is complete
/// within ten seconds.
pub(crate) fn step_bytes(leased: usize) -> usize {
    (leased / 32).max(32 << 10)
}

/// An instant as pools take it.
pub(crate) fn pool_time(at: Instant) -> Duration {
    at.since(Instant::default())
}

/// The limits that apply to a request's body. The service adds them to each request.
#[derive(Clone)]
pub(crate) struct BodyLimits {
    pub node: Arc<dyn Node>,
    /// No piece of the body is accepted after its end.
    pub login: Login,
    pub memory: Pool,
    pub bytes_max: usize,
    /// Maximum time between two pieces of a [`BodyStream`].
    pub idle_max: Duration,
}

/// A complete request body. It must be the last argument of a handler. It counts against the memory for
/// bodies until it is dropped, so a handler keeps it for as long as it holds what it has parsed from it.
pub struct RequestBody {
    bytes: Bytes,
    _lease: Option<Lease>,
}

impl RequestBody {
    /// The body, for slicing without a copy.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }
}

impl Deref for RequestBody {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.bytes
    }
}

impl<S: Sync> FromRequest<S> for RequestBody {
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> Result<RequestBody, ApiError> {
        BodyStream::of(request).read_whole().await
    }
}

/// A request body of any length that a handler reads piece by piece. It must be the last argument of a
/// handler. The handler may keep at most [`BodyStream::bytes_max`] of it at a time, and reports that with
/// [`BodyStream::hold`].
pub(crate) struct BodyStream {
    body: Body,
    limits: BodyLimits,
    holder: Holder,
    lease: Option<Lease>,
}

impl BodyStream {
    fn of(request: Request) -> BodyStream {
        let (mut parts, body) = request.into_parts();
        let limits = parts.extensions.remove().expect("the service adds the limits before routing");
        BodyStream { body, limits, holder: Holder::default(), lease: None }
    }

    /// The next piece, or `None` at the end of the body. This method is cancel-safe.
    pub async fn next(&mut self) -> Result<Option<Bytes>, ApiError> {
        let now = self.limits.node.now();
        self.next_by(now + self.limits.idle_max, None).await
    }

    /// The value of `tidemark.http.max.request.bytes`.
    pub fn bytes_max(&self) -> usize {
        self.limits.bytes_max
    }

    /// Reports how many bytes of the body the handler keeps while it waits for more. If other requests need
    /// that memory, [`BodyStream::next`] fails.
    pub fn hold(&mut self, bytes: usize) {
        match &mut self.lease {
            _ if bytes <= UNPOOLED_BYTES => self.lease = None,
            Some(lease) => lease.resize(bytes),
            None => {
                let since = pool_time(self.limits.node.now());
                self.lease = Some(self.limits.memory.charge_stalled(bytes, &self.holder, since));
            }
        }
    }

    /// Reads all of the body.
    pub async fn read_whole(mut self) -> Result<RequestBody, ApiError> {
        let (node, bytes_max) = (self.limits.node.clone(), self.limits.bytes_max);
        let too_large = || {
            let message =
                format!("the request body exceeds {bytes_max} bytes (tidemark.http.max.request.bytes)");
            ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message)
        };
        let declared =
            self.body.size_hint().exact().map(|length| usize::try_from(length).unwrap_or(usize::MAX));
        let length_max = declared.unwrap_or(bytes_max);
        if length_max > bytes_max {
            return Err(too_large());
        }
        let deadline = node.now() + BODY_TIMEOUT;
        let (mut bytes, mut step_began, mut step_end) = (Vec::new(), node.now(), 0);
        while let Some(chunk) = self.next_by(deadline, Some(step_began)).await? {
            let length = bytes.len() + chunk.len();
            if length > length_max {
                return Err(too_large());
            }
            if length > UNPOOLED_BYTES && self.lease.is_none() {
                self.lease = Some(self.limits.lease(length_max).await?);
                bytes.reserve_exact(declared.unwrap_or(length) - bytes.len());
            }
            bytes.extend_from_slice(&chunk);
            if let Some(lease) = self.lease.as_mut().filter(|_| length >= step_end) {
                lease.resume();
                (step_began, step_end) = (node.now(), length + step_bytes(length_max));
            }
        }
        self.limits.login.check()?;
        if let Some(lease) = &mut self.lease {
            lease.resume();
            lease.resize(bytes.capacity());
        }
        Ok(RequestBody { bytes: bytes.into(), _lease: self.lease })
    }

    /// The next piece. Reports the lease as stalled if the step that began at `step_began` takes too long.
    async fn next_by(
        &mut self,
        deadline: Instant,
        step_began: Option<Instant>,
    ) -> Result<Option<Bytes>, ApiError> {
        let BodyStream { body, limits: BodyLimits { node, login, .. }, holder, lease } = self;
        let timed_out = |why| Err(ApiError::new(StatusCode::REQUEST_TIMEOUT, why));
        loop {
            let timeout = async {
                if let (Some(lease), Some(began)) = (lease.as_mut(), step_began) {
                    node.sleep_until(began + STEP_TIME_MAX).await;
                    lease.stall(holder, pool_time(began));
                }
                node.sleep_until(deadline).await;
            };
            let frame = tokio::select! { biased;
                _ = holder.evicted() => {
                    return timed_out("the request body arrives too slowly, and other requests need its memory");
                }
                frame = body.frame() => frame,
                () = timeout => return timed_out("the request body did not arrive in time"),
                () = login.ended(&**node) => return Err(ended_error()),
            };
            let Some(frame) = frame else { return Ok(None) };
            let frame =
                frame.map_err(|_| ApiError::bad_request("the request body is incomplete or malformed"))?;
            if let Ok(chunk) = frame.into_data() {
                return login.check().map(|()| Some(chunk));
            }
        }
    }
}

impl BodyLimits {
    async fn lease(&self, bytes: usize) -> Result<Lease, ApiError> {
        let now = self.node.now();
        // Short bodies overtake long ones, by up to a second.
        let delay = Duration::from_millis((bytes * 1000 / self.bytes_max) as u64);
        tokio::select! { biased;
            lease = self.memory.take(bytes, Ticket { now: pool_time(now), delay, class: 0 }) => Ok(lease),
            () = async { self.node.sleep_until(now + MEMORY_TIMEOUT).await } => Err(ApiError::new(
                StatusCode::SERVICE_UNAVAILABLE,
                "the memory for request bodies is in use (tidemark.http.memory.bytes): try again",
            )),
        }
    }
}

impl<S: Sync> FromRequest<S> for BodyStream {
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> Result<BodyStream, ApiError> {
        Ok(BodyStream::of(request))
    }
}
