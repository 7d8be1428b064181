//! `tidemark local`: plans and formats the nodes of a cluster on one machine, and starts their supervisor.

pub(crate) mod control;
mod layout;
pub(crate) mod node;
mod security;
mod supervisor;

use crate::arguments::{Arguments, Local, NODES_MAX};
use crate::exit::Exit;
use crate::settings;
use formatter::{Formatting, InitialFeatures, format_directories, random_cluster_id};
use layout::{Layout, NodePlan, broker_dir, check_free, node_dir};
use model::config::BrokerSettings;
use model::{BrokerId, ClusterId};
use runtime::Runtime;
use runtime_tokio::{Threads, TokioRuntime};
use security::SecurityFiles;
use std::collections::BTreeMap;
use std::path::Path;

/// Runs the cluster until a signal stops it or all nodes have exited.
pub fn run(arguments: &Arguments, options: &Local) -> Result<(), Exit> {
    if let Some(action) = options.action {
        if arguments.config.is_some() || !arguments.set.is_empty() {
            let why = "a node keeps its settings: --config and --set apply only to the start of the cluster";
            return Err(Exit::Usage(why.to_owned()));
        }
        return control::run(&options.data, action);
    }
    let dir_error = |why: &str| Exit::Directory { path: options.data.clone(), why: why.to_owned() };
    if options.data.join("meta.properties").exists() {
        return Err(dir_error(
            "it holds the data of a single node, not of a local cluster: choose another directory with \
         --data",
        ));
    }
    let failed = |error: std::io::Error| dir_error(&error.to_string());
    // The first start creates all node directories before it formats any, so the highest one gives the
    // cluster's size.
    let existing = (1..=NODES_MAX).rev().find(|id| node_dir(&options.data, *id).exists()).unwrap_or(0);
    let formatted = (1..=existing).any(|id| node_dir(&options.data, id).join("meta.properties").exists());
    if existing > options.nodes || formatted && existing < options.nodes {
        return Err(dir_error(&format!(
            "it holds a cluster of {existing} nodes, and the set of controllers cannot change: pass \
             --nodes {existing} and add brokers with `tidemark local add`, or choose another directory with \
             --data"
        )));
    }
    let security = SecurityFiles::of(&options.data, options.nodes, options.secure, formatted);
    let security = security.map_err(|why| dir_error(&why))?;
    let layout = Layout::new(arguments, options, &settings::pairs(arguments.config.as_deref())?, security)?;
    let added = (options.nodes + 1..=NODES_MAX).filter(|id| broker_dir(&options.data, *id).exists());
    let mut nodes: Vec<NodePlan> = Vec::new();
    for id in (1..=options.nodes).chain(added) {
        nodes.push(layout.plan(id, &Vec::from_iter(nodes.iter().map(|node| node.port)))?);
    }
    nodes.iter().map(|node| &node.port).chain(&layout.ports).try_for_each(|port| check_free(*port))?;
    Threads { workers: 1, ..Threads::default() }
        .run(&options.data, |rt| async move {
            let cluster = format(&rt, &layout, &nodes, None).await?;
            supervisor::run(rt, layout, cluster, nodes).await
        })
        .map_err(failed)?
}

/// Rejects a local cluster's directory as a data directory of a single node, which would mistake the node
/// directories for partitions.
pub fn reject_cluster_dirs(settings: &BrokerSettings) -> Result<(), Exit> {
    settings.directories().iter().try_for_each(|dir| reject_cluster_dir(dir))
}

fn reject_cluster_dir(data_dir: &Path) -> Result<(), Exit> {
    let is_formatted = |dir: &Path| dir.join("meta.properties").exists();
    if is_formatted(data_dir) || !is_formatted(&node_dir(data_dir, 1)) {
        return Ok(());
    }
    let why = format!(
        "it holds a local cluster: start that with `tidemark local --data {}`, or set log.dirs to \
         another directory",
        data_dir.display()
    );
    Err(Exit::Directory { path: data_dir.to_owned(), why })
}

/// Formats the nodes' directories, and returns the ID of their cluster. In an existing cluster, an
/// unformatted directory is formatted as a replacement disk. `running` is the ID of the cluster if it is
/// running.
async fn format(
    rt: &TokioRuntime,
    layout: &Layout,
    nodes: &[NodePlan],
    running: Option<ClusterId>,
) -> Result<ClusterId, Exit> {
    let failed = |node: &NodePlan, why: String| Exit::Directory { path: node.dir.clone(), why };
    let mut known: BTreeMap<u16, (TokioRuntime, Option<ClusterId>)> = BTreeMap::new();
    for node in nodes {
        let disk = TokioRuntime::new(&node.dir).map_err(|error| failed(node, error.to_string()))?;
        let meta = formatter::identity(&disk).await.map_err(|error| Exit::start(&error, &node.dir))?;
        known.insert(node.id, (disk, meta.map(|meta| meta.cluster)));
    }
    let old = running.or_else(|| known.values().find_map(|(_, cluster)| cluster.clone()));
    let replacement = old.is_some();
    let cluster = old.unwrap_or_else(|| random_cluster_id(|| rt.draw()));
    let users = layout.security.as_ref().filter(|_| !replacement).map(|files| files.create(rt)).transpose();
    let users =
        users.map_err(|error| failed(&nodes[0], format!("cannot write the security files: {error}")))?;
    for node in nodes {
        let (disk, found) = &known[&node.id];
        let mut settings = layout.settings(node)?;
        assert_eq!(settings.node_id, BrokerId(node.id.into()), "per-node settings override the common ones");
        if let Some(found) = found {
            if *found != cluster {
                return Err(failed(
                    node,
                    format!("it belongs to cluster {found}, but other nodes belong to cluster {cluster}"),
                ));
            }
            continue;
        }
        settings.cluster_id = Some(cluster.clone());
        let formatting = Formatting { replacement, ignore_formatted: false };
        let (users, features) = (users.as_deref().unwrap_or_default(), InitialFeatures::default());
        let formatted = format_directories(disk, &settings, formatting, users, None, &features).await;
        formatted.map_err(|error| Exit::start(&error, &node.dir))?;
    }
    Ok(cluster)
}
