//! Reads the identity of the directories other than the metadata directory, and checks that all of them
//! belong together. It writes nothing.
//!
//! A directory that is missing, empty or unreadable may be a disk that is not mounted. Once the metadata
//! directory is formatted, a start therefore leaves it offline, and only `tidemark format` takes it for a new
//! disk.

use crate::error::StartError;
use log::{DirectoryError, MetaProperties, PartitionName};
use model::config::BrokerSettings;
use runtime::{Disk, EntryKind, Runtime};
use std::io;
use std::path::{Path, PathBuf};

const REGISTRATIONS: &str = ".tidemark-registrations";

/// Files that a directory has only after a broker has run on it.
const SIGNS_OF_USE: [&str; 2] = [REGISTRATIONS, "recovery-point-offset-checkpoint"];

/// What one directory contains.
pub struct Surveyed<D> {
    pub path: PathBuf,
    pub state: DirState<D>,
    pub has_metadata_log: bool,
    pub has_partitions: bool,
    /// Whether a node has run on it.
    is_used: bool,
}

pub enum DirState<D> {
    Formatted(D, MetaProperties),
    /// It is missing, or has neither `meta.properties` nor a partition.
    Unformatted,
    /// Another process holds its lock.
    InUse,
    /// It cannot be used, for this reason.
    Failed(String),
}

impl<D> Surveyed<D> {
    fn unread(path: &Path, state: DirState<D>) -> Surveyed<D> {
        Surveyed {
            path: path.to_owned(),
            state,
            has_metadata_log: false,
            has_partitions: false,
            is_used: false,
        }
    }

    pub fn meta(&self) -> Option<&MetaProperties> {
        if let DirState::Formatted(_, meta) = &self.state { Some(meta) } else { None }
    }
}

/// Surveys the directories other than the metadata directory, in the order of `log.dirs`.
pub async fn survey<R: Runtime>(rt: &R, settings: &BrokerSettings) -> Vec<Surveyed<R::Disk>> {
    let mut all = Vec::new();
    for path in settings.directories().into_iter().filter(|path| path != settings.metadata_dir()) {
        let found = within_timeout(rt, settings, read(rt, &path)).await;
        all.push(found.unwrap_or_else(|why| Surveyed::unread(&path, DirState::Failed(why))));
    }
    all
}

/// Runs I/O on a directory that may hang, for at most `log.dir.failure.timeout.ms`.
pub async fn within_timeout<R: Runtime, T>(
    rt: &R,
    settings: &BrokerSettings,
    io: impl Future<Output = Result<T, String>>,
) -> Result<T, String> {
    tokio::select! { biased;
        result = io => result,
        () = rt.sleep_until(rt.now() + settings.log_dir_failure_timeout()) => {
            Err("the disk has not responded within log.dir.failure.timeout.ms".to_owned())
        }
    }
}

async fn read<R: Runtime>(rt: &R, path: &Path) -> Result<Surveyed<R::Disk>, String> {
    let disk = match rt.open_disk(path, false).await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return Ok(Surveyed::unread(path, DirState::Unformatted));
        }
        opened => opened.map_err(|error| error.to_string())?,
    };
    let _lock = match log::lock_existing(&disk).await {
        Err(DirectoryError::InUse) => return Ok(Surveyed::unread(path, DirState::InUse)),
        locked => locked.map_err(|error| error.to_string())?,
    };
    let entries = disk.list(Path::new("")).await.map_err(|error| error.to_string())?;
    let dirs = entries.iter().filter(|entry| entry.kind == EntryKind::Dir);
    let partitions = Vec::from_iter(dirs.filter_map(|entry| PartitionName::from_dir(&entry.name)));
    let state = match (MetaProperties::read(&disk).await.map_err(|error| error.to_string())?, &partitions[..])
    {
        (Some(meta), _) => DirState::Formatted(disk, meta),
        (None, []) => DirState::Unformatted,
        (None, [first, ..]) => {
            DirState::Failed(format!("it contains {first} but no meta.properties: restore that file"))
        }
    };
    let is_used = !partitions.is_empty() || entries.iter().any(|entry| SIGNS_OF_USE.contains(&&*entry.name));
    let has_metadata_log = partitions.contains(&PartitionName::metadata());
    let has_partitions = partitions.len() > usize::from(has_metadata_log);
    Ok(Surveyed { path: path.to_owned(), state, has_metadata_log, has_partitions, is_used })
}

