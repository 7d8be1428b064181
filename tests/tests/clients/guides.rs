//! Runs the commands of the guides as they are printed, in order, in one directory and on default ports.
//!
//! `page` reads the commands of a page, and `shell` runs them. `docs/internals/test-suites.md` has the rules
//! for the pages.

mod page;
mod shell;

use page::Step;
use shell::Shell;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use tidemark_tests::{Broker, binary, directory, kafka_tools, kcat, rerun_in_own_network, root};

/// The first page leaves a cluster running, which the others use.
const PAGES: [&str; 4] = ["getting-started.md", "use/files.md", "use/schemas.md", "use/rest.md"];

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
    if let Some(programs) = std::env::var_os(PROGRAMS_VARIABLE) {
        return run_pages(Path::new(&programs));
    }
    let _serial = crate::serial::lock();
    if Broker::skips_own() || kcat("", &[]).is_none() {
        return;
    }
    let Some(java) = kafka_tools() else { return };
    let programs = directory();
    let tidemark = std::path::absolute(binary()).expect("the path of the binary");
    symlink(tidemark, programs.path().join("tidemark")).expect("linking the binary");
    let quoted = |word: &std::ffi::OsStr| format!("'{}' ", word.to_string_lossy().replace('\'', r"'\''"));
    let options: String = java.get_args().map(quoted).collect();
    for (name, class) in KAFKA_TOOLS {
        // The file of a JVM's performance data is named after its PID, which is not unique across namespaces.
        let script = format!("#!/bin/sh\nexec java -XX:-UsePerfData {options}{class} \"$@\"\n");
        let path = programs.path().join(name);
        std::fs::write(&path, script).expect("writing a script");
        std::fs::set_permissions(&path, PermissionsExt::from_mode(0o755)).expect("making it executable");
    }
    rerun_in_own_network(PROGRAMS_VARIABLE, programs.path());
}

fn run_pages(programs: &Path) {
    let mut shell = Shell::new(programs);
    let mut kept = None;
    for name in PAGES {
        let text = std::fs::read_to_string(root().join("docs").join(name)).expect(name);
        let steps = page::parse(&text).unwrap_or_else(|why| panic!("docs/{name}: {why}"));
        assert!(!steps.is_empty(), "docs/{name} has no commands");
        for (line, step) in steps {
            let done = match &step {
                Step::Run(command) if command.text == INSTALL => Ok(()),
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
