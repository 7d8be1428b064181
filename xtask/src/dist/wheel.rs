//! Builds the Python wheel from the files in `deploy/python`, and tests it.

use super::{Compression, Programs, VERSION, output_of, remove_dir, testing};
use crate::{Outcome, cargo, licences};
use std::path::{Path, PathBuf};
use std::process::Command;

/// Writes a wheel to `output`, and returns its path.
pub(crate) fn package(
    programs: &Programs,
    output: &Path,
    compression: Compression,
) -> Result<PathBuf, String> {
    let work = output.join("wheel");
    let stripped = programs.strip_into(&work)?;
    let notices = work.join("third-party");
    licences::write_notices(&notices)?;
    let level = match compression {
        Compression::Fast => "0",
        Compression::Best => "9",
    };
    let mut build = Command::new("python3");
    build.arg(cargo::root().join("deploy/python/build_wheel.py")).arg("--notices").arg(notices);
    build.args(["--version", VERSION, "--level", level, "--out"]).arg(output).args(stripped.paths());
    let wheel = output_of(&mut build)?;
    remove_dir(&work)?;
    Ok(wheel.trim_end().into())
}

/// Installs the wheel in a temporary directory, and tests it there. This does not need root.
pub(crate) fn test(wheel: &Path) -> Outcome {
    cargo::run_command(testing::without_root("test_wheel").env("PACKAGES_WHEEL", wheel))
}
