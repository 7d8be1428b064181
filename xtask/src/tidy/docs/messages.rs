//! Checks that the broker's source has each message that the troubleshooting page quotes. Operators search
//! that page for the text in their log.

use super::{Tree, Violation, markdown};

pub(super) const PAGE: &str = "docs/operate/troubleshooting.md";

/// Parts of messages that come from the operating system.
const OS_ERRORS: &[&str] = &["Address already in use", "Permission denied"];

pub(super) fn check(tree: &Tree) -> Vec<Violation> {
    let is_source = |path: &str| {
        path.starts_with("broker/") && path.ends_with(".rs") && !crate::tidy::source::is_test_file(path)
    };
    let sources: Vec<String> =
        tree.texts.iter().filter(|(path, _)| is_source(path)).map(|(_, text)| code(text)).collect();
    let mut violations = Vec::new();
    for (number, line) in markdown::lines(tree.text(PAGE)) {
        for message in markdown::cells(line).into_iter().take(1).flat_map(markdown::code_spans) {
            // `…` stands for a variable part.
            let parts = message.split('…').map(|part| part.trim_matches([' ', ':']));
            let parts: Vec<&str> = parts.filter(|part| !OS_ERRORS.contains(part)).collect();
            if !sources.iter().any(|source| parts.iter().all(|part| source.contains(part))) {
                violations.push(Violation::new(
                    PAGE,
                    number,
                    format!("the broker has no message `{message}`"),
                ));
            }
        }
    }
    violations
}

/// A Rust file without its comment lines, and with continued string literals joined.
fn code(text: &str) -> String {
    let lines: Vec<&str> = text.lines().map(str::trim_start).filter(|line| !line.starts_with("//")).collect();
    lines.join("\n").replace("\\\n", "")
}
