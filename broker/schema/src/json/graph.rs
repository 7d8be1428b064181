//! The subschemas of a JSON Schema and its dependencies, with every `$ref` resolved and the differences
//! between drafts removed.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};

/// An index into [`Graph::nodes`].
pub(super) type NodeId = usize;

pub(super) struct Graph {
    pub(super) nodes: Vec<Node>,
    pub(super) root: NodeId,
    /// The nodes that a `$ref` points to.
    pub(super) targets: BTreeSet<NodeId>,
}

/// One subschema.
#[derive(Default)]
pub(super) struct Node {
    /// The name of the document, `#` and a JSON pointer.
    pub(super) location: String,
    /// The value, if the subschema is `true` or `false`.
    pub(super) literal: Option<bool>,
    /// The keywords that constrain a value and hold no subschema, as draft 2020-12 writes them.
    pub(super) assertions: Map<String, Value>,
    /// The keywords with one subschema. `items` applies to all items, and `additionalItems` to those after
    /// `prefixItems`.
    pub(super) single: BTreeMap<&'static str, NodeId>,
    /// The keywords with an array of subschemas.
    pub(super) lists: BTreeMap<&'static str, Vec<NodeId>>,
    /// The keywords with an object of subschemas.
    pub(super) maps: BTreeMap<&'static str, BTreeMap<String, NodeId>>,
    /// The subschemas that apply to the same value as this one.
    pub(super) in_place: Vec<NodeId>,
    /// The steps that checking the assertions takes.
    pub(super) weight: usize,
    pub(super) has_default: bool,
    /// Whether Kafka Connect's converter wrote the subschema for bytes.
    pub(super) is_connect_bytes: bool,
}

impl Node {
    pub(super) fn child(&self, keyword: &str) -> Option<NodeId> {
        self.single.get(keyword).copied()
    }

    pub(super) fn list(&self, keyword: &str) -> &[NodeId] {
        self.lists.get(keyword).map_or(&[], Vec::as_slice)
    }

    pub(super) fn map(&self, keyword: &str) -> &BTreeMap<String, NodeId> {
        static EMPTY: BTreeMap<String, NodeId> = BTreeMap::new();
        self.maps.get(keyword).unwrap_or(&EMPTY)
    }

    pub(super) fn has(&self, keyword: &str) -> bool {
        self.assertions.contains_key(keyword)
            || self.single.contains_key(keyword)
            || self.lists.contains_key(keyword)
            || self.maps.contains_key(keyword)
    }

    /// The text of a stored schema's `$ref` that cannot be followed. It is kept as an assertion.
    pub(super) fn unresolved_reference(&self) -> Option<&str> {
        self.assertions.get("$ref")?.as_str()
    }

    /// The strings of `type` or `required`.
    pub(super) fn strings(&self, keyword: &str) -> impl Iterator<Item = &str> {
        let values = match self.assertions.get(keyword) {
            None => &[],
            Some(Value::Array(values)) => values.as_slice(),
            Some(value) => std::slice::from_ref(value),
        };
        values.iter().filter_map(Value::as_str)
    }

    pub(super) fn children(&self) -> impl Iterator<Item = NodeId> {
        let members = self.maps.values().flat_map(BTreeMap::values);
        self.single.values().chain(self.lists.values().flatten()).chain(members).copied()
    }
}

impl Graph {
    /// The nodes that the root uses. Unused definitions are not among them.
    pub(super) fn reachable(&self) -> BTreeSet<NodeId> {
        let (mut seen, mut pending) = (BTreeSet::new(), vec![self.root]);
        while let Some(id) = pending.pop() {
            if seen.insert(id) {
                pending.extend(self.nodes[id].children());
            }
        }
        seen
    }
}
