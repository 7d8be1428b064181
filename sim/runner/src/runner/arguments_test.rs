//! Tests for parsing the simulator's command line.

use super::*;

fn parse(words: &str) -> Result<Command, clap::Error> {
    Command::try_parse_from(std::iter::once("tidemark-sim").chain(words.split_whitespace()))
}

#[test]
fn options_can_precede_the_name_and_be_repeated() {
    let words = "run --seeds 0..2 --invariant I1 x --invariant I2 --seeds 3..9 --twice --twice";
    let Ok(Command::Run(run)) = parse(words) else { panic!("{words}") };
    assert_eq!((run.name.as_str(), run.seeds, run.twice), ("x", Some((3, 9)), true));
    assert_eq!(run.invariants, ["I1", "I2"]);
}

#[test]
fn name_option_is_separate_from_the_scenario_name() {
    let words = "shrink x --seed 1 --name y --story -z";
    let Ok(Command::Shrink(shrink)) = parse(words) else { panic!("{words}") };
    assert_eq!((shrink.name.as_str(), shrink.file_name.as_deref()), ("x", Some("y")));
    assert_eq!(shrink.description.as_deref(), Some("-z"));
}

#[test]
fn invalid_command_lines_are_errors() {
    for words in [
        "",
        "run",
        "run x y",
        "run x --seeds 5",
        "run x --seed",
        "run x --invariant one_vot",
        "worker x",
        "check-history",
    ] {
        assert!(parse(words).is_err_and(|error| error.use_stderr()), "{words}");
    }
}
