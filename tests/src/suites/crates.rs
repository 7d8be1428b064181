//! Crates as their authors publish them, with the tests that they ship.

use crate::process::done;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Cargo itself. This workspace's flags, which are for its simulator, are not for others.
pub(crate) fn cargo() -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.env("RUSTFLAGS", "");
    command
}

/// A copy of a folder of a crate's source, or of all of it (`.`), in `to`. Cargo fetches it from wherever it is configured to.
pub(crate) fn copy(name: &str, version: &str, folder: &str, to: &Path) -> Result<(), String> {
    let above = to.parent().expect("a folder below target");
    let project = above.join("fetch");
    let written = std::fs::create_dir_all(&project).and_then(|()| {
        // It has a workspace of its own: else cargo would look for it in the one around it.
        let manifest = format!(
            "[package]\nname = \"fetch\"\nversion = \"0.0.0\"\nedition = \"2024\"\n[lib]\npath = \"lib.rs\"\n\
             [dependencies]\n{name} = \"={version}\"\n[workspace]\n"
        );
        std::fs::write(project.join("lib.rs"), "")?;
        std::fs::write(project.join("Cargo.toml"), manifest)
    });
    written.map_err(|why| format!("{}: {why}", project.display()))?;
    let metadata = done(cargo().args(["metadata", "--format-version=1", "--quiet"]).current_dir(&project))?;
    let source = source(&metadata, name, version).ok_or_else(|| format!("cargo has not fetched {name}"))?;
    // What an earlier copy left that was cut short.
    let _ = std::fs::remove_dir_all(to);
    done(Command::new("cp").arg("-R").arg(source.join(folder)).arg(to))?;
    // Its authors' compiler need not be here, and the versions that they have locked for it need not build with this workspace's.
    if std::fs::remove_file(to.join("rust-toolchain.toml")).is_ok() {
        let _ = std::fs::remove_file(to.join("Cargo.lock"));
    }
    Ok(())
}

/// The folder of a crate in what `cargo metadata` tells. It has the crate's name and version, and more where that has build metadata.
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
