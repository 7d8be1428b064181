//! Rules for the pages of the manual: the index links to each of them, and none is too long to read.

use super::{Tree, Violation, links, markdown};
use std::collections::BTreeSet;

const INDEX: &str = "docs/README.md";

pub(super) const PAGE_BYTES_MAX: usize = 24 * 1024;

/// Pages for look-up have no size limit, because a reader searches one page more easily than several.
const REFERENCE_PAGES: &[&str] = &["docs/reference/", "docs/simulator/invariants.md"];

pub(super) fn check(tree: &Tree) -> Vec<Violation> {
    let listed = markdown::lines(tree.text(INDEX)).flat_map(|(_, line)| markdown::relative_links(line));
    let listed: BTreeSet<String> = listed.filter_map(|link| links::resolve(INDEX, link)).collect();
    let mut violations = Vec::new();
    for (page, text) in tree.pages().filter(|(page, _)| page.starts_with("docs/") && *page != INDEX) {
        if !listed.contains(page) {
            violations.push(Violation::new(page, 0, format!("missing from the index: add it to {INDEX}")));
        }
        if text.len() > PAGE_BYTES_MAX && !REFERENCE_PAGES.iter().any(|prefix| page.starts_with(prefix)) {
            let why = format!("longer than {PAGE_BYTES_MAX} bytes: shorten the page, or split it by task");
            violations.push(Violation::new(page, 0, why));
        }
    }
    violations
}
