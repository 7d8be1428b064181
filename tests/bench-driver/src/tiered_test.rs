//! Tests the verdicts and the selection of the rows for tiered storage.

use super::*;
use crate::{cargo, page};

fn parse(line: &str) -> Options {
    Options::parse_arguments(&line.split(' ').map(str::to_string).collect::<Vec<_>>()).unwrap()
}

#[test]
fn verdict_is_on_the_median_ratio_and_needs_both_brokers() {
    let ours = Figure::new("ours", [10.0, 30.0, 40.0]);
    let lines = |theirs: &[f64]| {
        let ratio = Figure::ratio("ratio", &ours, &Figure::new("theirs", theirs.to_vec()));
        tables(&[("row", vec![ratio.with(Limit::AtLeast(1.5))])]).map(|table| table[1].clone())
    };
    assert_eq!(lines(&[10.0, 20.0, 10.0])[0][3..], ["1.50", "met"]);
    assert_eq!(lines(&[10.0, 25.0, 10.0])[0][3..], ["1.20", "missed"]);
    let [verdict, figure] = lines(&[]);
    assert_ne!(verdict[4], "met");
    assert_eq!(figure, ["row", "ratio", "not compared", "0"]);
}

#[test]
fn no_row_needs_the_load_generator_and_one_needs_kafka() {
    for name in ROWS.into_iter().chain([NAME]) {
        let options = parse(name);
        assert_eq!(ROWS.map(|row| options.selects_tiered(row)), ROWS.map(|row| name == NAME || name == row));
        assert!(!options.needs_generator(), "{name}");
        assert_eq!(options.brings_its_own_clients(), ![NAME, DIRECTORY_READ].contains(&name), "{name}");
    }
}

#[test]
fn page_has_the_section_and_describes_each_row() {
    let text = page::read(&cargo::root(), page::with_section(NAME)).unwrap();
    page::split(&text, NAME).unwrap();
    assert_eq!(ROWS.into_iter().find(|row| !text.contains(&format!("`{row}`"))), None);
}
