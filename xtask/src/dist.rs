//! `cargo xtask dist`: writes a tarball, a Debian package and a Python wheel to `target/dist`.

mod debian;
pub(crate) mod git_install;
pub(crate) mod testing;
pub(crate) mod wheel;

use crate::cargo::run_command;
use crate::{Outcome, arguments, cargo, licences, simulate};
use clap::Parser;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

const VERSION: &str = env!("CARGO_PKG_VERSION");
const SIMULATOR: &str = "tidemark-sim";

/// The shells, and the places of their completion scripts below `share`.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "bash-completion/completions/tidemark"),
    ("fish", "fish/vendor_completions.d/tidemark.fish"),
    ("zsh", "zsh/vendor-completions/_tidemark"),
];

/// The files and directories that both packages have in `share/doc/tidemark`.
const DOCUMENTS: [&str; 6] =
    ["README.md", "CHANGELOG.md", "SECURITY.md", "LICENSE", "docs", "deploy/monitoring"];

/// The directory of the libraries' notices, below the prefix.
const NOTICES: &str = "share/doc/tidemark/third-party";

/// Writes a tarball, a Debian package and a Python wheel to target/dist.
#[derive(Parser)]
struct Options {
    /// Package this binary, instead of the release build.
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
    /// Package this simulator. The default is the `tidemark-sim` beside --binary if there is one, or else the
    /// release build.
    #[arg(long, value_name = "FILE")]
    simulator: Option<PathBuf>,
    /// Also test the packages, the image's commands, the compose files and the Helm chart. Needs root, Go,
    /// helm, etcd, kube-apiserver and kube-controller-manager.
    #[arg(long)]
    test: bool,
}

/// The programs that every package contains.
pub(crate) struct Programs {
    broker: PathBuf,
    simulator: PathBuf,
}

impl Programs {
    pub(crate) fn in_directory(directory: &Path) -> Programs {
        Programs { broker: directory.join("tidemark"), simulator: directory.join(SIMULATOR) }
    }

    fn paths(&self) -> [&Path; 2] {
        [&self.broker, &self.simulator]
    }

    /// Writes copies without symbols to `directory`.
    fn strip_into(&self, directory: &Path) -> Result<Programs, String> {
        fs::create_dir_all(directory).map_err(at(directory))?;
        let stripped = Programs::in_directory(directory);
        for (from, to) in self.paths().into_iter().zip(stripped.paths()) {
            run_command(Command::new("strip").arg("-o").arg(to).arg(from))?;
        }
        Ok(stripped)
    }
}

/// The output of [`package`].
pub(crate) struct Packages {
    /// The stripped binary.
    binary: PathBuf,
    /// The directory of the libraries' notices.
    notices: PathBuf,
    tarball: PathBuf,
    deb: PathBuf,
}

/// How much time to spend on compression.
#[derive(Clone, Copy)]
pub(crate) enum Compression {
    Fast,
    Best,
}

pub(crate) fn run(args: &[String]) -> Outcome {
    let options: Options = arguments::parse(args)?;
    let beside = options.binary.as_ref().map(|binary| binary.with_file_name(SIMULATOR));
    let simulator = options.simulator.or(beside.filter(|path| path.is_file()));
    // Reject a wrong path before a build of several minutes.
    for given in options.binary.iter().chain(&simulator) {
        size(given)?;
    }
    let programs = Programs {
        broker: options.binary.map_or_else(build_broker, Ok)?,
        simulator: simulator.map_or_else(build_simulator, Ok)?,
    };
    println!("packaging {} and {}", programs.broker.display(), programs.simulator.display());
    let output = cargo::target_dir().join("dist");
    let packages = package(&programs, &output, Compression::Best)?;
    let wheel = wheel::package(&programs, &output, Compression::Best)?;
    for file in [&packages.binary, &packages.tarball, &packages.deb, &wheel] {
        println!("{:>6.1} MB  {}", size(file)? as f64 / 1e6, file.display());
    }
    if options.test {
        wheel::test(&wheel)?;
        testing::run(&packages, &[testing::WITHOUT_HELM, testing::RENDERING, testing::LONG].concat())?;
    }
    Ok(())
}

/// Builds the broker that `cargo run --release` and the long tests run, and keeps a copy with its symbols
/// beside the packages.
fn build_broker() -> Result<PathBuf, String> {
    run_command(&mut cargo::command(&["build", "--locked", "--release"]))?;
    let kept = cargo::target_dir().join("dist/tidemark");
    copy(&cargo::target_dir().join("release/tidemark"), &kept)?;
    Ok(kept)
}

