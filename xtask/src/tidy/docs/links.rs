//! Rejects a relative link whose file or heading does not exist.

use super::{Tree, Violation, markdown};

pub(super) fn check(tree: &Tree) -> Vec<Violation> {
    let mut violations = Vec::new();
    for (page, text) in tree.pages() {
        for (number, line) in markdown::lines(text) {
            for link in markdown::relative_links(line) {
                if !resolve(page, link).is_some_and(|target| exists(tree, &target)) {
                    violations.push(Violation::new(page, number, format!("broken link: {link}")));
                }
            }
        }
    }
    violations
}

/// The target of a link in `page`, as a path from the root. It is `None` outside the repository.
pub(super) fn resolve(page: &str, link: &str) -> Option<String> {
    if link.starts_with('#') {
        return Some(format!("{page}{link}"));
    }
    let mut parts: Vec<&str> = page.split('/').collect();
    parts.pop();
    for part in link.split_terminator('/').filter(|part| *part != ".") {
        if part == ".." {
            parts.pop()?;
        } else {
            parts.push(part);
        }
    }
    Some(parts.join("/"))
}

/// Whether `PATH` or `PATH#ANCHOR` exists.
pub(super) fn exists(tree: &Tree, target: &str) -> bool {
    match target.split_once('#') {
        Some((page, anchor)) => markdown::anchors(tree.text(page)).contains(anchor),
        None => tree.paths.contains(target),
    }
}
