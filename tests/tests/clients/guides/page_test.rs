//! Tests that every command of a page is found, and how output is compared.

use super::*;

fn run(text: &str) -> Command {
    Command { text: text.to_owned(), ..Command::default() }
}

#[test]
fn blocks_are_split_into_commands_with_their_marks_and_output() {
    let page = "Text\n\n    cat > a <<'EOF'\n    1\n\n      2\n    EOF\n    a |\n      b \\\n      c\n\n\
                1. Item\n   more\n\n   <!-- exits with 8 -->\n\n       $ d\n       out\n       $ e\n\n\
                ```json\n    {}\n```\n\n<!-- Ctrl-C: d; prints: end -->\n\n    f\n";
    let expected = [
        (3, Step::Run(run("cat > a <<'EOF'\n1\n\n  2\nEOF"))),
        (8, Step::Run(run("a |\n  b \\\n  c"))),
        (17, Step::Run(Command { output: vec!["out".to_owned()], ..run("d") })),
        (19, Step::Run(Command { exit_code: 8, ..run("e") })),
        (25, Step::Interrupt { command: "d".to_owned(), prints: Some("…end…".to_owned()) }),
        (27, Step::Run(run("f"))),
    ];
    assert_eq!(parse(page).unwrap(), expected);
}

#[test]
fn files_and_blocks_that_need_the_network_are_preparations() {
    let page = "<!-- file: a/b.go -->\n\n```go\n\tc\n```\n\n<!-- needs the network -->\n\n    d\n    e\n";
    let prepare = |text| Step::Run(Command { is_preparation: true, ..run(text) });
    assert_eq!(
        parse(page).unwrap(),
        [(3, Step::Run(save("a/b.go", "\tc"))), (9, prepare("d")), (10, prepare("e"))]
    );
}

#[test]
fn command_that_would_not_be_run_is_an_error() {
    for page in [
        "```sh\nls\n```",
        "```\nls\n```",
        "```text\ntidemark topics\n```",
        "Text\n    ls",
        "- Item\n\n    ls",
        "- Item\n\n  curl localhost",
        "    cat <<EOF\n    1",
        "<!-- skip -->\n\n    ls",
        "<!-- file: a -->\n\n    ls",
        "<!-- exits with 1 -->\n\nText\n\n    ls",
        "    ls\n\n<!-- exits with 1 -->",
    ] {
        assert!(parse(page).is_err(), "{page}");
    }
}

#[test]
fn output_must_have_the_printed_lines_in_order() {
    let has = |patterns: &[&str]| {
        let patterns: Vec<String> = patterns.iter().map(|it| (*it).to_owned()).collect();
        first_missing(&patterns, "id  17\tof a\nother\nend\n").is_none()
    };
    assert!(has(&["id 17 of a", "end"]) && has(&["id … of …"]) && has(&["…the…"]));
    assert!(!has(&["id 17"]) && !has(&["end", "other"]) && !has(&["end", "end"]) && !has(&["en…nd"]));
}
