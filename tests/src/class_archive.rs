//! Creates the archive from which a JVM maps Kafka's classes (class data sharing).
//!
//! Without it, a run of one of Kafka's tools spends about half of its CPU time on loading and verifying them.

use crate::broker::directory;
use crate::tools::{lock_directory, root};
use launcher::{Node, Process, Program, free_port, settings};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(120);

/// Returns the JVM options that use the archive of the jars in `cache_dir`, and creates the archive if it is
/// older than they are. `java` has these jars on its class path.
pub(crate) fn options(java: Command, cache_dir: &Path) -> Vec<String> {
    let _lock = lock_directory(cache_dir);
    let archive = cache_dir.join("classes.jsa");
    let modified = |file: &Path| file.metadata().and_then(|metadata| metadata.modified()).ok();
    if modified(&archive) < modified(&cache_dir.join("pom.xml"))
        && let Err(why) = create(java, &archive)
    {
        eprintln!("Kafka's tools start more slowly without a class archive: {why}");
        return Vec::new();
    }
    // Another JDK ignores the archive, and would add a warning to the tool's output.
    vec![format!("-XX:SharedArchiveFile={}", archive.display()), "-Xlog:cds*=off".to_owned()]
}

fn create(mut java: Command, archive: &Path) -> Result<(), String> {
    let (scratch, port) = (directory(), free_port());
    let (data, settings) = (scratch.path().join("data"), settings::loopback_member(1, port, &[free_port()]));
    // LoadClasses.java formats and starts the node in its own JVM.
    let config = Node::new(Program::Kafka(Vec::new()), data, port, settings).settings_file()?;
    let (partial, log) = (archive.with_extension("partial"), archive.with_extension("log"));
    java.arg(format!("-XX:ArchiveClassesAtExit={}", partial.display()));
    java.arg(root().join("tests/kafka-tools/LoadClasses.java")).arg(config).arg(format!("127.0.0.1:{port}"));
    if !Process::spawn("LoadClasses.java", &mut java, &log)?.wait(TIMEOUT)?.success() {
        return Err(format!("LoadClasses.java failed; see {}", log.display()));
    }
    std::fs::rename(&partial, archive).map_err(|why| format!("{}: {why}", partial.display()))
}
