//! Rules on prose and names: no retired words, and comments no wider than the code.

use super::{File, Violation};

/// `max_width` in `rustfmt.toml`, which does not wrap comments itself.
const WIDTH_MAX: usize = 110;

/// Words that have no technical meaning here, and what to write instead.
const RETIRED: &[(&[&str], &str)] = &[
    (&["whoever", "whomever", "nobody", "somebody", "anybody", "everybody"], "the name of the actor"),
    (&["anew"], "again"),
    (&["canvass"], "request tracker"),
    (&["door", "doors"], "acceptor or listener"),
    (&["guest", "guests"], "connection"),
    (&["holdings"], "local replicas"),
    (&["mend", "mends", "mended"], "fix or repair"),
    (&["patience"], "timeout"),
    (&["restless"], "lagging or not closed cleanly"),
    (&["roster"], "coordinator manager"),
    (&["senseless"], "invalid"),
    (&["stranger", "strangers"], "unknown peer"),
    (&["vacancy"], "no active controller"),
    (&["vouch", "vouches", "vouched"], "guarantee"),
];

/// Names with a retired word that users still write.
const RELEASED_NAMES: &str = include_str!("released_names.txt");

/// Files that have to spell out the retired words.
const EXEMPT: &[&str] = &["xtask/src/tidy/wording.rs", "xtask/src/tidy/wording_test.rs"];

/// Checks a Rust, TOML or Markdown file.
pub(super) fn check(file: &File) -> Vec<Violation> {
    if ![".rs", ".toml", ".md"].iter().any(|suffix| file.path.ends_with(suffix)) {
        return Vec::new();
    }
    let checks_words = !EXEMPT.contains(&file.path.as_str());
    let (mut violations, mut in_diagram) = (Vec::new(), false);
    for (index, line) in file.text.lines().enumerate() {
        if checks_words
            && !line.starts_with("former_name = ")
            && let Some((word, instead)) = retired_word(line)
        {
            violations.push(Violation::new(
                &file.path,
                index + 1,
                format!("\"{word}\" is retired: write {instead}"),
            ));
        }
        if file.path.ends_with(".rs") && line.trim_start().starts_with("//") {
            in_diagram ^= line.contains("```");
            let is_table = line.contains("| ");
            if line.chars().count() > WIDTH_MAX && !in_diagram && !is_table {
                violations.push(Violation::new(
                    &file.path,
                    index + 1,
                    format!("comment is wider than {WIDTH_MAX} columns"),
                ));
            }
        }
    }
    violations
}

/// The first retired word of a line, also inside a `snake_case` or `CamelCase` name.
fn retired_word(line: &str) -> Option<(String, &'static str)> {
    let names = line.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    names.flat_map(|name| words(name).into_iter().map(move |word| (name, word))).find_map(|(name, word)| {
        let (_, instead) = RETIRED.iter().find(|(retired, _)| retired.contains(&word.as_str()))?;
        let is_released = |entry: &str| {
            entry.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').any(|part| part == name)
                && line.contains(entry)
        };
        (!RELEASED_NAMES.lines().filter(|entry| !entry.starts_with('#')).any(is_released))
            .then_some((word, *instead))
    })
}

fn words(name: &str) -> Vec<String> {
    let mut spaced = String::with_capacity(name.len());
    let mut previous = '_';
    for c in name.chars() {
        if c.is_ascii_uppercase() && previous.is_ascii_lowercase() {
            spaced.push('_');
        }
        spaced.push(c.to_ascii_lowercase());
        previous = c;
    }
    spaced.split('_').map(str::to_owned).collect()
}

#[cfg(test)]
#[path = "wording_test.rs"]
mod tests;
