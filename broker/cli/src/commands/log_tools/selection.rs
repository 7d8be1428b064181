//! The paths that a command works on, and which of them are directories of the same node.

use super::target::Target;
use crate::arguments::Arguments;
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::settings;
use log::PartitionName;
use log::offline::{Contents, Replicas};
use model::DirectoryId;
use runtime::Runtime;
use std::path::{Path, PathBuf};

/// The paths on the command line, or else all directories in the node's settings.
pub struct Selection {
    pub targets: Vec<Target>,
    /// The directories in the settings that would be targets, but are missing or empty.
    pub unformatted: Vec<PathBuf>,
    /// The formatted directories in the settings.
    configured: Vec<Target>,
    /// Whether those are all of them. `None` without settings.
    is_complete: Option<bool>,
}

impl Selection {
    pub fn new(arguments: &Arguments, paths: &[PathBuf]) -> Result<Selection, Exit> {
        let has_settings =
            arguments.config.is_some() || arguments.settings_from_env || !arguments.set.is_empty();
        if paths.is_empty() && !has_settings {
            return Err(Exit::Usage("name a PATH, or give the node's settings with --config".to_owned()));
        }
        let directories =
            if has_settings { settings::read(arguments)?.settings.directories() } else { Vec::new() };
        let (formatted, unformatted): (Vec<_>, Vec<_>) =
            directories.into_iter().partition(|dir| Target::is_data_dir(dir));
        let targets =
            |paths: &[PathBuf]| paths.iter().map(|path| Target::new(path)).collect::<Result<Vec<_>, _>>();
        let configured = targets(&formatted)?;
        let is_complete = has_settings.then_some(unformatted.is_empty());
        match (paths, unformatted.first()) {
            ([], Some(first)) if formatted.is_empty() => {
                Err(Exit::Usage(format!("{}: not a data directory", first.display())))
            }
            ([], _) => Ok(Selection { targets: targets(&formatted)?, unformatted, configured, is_complete }),
            _ => Ok(Selection { targets: targets(paths)?, unformatted: Vec::new(), configured, is_complete }),
        }
    }

    pub fn warn_of_unformatted(&self) {
        for dir in &self.unformatted {
            eprintln_escaped!("tidemark: skipping {}, which is missing or not formatted", dir.display());
        }
    }

    /// Reads what the data directories of the targets and of the settings hold.
    pub fn survey(&self) -> Survey {
        let mut directories: Vec<(PathBuf, Contents)> = Vec::new();
        for target in self.targets.iter().chain(&self.configured).filter(|it| Target::is_data_dir(&it.root)) {
            if directories.iter().all(|(root, _)| *root != target.root)
                && let Ok(Some(contents)) = target.run(async |rt| Contents::read(rt.disk()).await)
            {
                directories.push((target.root.clone(), contents));
            }
        }
        Survey { directories, is_complete: self.is_complete }
    }
}

/// The contents of formatted directories, which may belong to several nodes.
pub struct Survey {
    directories: Vec<(PathBuf, Contents)>,
    /// See [`Selection::is_complete`].
    is_complete: Option<bool>,
}

impl Survey {
    /// The directory `root`, and then the other directories of its node.
    pub fn node<'a>(&'a self, root: &Path) -> impl Iterator<Item = &'a (PathBuf, Contents)> + use<'a> {
        let own = self.directories.iter().find(|(path, _)| path == root);
        let others =
            self.directories.iter().filter(move |(_, it)| own.is_some_and(|(_, own)| own.is_beside(it)));
        own.into_iter().chain(others)
    }

    /// Another directory of the node that has a directory for a partition.
    pub fn other_location(&self, root: &Path, name: &PartitionName) -> Option<&Path> {
        self.node(root).skip(1).find(|(_, it)| it.logs.contains(name)).map(|(path, _)| path.as_path())
    }

    /// What the node's metadata log says, in whichever directory it is.
    pub fn replicas(&self, root: &Path) -> Option<&Replicas> {
        self.node(root).find_map(|(_, contents)| contents.replicas.as_ref())
    }

    /// Whether the node may have a directory that is not in the survey.
    pub fn is_partial(&self, root: &Path) -> bool {
        let is_surveyed = |id| self.node(root).any(|(_, it)| it.meta.directory == Some(DirectoryId(id)));
        let is_formatted = self.node(root).next().is_some();
        let is_missing = |replicas: &Replicas| !replicas.registered_directories().all(is_surveyed);
        self.is_complete.map_or_else(|| self.replicas(root).map_or(is_formatted, is_missing), |all| !all)
    }
}
