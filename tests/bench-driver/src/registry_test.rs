//! Tests the size of the produced records, and the verdicts of the registry's benchmark.

use super::*;

#[test]
fn records_have_the_stated_size() {
    assert_eq!(loads::json_value().to_string().len(), loads::RECORD_BYTES);
    assert_eq!(loads::avro_value(1).len(), loads::RECORD_BYTES);
}

#[test]
fn verdicts_use_the_99th_percentile_and_the_ratios_within_rounds() {
    let with_slow =
        |slow| Lookups { uncached: vec![1.0], open_loop: [vec![1.0; 100 - slow], vec![5.0; slow]].concat() };
    let run =
        |megabytes_per_second, cpu_per_gigabyte| vec![Produced { megabytes_per_second, cpu_per_gigabyte }];
    let [verdicts, ..] = tables(&Figures {
        lookups: [with_slow(1), with_slow(2)],
        starts: vec![Start { ready: 0.5, first_response: 2.5, peak_megabytes: 1.0 }],
        json: [run(400.0, 1.0), run(100.0, 1.0)],
        avro: [run(1.0, 1.0), run(1.0, 1.05), run(1.0, 2.0)],
    });
    let verdicts: Vec<String> = verdicts[1..].iter().map(|line| line[3..].join(" ")).collect();
    assert_eq!(verdicts, ["1.00 met", "5.00 missed", "0.50 met", "2.50 missed", "4.00 missed", "1.05 met"]);
}
