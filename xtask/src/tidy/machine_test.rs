//! Tests the rule against machine-specific paths.

use super::*;

fn lines_flagged(text: &str) -> Vec<usize> {
    let file = File { path: "README.md".to_string(), text: text.to_string() };
    check(&file).into_iter().map(|violation| violation.line).collect()
}

#[test]
fn machine_specific_path_is_flagged() {
    for path in FORBIDDEN {
        assert_eq!(lines_flagged(&format!("fine\nsee {path}\n")), [2], "{path}");
        assert_eq!(lines_flagged(&format!("dir=\"{path}/x\"")), [1], "{path}");
    }
}

#[test]
fn similar_text_is_not_flagged() {
    assert_eq!(lines_flagged(concat!("net/wo", "rk/link.rs and /wo", "rkload")), [0usize; 0]);
    assert_eq!(lines_flagged(concat!("/ro", "ot_cause, $HOME/ro", "ot")), [0usize; 0]);
    assert_eq!(lines_flagged(&format!("log.dirs={KAFKA_DEFAULT_LOG_DIR}")), [0usize; 0]);
}
