//! Checks that each crate has the licence, because `cargo package` copies only the directory of the crate.

use super::{File, Violation};

/// Reports each crate that lacks the project's licence.
pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let text = |path: &str| files.iter().find(|file| file.path == path).map(|file| &file.text);
    let members = files.iter().filter(|file| file.text.contains("license.workspace"));
    let licences =
        members.filter_map(|file| Some(format!("{}/LICENSE", file.path.strip_suffix("/Cargo.toml")?)));
    licences
        .filter(|path| text(path) != text("LICENSE"))
        .map(|path| Violation::new(&path, 0, "must be a symbolic link to the project's LICENSE"))
        .collect()
}

#[cfg(test)]
#[path = "packaging_test.rs"]
mod tests;
