//! Tests for command-line parsing.

use super::*;

fn parse(words: &str) -> Result<Options, String> {
    arguments::parse(&words.split_whitespace().map(str::to_string).collect::<Vec<_>>())
}

#[test]
fn omitted_options_have_defaults() {
    let options = parse("").expect("no option is required");
    assert_eq!((options.minutes.as_str(), options.nodes.as_str(), options.seed), ("5", "3", None));
    assert_eq!(options.clients, CLIENTS);
}

#[test]
fn option_values_are_parsed() {
    let options =
        parse("--seed 7 --clients java,librdkafka --keep kept --partitions 1000").expect("valid options");
    assert_eq!((options.seed, options.keep), (Some(7), Some(PathBuf::from("kept"))));
    assert_eq!(options.clients, ["java", "librdkafka"]);
    assert_eq!(options.partitions.as_deref(), Some("1000"));
}

#[test]
fn last_value_of_a_repeated_option_wins() {
    let options = parse("--seed 1 --clients java --seed 2 --clients franz-go").expect("valid options");
    assert_eq!((options.seed, options.clients), (Some(2), vec!["franz-go".to_string()]));
}

#[test]
fn error_names_the_invalid_argument() {
    for (words, named) in [
        ("--seed x", "--seed"),
        ("--node 3", "'--node'"),
        ("--nodes", "--nodes"),
        ("--clients kcat", "'kcat'"),
    ] {
        assert!(parse(words).is_err_and(|why| why.contains(named)), "{words}");
    }
}
