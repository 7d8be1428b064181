//! Stores connection profiles: named files of client properties in the user's configuration directory.
//!
//! ```text
//! DIR/profiles/NAME.properties    one profile, with mode 0600
//! DIR/current-profile             the name that `tidemark profiles use` has chosen
//! ```

use super::environment::Environment;
use super::file::{self, Property};
use crate::private_file;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The variable that chooses a profile.
pub const PROFILE_VARIABLE: &str = "TIDEMARK_PROFILE";
/// The variable that replaces the configuration directory.
const DIR_VARIABLE: &str = "TIDEMARK_CONFIG_DIR";

const EXTENSION: &str = ".properties";
const NAME_BYTES_MAX: usize = 64;

/// The profiles of the user.
#[derive(Clone)]
pub struct ProfileStore {
    dir: PathBuf,
}

impl ProfileStore {
    /// The store that the process's environment names.
    pub fn of_user() -> Result<ProfileStore, String> {
        ProfileStore::locate(&std::env::vars_os().collect())
    }

    pub(super) fn locate(environment: &Environment) -> Result<ProfileStore, String> {
        let path = |name| environment.path(name);
        let base = path("XDG_CONFIG_HOME").filter(|dir| dir.is_absolute());
        let base = base.or_else(|| Some(path("HOME")?.join(".config")));
        let dir = path(DIR_VARIABLE).or_else(|| Some(base?.join("tidemark")));
        dir.map(|dir| ProfileStore { dir })
            .ok_or_else(|| format!("profiles need a directory: set HOME or {DIR_VARIABLE}"))
    }

    /// The file of a profile, which need not exist. Fails if the name is invalid.
    pub fn path(&self, name: &str) -> Result<PathBuf, String> {
        Ok(self.dir.join("profiles").join(parse_name(name)? + EXTENSION))
    }

    /// The names of all profiles, in order.
    pub fn names(&self) -> Result<Vec<String>, String> {
        let dir = self.dir.join("profiles");
        let entries = match std::fs::read_dir(&dir).and_then(Iterator::collect::<io::Result<Vec<_>>>) {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            listed => listed.map_err(|error| failure(&dir, error))?,
        };
        let name = |file: &str| parse_name(file.strip_suffix(EXTENSION)?).ok();
        let mut names: Vec<String> = entries.iter().filter_map(|it| name(it.file_name().to_str()?)).collect();
        names.sort();
        Ok(names)
    }

    /// The properties of a profile. Fails if other users have access to its file.
    pub fn read(&self, name: &str) -> Result<Vec<Property>, String> {
        let path = self.path(name)?;
        let opened = File::open(&path).map_err(|error| match error.kind() {
            ErrorKind::NotFound => missing(name),
            _ => failure(&path, error),
        })?;
        let mode = opened.metadata().map_err(|error| failure(&path, error))?.permissions().mode();
        if mode & 0o077 != 0 {
            return Err(format!("other users have access to {0}: run `chmod 600 {0}`", path.display()));
        }
        file::text_of(opened).and_then(|text| file::parse(&text)).map_err(|why| failure(&path, why))
    }

    /// Creates or replaces a profile.
    pub fn write(&self, name: &str, properties: &[Property]) -> Result<(), String> {
        let line = |Property { name, value, is_continued, .. }: &Property| {
            // Messages hide a continued value, which may have taken in a password, so it stays continued.
            format!("{name}={}{}\n", if *is_continued { "\\\n  " } else { "" }, file::java_escape(value))
        };
        replace(&self.path(name)?, &properties.iter().map(line).collect::<String>())
    }

    /// Deletes a profile. If it was the current one, no profile is current afterwards.
    pub fn delete(&self, name: &str) -> Result<(), String> {
        let path = self.path(name)?;
        if self.current().is_ok_and(|current| current.as_deref() == Some(name)) {
            self.set_current(None)?;
        }
        std::fs::remove_file(&path).map_err(|error| match error.kind() {
            ErrorKind::NotFound => missing(name),
            _ => failure(&path, error),
        })
    }

    /// The name of the current profile. A directory that the user cannot enter has none: after `sudo -u`,
    /// `HOME` may belong to another user.
    pub fn current(&self) -> Result<Option<String>, String> {
        let path = self.current_file();
        if !path.exists() {
            return Ok(None);
        }
        let text = file::text(&path).map_err(|why| failure(&path, why))?;
        let name = Some(text.trim()).filter(|name| !name.is_empty());
        name.map(parse_name).transpose().map_err(|why| failure(&path, why))
    }

    /// Makes a profile the current one, or none.
    pub fn set_current(&self, name: Option<&str>) -> Result<(), String> {
        let path = self.current_file();
        match name {
            Some(name) => self.read(name).and_then(|_| replace(&path, &format!("{name}\n"))),
            None if path.exists() => std::fs::remove_file(&path).map_err(|error| failure(&path, error)),
            None => Ok(()),
        }
    }

    fn current_file(&self) -> PathBuf {
        self.dir.join("current-profile")
    }
}

/// Accepts a name that is also a file name. The error does not quote the text, which may be from a file.
pub fn parse_name(text: &str) -> Result<String, String> {
    let is_valid = text.len() <= NAME_BYTES_MAX
        && text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
    is_valid.then(|| text.to_owned()).ok_or_else(|| {
        format!(
            "a profile's name has up to {NAME_BYTES_MAX} ASCII letters, digits, dots, dashes and underscores, \
             and starts with a letter or digit"
        )
    })
}

fn replace(path: &Path, text: &str) -> Result<(), String> {
    let created = private_file::create_dir(path.parent().expect("the file is in the store's directory"));
    created.and_then(|()| private_file::write(path, text)).map_err(|error| failure(path, error))
}

fn missing(name: &str) -> String {
    format!("profile {name} does not exist: list profiles with `tidemark profiles`")
}

fn failure(path: &Path, why: impl std::fmt::Display) -> String {
    format!("{}: {why}", path.display())
}

#[cfg(test)]
#[path = "profiles_test.rs"]
mod tests;
