//! Tests that client commands reject node options with a hint, and their default brokers.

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

#[test]
fn default_brokers_include_the_local_cluster_only_if_it_has_the_default_address() {
    let brokers = |local: &str| {
        Brokers(default_brokers(&local.split(',').map(str::to_owned).collect::<Vec<_>>())).to_string()
    };
    assert_eq!(brokers("127.0.0.1:9091,127.0.0.1:9092,remote:1"), "127.0.0.1:9092,127.0.0.1:9091");
    assert_eq!(brokers("127.0.0.1:7000,127.0.0.1:7001"), DEFAULT_BROKER);
}
