//! Tests that client commands reject node options with a hint.

use super::*;
use clap::Parser;

/// kafka-topics takes topic configs with `--config`.
#[test]
fn a_topics_settings_in_the_place_of_a_nodes_file_are_told_with_what_to_do() {
    let typed = "tidemark topics create tide --config retention.ms=1000";
    let arguments = Arguments::try_parse_from(typed.split(' ')).expect("a file may be called so");
    match run(&arguments, |_| async { Ok(()) }) {
        Err(Exit::Usage(why)) => assert!(why.contains("--set KEY=VALUE"), "{why}"),
        other => panic!("{other:?}"),
    }
}
