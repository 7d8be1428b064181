//! The differences between two versions of a subject, line by line.

use super::{readable_text, subpage, version, versions};
use crate::prelude::*;
use registry::{SchemaInfo, Version};
use similar::{Algorithm, ChangeTag, capture_diff_slices, group_diff_ops};

/// The unchanged lines that are shown around a change.
const CONTEXT_LINES: usize = 12;
/// Maximum number of lines of both versions between their first and last difference. A comparison takes up to
/// the square of this number in steps. More lines are shown as removed and added as a whole.
const COMPARED_LINES_MAX: usize = 4_000;

#[derive(Deserialize)]
pub(super) struct Pair {
    name: String,
    from: i32,
    to: i32,
}

#[derive(Template)]
#[template(path = "schemas/diff.html")]
struct Diff<'a> {
    pair: &'a Pair,
    versions: Vec<i32>,
    lines: Vec<Line<'a>>,
    added: usize,
    removed: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Line<'a> {
    Same(&'a str),
    Added(&'a str),
    Removed(&'a str),
    /// Unchanged lines that are not shown.
    Gap,
}

pub(super) async fn show(cx: Context, Query(pair): Query<Pair>) -> Result<Page> {
    let versions = versions(&cx, &pair.name).await?.into_iter().rev().map(|(number, _)| number).collect();
    let old = compared_text(&version(&cx, &pair.name, Version::Number(pair.from)).await?);
    let new = compared_text(&version(&cx, &pair.name, Version::Number(pair.to)).await?);
    let lines = lines(&old, &new);
    let added = lines.iter().filter(|line| matches!(line, Line::Added(_))).count();
    let removed = lines.iter().filter(|line| matches!(line, Line::Removed(_))).count();
    Ok(subpage("Compare versions", &pair.name, &Diff { pair: &pair, versions, lines, added, removed }))
}

/// The schema and its references, because a version may change only these.
fn compared_text(schema: &SchemaInfo) -> String {
    let references = schema.references.iter();
    let references =
        references.map(|it| format!("\nreference {}: {}, version {}", it.name, it.subject, it.version));
    readable_text(schema) + &references.collect::<String>()
}

/// The changes with their context. Equal texts have no lines.
fn lines<'a>(old: &'a str, new: &'a str) -> Vec<Line<'a>> {
    let [old, new]: [Vec<&str>; 2] = [old, new].map(|text| text.lines().collect());
    let is_same = |(a, b): &(&&str, &&str)| a == b;
    let prefix = old.iter().zip(&new).take_while(is_same).count();
    let suffix = old[prefix..].iter().rev().zip(new[prefix..].iter().rev()).take_while(is_same).count();
    let [removed, added] = [&old, &new].map(|lines| &lines[prefix..lines.len() - suffix]);
    if removed.len() + added.len() > COMPARED_LINES_MAX {
        return removed
            .iter()
            .copied()
            .map(Line::Removed)
            .chain(added.iter().copied().map(Line::Added))
            .collect();
    }
    let (mut lines, mut shown_end) = (Vec::new(), 0);
    for group in group_diff_ops(capture_diff_slices(Algorithm::Myers, &old, &new), CONTEXT_LINES) {
        for operation in group {
            lines.extend((operation.old_range().start > shown_end).then_some(Line::Gap));
            shown_end = shown_end.max(operation.old_range().end);
            lines.extend(operation.iter_changes(&old, &new).map(|change| match change.tag() {
                ChangeTag::Equal => Line::Same(change.value()),
                ChangeTag::Insert => Line::Added(change.value()),
                ChangeTag::Delete => Line::Removed(change.value()),
            }));
        }
    }
    lines.extend((!lines.is_empty() && shown_end < old.len()).then_some(Line::Gap));
    lines
}

#[cfg(test)]
#[path = "diff_test.rs"]
mod tests;
