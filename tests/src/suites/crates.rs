//! Fetches published crates together with their tests.

use crate::process::run_checked;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A cargo command without this workspace's `RUSTFLAGS`, which are only for the simulator.
pub(crate) fn cargo() -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.env("RUSTFLAGS", "");
    command
}

/// Copies one folder of a crate's source, or all of it (`.`), to `to`. Cargo fetches the crate from its
/// configured registry.
pub(crate) fn copy(name: &str, version: &str, folder: &str, to: &Path) -> Result<(), String> {
    let parent = to.parent().expect("a folder below target");
    let project = parent.join("fetch");
    let written = std::fs::create_dir_all(&project).and_then(|()| {
        // `[workspace]` stops cargo from treating the project as a member of the enclosing workspace.
        let manifest = format!(
            "[package]\nname = \"fetch\"\nversion = \"0.0.0\"\nedition = \"2024\"\n[lib]\npath = \"lib.rs\"\n\
             [dependencies]\n{name} = \"={version}\"\n[workspace]\n"
        );
        std::fs::write(project.join("lib.rs"), "")?;
        std::fs::write(project.join("Cargo.toml"), manifest)
    });
    written.map_err(|why| format!("{}: {why}", project.display()))?;
    let metadata =
        run_checked(cargo().args(["metadata", "--format-version=1", "--quiet"]).current_dir(&project))?;
    let source = source(&metadata, name, version).ok_or_else(|| format!("cargo has not fetched {name}"))?;
    // Remove the remains of an interrupted copy.
    let _ = std::fs::remove_dir_all(to);
    run_checked(Command::new("cp").arg("-R").arg(source.join(folder)).arg(to))?;
    // The crate's pinned toolchain may not be installed, and the versions locked for it may not build with
    // this workspace's toolchain.
    if std::fs::remove_file(to.join("rust-toolchain.toml")).is_ok() {
        let _ = std::fs::remove_file(to.join("Cargo.lock"));
    }
    Ok(())
}

/// Finds a crate's folder in the output of `cargo metadata`. The folder name is the crate's name and version,
/// followed by any build metadata.
fn source(metadata: &str, name: &str, version: &str) -> Option<PathBuf> {
    let manifests = metadata.split("\"manifest_path\":\"").skip(1).filter_map(|rest| rest.split('"').next());
    let mut folders = manifests.filter_map(|manifest| Path::new(manifest).parent());
    let wanted = format!("{name}-{version}");
    let is_wanted = |folder: &&Path| {
        let name = folder.file_name().map(|name| name.to_string_lossy().into_owned());
        name.is_some_and(|name| name.split('+').next() == Some(&*wanted))
    };
    folders.find(is_wanted).map(Path::to_path_buf)
}

#[cfg(test)]
#[path = "crates_test.rs"]
mod tests;
