//! Runs the tests in `tests/packages`, which install and start the packages in their own namespaces.

use super::{Packages, at, output_of};
use crate::cargo::run_command;
use crate::{Outcome, cargo, chaos, python};
use std::path::PathBuf;
use std::process::Command;

/// The tests that need only Debian's and PyPI's packages.
pub(crate) const WITHOUT_HELM: &[&str] = &["test_deb", "test_compose"];
/// The tests that only render the chart. They need helm and Go.
pub(crate) const RENDERING: &[&str] = &["test_chart_objects", "test_chart_upgrades"];
/// The tests that run the chart's pods, and those that need Kubernetes' API server. CI leaves them out.
pub(super) const LONG: &[&str] = &["test_chart", "test_kubernetes"];

/// The Go module that has the definition of ServiceMonitor.
const PROMETHEUS_OPERATOR: &str = "github.com/prometheus-operator/prometheus-operator@v0.92.1";

/// Runs the test modules as root, through sudo if necessary.
pub(crate) fn run(packages: &Packages, modules: &[&str]) -> Outcome {
    let python = python::environment("tests/packages/requirements.txt", "packages-venv")?;
    let mut command = Command::new(if chaos::user_id()? == "0" { "env" } else { "sudo" });
    let files = [
        ("BINARY", &packages.binary),
        ("NOTICES", &packages.notices),
        ("TARBALL", &packages.tarball),
        ("DEB", &packages.deb),
        ("PROMETHEUS", &prometheus()?),
    ];
    command.args(files.map(|(name, path)| format!("PACKAGES_{name}={}", path.display())));
    if modules.iter().any(|module| RENDERING.contains(module)) {
        command.arg(format!("PACKAGES_SERVICE_MONITOR_CRD={}", service_monitor_crd()?.display()));
    }
    command.arg("env").arg(format!("PATH={}:/usr/sbin:/sbin", std::env::var("PATH").unwrap_or_default()));
    command.arg(python).args(["-B", "-m", "unittest", "--verbose"]).args(modules);
    run_command(command.current_dir(cargo::root().join("tests/packages")))
}

/// The command for a test module that needs neither root nor a Python package.
pub(super) fn without_root(module: &str) -> Command {
    let mut command = Command::new("python3");
    command.args(["-B", "-m", "unittest", "--verbose", module]);
    command.current_dir(cargo::root().join("tests/packages"));
    command
}

/// Downloads the custom resource definition into Go's module cache.
fn service_monitor_crd() -> Result<PathBuf, String> {
    let go = |args: &[&str]| output_of(Command::new("go").args(args).arg(PROMETHEUS_OPERATOR));
    go(&["mod", "download"])?;
    let module = PathBuf::from(go(&["list", "-m", "-f", "{{.Dir}}"])?.trim());
    Ok(module.join("example/prometheus-operator-crd/monitoring.coreos.com_servicemonitors.yaml"))
}

/// The directory with `prometheus` and `promtool`. Debian's package is only unpacked, because installing it
/// starts a service.
fn prometheus() -> Result<PathBuf, String> {
    let home = cargo::target_dir().join("prometheus");
    let programs = home.join("usr/bin");
    if !programs.join("promtool").exists() {
        std::fs::create_dir_all(&home).map_err(at(&home))?;
        // Since Debian 13, promtool has its own package.
        let unpack = "apt-get download prometheus && { apt-get download promtool || true; } && \
                      for deb in *.deb; do dpkg-deb --extract $deb .; done";
        output_of(Command::new("sh").args(["-c", unpack]).current_dir(&home))?;
    }
    Ok(programs)
}
