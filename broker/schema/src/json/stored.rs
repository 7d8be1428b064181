//! Makes a stored JSON Schema usable although it is not valid.
//!
//! Confluent's registry does not load an imported schema, and fetches the URL in a `$ref`.
//! Karapace checks neither references nor patterns. So a stored schema may have a keyword with an invalid
//! value, which is ignored, and a `$ref` that cannot be followed, which equals only the same `$ref`.

use std::collections::BTreeSet;

use serde_json::Value;

use super::graph::{Graph, Node, NodeId};
use crate::limits::MAX_SCHEMA_DEPTH;
use crate::tree::Tree;

const TYPES: [&str; 7] = ["array", "boolean", "integer", "null", "number", "object", "string"];

/// Whether `value` has the form that some draft defines for `keyword`.
pub(super) fn is_well_formed(keyword: &str, value: &Tree) -> bool {
    let is_type = |name: &Tree| name.as_text().is_some_and(|name| TYPES.contains(&name));
    let number = if let Tree::Number(number, _) = value { number.as_f64() } else { None };
    match keyword {
        "const" => true,
        "type" => {
            is_type(value)
                || value.as_array().is_some_and(|names| !names.is_empty() && names.iter().all(is_type))
        }
        "enum" | "allOf" | "anyOf" | "oneOf" | "prefixItems" => value.as_array().is_some(),
        "required" => are_strings(value),
        "dependentRequired" => {
            is_object(value) && value.members().iter().all(|(_, names)| are_strings(names))
        }
        "pattern" | "$ref" | "$recursiveRef" | "$dynamicRef" => value.as_text().is_some(),
        "uniqueItems" => matches!(value, Tree::Boolean(_)),
        "exclusiveMaximum" | "exclusiveMinimum" => number.is_some() || matches!(value, Tree::Boolean(_)),
        "maximum" | "minimum" => number.is_some(),
        "multipleOf" => number.is_some_and(|number| number > 0.0),
        "properties" | "patternProperties" | "dependentSchemas" | "definitions" | "$defs" => is_object(value),
        _ if keyword.starts_with("max") || keyword.starts_with("min") => {
            number.is_some_and(|number| number >= 0.0 && number.fract() == 0.0)
        }
        _ => is_schema(value),
    }
}

pub(super) fn is_schema(tree: &Tree) -> bool {
    matches!(tree, Tree::Object(_) | Tree::Boolean(_))
}

fn is_object(tree: &Tree) -> bool {
    matches!(tree, Tree::Object(_))
}

fn are_strings(tree: &Tree) -> bool {
    tree.as_array().is_some_and(|items| items.iter().all(|item| item.as_text().is_some()))
}

/// Ends each cycle of subschemas that apply to the same value with a `$ref` that cannot be followed.
pub(super) fn break_cycles(graph: &mut Graph) {
    let mut visited = BTreeSet::new();
    for id in graph.reachable() {
        visit(graph, id, &mut Vec::new(), &mut visited);
    }
}

fn visit(graph: &mut Graph, id: NodeId, path: &mut Vec<NodeId>, visited: &mut BTreeSet<NodeId>) {
    // The check of the limits rejects a longer path.
    if path.len() > MAX_SCHEMA_DEPTH || !visited.insert(id) {
        return;
    }
    path.push(id);
    for child in BTreeSet::from_iter(graph.nodes[id].in_place.clone()) {
        if !path.contains(&child) {
            visit(graph, child, path, visited);
            continue;
        }
        let (location, end) = (graph.nodes[id].location.clone(), graph.nodes.len());
        let assertions =
            [("$ref".to_owned(), Value::from(graph.nodes[child].location.as_str()))].into_iter().collect();
        graph.nodes.push(Node { location, assertions, weight: 1, ..Node::default() });
        let Node { single, lists, maps, in_place, .. } = &mut graph.nodes[id];
        let members = maps.values_mut().flat_map(|members| members.values_mut());
        let edges = single.values_mut().chain(lists.values_mut().flatten()).chain(members).chain(in_place);
        edges.filter(|edge| **edge == child).for_each(|edge| *edge = end);
    }
    path.pop();
}

#[cfg(test)]
#[path = "stored_test.rs"]
mod tests;
