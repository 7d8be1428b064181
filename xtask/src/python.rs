//! The Python clients that tests drive, at the versions of `tests/clients/requirements.txt`, in an environment below `target`.

use crate::cargo;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A Python that has them: `TIDEMARK_PYTHON`, else that of the environment, which is set up unless it is there. An error when there is no
/// Python 3 that can make one, or PyPI does not answer.
pub(crate) fn with_clients() -> Result<PathBuf, String> {
    if let Some(named) = std::env::var_os("TIDEMARK_PYTHON") {
        return Ok(named.into());
    }
    let requirements = cargo::root().join("tests").join("clients").join("requirements.txt");
    let environment = cargo::root().join("target").join("ci-venv");
    let (python, installed) = (environment.join("bin").join("python3"), environment.join("requirements.txt"));
    let failed = |path: &Path, why| format!("{}: {why}", path.display());
    let wanted = std::fs::read(&requirements).map_err(|why| failed(&requirements, why))?;
    // The copy of the requirements is written last: it says which versions the environment holds, whole.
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
        Ok(status) => Err(format!("the Python clients can't be installed: {command:?} {status}")),
        Err(why) => Err(format!("the Python clients can't be installed: {command:?}: {why}")),
    }
}
