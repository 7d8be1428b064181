//! Tests of the rules on words and comment width.

use super::*;

fn lines(path: &str, text: &str) -> Vec<usize> {
    check(&File { path: path.to_owned(), text: text.to_owned() })
        .iter()
        .map(|violation| violation.line)
        .collect()
}

#[test]
fn retired_word_is_found_in_prose_and_in_names() {
    let text =
        "// Whoever asks.\nstruct OpenDoors;\nconst PATIENCE_MAX: u8 = 0;\n// The amendment is indoors.";
    assert_eq!(lines("broker/a.rs", text), [1, 2, 3]);
    assert_eq!(lines("docs/a.md", "Read it anew."), [1]);
    assert_eq!(lines("xtask/src/tidy/wording.rs", text), [0; 0]);
}

#[test]
fn released_name_is_accepted_but_does_not_excuse_its_line() {
    assert_eq!(lines("scenarios/a.toml", "former_name = \"whoever_joins\""), [0; 0]);
    assert_eq!(lines("broker/a.rs", "config.patience\nconfig.patience + nobody"), [2]);
}

#[test]
fn wide_comment_is_rejected_outside_a_diagram() {
    let wide = format!("//! {}", "x".repeat(WIDTH_MAX));
    assert_eq!(lines("broker/a.rs", &format!("{wide}\n//! ```text\n{wide}\n//! ```\n{wide}")), [1, 5]);
}
