//! Runs the commands and programs of the guides as they are printed, in order and on default ports.
//!
//! `page` reads the commands of a page, and `shell` runs them. `docs/internals/test-suites.md` has the rules
//! for the pages.

mod page;
mod shell;

use page::Step;
use shell::Shell;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use tempfile::TempDir;
use tidemark_tests::{Broker, binary, directory, has_programs, kafka_tools, rerun_in_own_network, root, run};

/// The first page leaves a cluster running, which the others use.
const PAGES: [&str; 6] = [
    "getting-started.md",
    "concepts.md",
    "first-programs.md",
    "use/files.md",
    "use/schemas.md",
    "use/rest.md",
];

/// The only command that is not run. The binary under test takes the place of its result.
const INSTALL: &str = "cargo install --locked --path broker/bin";

/// Kafka's tools that the pages use, each with its class.
const KAFKA_TOOLS: [(&str, &str); 2] = [
    ("kafka-console-producer", "org.apache.kafka.tools.ConsoleProducer"),
    ("kafka-console-consumer", "org.apache.kafka.tools.consumer.ConsoleConsumer"),
];

/// Inside the network namespace, this variable names the directory with `tidemark` and Kafka's tools.
const PROGRAMS_VARIABLE: &str = "TIDEMARK_GUIDE_PROGRAMS";

#[test]
fn serial_guides_work_as_printed() {
    check(&PAGES, directory, &["kcat", "go", "python3"], add_kafka_tools);
}

#[test]
fn serial_growth_guide_works_as_printed() {
    check(&["operate/grow.md"], directory_on_empty_disk, &["jq"], |_| Some(()));
}

#[test]
fn serial_checklist_works_as_printed() {
    check(&["operate/checklist.md"], directory, &["jq"], |_| Some(()));
}

/// A directory on a tmpfs that ends with the test's namespaces. The balancer misses its goal on a disk that
/// is over its limit, and the machine's disk may be.
fn directory_on_empty_disk() -> TempDir {
    let top = PathBuf::from(std::env::var_os(PROGRAMS_VARIABLE).expect("the test's namespaces")).join("disk");
    std::fs::create_dir(&top).expect("creating the mount point");
    let mut mount = std::process::Command::new("mount");
    run(mount.args(["-t", "tmpfs", "-o", "size=64g", "none"]).arg(&top), b"").expect("mount");
    tempfile::tempdir_in(top).expect("a directory on the tmpfs")
}

/// Runs the pages in the directory from `home` and in a new network. They need `tools` on the `PATH`, and
/// what `add_programs` puts beside `tidemark`.
fn check(pages: &[&str], home: fn() -> TempDir, tools: &[&str], add_programs: fn(&Path) -> Option<()>) {
    if let Some(programs) = std::env::var_os(PROGRAMS_VARIABLE) {
        return run_pages(Shell::new(home(), Path::new(&programs)), pages);
    }
    let _serial = crate::serial::lock();
    let programs = directory();
    if Broker::skips_own() || !has_programs(tools) || add_programs(programs.path()).is_none() {
        return;
    }
    pages.iter().for_each(|name| prepare(name));
    let tidemark = std::path::absolute(binary()).expect("the path of the binary");
    symlink(tidemark, programs.path().join("tidemark")).expect("linking the binary");
    rerun_in_own_network(PROGRAMS_VARIABLE, programs.path());
}

/// Writes a script for each of Kafka's tools. Returns None if Java or Maven is missing.
fn add_kafka_tools(programs: &Path) -> Option<()> {
    let java = kafka_tools()?;
    let quoted = |word: &std::ffi::OsStr| format!("'{}' ", word.to_string_lossy().replace('\'', r"'\''"));
    let options: String = java.get_args().map(quoted).collect();
    for (name, class) in KAFKA_TOOLS {
        // The file of a JVM's performance data is named after its PID, which is not unique across namespaces.
        let script = format!("#!/bin/sh\nexec java -XX:-UsePerfData {options}{class} \"$@\"\n");
        let path = programs.join(name);
        std::fs::write(&path, script).expect("writing a script");
        std::fs::set_permissions(&path, PermissionsExt::from_mode(0o755)).expect("making it executable");
    }
    Some(())
}

/// The steps of a page, each with its line number.
fn steps(name: &str) -> Vec<(usize, Step)> {
    let text = std::fs::read_to_string(root().join("docs").join(name)).expect(name);
    let steps = page::parse(&text).unwrap_or_else(|why| panic!("docs/{name}: {why}"));
    assert!(!steps.is_empty(), "docs/{name} has no commands");
    steps
}

/// The directory with the results of a page's preparations.
fn prepared(name: &str) -> PathBuf {
    root().join("target").join("guides").join(name.trim_end_matches(".md"))
}

/// Saves a page's files and runs its commands that need the network, unless an earlier run has done the
/// same. The commands have the user's environment, with its caches and proxies.
fn prepare(name: &str) {
    let commands = steps(name).into_iter().filter_map(|(_, step)| match step {
        Step::Run(command) if command.is_preparation => Some(command.text + "\n"),
        _ => None,
    });
    let (script, dir) = (commands.collect::<String>(), prepared(name));
    // The copy of the script is written last, so it marks a complete run.
    let copy = dir.join("prepared.sh");
    if script.is_empty() || std::fs::read_to_string(&copy).is_ok_and(|done| done == script) {
        return;
    }
    if dir.exists() {
        std::fs::remove_dir_all(&dir).expect("removing the results of other preparations");
    }
    std::fs::create_dir_all(&dir).expect("creating the directory");
    let mut bash = std::process::Command::new("bash");
    let go_flags = std::env::var("GOFLAGS").unwrap_or_default() + " -buildvcs=false";
    bash.args(["-e", "-x", "-c", &script]).env("GOFLAGS", go_flags).current_dir(&dir);
    run(&mut bash, b"").expect(&format!("preparing docs/{name}"));
    std::fs::write(copy, script).expect("saving the script");
}

fn run_pages(mut shell: Shell, pages: &[&str]) {
    let mut kept = None;
    for name in pages {
        let steps = steps(name);
        if steps.iter().any(|(_, step)| matches!(step, Step::Run(command) if command.is_preparation)) {
            shell.copy_home_from(&prepared(name));
        }
        for (line, step) in steps {
            let done = match &step {
                Step::Run(command) if command.text == INSTALL || command.is_preparation => Ok(()),
                Step::Run(command) => shell.run(command),
                Step::Interrupt { command, prints } => shell.interrupt(command, prints.as_deref()),
            };
            done.unwrap_or_else(|why| panic!("docs/{name}:{line}: {why}"));
        }
        let kept = *kept.get_or_insert(shell.running());
        shell.interrupt_after(kept).unwrap_or_else(|why| panic!("at the end of docs/{name}: {why}"));
    }
    shell.interrupt_after(0).unwrap_or_else(|why| panic!("after the last page: {why}"));
}