/// The reasons for which `others` cannot be used beside the metadata directory, whose identity is `own`.
pub fn conflicts<D>(
    settings: &BrokerSettings,
    own: Option<&MetaProperties>,
    others: &[Surveyed<D>],
) -> Vec<StartError> {
    let own = own.map(|meta| (settings.metadata_dir(), meta));
    let formatted = others.iter().filter_map(|dir| Some((dir.path.as_path(), dir.meta()?)));
    let formatted = Vec::from_iter(own.into_iter().chain(formatted));
    let cluster = settings.cluster_id.as_ref().or(formatted.first().map(|(_, meta)| &meta.cluster));
    let mut reasons = Vec::new();
    for (at, (path, meta)) in formatted.iter().enumerate().filter(|_| !others.is_empty()) {
        let (dir, same) =
            (path.display(), formatted[..at].iter().find(|it| it.1.directory == meta.directory));
        let is_foreign = meta.node != settings.node_id || Some(&meta.cluster) != cluster;
        reasons.extend(match same {
            // The metadata directory has its own check.
            _ if is_foreign && *path == settings.metadata_dir() => None,
            _ if is_foreign => Some(format!(
                "{dir} belongs to node {} of cluster {}: remove it from log.dirs, or mount this node's disk",
                meta.node, meta.cluster
            )),
            _ if meta.directory.is_none() => Some(format!(
                "{dir} has no directory.id in its meta.properties: run Apache Kafka 3.7 or later on it once"
            )),
            Some((first, _)) => Some(format!(
                "{dir} has the directory.id of {}, so it is the same directory or a copy: list only one",
                first.display()
            )),
            None => None,
        });
    }
    let in_use = others.iter().filter(|dir| matches!(dir.state, DirState::InUse));
    reasons.extend(in_use.map(|dir| format!("another process has {} open", dir.path.display())));
    reasons.into_iter().map(StartError::Identity).collect()
}

/// The reason not to start, if another directory than the metadata directory has a metadata log.
pub fn misplaced_metadata<D>(settings: &BrokerSettings, others: &[Surveyed<D>]) -> Option<StartError> {
    let (found, own) =
        (others.iter().find(|dir| dir.has_metadata_log)?.path.display(), settings.metadata_dir());
    Some(StartError::Identity(format!(
        "the metadata log {} is in {found}: set metadata.log.dir={found}. To keep it in {} instead, move it \
         there and run `tidemark format --ignore-formatted`",
        PartitionName::metadata(),
        own.display()
    )))
}

/// The reason for which the only controller of a cluster must not begin with empty metadata, if it has
/// partitions and no metadata log. It would take them all for strays.
pub async fn sole_metadata_missing<D: Disk>(
    metadata: &D,
    settings: &BrokerSettings,
    others: &[Surveyed<D>],
) -> Option<StartError> {
    if !settings.roles.controller || settings.other_controllers().next().is_some() {
        return None;
    }
    let entries = metadata.list(Path::new("")).await.ok()?;
    let has = |name: &str| entries.iter().any(|entry| entry.name == name);
    let has_own = has(REGISTRATIONS)
        && entries.iter().any(|it| it.kind == EntryKind::Dir && PartitionName::from_dir(&it.name).is_some());
    let other = others.iter().find(|dir| dir.has_partitions).map(|dir| dir.path.as_path());
    let used = other.or(has_own.then_some(settings.metadata_dir()))?;
    (!has(&PartitionName::metadata().to_string())).then(|| {
        StartError::Identity(format!(
            "it has no {}, but {} has partitions, and no other controller knows their topics: mount or list \
             the directory with the metadata log, or restore that log. To begin an empty cluster, empty all \
             directories",
            PartitionName::metadata(),
            used.display()
        ))
    })
}

/// The reason not to use an unformatted metadata directory, if the node has run on another one.
pub fn lost_metadata<D>(others: &[Surveyed<D>]) -> Option<StartError> {
    let used = others.iter().find(|dir| dir.is_used)?;
    Some(StartError::Identity(format!(
        "it is not formatted, but this node has used {}: mount the disk with the metadata log. If that disk \
         is lost, run `tidemark format --replacement`; if you have moved the log, `tidemark format \
         --ignore-formatted`",
        used.path.display()
    )))
}
