//! Rejects machine-specific paths, which would be meaningless on any other machine.

use super::{File, Violation};

/// Built with `concat!` so that this file does not contain the forbidden paths.
const FORBIDDEN: &[&str] =
    &[concat!("/wo", "rk/"), concat!("/ro", "ot"), concat!("/ho", "me/"), concat!("/tm", "p/")];

/// The log directory in Kafka's default server.properties, which is allowed.
const KAFKA_DEFAULT_LOG_DIR: &str = "/tmp/kraft-combined-logs";

pub(super) fn check(file: &File) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (number, line) in file.text.lines().enumerate() {
        let line = line.replace(KAFKA_DEFAULT_LOG_DIR, "");
        for forbidden in FORBIDDEN {
            if starts_a_path(&line, forbidden) {
                violations.push(Violation::new(
                    &file.path,
                    number + 1,
                    format!("contains a machine-specific path: {forbidden}"),
                ));
            }
        }
    }
    violations
}

/// Whether `needle` occurs at the start of a path and ends at a name boundary.
fn starts_a_path(line: &str, needle: &str) -> bool {
    line.match_indices(needle).any(|(at, _)| {
        let before = line[..at].chars().next_back();
        let after = line[at + needle.len()..].chars().next();
        let begins = !before.is_some_and(|c| c.is_alphanumeric() || "._-}$/".contains(c));
        let ends =
            !needle.ends_with(char::is_alphabetic) || !after.is_some_and(|c| c.is_alphanumeric() || c == '_');
        begins && ends
    })
}

#[cfg(test)]
#[path = "machine_test.rs"]
mod tests;
