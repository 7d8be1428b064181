//! A connection that has logged in and has no tasks, for a caller that relays the frames of others.

use super::secured::{Unsplit, set_up};
use crate::environment::ClientRuntime;
use crate::error::ConnectError;
use crate::security::login::call;
use crate::security::{OpenError, Security};
use crate::socket::Socket;
use futures_util::future::BoxFuture;
use model::time::Instant;
use protocol::Request;
use std::net::SocketAddr;
use tls::MaybeTls;

/// The stream of a connection to a broker, after the TLS handshake and the login.
pub struct RawConnection {
    stream: Unsplit<MaybeTls<Socket>>,
    client_id: String,
    renew_at: Option<Instant>,
}

impl RawConnection {
    /// Connects as [`Connection::open_secured`](crate::Connection::open_secured) does.
    pub fn open<'a>(
        runtime: &'a ClientRuntime,
        addr: SocketAddr,
        host: &'a str,
        client_id: &'a str,
        security: &'a Security,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<RawConnection, OpenError>> {
        Box::pin(async move {
            let stream = super::Connection::connect(runtime, addr, deadline).await?;
            let (stream, renew_at) = tokio::select! {
                biased;
                done = set_up(runtime, stream, host, client_id, security) => {
                    done.inspect_err(|error| security.record_failure(error))?
                }
                () = runtime.sleep_until(deadline) => return Err(ConnectError::TimedOut.into()),
            };
            Ok(RawConnection { stream: Unsplit(stream), client_id: client_id.to_owned(), renew_at })
        })
    }

    /// Sends a request that has a short response, and waits for that. The caller must apply a timeout.
    pub async fn call<Q: Request>(&mut self, version: i16, request: &Q) -> Result<Q::Response, OpenError> {
        call(&mut self.stream, &self.client_id, version, request).await
    }

    /// The stream, and the time at which to stop sending if its SASL session expires.
    pub fn into_parts(self) -> (MaybeTls<Socket>, Option<Instant>) {
        (self.stream.0, self.renew_at)
    }
}
