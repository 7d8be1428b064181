//! Tests that each listed difference has one reason: a row in docs/reference/differences-from-kafka.md, or a
//! comment above its rule.

use super::*;
use std::fs;

/// The start of a comment that gives a reason. The id, a backtick, a colon and the reason follow.
const REASON: &str = "// Difference `";

/// The ids of the page. The tables of differences that the test observes have one in their first column.
fn ids_on_page() -> Vec<String> {
    let path = tidemark_tests::root().join("docs/reference/differences-from-kafka.md");
    let page = fs::read_to_string(path).unwrap();
    let tables = page.split("\n\n").filter(|block| block.starts_with("| id |"));
    let rows = tables.flat_map(|table| table.lines().skip(2));
    rows.map(|row| row.split('`').nth(1).expect("an id in backticks").to_string()).collect()
}

/// The ids that have a reason in a comment of this source. The id's rule must follow the comment.
fn ids_in_comments(source: &str) -> Vec<String> {
    let lines: Vec<&str> = source.lines().map(str::trim_start).collect();
    let mut ids = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let Some(comment) = line.strip_prefix(REASON) else { continue };
        let (id, reason) = comment.split_once("`: ").expect("a reason after the id");
        assert!(!reason.trim().is_empty(), "{id} has no reason");
        let rule = lines[index..].iter().find(|next| !next.starts_with("//")).expect("a rule");
        assert!(rule.contains(&format!("(\"{id}\",")), "the reason of {id} is not above its rule");
        ids.push(id.to_string());
    }
    ids
}

#[test]
fn each_listed_difference_has_one_reason_on_the_page_or_above_its_rule() {
    let mut with_reason = ids_on_page();
    for entry in fs::read_dir(tidemark_tests::root().join("tests/differential/src/known")).unwrap() {
        let source = fs::read_to_string(entry.unwrap().path()).unwrap();
        with_reason.extend(ids_in_comments(&source));
    }
    let mut in_code: Vec<&str> = all().map(|known| known.id).chain([crate::regroup::ID]).collect();
    with_reason.sort_unstable();
    in_code.sort_unstable();
    in_code.dedup();
    assert_eq!(with_reason, in_code);
}
