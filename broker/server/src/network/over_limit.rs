//! A connection that has arrived while its listener or its address is at a connection limit.
//!
//! A probe must get its response even then, or a supervisor would restart a working node. So such a
//! connection has one of a few extra places, in which it completes the TLS handshake and sends its first
//! bytes. A probe is served there. Any other connection keeps the place until it is admitted or closed.
//!
//! The places follow the rules of `login::pending`: a new connection replaces the oldest one of the address
//! that has the most. The handshakes share the CPU limit of all logins, and an address that is over its own
//! limits gets only a few.

use super::acceptor::Shared;
use super::admission::Verdict;
use super::connection::{self, Accepted};
use super::connection_quota;
use super::http::HttpConnection;
use super::login::pending::PendingLogin;
use super::login::{self, LoginClient};
use model::Instant;
use model::time::Duration;
use runtime::Runtime;
use std::net::{IpAddr, SocketAddr};
use tls::MaybeTls;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::sync::{mpsc, oneshot};
use tracing::debug;

/// The time for the TLS handshake and the first bytes of a connection that may wait.
const START_TIMEOUT: Duration = Duration::from_secs(10);
/// The same for a connection that is closed unless it is a probe.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// A connection that waits for its listener's verdict.
pub(super) struct Waiting {
    pub(super) ip: IpAddr,
    pub(super) verdict: oneshot::Sender<Verdict>,
}

/// What becomes of the connection if it is not a probe.
pub(super) enum Otherwise {
    /// It waits in this queue.
    Wait(mpsc::Sender<Waiting>),
    /// It is closed at this time.
    Close(Instant),
}

/// Serves the connection until it ends.
pub(super) async fn serve<R: Runtime>(
    shared: Shared<R>,
    stream: R::Stream,
    peer: SocketAddr,
    place: PendingLogin,
    otherwise: Otherwise,
) {
    let Shared { rt, context, http, port, .. } = &shared;
    let ip = peer.ip().to_canonical();
    let secured = port.secured_listener(context);
    if let (Otherwise::Close(at), Some(listener)) = (&otherwise, &secured)
        && listener.protocol.uses_tls()
        && !connection_quota::allows_probe_handshake(context, &listener.name, ip).await
    {
        let delay = async {
            rt.sleep_until(*at).await;
            None::<()>
        };
        in_place(&shared, &place, peer, delay).await;
        return;
    }
    let mut client = secured.map(|listener| LoginClient::new(listener, peer, &place));
    let deadline = match otherwise {
        Otherwise::Wait(_) => rt.now() + START_TIMEOUT,
        Otherwise::Close(at) => at.max(rt.now() + PROBE_TIMEOUT),
    };
    let start = async {
        let mut stream = match &mut client {
            Some(client) => login::start_tls(rt, stream, context, client).await?,
            None => MaybeTls::Plain(stream),
        };
        let (ahead, is_probe) = read_start(&mut stream).await?;
        Some((stream, ahead, is_probe))
    };
    let in_time = async {
        tokio::select! { biased;
            started = start => started,
            () = rt.sleep_until(deadline) => None,
        }
    };
    let Some((stream, ahead, is_probe)) = in_place(&shared, &place, peer, in_time).await else { return };
    if is_probe {
        let mut probe = HttpConnection::new(stream, ahead);
        (probe.login, probe.pending) = (client, Some(place));
        return Box::pin(http.serve(rt, probe, ip, *port)).await;
    }
    let admitted = async {
        let verdict = match otherwise {
            Otherwise::Wait(queue) => {
                let (verdict, decided) = oneshot::channel();
                queue.send(Waiting { ip, verdict }).await.ok()?;
                decided.await.ok()?
            }
            Otherwise::Close(at) => Verdict::OverAddressLimit(at),
        };
        match verdict {
            Verdict::Admitted(slot, pending) => return Some((slot, pending)),
            Verdict::OverAddressLimit(close_at) => rt.sleep_until(close_at).await,
            Verdict::Rejected => {}
        }
        None
    };
    let Some((slot, pending)) = in_place(&shared, &place, peer, admitted).await else { return };
    drop(place);
    let login = client.zip(pending).map(Box::new);
    connection::run(shared, Accepted::Started(stream, ahead), peer, slot, login).await;
}

/// Runs `step`, unless the connection loses its place or the node shuts down first.
async fn in_place<R: Runtime, T>(
    shared: &Shared<R>,
    place: &PendingLogin,
    peer: SocketAddr,
    step: impl Future<Output = Option<T>>,
) -> Option<T> {
    tokio::select! { biased;
        () = shared.context.closing() => None,
        done = step => done,
        () = place.evicted() => {
            debug!(%peer, "closing connection: too many connections are waiting at the connection limit");
            None
        }
    }
}

/// Reads the first bytes, and returns them with whether they begin a probe. It reads exactly four bytes of a
/// Kafka request.
async fn read_start(stream: &mut (impl AsyncRead + Unpin)) -> Option<(Vec<u8>, bool)> {
    let mut ahead = vec![0; 4];
    stream.read_exact(&mut ahead).await.ok()?;
    loop {
        match http::is_probe(&ahead) {
            Some(is_probe) => return Some((ahead, is_probe)),
            None => ahead.push(stream.read_u8().await.ok()?),
        }
    }
}