/// Builds the simulator of hunts. It must be linked dynamically, because madsim finds the functions of libc
/// that it overrides with `dlsym`.
fn build_simulator() -> Result<PathBuf, String> {
    let mut build = cargo::command(&["build", "--locked", "--release", "--bin", SIMULATOR]);
    // See sim/runner/build.rs.
    run_command(build.args(simulate::BOTH_PROGRAMS).env("TIDEMARK_SIM_STANDALONE", "1"))?;
    Ok(cargo::target_dir().join("release").join(SIMULATOR))
}

/// Writes the tarball and the Debian package to `output`.
pub(crate) fn package(
    programs: &Programs,
    output: &Path,
    compression: Compression,
) -> Result<Packages, String> {
    let name = format!("tidemark-{VERSION}-{}-{}", std::env::consts::ARCH, std::env::consts::OS);
    let tree = output.join(&name);
    remove_dir(&tree)?;
    let stripped = write_prefix(programs, &tree)?;
    let deb = debian::package(&tree, output, compression)?;

    for file in ["server.properties", "tidemark.service"] {
        copy(&cargo::root().join("deploy").join(file), &tree.join("share/tidemark").join(file))?;
    }
    normalize_modes(&tree)?;
    let tarball = output.join(format!("{name}.tar.gz"));
    let gzip = match compression {
        Compression::Fast => "gzip -1",
        Compression::Best => "gzip -9",
    };
    let mut tar = Command::new("tar");
    tar.args(["--create", "--sort=name", "--owner=0", "--group=0", "--use-compress-program", gzip]);
    run_command(tar.arg("--file").arg(&tarball).arg("--directory").arg(output).arg(&name))?;
    Ok(Packages { binary: stripped, notices: tree.join(NOTICES), tarball, deb })
}

/// Writes the files that belong below `/usr` or `/usr/local`, and returns the path of the stripped binary.
fn write_prefix(programs: &Programs, prefix: &Path) -> Result<PathBuf, String> {
    let stripped = programs.strip_into(&prefix.join("bin"))?.broker;
    for (shell, path) in COMPLETIONS {
        let script = output_of(Command::new(&stripped).args(["completions", shell]))?;
        write(&prefix.join("share").join(path), &script)?;
    }
    let manuals = prefix.join("share/man/man1");
    fs::create_dir_all(&manuals).map_err(at(&manuals))?;
    output_of(Command::new(&stripped).arg("man").arg(&manuals))?;
    run_command(Command::new("gzip").args(["-9", "--no-name", "--recursive"]).arg(&manuals))?;
    for document in DOCUMENTS.map(|name| cargo::root().join(name)) {
        copy(&document, &prefix.join("share/doc/tidemark").join(document.file_name().unwrap_or_default()))?;
    }
    licences::write_notices(&prefix.join(NOTICES))?;
    Ok(stripped)
}

/// Makes the files readable by all users, whatever the umask.
fn normalize_modes(tree: &Path) -> Outcome {
    run_command(Command::new("chmod").args(["-R", "u=rwX,go=rX"]).arg(tree))
}

/// Copies a file or a directory.
fn copy(from: &Path, to: &Path) -> Outcome {
    create_parent(to)?;
    run_command(Command::new("cp").arg("-RT").arg(from).arg(to))
}

pub(crate) fn write(path: &Path, text: &str) -> Outcome {
    create_parent(path)?;
    fs::write(path, text).map_err(at(path))
}

fn make_executable(path: &Path) -> Outcome {
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).map_err(at(path))
}

fn remove_dir(path: &Path) -> Outcome {
    if path.exists() { fs::remove_dir_all(path).map_err(at(path)) } else { Ok(()) }
}

fn create_parent(path: &Path) -> Outcome {
    path.parent().map_or(Ok(()), fs::create_dir_all).map_err(at(path))
}

fn size(path: &Path) -> Result<u64, String> {
    Ok(fs::metadata(path).map_err(at(path))?.len())
}

/// The standard output of a command that must succeed.
pub(crate) fn output_of(command: &mut Command) -> Result<String, String> {
    let line = cargo::command_line(command);
    let output = command.output().map_err(|why| format!("{line}: {why}"))?;
    if !output.status.success() {
        return Err(format!("{line} {}: {}", output.status, String::from_utf8_lossy(&output.stderr).trim()));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Adds a path to an I/O error.
pub(crate) fn at(path: &Path) -> impl Fn(std::io::Error) -> String {
    move |why| format!("{}: {why}", path.display())
}
