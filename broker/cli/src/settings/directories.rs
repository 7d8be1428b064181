//! The checks of `log.dirs` and `metadata.log.dir`.

use super::listeners::{Given, value};
use super::providers::References;
use crate::exit::Exit;
use model::config::BrokerSettings;
use std::path::{Component, Path, PathBuf};

/// Whether one of the directories in a comma-separated list is formatted.
pub fn is_any_formatted(list: &str) -> bool {
    let mut dirs = list.split(',').map(str::trim).filter(|dir| !dir.is_empty());
    dirs.any(|dir| Path::new(dir).join("meta.properties").exists())
}

/// Whether none of the node's directories is formatted.
pub fn is_new_node(given: &Given) -> bool {
    let data = value(given, "log.dirs").or(value(given, "log.dir")).unwrap_or("tidemark-data");
    !value(given, "metadata.log.dir").is_some_and(is_any_formatted) && !is_any_formatted(data)
}

pub fn check(settings: &BrokerSettings, references: &References) -> Result<(), Exit> {
    let name = if settings.given.contains_key("log.dirs") { "log.dirs" } else { "log.dir" };
    if settings.metadata_dir().as_os_str().is_empty() {
        return Err(Exit::Usage("metadata.log.dir is empty: name a directory, or remove it".to_owned()));
    }
    if let Some(why) = overlap(settings, name) {
        return Err(Exit::Usage(references.redact_text(&why)));
    }
    // A node that did not resolve the reference has stored its data under the literal name.
    let is_formatted = |dir: &PathBuf| dir.join("meta.properties").exists();
    match references.written(name).map(str::trim) {
        Some(literal) if is_any_formatted(literal) && !settings.log_dirs.iter().any(is_formatted) => {
            Err(Exit::Usage(format!(
                "{name}: the node's data is in a directory that is literally named {literal}: move it to the \
                 path that the reference resolves to"
            )))
        }
        _ => Ok(()),
    }
}

/// Describes the first two directories that are the same, or of which one contains the other.
fn overlap(settings: &BrokerSettings, name: &str) -> Option<String> {
    let all = settings.directories();
    let normal: Vec<PathBuf> = all.iter().map(|dir| normalized(dir)).collect();
    let setting = |index| if index < settings.log_dirs.len() { name } else { "metadata.log.dir" };
    for (inner, outer) in (0..all.len()).flat_map(|a| (0..all.len()).map(move |b| (a, b))) {
        let (path, other) = (all[inner].display(), all[outer].display());
        if inner > outer && normal[inner] == normal[outer] {
            return Some(match setting(inner) == name {
                true => format!("{name} lists the directory {other} twice"),
                false => {
                    format!("metadata.log.dir is the directory {other} of {name}: write both the same way")
                }
            });
        }
        if normal[inner] != normal[outer] && normal[inner].starts_with(&normal[outer]) {
            return Some(format!(
                "{path} ({}) is inside {other} ({}): no directory of a node may contain another",
                setting(inner),
                setting(outer)
            ));
        }
    }
    None
}

/// The absolute path without `.` and `..`. It follows no links, because a failed disk may not respond.
fn normalized(dir: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in std::path::absolute(dir).as_deref().unwrap_or(dir).components() {
        match component {
            Component::ParentDir => drop(normal.pop()),
            other => normal.push(other),
        }
    }
    normal
}
