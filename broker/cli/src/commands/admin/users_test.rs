//! Tests the reading of passwords.

use super::*;

#[test]
fn password_is_one_line_without_its_line_ending() {
    for text in ["two words", "two words\n", "two words\r\n\r\n"] {
        assert_eq!(password_line(text).unwrap().expose(), "two words");
    }
    for text in ["", "\n", "hunter2\nhunter3\n", "hunter2 \n"] {
        assert!(!password_line(text).unwrap_err().contains("hunter"), "{text:?}");
    }
}
