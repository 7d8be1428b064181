//! Tests the axes and the layout of the charts.

use super::*;

fn ticks(values: &[f64]) -> Vec<f64> {
    Axis::containing(values.iter().copied()).ticks
}

#[test]
fn axis_ends_at_the_nearest_ticks_around_its_values() {
    assert_eq!(ticks(&[0.3, 7.0]), [0.2, 0.5, 1.0, 2.0, 5.0, 10.0]);
    assert_eq!(ticks(&[3.0, 10_000.0]), [1.0, 10.0, 100.0, 1000.0, 10_000.0]);
}

#[test]
fn axis_of_one_value_has_a_length() {
    assert_eq!(ticks(&[10.0]), [10.0, 20.0]);
}

#[test]
fn larger_values_are_drawn_further_right_and_higher() {
    let points = vec![(1.0, 1.0), (10.0, 10.0), (100.0, 100.0)];
    let panel = || {
        let series = Series { label: "only", colour: "red", dashes: "none", points: points.clone() };
        Panel { title: "panel".to_string(), series: vec![series] }
    };
    let svg = draw("title", ["x", "y"], &[panel(), panel(), panel()]);
    assert!(svg.contains(r#"points="68.0,258.0 240.0,145.0 412.0,32.0""#), "{svg}");
    assert!(svg.contains(r#"viewBox="0 0 880 676""#) && svg.contains("translate(0 366)"), "{svg}");
    assert_eq!(svg.matches(">only<").count(), 1, "the legend names each line once");
}
