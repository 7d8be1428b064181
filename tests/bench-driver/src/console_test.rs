//! Tests of the console's benchmark.

use super::*;

#[test]
fn step_has_its_counts_and_the_link_to_the_next() {
    let html = |state: &str| {
        format!(
            r#"<a href="/x"><section data-state="{state}" data-records="7" data-bytes="900">
            <a id="next" class="button" href="/console/topics/t?text=a&amp;cursor=0-7">"#
        )
    };
    let next = Some("/console/topics/t?text=a&cursor=0-7".to_owned());
    assert_eq!(parse_step(&html("paused")), Some(Step { records: 7, bytes: 900, next }));
    assert_eq!(parse_step(&html("done")), Some(Step { records: 7, bytes: 900, next: None }));
    assert_eq!(parse_step(&html("failed")), None);
}

#[test]
fn one_slow_response_or_search_misses_its_target() {
    let row = |values: &[f64]| (String::new(), Spread::of_values(values.to_vec()).unwrap());
    let times = vec![row(&[5.0]), row(&[5.0, 5.0, 600.0]), row(&[80.0])];
    let figures = Figures { times, searches: vec![row(&[900.0]), row(&[150.0])], idle: [0.35, 0.3] };
    let verdicts: Vec<String> = tables(&figures)[0].iter().skip(1).map(|line| line[4].clone()).collect();
    assert_eq!(verdicts, ["missed", "met", "missed", "met"]);
}
