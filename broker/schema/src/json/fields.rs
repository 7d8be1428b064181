//! The top-level properties of a JSON Schema.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::graph::{Graph, Node, NodeId};
use crate::{Field, FieldType};

/// The properties of the root and of what it includes with `$ref` and `allOf`.
pub(super) fn fields(graph: &Graph) -> Option<Vec<Field>> {
    let (mut parts, mut seen) = (Vec::new(), BTreeSet::new());
    include(graph, graph.root, &mut parts, &mut seen);
    let required: BTreeSet<_> = parts.iter().flat_map(|part| part.strings("required")).collect();
    let (mut fields, mut names, mut known) = (Vec::new(), BTreeSet::new(), BTreeMap::new());
    for part in parts {
        let mut properties: Vec<_> = part.map("properties").iter().collect();
        properties.sort_by_key(|&(_, id)| id);
        for (name, &id) in properties.into_iter().filter(|&(name, _)| names.insert(name)) {
            let types = types(graph, id, &mut known);
            let kind = match types & !NULL {
                BOOLEAN => FieldType::Boolean,
                INTEGER => FieldType::Integer,
                NUMBER => FieldType::Number,
                STRING => FieldType::Text,
                NESTED => FieldType::Nested,
                _ => FieldType::Any,
            };
            let optional = !required.contains(name.as_str());
            fields.push(Field { name: name.clone(), kind, nullable: types & NULL != 0, optional });
        }
    }
    (!fields.is_empty()).then_some(fields)
}

fn include<'a>(graph: &'a Graph, id: NodeId, parts: &mut Vec<&'a Node>, seen: &mut BTreeSet<NodeId>) {
    if seen.insert(id) {
        let node = &graph.nodes[id];
        conjuncts(node).for_each(|part| include(graph, part, parts, seen));
        parts.push(node);
    }
}

fn conjuncts(node: &Node) -> impl Iterator<Item = NodeId> {
    node.child("$ref").into_iter().chain(node.list("allOf").iter().copied())
}

/// A set of JSON types.
type Types = u8;

const NULL: Types = 1;
const BOOLEAN: Types = 2;
const INTEGER: Types = 4;
const NUMBER: Types = INTEGER | 8;
const STRING: Types = 16;
const NESTED: Types = 32;

/// The types that a subschema may accept.
fn types(graph: &Graph, id: NodeId, known: &mut BTreeMap<NodeId, Types>) -> Types {
    if let Some(&types) = known.get(&id) {
        return types;
    }
    let node = &graph.nodes[id];
    let mut allowed = conjuncts(node).fold(Types::MAX, |all, part| all & types(graph, part, known));
    for keyword in ["anyOf", "oneOf"].into_iter().filter(|keyword| node.has(keyword)) {
        allowed &= node.list(keyword).iter().fold(0, |any, &branch| any | types(graph, branch, known));
    }
    if node.has("type") {
        allowed &= node.strings("type").fold(0, |any, name| any | named_type(name));
    }
    if let Some(Value::Array(values)) = node.assertions.get("enum") {
        allowed &= values.iter().fold(0, |any, value| any | type_of(value));
    }
    allowed &= node.assertions.get("const").map_or(Types::MAX, type_of);
    known.insert(id, allowed);
    allowed
}

fn named_type(name: &str) -> Types {
    match name {
        "null" => NULL,
        "boolean" => BOOLEAN,
        "integer" => INTEGER,
        "number" => NUMBER,
        "string" => STRING,
        _ => NESTED,
    }
}

fn type_of(value: &Value) -> Types {
    match value {
        Value::Null => NULL,
        Value::Bool(_) => BOOLEAN,
        Value::Number(number) if number.is_f64() => NUMBER,
        Value::Number(_) => INTEGER,
        Value::String(_) => STRING,
        Value::Array(_) | Value::Object(_) => NESTED,
    }
}
