//! Builds the Debian package with `dpkg-deb`, from the files in `deploy`.

use super::{
    Compression, NOTICES, Programs, VERSION, at, copy, make_executable, normalize_modes, output_of,
    remove_dir, write,
};
use crate::{Outcome, cargo};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const SETTINGS: &str = "etc/tidemark/server.properties";

/// Writes a package to `output` that installs `prefix` as `/usr`, and returns its path.
pub(super) fn package(prefix: &Path, output: &Path, compression: Compression) -> Result<PathBuf, String> {
    let (deploy, work) = (cargo::root().join("deploy"), output.join("deb"));
    let tree = work.join("debian/tidemark");
    remove_dir(&work)?;
    copy(prefix, &tree.join("usr"))?;
    copy(&deploy.join("server.properties"), &tree.join(SETTINGS))?;
    copy(&deploy.join("tidemark.service"), &tree.join("lib/systemd/system/tidemark.service"))?;
    write_copyright(&tree.join("usr"))?;

    let architecture = output_of(Command::new("dpkg").arg("--print-architecture"))?;
    let kibibytes = output_of(Command::new("du").args(["-sk", "--apparent-size"]).arg(&tree))?;
    let template = deploy.join("debian/control");
    let control = fs::read_to_string(&template)
        .map_err(at(&template))?
        .replace("@VERSION@", VERSION)
        .replace("@ARCHITECTURE@", architecture.trim())
        .replace("@SIZE@", kibibytes.split_whitespace().next().unwrap_or_default())
        .replace("@LIBRARIES@", &libraries(&work, &Programs::in_directory(&tree.join("usr/bin")))?);
    write(&tree.join("DEBIAN/control"), &control)?;
    write(&tree.join("DEBIAN/conffiles"), &format!("/{SETTINGS}\n"))?;
    for script in ["postinst", "prerm", "postrm"] {
        copy(&deploy.join("debian").join(script), &tree.join("DEBIAN").join(script))?;
        make_executable(&tree.join("DEBIAN").join(script))?;
    }
    normalize_modes(&tree)?;

    let deb = output.join(format!("tidemark_{VERSION}_{}.deb", architecture.trim()));
    let level = match compression {
        Compression::Fast => ["-Zgzip", "-z1"],
        Compression::Best => ["-Zxz", "-z6"],
    };
    let mut build = Command::new("dpkg-deb");
    output_of(build.args(level).args(["--root-owner-group", "--build"]).arg(&tree).arg(&deb))?;
    remove_dir(&work)?;
    Ok(deb)
}

/// Writes the licence and the notices to `copyright`, the only document that Debian's slim images install.
fn write_copyright(prefix: &Path) -> Outcome {
    let read = |path: PathBuf| fs::read_to_string(&path).map_err(at(&path));
    let parts = [read(cargo::root().join("LICENSE"))?, read(prefix.join(NOTICES).join("NOTICES.txt"))?];
    write(&prefix.join("share/doc/tidemark/copyright"), &parts.join("\n"))
}

/// The packages and versions of the shared libraries that the programs need.
fn libraries(work: &Path, programs: &Programs) -> Result<String, String> {
    // dpkg-shlibdeps runs only in a source package.
    write(&work.join("debian/control"), "Source: tidemark\n\nPackage: tidemark\nArchitecture: any\n")?;
    let output =
        output_of(Command::new("dpkg-shlibdeps").arg("-O").args(programs.paths()).current_dir(work))?;
    let libraries = output.trim().strip_prefix("shlibs:Depends=");
    libraries.map(str::to_owned).ok_or_else(|| format!("unexpected output of dpkg-shlibdeps: {output}"))
}
