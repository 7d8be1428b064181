//! Notes, outside a node's volume, that its metadata directory was formatted.
//!
//! A start formats an empty directory, and the mount point of a volume that is not mounted is one. The only
//! controller would begin a second cluster there. Any other node would replace itself, and would be rolled
//! back when the volume returns.
//!
//! | the note is | it stops a start if |
//! |---|---|
//! | beside the settings file, or else beside the directory | `tidemark format` wrote it, or the directory's path ends in an empty directory |
//! | in the user's state directory, for a directory on a volume | nothing is mounted at that volume's mount point |
//!
//! So a directory that a start has formatted can be deleted to begin again.

use crate::exit::Exit;
use model::config::BrokerSettings;
use std::fs;
use std::io::{self, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use tracing::debug;

const META_PROPERTIES: &str = "meta.properties";
const METADATA_LOG: &str = "__cluster_metadata-0";
/// The line of a note that `tidemark format` wrote.
const BY_COMMAND: &str = "formatted.by=command";
/// The start of the line with the volume's mount point.
const MOUNT_POINT: &str = "mount.point=";

/// The places for the notes about one directory.
#[derive(Debug)]
pub struct FormatNotes {
    dir: PathBuf,
    /// All directories of the node.
    all_dirs: Vec<PathBuf>,
    /// Whether the path is relative and from no settings file, as `./tidemark-data` is.
    is_local: bool,
    /// In order of preference.
    near: Vec<PathBuf>,
    in_state_dir: Option<PathBuf>,
}

impl FormatNotes {
    /// `None` for a node whose start never formats a directory.
    pub fn of(settings: &BrokerSettings, settings_file: Option<&Path>) -> Option<FormatNotes> {
        let variable = |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
        let state = variable("XDG_STATE_HOME").or_else(|| Some(variable("HOME")?.join(".local/state")));
        let is_alone = settings.roles.controller && settings.other_controllers().next().is_none();
        let may_format = is_alone || settings.cluster_id.is_some();
        let dir = std::path::absolute(settings.metadata_dir()).ok().filter(|_| may_format)?;
        let is_local = settings_file.is_none() && settings.metadata_dir().is_relative();
        let state = state.filter(|_| !dir.starts_with(std::env::temp_dir()));
        let file = settings_file.and_then(|file| std::path::absolute(file).ok());
        let notes = FormatNotes::new(&dir, file.as_deref(), state.as_deref());
        Some(FormatNotes { all_dirs: settings.directories(), is_local, ..notes })
    }

    fn new(dir: &Path, settings_file: Option<&Path>, state: Option<&Path>) -> FormatNotes {
        let dir = PathBuf::from_iter(dir.components());
        // FNV-1a, which is the same in every release.
        let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        let hash = dir.as_os_str().as_bytes().iter().fold(0xcbf2_9ce4_8422_2325, step);
        let name = format!(".tidemark-formatted-{hash:016x}");
        let places = [settings_file.and_then(Path::parent), dir.parent()].into_iter().flatten();
        let near = places.filter(|place| !place.starts_with(&dir)).map(|place| place.join(&name)).collect();
        let in_state_dir = state.map(|state| state.join("tidemark").join(name));
        FormatNotes { near, in_state_dir, all_dirs: vec![dir.clone()], is_local: false, dir }
    }

    /// Fails if the directory is not formatted, and a note says that it was.
    pub fn check(&self) -> Result<(), Exit> {
        // The start has its own checks if any directory is formatted or cannot be read.
        if self.all_dirs.iter().any(|dir| dir.join(META_PROPERTIES).try_exists().unwrap_or(true)) {
            return Ok(());
        }
        let ends_empty = self.dir.ancestors().find(|dir| dir.exists()).is_some_and(|dir| !has_files(dir));
        let near = self.near.iter().find(|note| says(note, |line| ends_empty || line == BY_COMMAND));
        let is_unmounted =
            |line: &str| line.strip_prefix(MOUNT_POINT).is_some_and(|at| !is_mount_point(Path::new(at)));
        let note = near.or(self.in_state_dir.as_ref().filter(|note| says(note, is_unmounted)));
        // The start also names the partitions of a directory that has lost only `meta.properties`.
        let Some(note) = note.filter(|_| !self.dir.join(METADATA_LOG).exists()) else { return Ok(()) };
        let why = format!(
            "it is not formatted, but {} says that it was: mount its volume. If the data is lost, run \
             `tidemark format` with the node's settings, and with --replacement on one of several nodes",
            note.display()
        );
        Err(Exit::Directory { path: self.dir.clone(), why })
    }

    /// Writes the notes that are missing or out of date. The node may have no right to write any.
    pub fn write(&self, by_command: bool) {
        if self.is_local && !by_command && !is_mount_point(&self.dir) {
            // It is on the volume of the working directory, which a note would only clutter.
            return;
        }
        let mut text = format!("# Tidemark has formatted this directory.\npath={}\n", self.dir.display());
        let mount_point = self.dir.ancestors().find(|dir| is_mount_point(dir));
        text.extend(mount_point.map(|at| format!("{MOUNT_POINT}{}\n", at.display())));
        if by_command || self.near.iter().any(|note| says(note, |line| line == BY_COMMAND)) {
            text += &format!("{BY_COMMAND}\n");
        }
        let near = self.near.iter().find(|note| store(note, &text).is_ok());
        let is_on_volume = |note: &PathBuf| mount_point.is_some_and(|at| note.starts_with(at));
        let Some(note) = &self.in_state_dir else { return };
        let stored = match mount_point {
            Some(_) if near.is_none_or(is_on_volume) && !is_on_volume(note) => {
                note.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| store(note, &text))
            }
            _ => fs::remove_file(note),
        };
        if let Err(error) = stored {
            debug!(note = %note.display(), %error, "leaving a note unchanged");
        }
    }
}

/// Whether the note exists and has such a line.
fn says(note: &Path, is_wanted: impl Fn(&str) -> bool) -> bool {
    fs::read_to_string(note).is_ok_and(|text| text.lines().any(is_wanted))
}

fn store(note: &Path, text: &str) -> io::Result<()> {
    if fs::read_to_string(note).is_ok_and(|stored| stored == text) {
        return Ok(());
    }
    let mut file = fs::File::create(note)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    note.parent().map_or(Ok(()), |dir| fs::File::open(dir)?.sync_all())
}

/// Whether `dir` has an entry besides those of a new file system and the lock of a start.
fn has_files(dir: &Path) -> bool {
    let is_own = |entry: fs::DirEntry| entry.file_name() != "lost+found" && entry.file_name() != ".lock";
    fs::read_dir(dir).is_ok_and(|entries| entries.flatten().any(is_own))
}

/// Whether `dir` is on another file system than its parent.
fn is_mount_point(dir: &Path) -> bool {
    let device = |dir: &Path| fs::metadata(dir).ok().map(|metadata| metadata.dev());
    device(dir).zip(dir.parent().and_then(device)).is_some_and(|(own, parent)| own != parent)
}

#[cfg(test)]
#[path = "notes_test.rs"]
mod tests;
