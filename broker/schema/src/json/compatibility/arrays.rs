//! Compares the keywords of arrays.

use serde_json::Value;

use super::assertions::{Bound, compare_bounds};
use super::objects::{Model, RestKeywords};
use super::view::Kind;
use super::{Checker, Findings};
use crate::json::graph::{Node, NodeId};

const BOUNDS: &[Bound] = &[
    ("maxItems", "MAX_ITEMS_ADDED", "MAX_ITEMS_DECREASED"),
    ("minItems", "MIN_ITEMS_ADDED", "MIN_ITEMS_INCREASED"),
    ("maxContains", "MAX_CONTAINS_ADDED", "MAX_CONTAINS_DECREASED"),
    ("minContains", "MIN_CONTAINS_ADDED", "MIN_CONTAINS_INCREASED"),
];

const REST: RestKeywords = [
    ("additionalItems", "ADDITIONAL_ITEMS_REMOVED", "ADDITIONAL_ITEMS_NARROWED"),
    ("unevaluatedItems", "UNEVALUATED_ITEMS_REMOVED", "UNEVALUATED_ITEMS_NARROWED"),
];

impl Checker<'_> {
    pub(super) fn compare_arrays(&mut self, reader: &Node, writer: &Node, found: &mut Findings) {
        match (reader.child("items"), writer.child("items")) {
            (Some(read), Some(written)) => found.nest("items", None, self.compare_nodes(read, written)),
            (Some(_), None) => {
                found.report("items", "SCHEMA_ADDED", "has a schema for its items only for the reader")
            }
            (None, _) => {}
        }
        let (read, written) = (reader.list("prefixItems"), writer.list("prefixItems"));
        self.budget.charge(read.len() + written.len());
        for index in 0..read.len().max(written.len()) {
            let inner = match (read.get(index), written.get(index)) {
                (Some(&read), Some(&written)) => self.compare_nodes(read, written),
                (Some(&read), None) => self.added_item(read, writer),
                (None, _) => self.removed_item(written[index], reader),
            };
            found.nest(&format!("items/{index}"), None, inner);
        }
        self.compare_rest(&REST, reader, writer, found);
        self.compare_contains(reader, writer, found);
        compare_bounds(BOUNDS, reader, writer, found);
        let is_unique = |node: &Node| node.assertions.get("uniqueItems") == Some(&Value::Bool(true));
        if is_unique(reader) && !is_unique(writer) {
            found.report("uniqueItems", "UNIQUE_ITEMS_ADDED", "must have unique items only for the reader");
        }
    }

    fn compare_contains(&mut self, reader: &Node, writer: &Node, found: &mut Findings) {
        let Some(read) = reader.child("contains") else { return };
        let Some(written) = writer.child("contains") else {
            return found.report("contains", "CONTAINS_ADDED", "must contain an item only for the reader");
        };
        // A wider subschema counts more items.
        if reader.has("maxContains") && !self.is_same(read, written) {
            found.report(
                "contains",
                "CONTAINS_CHANGED",
                "counts other items for the reader than for the writer",
            );
        }
        if !reader.has("minContains")
            && writer.assertions.get("minContains").and_then(Value::as_f64) == Some(0.0)
        {
            found.report("minContains", "MIN_CONTAINS_INCREASED", "must contain an item only for the reader");
        }
        found.nest("contains", None, self.compare_nodes(read, written));
    }

    fn added_item(&mut self, id: NodeId, writer: &Node) -> Findings {
        match Model::of(self.writer, writer, &REST) {
            Model::Open if self.reader.whole(id).kind != Kind::Anything => Findings::of(
                "ITEM_ADDED_TO_OPEN_CONTENT_MODEL",
                "has an item that only the reader declares, and the writer may have given it any value",
            ),
            Model::Open | Model::Closed => Findings::default(),
            Model::PartiallyOpen(rest) => {
                self.compare_with_rest(id, rest, "ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")
            }
        }
    }

    fn removed_item(&mut self, id: NodeId, reader: &Node) -> Findings {
        match Model::of(self.reader, reader, &REST) {
            Model::Closed if self.writer.whole(id).kind != Kind::Nothing => Findings::of(
                "ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                "has an item that only the writer declares, and the reader does not allow additional items",
            ),
            Model::Open | Model::Closed => Findings::default(),
            Model::PartiallyOpen(rest) => {
                self.compare_with_rest(rest, id, "ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")
            }
        }
    }
}
