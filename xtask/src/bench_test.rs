//! Tests the arguments of `cargo xtask bench`.

use super::*;

fn parse(line: &str) -> Result<Options, String> {
    Options::parse_arguments(&line.split_whitespace().map(str::to_string).collect::<Vec<_>>())
}

fn names(line: &str) -> Result<Vec<&'static str>, String> {
    Ok(parse(line)?.rows()?.iter().map(|row| row.name).collect())
}

#[test]
fn rows_run_in_the_given_order_and_default_to_all() {
    assert_eq!(
        names("start --no-peer produce-1k --pairs 2 rejoin").unwrap(),
        ["start", "produce-1k", "rejoin"]
    );
    assert_eq!(names("").unwrap().len(), ROWS.len());
}

#[test]
fn later_of_quick_and_pairs_sets_the_number_of_pairs() {
    let pairs = |line| parse(line).unwrap().pairs.map(NonZeroUsize::get);
    assert_eq!(pairs(""), None);
    assert_eq!(pairs("--quick"), Some(1));
    assert_eq!(pairs("--pairs 3 --quick"), Some(1));
    assert_eq!(pairs("--quick --pairs 3"), Some(3));
}

#[test]
fn invalid_arguments_are_rejected() {
    for line in ["no-such-row", "--pairs 0", "--pairs", "sync-many start"] {
        assert!(names(line).is_err(), "{line}");
    }
}
