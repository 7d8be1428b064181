//! Formatting of the data directory, by `tidemark format` or a first start, and the identity check at every
//! start.
//!
//! ```text
//! new ──▶ quorum-state, for a voter of a new cluster ──▶ bootstrap records ──▶ meta.properties: formatted
//! ```
//!
//! In a quorum of several, a voter without `quorum-state` cannot know whether it has voted, because its disk
//! may have been replaced. It does not vote until it has contacted the other voters. So the voters of a new
//! cluster are formatted with that file, and a voter with a replaced disk is formatted without it.

use crate::bootstrap::{self, CREDENTIAL_BYTES_MAX, CREDENTIALS_MAX};
use crate::error::StartError;
use crate::initial_features::InitialFeatures;
use crate::initial_voters::{self, InitialControllers};
use bytes::Bytes;
use log::{Directory, MetaProperties, PartitionName};
use model::config::BrokerSettings;
use model::security::ScramMechanism;
use model::{ClusterId, DirectoryId, Timestamp, Uuid};
use raft::{ELECTION_FILE_NAME, ElectionState};
use records::control::VotersRecord;
use runtime::{Disk, DiskErrorKind, EntryKind, Runtime};
use sasl::scram::ScramUser;
use std::path::Path;
use tracing::info;

/// The node cannot tell a new cluster from a lost disk, so the advice covers both.
const UNFORMATTED: &str = "it is not formatted, and this node is one of several: if the node has lost its data, run \
    `tidemark format --replacement --cluster-id ID`; only for a node that has never run, omit --replacement, or \
    set tidemark.cluster.id to the same on all nodes";

/// Follows any advice to use a new directory.
const LOST_DATA: &str = ", and format it with --replacement if the node has run in its cluster before";

/// Options for formatting a data directory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Formatting {
    /// Whether the node belongs to an existing cluster and has lost its data.
    pub replacement: bool,
    /// Whether to accept, unchanged, a directory that is already formatted for this node.
    pub ignore_formatted: bool,
}

/// Result of formatting a directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Formatted {
    /// The directory was formatted by this call.
    Now(MetaProperties),
    /// The directory was already formatted and is unchanged.
    Before(MetaProperties),
}

/// Formats the directory with the metadata log.
pub(super) async fn format_metadata_dir<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    formatting: Formatting,
    users: &[ScramUser],
    initial: Option<&InitialControllers>,
    features: &InitialFeatures,
) -> Result<Formatted, StartError> {
    check_users(users).map_err(StartError::Settings)?;
    let initial = features.voters(settings, initial).map_err(StartError::Settings)?;
    let mut meta = meta_properties(rt, settings);
    // A replacement gets a new directory ID, because the old one stands for the lost votes and records.
    let initial = if formatting.replacement && settings.quorum_voters.is_empty() && has_other_nodes(settings)
    {
        Some(&InitialControllers::None)
    } else {
        initial
    };
    let voters = match initial_voters::voters(settings, initial, meta.directory) {
        // A formatted metadata directory keeps its voters, so a further disk needs no option for them.
        Err(_) if initial.is_none() && formatting.ignore_formatted && identity(rt).await?.is_some() => {
            Vec::new()
        }
        voters => voters.map_err(StartError::Settings)?,
    };
    check_cluster_id(settings, voters.len())?;
    let mut directory = Directory::open(rt.disk().clone()).await.map_err(StartError::Directory)?;
    if let Some(meta) = directory.meta().cloned() {
        check(&meta, settings)?;
        if !formatting.ignore_formatted {
            return Err(StartError::Identity(format!(
                "it is already formatted for node {} of cluster {}: use --ignore-formatted to leave it \
                 unchanged",
                meta.node, meta.cluster
            )));
        }
        return Ok(Formatted::Before(meta));
    }
    reject_foreign_data(rt.disk(), initial_voters::is_own_file).await?;
    let votes = settings.quorum_voters.len() > 1
        && settings.quorum_voters.iter().any(|voter| voter.id == settings.node_id);
    let written = match votes && !formatting.replacement {
        true => write_election_state(rt.disk(), settings).await,
        false => remove_election_state(rt.disk()).await,
    };
    written.map_err(|error| StartError::Directory(error.into()))?;
    let mut written = Ok(());
    if let Some(own) = voters.iter().find(|voter| voter.key.id == settings.node_id) {
        meta.directory = own.key.directory;
        written = create_metadata_dir(rt.disk()).await;
    }
    written.map_err(|error| StartError::Directory(error.into()))?;
    let listener = settings.security().controller_listener;
    let voters: Vec<_> =
        voters.iter().map(|voter| initial_voters::new_voter(voter.key, &listener, &voter.endpoint)).collect();
    let voters = (!voters.is_empty()).then_some(VotersRecord { version: 0, voters });
    let written =
        bootstrap::write(rt.disk(), features.levels(), users, voters, Timestamp(rt.wall_ms())).await;
    written.map_err(|error| StartError::Directory(error.into()))?;
    directory.format(meta.clone()).await.map_err(|error| StartError::Directory(error.into()))?;
    Ok(Formatted::Now(meta))
}

