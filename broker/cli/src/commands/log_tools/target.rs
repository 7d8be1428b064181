//! The path that a command is given: a data directory, a partition's directory or a file.

use crate::exit::Exit;
use log::offline::{FileKind, future_partition};
use log::{DirectoryError, PartitionName};
use runtime::{Disk, DiskError, DiskErrorKind};
use runtime_tokio::{Threads, TokioRuntime};
use std::fmt::Display;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// A path, split into the data directory and the rest.
#[derive(Debug)]
pub struct Target {
    /// The data directory. For a copy outside of one, the directory above.
    pub root: PathBuf,
    pub part: Part,
}

/// What a path names. The paths are relative to [`Target::root`].
#[derive(Debug)]
pub enum Part {
    DataDir,
    Log(PathBuf),
    File(PathBuf, FileKind),
}

/// The directory that contains `path`, and the name in it. A symbolic link keeps its own name.
fn split(path: &Path) -> Option<(PathBuf, PathBuf)> {
    let resolved = if path.file_name().is_some() { path.to_owned() } else { path.canonicalize().ok()? };
    let parent = resolved.parent().filter(|parent| *parent != Path::new("")).unwrap_or(Path::new("."));
    Some((parent.to_owned(), resolved.file_name()?.into()))
}

impl Target {
    pub fn is_data_dir(path: &Path) -> bool {
        ["meta.properties", "recovery-point-offset-checkpoint"].iter().any(|name| path.join(name).exists())
    }

    pub fn new(path: &Path) -> Result<Target, Exit> {
        let usage = |why: &dyn Display| Exit::Usage(format!("{}: {why}", path.display()));
        if Target::is_data_dir(path) {
            return Ok(Target { root: path.to_owned(), part: Part::DataDir });
        }
        let (parent, name) = split(path).ok_or_else(|| usage(&"not a data directory"))?;
        let is_partition = name.to_str().and_then(PartitionName::from_dir).is_some();
        match std::fs::read_dir(path) {
            Ok(entries) => {
                let has_segments = entries.flatten().any(|entry| FileKind::of(&entry.path()).is_some());
                let is_log = is_partition || future_partition(&name).is_some();
                if !(has_segments || is_log && Target::is_data_dir(&parent)) {
                    return Err(usage(&"neither a data directory (log.dirs) nor a partition's directory"));
                }
                Ok(Target { root: parent, part: Part::Log(name) })
            }
            // A checkpoint may still list the partition.
            Err(error)
                if error.kind() == ErrorKind::NotFound && is_partition && Target::is_data_dir(&parent) =>
            {
                Ok(Target { root: parent, part: Part::Log(name) })
            }
            Err(error) if error.kind() == ErrorKind::NotADirectory && path.is_file() => {
                let kind = FileKind::of(&name).ok_or_else(|| {
                    usage(
                        &"the name has none of the suffixes .log, .index, .timeindex, .txnindex, .snapshot, \
                            .checkpoint and .journal",
                    )
                })?;
                Ok(match split(&parent).filter(|(above, _)| Target::is_data_dir(above)) {
                    Some((root, dir)) => Target { root, part: Part::File(dir.join(name), kind) },
                    None => Target { root: parent, part: Part::File(name, kind) },
                })
            }
            Err(error) if error.kind() == ErrorKind::NotFound => Err(usage(&"no such file or directory")),
            Err(error) => Err(Exit::Directory { path: path.to_owned(), why: error.to_string() }),
        }
    }

    /// Runs `main` on a runtime whose disk is the data directory.
    pub fn run<T>(&self, main: impl AsyncFnOnce(TokioRuntime) -> T) -> Result<T, Exit> {
        Threads { workers: 1, ..Threads::default() }
            .run(&self.root, |rt| main(rt))
            .map_err(|error| self.failed(error))
    }

    /// Keeps a broker from starting. A directory without write access is read without the lock.
    pub async fn lock_for_reading<D: Disk>(&self, disk: &D) -> Result<Option<D::Lock>, Exit> {
        match log::lock_existing(disk).await {
            Err(DirectoryError::InUse) => Err(self.in_use()),
            locked => Ok(locked.unwrap_or(None)),
        }
    }

    pub async fn lock_for_writing<D: Disk>(&self, disk: &D) -> Result<D::Lock, Exit> {
        disk.lock(Path::new(".lock")).await.map_err(|error: DiskError| match error.kind {
            DiskErrorKind::Locked => self.in_use(),
            _ => self.failed(error),
        })
    }

    fn in_use(&self) -> Exit {
        self.failed("another process has it open; stop the node first")
    }

    pub fn failed(&self, why: impl Display) -> Exit {
        Exit::Directory { path: self.root.clone(), why: why.to_string() }
    }

    /// Fails for a partition's directory that neither exists nor has a checkpoint entry.
    pub fn require_known(
        &self,
        dir: &Path,
        known: impl IntoIterator<Item = PartitionName>,
    ) -> Result<(), Exit> {
        let path = self.root.join(dir);
        match path.exists() || known.into_iter().any(|name| name.dir() == dir) {
            true => Ok(()),
            false => Err(Exit::Usage(format!("{}: no such file or directory", path.display()))),
        }
    }
}
