//! Installs the Python clients of `tests/clients/requirements.txt` in a virtual environment under `target`.

use crate::cargo;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns a Python that has the clients: `TIDEMARK_PYTHON` if set, otherwise the virtual environment's,
/// which is created if necessary. Fails if Python 3 cannot create it or PyPI is unreachable.
pub(crate) fn with_clients() -> Result<PathBuf, String> {
    if let Some(named) = std::env::var_os("TIDEMARK_PYTHON") {
        return Ok(named.into());
    }
    let requirements = cargo::root().join("tests").join("clients").join("requirements.txt");
    let environment = cargo::root().join("target").join("ci-venv");
    let (python, installed) = (environment.join("bin").join("python3"), environment.join("requirements.txt"));
    let failed = |path: &Path, why| format!("{}: {why}", path.display());
    let wanted = std::fs::read(&requirements).map_err(|why| failed(&requirements, why))?;
    // The copy of requirements.txt is written last, so it marks a complete installation of those versions.
    if std::fs::read(&installed).ok().as_ref() != Some(&wanted) {
        println!("installing the Python clients");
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
        Ok(status) => Err(format!("cannot install the Python clients: {command:?} {status}")),
        Err(why) => Err(format!("cannot install the Python clients: {command:?}: {why}")),
    }
}