fn check_cluster_id(settings: &BrokerSettings, voters: usize) -> Result<(), StartError> {
    if (has_other_nodes(settings) || voters > 1) && settings.cluster_id.is_none() {
        let why =
            "the cluster has several nodes, so a cluster ID is required: give the same one to all of them";
        return Err(StartError::Settings(why.to_owned()));
    }
    if let Some(ClusterId(id)) = &settings.cluster_id
        && (id.is_empty() || id.chars().any(|c| c.is_whitespace() || c.is_control()))
    {
        return Err(StartError::Settings(format!(
            "invalid cluster ID {id:?}: it must not be empty or contain whitespace or control characters"
        )));
    }
    Ok(())
}

fn check_users(users: &[ScramUser]) -> Result<(), String> {
    if users.len() > CREDENTIALS_MAX {
        return Err(format!("a new cluster can start with at most {CREDENTIALS_MAX} SCRAM credentials"));
    }
    let is_valid = |user: &ScramUser| {
        !user.name.is_empty()
            && user.name.len() + user.credential.salt.len() <= CREDENTIAL_BYTES_MAX
            && ScramMechanism::ITERATIONS.contains(&user.credential.iterations)
    };
    match users.iter().all(is_valid) {
        true => Ok(()),
        false => Err(format!(
            "a SCRAM credential needs a name, {:?} iterations, and at most {CREDENTIAL_BYTES_MAX} bytes of name and salt",
            ScramMechanism::ITERATIONS
        )),
    }
}

/// Reads the identity of the runtime's data directory; `None` if it is not formatted. The directory may be in
/// use.
pub async fn identity<R: Runtime>(rt: &R) -> Result<Option<MetaProperties>, StartError> {
    MetaProperties::read(rt.disk()).await.map_err(|error| StartError::Directory(error.into()))
}

/// Formats a new directory, or checks that an existing one belongs to this node.
pub async fn identify<R: Runtime>(
    rt: &R,
    directory: &mut Directory<R::Disk>,
    settings: &BrokerSettings,
) -> Result<MetaProperties, StartError> {
    if let Some(meta) = directory.meta() {
        check(meta, settings)?;
        return Ok(meta.clone());
    }
    check_unformatted(rt.disk(), settings).await?;
    let meta = meta_properties(rt, settings);
    let formatted = directory.format(meta.clone()).await;
    formatted.map_err(|error| StartError::Directory(error.into()))?;
    info!(cluster = %meta.cluster, node = %meta.node, "formatted a new data directory");
    Ok(meta)
}

/// Fails if [`identify`] would reject the directory. Writes nothing.
pub async fn check_identity<D: Disk>(disk: &D, settings: &BrokerSettings) -> Result<(), StartError> {
    match MetaProperties::read(disk).await.map_err(|error| StartError::Directory(error.into()))? {
        Some(meta) => check(&meta, settings),
        None => check_unformatted(disk, settings).await,
    }
}

/// Checks that a start may format the directory.
async fn check_unformatted<D: Disk>(disk: &D, settings: &BrokerSettings) -> Result<(), StartError> {
    reject_foreign_data(disk, |_| false).await?;
    if has_other_nodes(settings) && settings.cluster_id.is_none() {
        // Otherwise each node would create its own cluster.
        return Err(StartError::Identity(UNFORMATTED.to_owned()));
    }
    Ok(())
}

/// Whether the cluster has other nodes, which must agree on the cluster ID before any of them starts.
fn has_other_nodes(settings: &BrokerSettings) -> bool {
    settings.other_controllers().next().is_some() || !settings.roles.controller
}

