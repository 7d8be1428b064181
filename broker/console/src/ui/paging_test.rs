//! Tests the filter and the pages of a list.

use super::*;

fn paging(parameters: &[(&str, &str)]) -> Paging {
    Paging::new(
        "/list",
        parameters.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect(),
    )
}

#[test]
fn page_outside_the_list_becomes_the_nearest_one() {
    for (page, rows) in [("0", 0..50), ("x", 0..50), ("2", 50..100), ("18446744073709551615", 100..101)] {
        assert_eq!(paging(&[("page", page)]).cut((0..101).collect()).0, Vec::from_iter(rows), "page {page}");
    }
}

#[test]
fn links_keep_the_filter_and_the_other_parameters() {
    let paging = paging(&[("id", "a&b"), ("q", " Ord ")]);
    assert!(paging.matches("ORDERS") && !paging.matches("clicks"));
    let [first, _, next, _] = paging.cut(vec![(); PAGE_ROWS + 1]).1.links();
    assert_eq!((first.1, next.1.as_deref()), (None, Some("/list?id=a%26b&q=Ord&page=2")));
}
