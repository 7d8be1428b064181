//! Configures a broker under measurement.

use super::Programs;
use super::rows::Mode;
use launcher::{CLUSTER_ID, Node, Program, free_port, settings};
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// Timeout for a start, and for a clean shutdown, which closes every file.
const TIMEOUT: Duration = Duration::from_secs(300);

/// The broker implementation under measurement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Implementation {
    Tidemark,
    Kafka,
    /// Another build of Tidemark.
    Baseline,
}

/// Starts a single-node cluster, and waits until it listens.
pub(super) fn start(implementation: Implementation, mode: Mode, programs: &Programs) -> Result<Node, String> {
    start_with(implementation, mode, programs, |_| {})
}

/// Like [`start`], after `configure` has changed the node.
pub(super) fn start_with(
    implementation: Implementation,
    mode: Mode,
    programs: &Programs,
    configure: impl FnOnce(&mut Node),
) -> Result<Node, String> {
    let mut node = single(implementation, mode, programs)?;
    configure(&mut node);
    node.start()?;
    node.wait_until_listening()?;
    Ok(node)
}

/// The node of a single-node cluster, which is down.
pub(super) fn single(
    implementation: Implementation,
    mode: Mode,
    programs: &Programs,
) -> Result<Node, String> {
    member(1, &[free_port()], &programs.scratch, implementation, mode, programs)
}

/// A node that is down, with an empty directory below `parent` that its drop removes. `controllers` has the
/// controller ports of the first nodes.
pub(super) fn member(
    id: usize,
    controllers: &[u16],
    parent: &Path,
    implementation: Implementation,
    mode: Mode,
    programs: &Programs,
) -> Result<Node, String> {
    let program = match implementation {
        Implementation::Tidemark => Program::Tidemark(programs.tidemark.clone()),
        Implementation::Baseline => {
            Program::Tidemark(programs.baseline.clone().ok_or("there is no baseline")?)
        }
        Implementation::Kafka => programs.kafka.as_ref().ok_or("Apache Kafka is not available")?.program(&[]),
    };
    let port = free_port();
    let dir = parent.join(format!("{implementation:?}-{port}").to_lowercase());
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).map_err(|error| format!("{}: {error}", dir.display()))?;
    let is_kafka = implementation == Implementation::Kafka;
    let is_member = is_kafka || controllers.len() > 1;
    let own =
        if is_member { settings::loopback_member(id, port, controllers) } else { settings::single(port) };
    let mut node = Node::new(program, dir.join("data"), port, own);
    (node.timeout, node.temporary) = (TIMEOUT, vec![dir]);
    node.set(&format!("log.flush.interval.messages={}", mode.flush_interval()));
    if is_kafka {
        node.set(&format!("advertised.listeners=PLAINTEXT://127.0.0.1:{port}"));
        node.set("inter.broker.listener.name=PLAINTEXT");
        node.set("offsets.topic.replication.factor=1");
        node.format(&[])?;
    } else if is_member {
        node.set(&format!("tidemark.cluster.id={CLUSTER_ID}"));
    }
    Ok(node)
}

/// Adds a listener with TLS 1.3 and one cipher suite to the node of a single-node cluster.
pub(super) fn add_tls_listener(node: &mut Node, port: u16, keystore: &Path) {
    let (listeners, controller) =
        (format!("SSL://127.0.0.1:{port},PLAINTEXT://{}", node.addr()), free_port());
    for setting in [
        &format!("listeners={listeners},CONTROLLER://127.0.0.1:{controller}"),
        &format!("advertised.listeners={listeners}"),
        &format!("controller.quorum.voters={}", settings::loopback_voters(&[controller])),
        &format!("tidemark.cluster.id={CLUSTER_ID}"),
        "node.id=1",
        "controller.listener.names=CONTROLLER",
        "listener.security.protocol.map=SSL:SSL,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "ssl.keystore.type=PEM",
        &format!("ssl.keystore.location={}", keystore.display()),
        "ssl.enabled.protocols=TLSv1.3",
        "ssl.cipher.suites=TLS_AES_128_GCM_SHA256",
    ] {
        node.set(setting);
    }
}

/// By default Tidemark reserves half of its file descriptors for connections, which leaves too few for
/// 10,000 partitions under a limit of 20,000.
pub(super) fn limit_connections(node: &mut Node) {
    if !matches!(node.program, Program::Kafka(_)) {
        node.set("max.connections=1000");
    }
}

/// Limits the connections, and sets the soft and the hard limit on open files.
pub(super) fn limit_open_files(node: &mut Node, files: u64) {
    limit_connections(node);
    node.wrapper = ["sh", "-c", &format!("ulimit -n {files} && exec \"$@\""), "sh"].map(String::from).into();
}

/// A command of the binary `tidemark` against the node.
pub(super) fn client<'a>(tidemark: &Path, node: &Node, words: impl IntoIterator<Item = &'a str>) -> Command {
    let mut command = Command::new(tidemark);
    command.args(words).args(["-b", &node.addr().to_string()]);
    command
}
