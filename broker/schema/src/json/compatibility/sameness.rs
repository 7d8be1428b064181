//! The keywords whose changes the rules cannot compare, and which must therefore stay the same.

use std::collections::BTreeSet;

use super::view::View;
use super::{Checker, Findings};
use crate::json::graph::{Node, NodeId};

impl Checker<'_> {
    /// Whether two subschemas have the same keywords with the same values, at every depth.
    pub(super) fn is_same(&mut self, reader: NodeId, writer: NodeId) -> bool {
        let (mut seen, mut pending) = (BTreeSet::new(), vec![(reader, writer)]);
        while let Some((reader, writer)) = pending.pop() {
            let (reader, writer) = (self.reader.whole(reader).node, self.writer.whole(writer).node);
            let pair = (reader, writer, self.is_swapped);
            if self.same.contains(&pair) || !seen.insert(pair) {
                continue;
            }
            let (read, written) = (&self.reader.graph.nodes[reader], &self.writer.graph.nodes[writer]);
            if !self.budget.charge(1 + read.weight + read.children().count())
                || !has_same_keywords(read, written)
            {
                return false;
            }
            pending.extend(read.children().zip(written.children()));
        }
        self.same.extend(seen);
        true
    }

    /// Compares `if`, `then` and `else`.
    pub(super) fn compare_conditions(&mut self, reader: &Node, writer: &Node, found: &mut Findings) {
        if !self.is_same(reader.single["if"], writer.single["if"]) {
            found.report("if", "CONDITION_CHANGED", "has different conditions, which cannot be compared");
        }
        self.compare_child("then", "CONDITION_CHANGED", reader, writer, found);
        self.compare_child("else", "CONDITION_CHANGED", reader, writer, found);
    }

    /// What `unevaluatedProperties` or `unevaluatedItems` applies to may depend on other subschemas.
    pub(super) fn compare_unevaluated(
        &mut self,
        reader: View,
        writer: View,
        keyword: &str,
        found: &mut Findings,
    ) {
        let read = self.reader.node(reader);
        let restricts =
            read.child(keyword).is_some_and(|id| self.reader.graph.nodes[id].literal != Some(true));
        let depends = delegates(read) || delegates(self.writer.node(writer));
        if restricts && depends && !self.is_same(reader.node, writer.node) {
            let problem = format!("combines {keyword} with other subschemas, so a change cannot be compared");
            found.report(keyword, "UNEVALUATED_SCOPE_CHANGED", &problem);
        }
    }
}

/// Whether other subschemas may evaluate the properties or items of the node's value.
pub(super) fn delegates(node: &Node) -> bool {
    !node.in_place.is_empty() || node.has("contains")
}

/// If this holds, the children of the two nodes correspond in order.
fn has_same_keywords(a: &Node, b: &Node) -> bool {
    let (lists, maps) = (a.lists.iter().zip(&b.lists), a.maps.iter().zip(&b.maps));
    (a.literal, &a.assertions, a.lists.len(), a.maps.len())
        == (b.literal, &b.assertions, b.lists.len(), b.maps.len())
        && a.single.keys().eq(b.single.keys())
        && lists.into_iter().all(|(a, b)| a.0 == b.0 && a.1.len() == b.1.len())
        && maps.into_iter().all(|(a, b)| a.0 == b.0 && a.1.keys().eq(b.1.keys()))
}
