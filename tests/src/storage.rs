//! Reads a node's log files, with Apache Kafka's DumpLogSegments or as raw bytes.

use crate::tools::{kafka_tools, run};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Returns the output of DumpLogSegments for these files. Panics if the tool reports a problem, which it does
/// with exit code 0.
pub fn dump(options: &[&str], files: &[PathBuf]) -> Option<String> {
    let mut java = kafka_tools()?;
    let files: Vec<String> = files.iter().map(|file| file.display().to_string()).collect();
    java.arg("org.apache.kafka.tools.DumpLogSegments").args(options).args(["--files", &files.join(",")]);
    let output = run(&mut java, b"").expect("DumpLogSegments");
    let text = format!("{}{}", output.text(), output.stderr);
    // A batch that compaction has emptied has no record to match the time index entry, so the tool reports a
    // log timestamp of -1.
    let is_empty_batch =
        |line: &str| line.contains("Index timestamp: ") && line.ends_with(", log timestamp: -1");
    let mismatches = text.lines().filter(|line| line.contains("Index timestamp: "));
    let explained = mismatches.clone().next().is_some() && mismatches.clone().all(is_empty_batch);
    let is_problem = |line: &&str| {
        line.starts_with("Found ") && !(explained && line.starts_with("Found timestamp mismatch"))
    };
    assert_eq!(text.lines().find(is_problem), None, "{files:?}:\n{text}");
    for finding in ["isvalid: false", "Could not", "Exception"] {
        assert!(!text.contains(finding), "{files:?}:\n{text}");
    }
    Some(text)
}

/// The files in a directory with this suffix, oldest segment first.
pub fn files(directory: &Path, suffix: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).unwrap_or_else(|why| panic!("{}: {why}", directory.display()));
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    files.retain(|file| file.to_string_lossy().ends_with(suffix));
    files.sort();
    files
}

/// The batches of a partition whose broker has stopped, by base offset.
pub fn batches(directory: &Path) -> BTreeMap<u64, Vec<u8>> {
    let mut batches = BTreeMap::new();
    for segment in files(directory, ".log") {
        let bytes = std::fs::read(&segment).unwrap_or_else(|why| panic!("{}: {why}", segment.display()));
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            // The base offset and the batch length.
            let (head, _) =
                rest.split_at_checked(12).unwrap_or_else(|| panic!("partial batch in {segment:?}"));
            let offset = u64::from_be_bytes(head[..8].try_into().expect("eight bytes"));
            let length = u32::from_be_bytes(head[8..].try_into().expect("four bytes")) as usize;
            let batch = rest.split_at_checked(12 + length);
            let (batch, remaining) = batch.unwrap_or_else(|| panic!("partial batch in {segment:?}"));
            assert_eq!(
                batches.insert(offset, batch.to_vec()),
                None,
                "offset {offset} occurs twice in {directory:?}"
            );
            rest = remaining;
        }
    }
    batches
}
