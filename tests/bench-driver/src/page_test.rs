//! Tests the replacement of a generated part, and that the README agrees with the results.

use super::*;
use crate::{cargo, comparison};

/// Checks that the section of the comparison has the README's setup line and each of its figures.
pub(crate) fn assert_readme_quotes_the_comparison(root: &Path) {
    let (readme, results) = (read(root, README).unwrap(), read(root, RESULTS).unwrap());
    let (summary, section) =
        (split(&readme, SUMMARY).unwrap().1, split(&results, comparison::NAME).unwrap().1);
    let setup = summary.lines().find(|line| line.starts_with(SETUP)).expect("a setup line");
    assert!(section.contains(setup), "{RESULTS} lacks {setup}");
    let lines = summary.lines().filter_map(|line| line.strip_prefix("| ")?.strip_suffix(" |")).skip(1);
    let figures: Vec<&str> = lines.flat_map(|line| line.split(" | ").skip(2)).collect();
    assert!(!figures.is_empty());
    for figure in figures {
        assert!(section.contains(&format!("| {figure} |")), "{RESULTS} lacks {figure}");
    }
}

#[test]
fn readme_quotes_the_comparison() {
    assert_readme_quotes_the_comparison(&cargo::root());
}

#[test]
fn only_the_text_between_the_markers_is_replaced() {
    let page = |text| format!("words\n\n{}\n\n{text}\n\n{END}\n\nmore words\n", begin("scale"));
    assert_eq!(with_generated(&page("old"), "scale", "new\n").unwrap(), page("new"));
    assert!(with_generated(&page("old"), "console", "new\n").is_err());
}