fn check(meta: &MetaProperties, settings: &BrokerSettings) -> Result<(), StartError> {
    let other_cluster = settings.cluster_id.as_ref().filter(|cluster| **cluster != meta.cluster);
    let (other, remedy) = match other_cluster {
        Some(cluster) => {
            let node = (meta.node != settings.node_id).then(|| format!("node {} of ", settings.node_id));
            let other = format!("{}cluster {cluster}", node.unwrap_or_default());
            (other, format!("set log.dirs to another directory{LOST_DATA}"))
        }
        None if meta.node != settings.node_id => (
            format!("node {}", settings.node_id),
            format!("set log.dirs to this node's directory, or node.id to {}", meta.node),
        ),
        None => return Ok(()),
    };
    Err(StartError::Identity(format!(
        "it belongs to node {} of cluster {}, not to {other} as configured: {remedy}",
        meta.node, meta.cluster
    )))
}

/// Rejects an unformatted directory that holds partitions. They may be another node's, and would be adopted
/// under a new identity or left unused. `is_rewritten` names the files that the caller replaces or removes.
async fn reject_foreign_data<D: Disk>(disk: &D, is_rewritten: fn(&str) -> bool) -> Result<(), StartError> {
    let failed = |error: runtime::DiskError| StartError::Directory(error.into());
    let entries = disk.list(Path::new("")).await.map_err(failed)?;
    let dirs = entries.iter().filter(|entry| entry.kind == EntryKind::Dir);
    let partitions: Vec<PartitionName> =
        dirs.filter_map(|entry| PartitionName::from_dir(&entry.name)).collect();
    for partition in partitions {
        let dir = partition.dir();
        // An interrupted format can leave a metadata directory with only the election state.
        let entries = disk.list(&dir).await.map_err(failed)?;
        let election_only =
            |entry: &runtime::Entry| entry.name.starts_with(ELECTION_FILE_NAME) || is_rewritten(&entry.name);
        if partition == PartitionName::metadata() && entries.iter().all(election_only) {
            let text = log::read_text(disk, &dir.join(ELECTION_FILE_NAME)).await;
            let text = text.map_err(|error| StartError::Directory(error.into()))?;
            if text.is_none_or(|text| ElectionState::decode(&text) == Ok(ElectionState::NONE)) {
                continue;
            }
        }
        return Err(StartError::Identity(format!(
            "it contains {} but no meta.properties: restore that file, or set log.dirs to an empty \
             directory{LOST_DATA}",
            dir.display()
        )));
    }
    Ok(())
}

pub(super) fn meta_properties<R: Runtime>(rt: &R, settings: &BrokerSettings) -> MetaProperties {
    MetaProperties {
        cluster: settings.cluster_id.clone().unwrap_or_else(|| random_cluster_id(|| rt.draw())),
        node: settings.node_id,
        directory: Some(DirectoryId(Uuid::without_leading_dash(rt.draw(), rt.draw()))),
    }
}

/// Generates a cluster ID that does not start with `-`, so that command lines do not parse it as an option.
pub fn random_cluster_id(mut random: impl FnMut() -> u64) -> ClusterId {
    loop {
        let id = Uuid::from_random_bits(random(), random()).to_string();
        if !id.starts_with('-') {
            return ClusterId(id.into());
        }
    }
}

/// Writes the election state of a voter that has never voted.
async fn write_election_state<D: Disk>(
    disk: &D,
    settings: &BrokerSettings,
) -> Result<(), runtime::DiskError> {
    create_metadata_dir(disk).await?;
    let never = ElectionState::NONE.encode(settings.quorum_voters.iter().map(|voter| voter.id));
    log::replace(disk, &PartitionName::metadata().dir(), ELECTION_FILE_NAME, Bytes::from(never)).await
}

async fn create_metadata_dir<D: Disk>(disk: &D) -> Result<(), runtime::DiskError> {
    match disk.create_dir(&PartitionName::metadata().dir()).await {
        Err(error) if error.kind != DiskErrorKind::AlreadyExists => Err(error),
        _ => disk.sync_dir(Path::new("")).await,
    }
}

/// Removes the election state that an interrupted format may have left.
async fn remove_election_state<D: Disk>(disk: &D) -> Result<(), runtime::DiskError> {
    let dir = PartitionName::metadata().dir();
    match disk.remove_file(&dir.join(ELECTION_FILE_NAME)).await {
        Ok(()) => disk.sync_dir(&dir).await,
        Err(error) if error.kind == DiskErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
#[path = "format_test.rs"]
mod tests;
