//! Tests for command-line parsing.

use super::*;

fn parse(words: &str) -> Result<Options, String> {
    arguments::parse(&words.split_whitespace().map(str::to_string).collect::<Vec<_>>())
}

#[test]
fn ids_and_options_can_be_mixed() {
    let all = Options { ids: Vec::new(), missing: false, ledger: false, jobs: None };
    assert_eq!(parse(""), Ok(all));
    let ids = vec!["a".to_string(), "b".to_string()];
    assert_eq!(
        parse("a --jobs 3 b --missing --ledger"),
        Ok(Options { ids, missing: true, ledger: true, jobs: NonZeroUsize::new(3) })
    );
}

#[test]
fn invalid_options_are_rejected() {
    for words in ["--jobs", "--jobs 0", "--jobs many", "--leger"] {
        assert!(parse(words).is_err(), "{words}");
    }
}
