//! Limits the length of functions outside tests. The rule relies on rustfmt's indentation.

use super::source::is_test_file;
use super::{File, Violation};

/// The maximum lines of a function, from `fn` to its closing brace.
const LINES_MAX: usize = 70;

/// Each line is `PATH NAME`, and exempts one function.
const EXCEPTIONS: &str = "xtask/src/tidy/long_functions.txt";

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let list = files.iter().find(|file| file.path == EXCEPTIONS).map_or("", |file| &file.text);
    let mut unused = Vec::from_iter((1..).zip(list.lines()).filter(|(_, line)| !line.starts_with('#')));
    let mut violations = Vec::new();
    for file in files.iter().filter(|file| file.path.ends_with(".rs") && !is_test_file(&file.path)) {
        let lines = Vec::from_iter(file.text.lines());
        for start in 0..lines.len() {
            let Some((name, length)) = function(&lines[start..]).filter(|it| it.1 > LINES_MAX) else {
                continue;
            };
            if let Some(at) = unused.iter().position(|(_, entry)| *entry == format!("{} {name}", file.path)) {
                unused.remove(at);
            } else {
                let why = format!("`{name}` has {length} lines, over {LINES_MAX}: split it into named steps");
                violations.push(Violation::new(&file.path, start + 1, why));
            }
        }
    }
    for (line, entry) in unused {
        let why = format!("`{entry}` is not a function of over {LINES_MAX} lines: remove the entry");
        violations.push(Violation::new(EXCEPTIONS, line, why));
    }
    violations
}

/// The name and the number of lines of the function that starts in the first line.
fn function<'a>(lines: &[&'a str]) -> Option<(&'a str, usize)> {
    let (before, after) = lines[0].split_once("fn ")?;
    let qualifiers = ["pub", "const ", "async ", "unsafe ", "extern "];
    let code = before.trim_start();
    if !code.is_empty() && !qualifiers.iter().any(|it| code.starts_with(it)) {
        return None;
    }
    let indent = &before[..before.len() - code.len()];
    let mut has_body = false;
    let last = lines.iter().position(|line| {
        has_body |= line.ends_with('{');
        if has_body { line.strip_prefix(indent) == Some("}") } else { line.ends_with([';', '}']) }
    })?;
    Some((after.split(['(', '<']).next()?, last + 1))
}

#[cfg(test)]
#[path = "long_functions_test.rs"]
mod tests;
