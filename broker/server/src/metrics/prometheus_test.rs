//! Tests for the Prometheus text format.

use super::*;

#[test]
fn label_values_are_escaped() {
    let mut text = MetricsWriter::default();
    text.family("a", MetricType::Gauge, "As.");
    text.sample("a", &[("of", "x\"} 1\ny\\"), ("n", "2")], 1.5);
    text.single("b", MetricType::Counter, "Bs.", 3);
    let expected = "# HELP a As.\n# TYPE a gauge\na{of=\"x\\\"} 1\\ny\\\\\",n=\"2\"} 1.5\n# HELP b Bs.\n# TYPE b counter\nb 3\n";
    assert_eq!(text.finish(), expected);
}

#[test]
fn control_characters_in_labels_are_escaped_and_stay_distinct_from_their_escapes() {
    let mut text = MetricsWriter::default();
    text.sample("a", &[("group", "\x1b[2J\r")], 1);
    text.sample("a", &[("group", r"\u{1b}")], 2);
    let expected = [r#"a{group="\\u{1b}[2J\\u{d}"} 1"#, r#"a{group="\\u{5c}u{1b}"} 2"#];
    assert_eq!(text.finish().lines().collect::<Vec<_>>(), expected);
}

#[test]
fn long_names_are_bounded_and_stay_distinct() {
    let at_limit = "x".repeat(NAME_BYTES_MAX);
    assert_eq!(bounded(&at_limit), at_limit);
    let [a, b] = ["a", "b"].map(|end| bounded(&format!("x{}{end}", "é".repeat(16_000))).into_owned());
    assert_ne!(a, b);
    assert!(a.len() < NAME_BYTES_MAX + 20 && a.starts_with("xé"), "{a}");
}
