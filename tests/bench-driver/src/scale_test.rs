//! Tests how the count of fenced brokers is read from a node's metrics.

use super::*;

#[test]
fn only_the_line_with_the_whole_name_gives_the_value() {
    let text = "HTTP/1.1 200 OK\r\n\r\n# TYPE fenced counter\nfenced_total 9\nfenced 3\n";
    assert_eq!(metric_value(text, "fenced"), Some(3.0));
    assert_eq!(metric_value(text, "fence"), None);
    assert_eq!(metric_value("bytes{topic=\"a\"} 2\nbytes{topic=\"b\"} 5\n", "bytes"), Some(7.0));
}
