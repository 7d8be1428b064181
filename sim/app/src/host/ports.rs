//! A port on loopback that refuses connections while its broker is down.

use socket2::{Domain, Socket, Type};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

const BACKLOG: i32 = 1024;
/// The delay after a failed accept, which usually lacks a file descriptor.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

pub(super) struct Port {
    number: u16,
    /// While the port is closed, a socket that does not listen keeps the kernel from assigning it.
    reserved: Option<Socket>,
    acceptor: Option<JoinHandle<()>>,
}

impl Port {
    /// A closed port. If `number` is 0, it becomes a free port.
    pub(super) fn reserve(number: &mut u16) -> Result<Port, String> {
        let (socket, bound) = bind(*number).map_err(|why| failed(*number, why))?;
        *number = bound;
        Ok(Port { number: bound, reserved: Some(socket), acceptor: None })
    }

    pub(super) fn open(&mut self, accepted: impl Fn(TcpStream) + Send + 'static) -> Result<(), String> {
        let Some(socket) = self.reserved.take() else { return Ok(()) };
        let listener = socket.listen(BACKLOG).and_then(|()| TcpListener::from_std(socket.into()));
        let listener = listener.map_err(|why| failed(self.number, why))?;
        self.acceptor = Some(tokio::spawn(async move {
            loop {
                match listener.accept().await {
                    Ok((stream, _)) => {
                        // This fails only if the peer has reset the connection, which the first read reports.
                        let _ = stream.set_nodelay(true);
                        accepted(stream);
                    }
                    Err(_) => tokio::time::sleep(ACCEPT_BACKOFF).await,
                }
            }
        }));
        Ok(())
    }

    pub(super) async fn close(&mut self) -> Result<(), String> {
        if let Some(acceptor) = self.acceptor.take() {
            acceptor.abort();
            // The listener is closed once its task has ended.
            let _ = acceptor.await;
            *self = Port::reserve(&mut self.number)?;
        }
        Ok(())
    }
}

fn bind(number: u16) -> io::Result<(Socket, u16)> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, number)).into())?;
    let bound = socket.local_addr()?.as_socket().map_or(number, |addr| addr.port());
    Ok((socket, bound))
}

fn failed(number: u16, why: io::Error) -> String {
    format!("cannot listen on 127.0.0.1:{number}: {why}")
}
