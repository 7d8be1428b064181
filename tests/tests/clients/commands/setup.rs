//! Tests what a user or a packager sets up once: environment variables, completions and man pages.

use std::process::Command;
use tidemark_tests::{Broker, Output, binary, directory, run};

fn tidemark(arguments: &[&str], variables: &[(&str, &str)]) -> Output {
    run(Command::new(binary()).args(arguments).envs(variables.iter().copied()), b"")
}

#[test]
fn variable_names_the_broker_unless_the_option_does() {
    let broker = Broker::start(&[]);
    let address = &broker.address();
    let create = ["topics", "create", "variable", "--config", "retention.ms=5000"];
    tidemark(&create, &[("TIDEMARK_BOOTSTRAP_SERVER", address)]).expect("creating the topic");
    let invalid = [("TIDEMARK_BOOTSTRAP_SERVER", "a:b")];
    let described = tidemark(&["topics", "describe", "variable", "-b", address], &invalid);
    assert!(described.text().contains("retention.ms=5000"), "{described:?}");
    let failed = tidemark(&["topics"], &invalid);
    assert!(failed.stderr.contains("TIDEMARK_BOOTSTRAP_SERVER: bootstrap.servers must be"), "{failed:?}");
}

#[test]
fn bash_completes_commands_and_options() {
    let script = tidemark(&["completions", "bash"], &[]).expect("the script").text();
    for (words, expected) in
        [("tidemark cons", "consume\n"), ("tidemark consume --from-b", "--from-beginning\n")]
    {
        let complete = format!(
            "{script}\nCOMP_WORDS=({words}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1))\n\
             _tidemark tidemark \"${{COMP_WORDS[-1]}}\" \"${{COMP_WORDS[-2]}}\"; echo \"${{COMPREPLY[@]}}\"\n"
        );
        assert_eq!(run(&mut Command::new("bash"), complete.as_bytes()).expect("bash").text(), expected);
    }
}

#[test]
fn each_listed_command_has_a_man_page() {
    let dir = directory();
    let pages = dir.path().join("man1");
    tidemark(&["man", pages.to_str().unwrap()], &[]).expect("writing the pages");
    let page = |name: &str| std::fs::read_to_string(pages.join(name)).unwrap_or_default();
    assert!(page("tidemark.1").contains(r"tidemark\-consume(1)"));
    assert!(page("tidemark-topics-create.1").contains(r"\-\-bootstrap\-server"));
    assert_eq!(page("tidemark-man.1") + &page("tidemark-help.1"), "");
}
