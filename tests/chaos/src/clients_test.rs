//! Tests for parsing producer output and library names.

use super::*;

#[test]
fn error_count_is_parsed_from_producer_output() {
    assert_eq!(errors("errors: 0\n"), Ok((0, vec![])));
    let output = "warming up\nerrors: 12\n1/5: timed out\n1/6: timed out\n";
    assert_eq!(errors(output), Ok((12, vec!["1/5: timed out".to_string(), "1/6: timed out".to_string()])));
    assert!(errors("").is_err());
    assert!(errors("errors: many").is_err());
}

#[test]
fn library_name_round_trips() {
    for library in [Library::Librdkafka, Library::Java, Library::FranzGo] {
        assert_eq!(library.to_string().parse(), Ok(library));
    }
    assert!("sarama".parse::<Library>().is_err());
}
