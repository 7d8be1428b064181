//! Tests for command-line parsing.

use super::*;

fn parse(words: &str) -> Result<Options, String> {
    arguments::parse(&words.split_whitespace().map(str::to_string).collect::<Vec<_>>())
}

#[test]
fn ids_and_options_can_be_mixed() {
    assert_eq!(parse(""), Ok(Options::default()));
    let ids = vec!["a".to_string(), "b".to_string()];
    assert_eq!(
        parse("a --jobs 3 b --missing --ledger"),
        Ok(Options { ids, missing: true, ledger: true, jobs: NonZeroUsize::new(3), ..Options::default() })
    );
}

#[test]
fn invalid_options_are_rejected() {
    for words in ["--jobs", "--jobs 0", "--jobs many", "--leger"] {
        assert!(parse(words).is_err(), "{words}");
    }
}

#[test]
fn options_of_another_mode_are_rejected() {
    assert!(parse("--blind a --set x --cpu-seconds 9 --jobs 1 --profile dev --ledger").is_ok());
    assert!(parse("--generated --sample 9 --in a,b --cpu-seconds 9 --from 1 --profile replay").is_ok());
    assert!(parse("a --profile replay").is_ok());
    assert!(parse("--check a --set x").is_ok());
    assert!(parse("--plant a --set x").is_ok());
    for words in [
        "--blind --check",
        "--blind --missing",
        "--blind --cpu-seconds 0",
        "--cpu-seconds 9",
        "--check --cpu-seconds 9",
        "--check --ledger",
        "--check --profile replay",
        "--set x",
        "--sample 9",
        "--blind --sample 9",
        "--generated a",
        "--generated --ledger",
        "--plant a b",
        "--plant a --unplant a",
    ] {
        assert!(parse(words).is_err(), "{words}");
    }
}
