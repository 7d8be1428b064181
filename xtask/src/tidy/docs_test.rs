//! Breaks each rule for the documentation in a small tree of files.

use super::*;

/// The violations of a rule, as `PATH:LINE`.
fn found(rule: impl Fn(&Tree) -> Vec<Violation>, files: &[(&str, &str)]) -> Vec<String> {
    let images = ["docs/images/a.png".to_string()];
    let violations = rule(&Tree::new(files.iter().copied(), &images));
    violations.iter().map(|violation| format!("{}:{}", violation.path, violation.line)).collect()
}

#[test]
fn page_missing_from_the_index_is_rejected() {
    let files = [("docs/README.md", "[A](use/a.md)"), ("docs/use/a.md", "[B](b.md)"), ("docs/use/b.md", "")];
    assert_eq!(found(index::check, &files), ["docs/use/b.md:0"]);
}

#[test]
fn only_reference_pages_may_exceed_the_size_limit() {
    let long = "a".repeat(index::PAGE_BYTES_MAX + 1);
    let files = [
        ("docs/README.md", "[A](a.md) [B](b.md) [C](reference/c.md)"),
        ("docs/a.md", &long),
        ("docs/b.md", &long[1..]),
        ("docs/reference/c.md", &long),
    ];
    assert_eq!(found(index::check, &files), ["docs/a.md:0"]);
}

#[test]
fn link_needs_its_file_and_its_heading() {
    let target = "# Kafka's `acks=0`\n## Limits\n### Limits\n```sh\n# comment\n```";
    let check = |text| found(links::check, &[("docs/use/a.md", text), ("docs/b.md", target)]);
    for valid in [
        "[b](../b.md#kafkas-acks0) [b](../b.md#limits-1) ![a](../images/a.png) [all](../images/)",
        "# Own\n[here](#own) [site](https://example.com/a.md) `[code](c.md)`\n```\n[code](c.md)\n```",
    ] {
        assert!(check(valid).is_empty(), "{valid}");
    }
    for broken in ["[`b`](b.md)", "[b](../b.md#comment)", "[b](#limits)", "[b](../../../docs/b.md)"] {
        assert_eq!(check(broken), ["docs/use/a.md:1"], "{broken}");
    }
}

#[test]
fn quoted_path_must_exist() {
    let check = |text| found(paths::check, &[("a.md", text), ("broker/log/src/swap.rs", "")]);
    assert!(
        check("`broker/log/` `src/swap.rs` `broker/NAME.rs` `broker/*.rs` `text/csv` `x_test.rs`").is_empty()
    );
    for missing in ["`broker/logs`", "`broker/src/swap.rs`", "`log/swap.rs`", "`wap.rs`"] {
        assert_eq!(check(missing), ["a.md:1"], "{missing}");
    }
}

#[test]
fn page_that_another_file_names_must_exist() {
    let check = |text| found(paths::check, &[("alerts.yaml", text), ("docs/a.md", "# Disks")]);
    assert!(check("See docs/a.md#disks, https://example.com/tidemark/docs/b.md and docs/a.md.").is_empty());
    for missing in ["docs/b.md", "docs/a.md#logs", "\"/../docs/b.md\"", "/usr/share/doc/tidemark/docs/b.md"] {
        assert_eq!(check(missing), ["alerts.yaml:1"], "{missing}");
    }
}

#[test]
fn quoted_message_must_be_in_production_code() {
    let page = "| `cannot open … of the log: …: Permission denied` | `not a message` |\n\
                | `cannot open`, `in a comment` | |\n\
                | `in a test` | cause |";
    let files = [
        (messages::PAGE, page),
        ("broker/a.rs", "// in a comment\nwarn!(\"cannot open {file} of \\\n    the log: {error}\");"),
        ("broker/a_test.rs", "\"in a test\""),
    ];
    assert_eq!(found(messages::check, &files), [2, 3].map(|line| format!("{}:{line}", messages::PAGE)));
}

#[test]
fn architecture_lists_exactly_the_allowed_dependencies() {
    let allowed: [(&str, &[&str]); 3] =
        [("broker/model", &[]), ("broker/log", &["tidemark-records", "tidemark-model"]), ("xtask", &[])];
    let allowed = allowed.map(|(directory, packages)| (directory.to_string(), packages)).into();
    let check = |row: &str| {
        let page = format!("| 0 | `broker/model` | ids | – |\n{row}");
        found(|tree| architecture::check(tree, &allowed), &[("ARCHITECTURE.md", &page)])
    };
    assert!(check("| 2 | `broker/log` | logs | model, records |").is_empty());
    assert_eq!(check("| 2 | `broker/log` | logs | model |"), ["ARCHITECTURE.md:2"]);
    assert_eq!(check("| 2 | `broker/log` | logs | model, raft, records |"), ["ARCHITECTURE.md:2"]);
    assert_eq!(check(""), ["ARCHITECTURE.md:0"]);
}
