//! Tests the coverage report on a small export.

use super::*;

const LCOV: &str = "SF:/r/broker/log/src/a.rs\nDA:1,5\nDA:2,0\nDA:4,0\nDA:5,1\nDA:6,0\nend_of_record\n\
                    SF:/r/sim/src/b.rs\nDA:1,0\nend_of_record\n\
                    SF:/r/broker/log/src/0.rs\nDA:1,1\nend_of_record\n\
                    SF:/r/broker/raft/src/c.rs\nDA:1,1\nend_of_record\n";

const JSON: &str = r#"{"data": [{"files": [{"filename": "/r/broker/log/src/a.rs", "segments": [
    [1, 1, 5, true, true, false], [1, 9, 0, true, true, false], [1, 10, 0, false, false, false],
    [2, 1, 0, true, true, false], [5, 1, 1, true, true, false], [5, 7, 0, true, true, true]
]}]}]}"#;

fn files() -> Files {
    parse(Path::new("/r"), LCOV, JSON).unwrap()
}

#[test]
fn tables_count_lines_and_regions_of_the_broker() {
    let expected = "crate    lines  missed  executed  regions  missed  executed\n\
                    log          6       3    50.0 %        4       2    50.0 %\n\
                    raft         1       0   100.0 %        0       0   100.0 %\n\
                    total        7       3    57.1 %        4       2    50.0 %\n";
    assert_eq!(by_crate(&files()), expected);
    assert!(by_file(&files()).lines().nth(1).unwrap().starts_with("broker/log/src/a.rs "));
}

#[test]
fn uncovered_ranges_span_lines_without_code() {
    let expected = "broker/log/src/a.rs:1:9 (region)\nbroker/log/src/a.rs:2-4\nbroker/log/src/a.rs:6\n";
    assert_eq!(uncovered(&files()), expected);
}

#[test]
fn export_without_the_broker_is_an_error() {
    assert!(parse(Path::new("/elsewhere"), LCOV, JSON).is_err());
}
