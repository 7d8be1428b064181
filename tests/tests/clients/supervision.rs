//! Tests what a supervisor sees of a node: the notifications for systemd, and `tidemark probe`.

use launcher::{Node, Process, Program, settings};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use tidemark_tests::{Broker, binary, free_port};

/// Timeout for every wait.
const DEADLINE: Duration = Duration::from_secs(60);

/// An ApiVersions request.
const API_VERSIONS: &[u8] = b"\0\0\0\x0a\0\x12\0\0\0\0\0\x01\0\0";

/// A node of a cluster, and the socket on which it notifies systemd.
struct Service {
    node: Node,
    socket: UnixDatagram,
    port: u16,
}

impl Service {
    /// Node 1 gets a socket in the file system, and any other node an abstract one.
    fn start(dir: &Path, id: usize, controllers: &[u16]) -> Service {
        let (port, file) = (free_port(), |extension| dir.join(format!("{id}.{extension}")));
        let settings = settings::loopback_member(id, port, controllers);
        let mut node = Node::new(Program::TidemarkWithFile(binary().into()), file("data"), port, settings);
        node.format(&[]).unwrap();
        let name = format!("tidemark-test-{port}");
        let (address, variable) = match id {
            1 => (SocketAddr::from_pathname(file("socket")), file("socket").display().to_string()),
            _ => (SocketAddr::from_abstract_name(&name), format!("@{name}")),
        };
        let socket = UnixDatagram::bind_addr(&address.unwrap()).unwrap();
        socket.set_read_timeout(Some(DEADLINE)).unwrap();
        node.start_with(|command, log| Process::spawn("node", command.env("NOTIFY_SOCKET", variable), log))
            .unwrap();
        Service { node, socket, port }
    }

    fn next_message(&self) -> String {
        let mut message = [0; 256];
        let length = self.socket.recv(&mut message).unwrap();
        String::from_utf8_lossy(&message[..length]).into_owned()
    }
}

/// The exit code and the output of `tidemark probe`.
fn probe(port: u16, arguments: &[&str]) -> (i32, String) {
    let mut command = Command::new(binary());
    let output =
        command.args(["probe", "-b", &format!("127.0.0.1:{port}")]).args(arguments).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

#[test]
fn nodes_start_one_after_another_and_report_their_own_state() {
    if Broker::skips_own() {
        return;
    }
    // The path of a socket must be short.
    let (dir, controllers) = (tempfile::tempdir().unwrap(), [free_port(), free_port(), free_port()]);
    let mut first = Service::start(dir.path(), 1, &controllers);
    assert_eq!(first.next_message(), "READY=1\nSTATUS=waiting for a majority of the controllers\n");
    assert_eq!(probe(first.port, &["health"]), (0, "alive\n".to_owned()));
    for state in ["ready", "caught-up"] {
        let (code, output) = probe(first.port, &[state]);
        assert!(code == 1 && output.starts_with("no active controller"), "{code}: {output}");
    }

    let mut second = Service::start(dir.path(), 2, &controllers);
    assert_eq!(first.next_message(), "READY=1\nSTATUS=serving\n");
    assert!(second.next_message().starts_with("READY=1\n"));
    for node in [&first, &second] {
        let result = probe(node.port, &["caught-up", "--wait", "60"]);
        assert_eq!(result, (0, "caught up\n".to_owned()), "the third node is not needed");
    }

    first.node.stop().unwrap();
    assert!(first.next_message().starts_with("STOPPING=1\n"));
    assert_eq!(probe(first.port, &[]).0, 8);
    second.node.ensure_killed();
}

#[test]
fn probe_passes_while_clients_wait_at_the_connection_limit() {
    let Some(broker) = Broker::start_own(&["max.connections=2"]) else { return };
    let connect = |_| {
        let mut client = TcpStream::connect(broker.address()).unwrap();
        client.set_read_timeout(Some(DEADLINE)).unwrap();
        client.write_all(API_VERSIONS).unwrap();
        client
    };
    let mut served: Vec<TcpStream> = (0..2).map(connect).collect();
    served.iter_mut().for_each(|client| client.read_exact(&mut [0; 4]).unwrap());
    let mut waiting = connect(2);
    for state in ["health", "ready", "caught-up"] {
        assert_eq!(probe(broker.port(), &[state]).0, 0, "{state}");
    }
    waiting.set_nonblocking(true).unwrap();
    assert_eq!(waiting.read(&mut [0; 4]).unwrap_err().kind(), std::io::ErrorKind::WouldBlock);
    waiting.set_nonblocking(false).unwrap();
    drop(served);
    waiting.read_exact(&mut [0; 4]).unwrap();
}
