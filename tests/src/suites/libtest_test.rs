//! Tests for parsing cargo's messages and test binary output.

use super::*;

#[test]
fn test_binaries_are_read_from_cargo_messages() {
    let messages = "{\"target\":{\"name\":\"serde\"},\"executable\":null}\n{\"executable\":\"/t/deps/test_admin-0f1\",\"fresh\":true}\n";
    let programs = programs(messages);
    assert_eq!(programs, [PathBuf::from("/t/deps/test_admin-0f1")]);
    assert_eq!(stem(&programs[0]), "test_admin");
}

#[test]
fn ignored_test_counts_as_skipped() {
    let outcome_of = |success, output: &str| outcome(&ProcessResult { success, output: output.to_string() });
    assert_eq!(outcome_of(true, "test result: ok. 1 passed; 0 failed; 0 ignored"), Outcome::Passed);
    assert_eq!(outcome_of(true, "test result: ok. 0 passed; 0 failed; 1 ignored"), Outcome::Skipped);
    assert_eq!(outcome_of(false, ""), Outcome::Failed);
}
