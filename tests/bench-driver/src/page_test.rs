//! Tests the replacement of a generated part.

use super::*;

#[test]
fn only_the_text_between_the_markers_is_replaced() {
    let page = |text| format!("words\n\n{}\n\n{text}\n\n{END}\n\nmore words\n", begin("scale"));
    assert_eq!(with_generated(&page("old"), "scale", "new\n").unwrap(), page("new"));
    assert!(with_generated(&page("old"), "console", "new\n").is_err());
}
