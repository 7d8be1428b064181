//! The ports, directories and settings of a cluster's nodes.

use crate::Error;
use model::config::{BrokerSettings, Notice};
use socket2::{Domain, Socket, Type};
use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::RangeInclusive;
use std::path::Path;

const NODES_MAX: usize = 100;
const VOTERS_MAX: usize = 5;
const REPLICAS: usize = 3;

pub(crate) struct Layout {
    nodes: Vec<NodeLayout>,
    /// These sockets never listen. They keep other tests from being given the port of a node that is down.
    _reserved: Vec<Socket>,
}

pub(crate) struct NodeLayout {
    pub(crate) addr: SocketAddr,
    pub(crate) settings: BrokerSettings,
}

impl Layout {
    pub(crate) fn new(count: usize, dir: &Path, overrides: &[(&str, &str)]) -> Result<Layout, Error> {
        if !(1..=NODES_MAX).contains(&count) {
            return Err(Error::Settings(format!("a test cluster has 1 to {NODES_MAX} nodes, not {count}")));
        }
        let (addrs, mut reserved): (Vec<SocketAddr>, Vec<Socket>) =
            (0..count + count.min(VOTERS_MAX)).map(|_| reserve_port()).collect::<io::Result<_>>()?;
        if !cfg!(target_os = "linux") {
            // On other systems, the node could not bind an address that another socket has bound.
            reserved.clear();
        }
        let (brokers, controllers) = addrs.split_at(count);
        let mut common = defaults(count);
        common.extend(overrides.iter().map(|&(key, value)| (key, value.to_owned())));
        let mut nodes = Vec::new();
        for (id, &addr) in (1..).zip(brokers) {
            let mut pairs = common.clone();
            for (key, value) in own_settings(id, addr, controllers, dir) {
                if pairs.insert(key, value).is_some() {
                    return Err(Error::Settings(format!("a test cluster sets {key} itself")));
                }
            }
            let (mut settings, notices) =
                BrokerSettings::from_pairs(pairs).map_err(|error| Error::Settings(error.to_string()))?;
            if let Some(notice) =
                notices.iter().find(|it| matches!(it, Notice::Unknown(_) | Notice::OfTopics { .. }))
            {
                return Err(Error::Settings(notice.to_string()));
            }
            if settings.metadata_dir() != settings.log_dirs[0] {
                return Err(Error::Settings("a test cluster sets metadata.log.dir itself".to_owned()));
            }
            settings.shards = settings.shards.max(1);
            nodes.push(NodeLayout { addr, settings });
        }
        Ok(Layout { nodes, _reserved: reserved })
    }

    pub(crate) fn ids(&self) -> RangeInclusive<i32> {
        1..=self.nodes.len() as i32
    }

    #[track_caller]
    pub(crate) fn node(&self, id: i32) -> &NodeLayout {
        assert!(self.ids().contains(&id), "no node has the ID {id}: the IDs are 1 to {}", self.nodes.len());
        &self.nodes[id as usize - 1]
    }

    /// Whether these nodes include a majority of the voters.
    pub(crate) fn is_majority(&self, ids: impl Iterator<Item = i32>) -> bool {
        let voters = self.nodes.len().min(VOTERS_MAX);
        2 * ids.filter(|&id| id as usize <= voters).count() > voters
    }
}

/// The settings that a test may override.
fn defaults<'a>(nodes: usize) -> BTreeMap<&'a str, String> {
    let replicas = nodes.min(REPLICAS);
    BTreeMap::from([
        ("tidemark.cluster.id", formatter::random_cluster_id(|| RandomState::new().hash_one(0)).to_string()),
        ("default.replication.factor", replicas.to_string()),
        ("min.insync.replicas", (replicas - 1).max(1).to_string()),
        ("tidemark.disk.reserve.bytes", "0".to_owned()),
        ("group.initial.rebalance.delay.ms", "0".to_owned()),
    ])
}

fn own_settings(
    id: usize,
    addr: SocketAddr,
    controllers: &[SocketAddr],
    dir: &Path,
) -> [(&'static str, String); 7] {
    let voters: Vec<String> = (1..).zip(controllers).map(|(id, addr)| format!("{id}@{addr}")).collect();
    let (roles, listeners) = match controllers.get(id - 1) {
        Some(controller) => ("broker,controller", format!("PLAINTEXT://{addr},CONTROLLER://{controller}")),
        None => ("broker", format!("PLAINTEXT://{addr}")),
    };
    [
        ("node.id", id.to_string()),
        ("process.roles", roles.to_owned()),
        ("listeners", listeners),
        ("advertised.listeners", format!("PLAINTEXT://{addr}")),
        ("controller.listener.names", "CONTROLLER".to_owned()),
        ("controller.quorum.voters", voters.join(",")),
        ("log.dirs", dir.join(format!("node-{id}")).display().to_string()),
    ]
}

/// Binds a free port. With SO_REUSEADDR on both sockets, Linux lets the node bind it too, and listen.
fn reserve_port() -> io::Result<(SocketAddr, Socket)> {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into())?;
    socket.set_reuse_address(true)?;
    Ok((socket.local_addr()?.as_socket().expect("the socket has an IP address"), socket))
}
