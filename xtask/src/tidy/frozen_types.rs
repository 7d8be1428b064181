//! Rejects the use of a frozen type outside its conversions.
//!
//! A frozen type is a struct or an enum that a `deprecated` module of the broker defines. It is released, so
//! it cannot grow, and code that uses it misses what only its successor has.

use super::{File, Violation};

/// The simulator's facade, and the program that uses the released API.
const EXEMPT: [&str; 2] = ["sim/src/", "tests/released-api/"];

/// The released method that each `Runtime` implements with the frozen `Event`.
const RELEASED_SIGNATURE: &str = "fn observe(";

struct FrozenType<'a> {
    name: &'a str,
    /// The directory of the module that exports it.
    directory: &'a str,
}

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let types = Vec::from_iter(files.iter().flat_map(frozen_types));
    let is_exempt = |path: &str| path.contains("/deprecated") || EXEMPT.iter().any(|it| path.starts_with(it));
    let mut violations = Vec::new();
    for file in files.iter().filter(|file| file.path.ends_with(".rs") && !is_exempt(&file.path)) {
        for frozen in types.iter().filter(|it| file.text.contains(it.name)) {
            if let Some(line) = frozen.first_use(file) {
                let why = format!("`{}::{}` is frozen: use its successor", frozen.module(), frozen.name);
                violations.push(Violation::new(&file.path, line, why));
            }
        }
    }
    violations
}

fn frozen_types(file: &File) -> Vec<FrozenType<'_>> {
    let Some((directory, _)) = file.path.split_once("/deprecated").filter(|it| it.0.starts_with("broker/"))
    else {
        return Vec::new();
    };
    let definitions =
        file.text.lines().filter_map(|it| it.strip_prefix("pub struct ").or(it.strip_prefix("pub enum ")));
    definitions.filter_map(|it| Some(FrozenType { name: words(it).next()?, directory })).collect()
}

impl FrozenType<'_> {
    /// The path by which other crates import from the module.
    fn module(&self) -> String {
        self.directory.trim_start_matches("broker/").replace("/src", "").replace('/', "::").replace('-', "_")
    }

    /// The paths that the module has in a file.
    fn modules_in(&self, path: &str) -> Vec<String> {
        let mut modules = vec![self.module(), format!("tidemark_{}", self.module())];
        if let Some((package, inner)) = self.directory.split_once("/src")
            && path.starts_with(&format!("{package}/src/"))
        {
            modules.push(format!("crate{}", inner.replace('/', "::")));
        }
        if path.rsplit_once('/').is_some_and(|it| it.0 == self.directory)
            && !super::source::is_test_file(path)
        {
            modules.push("super".into());
        }
        modules
    }

    /// The number of the first line that names or imports the type.
    fn first_use(&self, file: &File) -> Option<usize> {
        let is_ignored =
            |line: &str| line.trim_start().starts_with("//") || line.contains(RELEASED_SIGNATURE);
        let code =
            Vec::from_iter(file.text.lines().map(|line| if is_ignored(line) { "" } else { line })).join("\n");
        let signature_needs_import = file
            .text
            .lines()
            .any(|line| line.contains(RELEASED_SIGNATURE) && line.contains(&format!(" {})", self.name)));
        if signature_needs_import && words(&code).filter(|word| *word == self.name).count() == 1 {
            return None;
        }
        let first = self.modules_in(&file.path).into_iter().filter_map(|module| {
            code.match_indices(&format!("{module}::")).find_map(|(at, prefix)| {
                let starts_path = !code[..at].trim_end_matches("::").ends_with(is_in_word);
                (starts_path && selects(&code[at + prefix.len()..], self.name)).then_some(at)
            })
        });
        first.min().map(|at| code[..at].matches('\n').count() + 1)
    }
}

/// Whether the text after a module's `::` selects the module's item `name`, also in a list or with a glob.
fn selects(text: &str, name: &str) -> bool {
    if !text.starts_with('{') {
        return text.starts_with('*') || words(text).next() == Some(name);
    }
    let mut depth = 0;
    for (at, delimiter) in text.match_indices(['{', ',', '}']) {
        depth += i32::from(delimiter == "{") - i32::from(delimiter == "}");
        match depth {
            0 => break,
            1 if selects(text[at + 1..].trim_start(), name) => return true,
            _ => {}
        }
    }
    false
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c| !is_in_word(c))
}

fn is_in_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

#[cfg(test)]
#[path = "frozen_types_test.rs"]
mod tests;
