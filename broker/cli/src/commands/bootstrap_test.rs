//! Tests that client commands reject node options with a hint.

use super::*;

#[test]
fn settings_file_before_a_client_command_is_rejected_with_a_hint() {
    let typed = "tidemark --config retention.ms=1000 topics create tide";
    let arguments = Arguments::from_words(typed.split(' ')).expect("the value is a valid file name");
    match run(&arguments, |_| async { Ok(()) }) {
        Err(Exit::Usage(why)) => assert!(why.contains("--set KEY=VALUE"), "{why}"),
        other => panic!("{other:?}"),
    }
}
