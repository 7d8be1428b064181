//! Installs pinned npm packages under `target`.

use crate::cargo::{self, run_command};
use std::path::PathBuf;
use std::process::Command;

/// Installs the packages in `target/{name}`, unless they are already there, and returns that directory.
pub(crate) fn install(name: &str, packages: &[&str]) -> Result<PathBuf, String> {
    let home = cargo::target_dir().join(name);
    let failed = |why| format!("{}: {why}", home.display());
    std::fs::create_dir_all(&home).map_err(failed)?;
    // installed.txt is written last, so it marks a complete installation of those versions.
    let (installed, wanted) = (home.join("installed.txt"), packages.join("\n"));
    if std::fs::read_to_string(&installed).ok().as_ref() != Some(&wanted) {
        let mut npm = Command::new("npm");
        npm.args(["install", "--loglevel=error", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix"]);
        run_command(npm.arg(&home).args(packages))?;
        std::fs::write(&installed, wanted).map_err(failed)?;
    }
    Ok(home)
}
