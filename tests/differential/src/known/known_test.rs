//! Tests that the listed differences match docs/reference/differences-from-kafka.md.

use super::*;

#[test]
fn the_compatibility_page_has_one_row_for_each_listed_difference() {
    let path = tidemark_tests::root().join("docs/reference/differences-from-kafka.md");
    let page = std::fs::read_to_string(path).unwrap();
    // The tables of differences that the test observes have an id in their first column.
    let tables = page.split("\n\n").filter(|block| block.starts_with("| id |"));
    let rows = tables.flat_map(|table| table.lines().skip(2));
    let mut on_page: Vec<&str> = rows.map(|row| row.split('`').nth(1).expect("an id in backticks")).collect();
    let mut in_code: Vec<&str> = all().map(|known| known.id).chain([crate::regroup::ID]).collect();
    on_page.sort_unstable();
    in_code.sort_unstable();
    in_code.dedup();
    assert_eq!(on_page, in_code);
}
