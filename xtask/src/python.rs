//! Installs pinned Python packages in virtual environments under `target`.

use crate::cargo;
use crate::file_lock::lock;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns a Python that has the clients: `TIDEMARK_PYTHON` if set, otherwise the virtual environment's,
/// which is created if necessary. Fails if Python 3 cannot create it or PyPI is unreachable.
pub(crate) fn with_clients() -> Result<PathBuf, String> {
    if let Some(named) = std::env::var_os("TIDEMARK_PYTHON") {
        return Ok(named.into());
    }
    environment("tests/clients/requirements.txt", "ci-venv")
}

/// Returns the Python of the environment `target/NAME`, after installing the requirements if they changed.
pub(crate) fn environment(requirements: &str, name: &str) -> Result<PathBuf, String> {
    let requirements = cargo::root().join(requirements);
    let environment = cargo::root().join("target").join(name);
    let (python, installed) = (environment.join("bin").join("python3"), environment.join("requirements.txt"));
    let failed = |path: &Path, why| format!("{}: {why}", path.display());
    let wanted = std::fs::read(&requirements).map_err(|why| failed(&requirements, why))?;
    let _lock = lock(&environment)?;
    // The copy of requirements.txt is written last, so it marks a complete installation of those versions.
    if std::fs::read(&installed).ok().as_ref() != Some(&wanted) {
        println!("installing {}", requirements.display());
        step(Command::new("python3").args(["-m", "venv", "--clear"]).arg(&environment))?;
        let install = ["-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--requirement"];
        step(Command::new(&python).args(install).arg(&requirements))?;
        std::fs::write(&installed, wanted).map_err(|why| failed(&installed, why))?;
    }
    Ok(python)
}

fn step(command: &mut Command) -> Result<(), String> {
    match command.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("cannot install the Python packages: {command:?} {status}")),
        Err(why) => Err(format!("cannot install the Python packages: {command:?}: {why}")),
    }
}
