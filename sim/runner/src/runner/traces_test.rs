//! Tests the extraction of a panic's message from stderr.

use super::*;

#[test]
fn a_panic_is_quoted_without_the_thread_and_the_backtrace() {
    let stderr = "debug output\n\nthread 'seed-4' (8123) panicked at broker/raft/src/lib.rs:7:5:\n\
                  assertion failed\n  left: 1\nstack backtrace:\n   0: main";
    let lines: Vec<String> = stderr.lines().map(String::from).collect();
    let message = "panicked at broker/raft/src/lib.rs:7:5: assertion failed left: 1";
    assert_eq!(panic_message(&lines).as_deref(), Some(message));
    assert_eq!(panic_message(&lines[..2]), None);
    let long_backtrace = [lines, vec!["   1: frame".into(); 40]].concat();
    assert_eq!(crate::runner::worker::cause_of_exit(&long_backtrace), message);
}
