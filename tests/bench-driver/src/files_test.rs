//! Tests the generated file and the verdicts of the import benchmark.

use super::*;

#[test]
fn the_file_has_the_requested_size_and_the_reported_rows() {
    let mut file = Vec::new();
    let records = write_orders(&mut file, 10_000).unwrap();
    assert!((10_000..10_200).contains(&file.len()));
    assert_eq!(String::from_utf8(file).unwrap().lines().count() as u64, records + 1);
}

#[test]
fn each_row_has_its_own_rate_and_the_same_memory_limit() {
    let run =
        |peak_megabytes| Import { megabytes_per_cpu_second: 30.0, megabytes_per_second: 1.0, peak_megabytes };
    let [verdicts, _] = tables(&[vec![run(20.0)], vec![run(20.0), run(70.0)]]);
    let verdicts: Vec<&str> = verdicts[1..].iter().map(|line| line[4].as_str()).collect();
    assert_eq!(verdicts, ["missed", "met", "met", "missed"]);
}
