//! Reports skipped tests, which Rust's test runner would count as passed.

use std::fs::OpenOptions;
use std::io::Write;

/// Prints a notice, and appends the test's name and the reason to the file `TIDEMARK_SKIP_LOG`, if set.
pub(crate) fn report(why: &str) {
    eprintln!("skipped: {why}");
    let Some(path) = std::env::var_os("TIDEMARK_SKIP_LOG") else { return };
    // Cargo names a test program NAME-HASH, and the test runner names each thread after its test.
    let program = std::env::current_exe().expect("the path of this program");
    let program = program.file_name().unwrap_or_default().to_string_lossy();
    let line = match std::thread::current().name() {
        Some("main") | None => format!("{program}\t{why}\n"),
        Some(test) => format!("{}::{test}\t{why}\n", program.split('-').next().unwrap_or_default()),
    };
    let file = OpenOptions::new().append(true).create(true).open(path);
    file.and_then(|mut file| file.write_all(line.as_bytes())).expect("writing to TIDEMARK_SKIP_LOG");
}
