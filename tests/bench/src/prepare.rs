//! Creates, configures and deletes the topics of `traffic`, and evicts their files from the page cache.

use crate::arguments::Arguments;
use crate::nodes::{addresses, nodes};
use crate::topic::{self, Admin};
use crate::wire::BrokerConnection;
use crate::{cluster, produce};
use rustix::fs::{Advice, fadvise};
use serde_json::{Value, json};
use std::fs::{self, File};
use std::io;
use std::path::Path;

/// The maximum partitions per request, because controllers limit the records that one request generates.
const REQUEST_PARTITIONS: usize = 1000;

/// `--nodes N --topic T --partitions P`: creates the topic, with three replicas if there are three nodes or
/// more. Then it writes one record to each partition, which shows that every replica has opened its log.
pub(crate) fn create(arguments: &Arguments) -> Result<Value, String> {
    let (nodes, name) = (nodes(arguments)?, arguments.text("topic")?);
    let (brokers, partitions): (_, usize) = (addresses(&nodes), arguments.or("partitions", 1)?);
    let admin = Admin::connect(&brokers)?;
    let mut created = partitions.min(REQUEST_PARTITIONS);
    match nodes.len() {
        3.. => admin.create_replicated(name, created as i32)?,
        _ => admin.create(name, created as i32, 1, topic::TIMEOUT)?,
    }
    loop {
        cluster::until("a leader for every partition", || {
            let led = nodes
                .iter()
                .map(|node| BrokerConnection::open(node.addr)?.ends(&[name.to_string()], created as i32));
            Ok((led.sum::<Result<usize, String>>()? == created).then_some(()))
        })?;
        if created == partitions {
            break;
        }
        created = partitions.min(created + REQUEST_PARTITIONS);
        admin.grow(name, created)?;
    }
    cluster::until_in_sync(&nodes, partitions)?;
    produce::one_to_each_partition(&brokers, name, partitions as i32)?;
    Ok(json!({ "created": partitions }))
}

/// `--nodes N --topic T`
pub(crate) fn delete(arguments: &Arguments) -> Result<Value, String> {
    let name = arguments.text("topic")?;
    Admin::connect(&addresses(&nodes(arguments)?))?.delete(name)?;
    Ok(json!({ "deleted": name }))
}

/// `--nodes N --topic T --config NAME=VALUE`
pub(crate) fn configure(arguments: &Arguments) -> Result<Value, String> {
    let name = arguments.text("topic")?;
    Admin::connect(&addresses(&nodes(arguments)?))?.configure(name, arguments.text("config")?)?;
    Ok(json!({ "configured": name }))
}

/// `--dir D`: evicts the clean pages of all segment files below the directory.
pub(crate) fn evict(arguments: &Arguments) -> Result<Value, String> {
    let dir = arguments.text("dir")?;
    let files = evict_below(Path::new(dir)).map_err(|error| format!("{dir}: {error}"))?;
    Ok(json!({ "evicted": files }))
}

fn evict_below(dir: &Path) -> io::Result<usize> {
    let mut files = 0;
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() {
            files += evict_below(&path)?;
        } else if path.extension().is_some_and(|extension| extension == "log") {
            fadvise(File::open(&path)?, 0, None, Advice::DontNeed)?;
            files += 1;
        }
    }
    Ok(files)
}
