//! Tests that client commands reject node options with a hint.

use super::*;
use clap::Parser;

/// kafka-topics takes topic configs with `--config`.
#[test]
fn config_option_on_client_command_suggests_set() {
    let typed = "tidemark topics create tide --config retention.ms=1000";
    let arguments = Arguments::try_parse_from(typed.split(' ')).expect("the value is a valid file name");
    match run(&arguments, |_| async { Ok(()) }) {
        Err(Exit::Usage(why)) => assert!(why.contains("--set KEY=VALUE"), "{why}"),
        other => panic!("{other:?}"),
    }
}
