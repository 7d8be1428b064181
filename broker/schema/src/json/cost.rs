//! Bounds the work and the stack of a validation before the library starts it, because the library cannot be
//! interrupted.

use std::collections::BTreeMap;

use serde_json::Value;

use super::graph::{Graph, Node, NodeId};
use super::load::invalid;
use crate::budget::{BatchBudget, Budget, too_deep, too_expensive};
use crate::limits::{
    JSON_BASE_STEPS, JSON_STEPS_PER_BYTE, MAX_JSON_BACKTRACKING, MAX_JSON_EXPANSION,
    MAX_JSON_VALIDATION_DEPTH, MAX_JSON_VALUES, MAX_SCHEMA_DEPTH, MAX_VALUE_DEPTH,
};
use crate::tree::TOO_DEEP;
use crate::{DataError, ParseError};

/// The bytes of a string that one step scans.
const BYTES_PER_STEP: usize = 16;

/// Rejects a schema that applies itself, or too many subschemas, to one value.
pub(super) fn check_expansion(graph: &Graph) -> Result<(), ParseError> {
    let mut states = vec![Expansion::Unknown; graph.nodes.len()];
    graph.reachable().into_iter().try_for_each(|id| expand(graph, id, &mut states, 0).map(drop))
}

#[derive(Clone, Copy)]
enum Expansion {
    Unknown,
    InProgress,
    Known(Cost),
}

#[derive(Clone, Copy, Default)]
struct Cost {
    steps: usize,
    /// The longest chain of subschemas.
    height: usize,
}

impl Cost {
    fn add(&mut self, child: Cost) {
        self.steps = self.steps.saturating_add(child.steps);
        self.height = self.height.max(child.height + 1);
    }
}

fn expand(graph: &Graph, id: NodeId, states: &mut [Expansion], depth: usize) -> Result<Cost, ParseError> {
    let node = &graph.nodes[id];
    match states[id] {
        Expansion::Known(cost) => return Ok(cost),
        Expansion::InProgress => {
            return Err(invalid(
                &node.location,
                "a cycle of $ref applies the schema to the same value again",
            ));
        }
        Expansion::Unknown if depth > MAX_SCHEMA_DEPTH => return Err(TOO_DEEP),
        Expansion::Unknown => states[id] = Expansion::InProgress,
    }
    let mut cost = Cost { steps: 1, height: 0 };
    for &child in &node.in_place {
        cost.add(expand(graph, child, states, depth + 1)?);
    }
    // These keywords evaluate the subschemas beside them a second time.
    if node.has("unevaluatedProperties") || node.has("unevaluatedItems") {
        cost.steps *= 2;
    }
    if cost.height > MAX_SCHEMA_DEPTH {
        return Err(TOO_DEEP);
    }
    if cost.steps > MAX_JSON_EXPANSION {
        return Err(ParseError::Limit {
            what: "subschemas that apply to one value",
            limit: MAX_JSON_EXPANSION,
        });
    }
    states[id] = Expansion::Known(cost);
    Ok(cost)
}

/// Rejects a value of `bytes` bytes that could take too long to validate, assuming that every branch of the
/// schema is tried. Returns whether the library may also look for the reason of a failure, for which it
/// repeats work that it otherwise remembers.
pub(super) fn check_value(
    graph: &Graph,
    backtracks: bool,
    value: &Value,
    bytes: usize,
    batch: &mut BatchBudget,
) -> Result<bool, DataError> {
    let steps = bytes.saturating_mul(JSON_STEPS_PER_BYTE).saturating_add(JSON_BASE_STEPS);
    batch.spend(bytes, steps, |budget| {
        let granted = budget.left();
        let mut estimate = Estimate { graph, backtracks, budget, known: BTreeMap::new() };
        let cost = estimate.visit(graph.root, value, 0, 0)?;
        if cost.height > MAX_JSON_VALIDATION_DEPTH {
            Err(too_many_subschemas())
        } else {
            Ok(cost.steps <= granted)
        }
    })
}

/// Rejects a JSON text with too many values, without building them. Every value but the outermost follows a
/// comma or an opening bracket.
pub(super) fn check_value_count(text: &[u8]) -> Result<(), DataError> {
    if text.len() <= MAX_JSON_VALUES {
        return Ok(());
    }
    let (mut values, mut in_string, mut is_escaped) = (1, false, false);
    for byte in text {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = in_string,
            b'"' => in_string = !in_string,
            b',' | b'[' | b'{' if !in_string => values += 1,
            _ => {}
        }
    }
    if values > MAX_JSON_VALUES {
        return Err(DataError::new(format!(
            "the payload exceeds the limit of {MAX_JSON_VALUES} JSON values"
        )));
    }
    Ok(())
}

struct Estimate<'a> {
    graph: &'a Graph,
    backtracks: bool,
    budget: &'a mut Budget,
    /// The library validates an array or an object once for each target of a `$ref`.
    known: BTreeMap<(NodeId, *const Value), Cost>,
}

impl Estimate<'_> {
    /// `depth` counts the enclosing subschemas, and `level` the enclosing arrays and objects.
    fn visit(&mut self, id: NodeId, value: &Value, depth: usize, level: usize) -> Result<Cost, DataError> {
        if level > MAX_VALUE_DEPTH {
            return Err(too_deep());
        }
        if depth > MAX_JSON_VALIDATION_DEPTH {
            return Err(too_many_subschemas());
        }
        let key = (id, std::ptr::from_ref(value));
        let is_remembered = (value.is_array() || value.is_object()) && self.graph.targets.contains(&id);
        if is_remembered && let Some(&cost) = self.known.get(&key) {
            return Ok(cost);
        }
        let node = &self.graph.nodes[id];
        let mut cost = Cost { steps: self.own_steps(node, value), height: 0 };
        if !self.budget.charge(cost.steps) {
            return Err(too_expensive());
        }
        for &child in &node.in_place {
            cost.add(self.visit(child, value, depth + 1, level)?);
        }
        self.visit_contents(node, value, depth + 1, level + 1, &mut cost)?;
        if is_remembered {
            self.known.insert(key, cost);
        }
        Ok(cost)
    }

    fn visit_contents(
        &mut self,
        node: &Node,
        value: &Value,
        depth: usize,
        level: usize,
        cost: &mut Cost,
    ) -> Result<(), DataError> {
        match value {
            Value::Array(items) => {
                let (prefix, rest) = (node.list("prefixItems"), node.child("additionalItems"));
                let always = ["items", "contains", "unevaluatedItems"].map(|keyword| node.child(keyword));
                for (index, item) in items.iter().enumerate() {
                    for child in always.into_iter().chain([prefix.get(index).copied().or(rest)]).flatten() {
                        cost.add(self.visit(child, item, depth, level)?);
                    }
                }
            }
            Value::Object(members) => {
                let (properties, patterns) = (node.map("properties"), node.map("patternProperties"));
                let rest = node.child("additionalProperties").or(node.child("unevaluatedProperties"));
                let names = node.child("propertyNames");
                for (key, member) in members {
                    for child in patterns.values().copied().chain(properties.get(key).copied().or(rest)) {
                        cost.add(self.visit(child, member, depth, level)?);
                    }
                    if let Some(names) = names {
                        cost.add(self.visit(names, &key.as_str().into(), depth, level)?);
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn own_steps(&self, node: &Node, value: &Value) -> usize {
        let contents = match value {
            Value::String(text) if node.assertions.contains_key("pattern") => {
                match_steps(text, self.backtracks)
            }
            Value::String(text) => text.len() / BYTES_PER_STEP,
            Value::Array(_) if node.assertions.contains_key("uniqueItems") => value.to_string().len(),
            Value::Array(items) => items.len(),
            Value::Object(members) => {
                let patterns = node.map("patternProperties").len();
                let steps = |key: &String| {
                    patterns
                        .saturating_mul(match_steps(key, self.backtracks))
                        .saturating_add(1 + key.len() / 64)
                };
                members.keys().map(steps).fold(node.map("properties").len() / 8, usize::saturating_add)
            }
            _ => 0,
        };
        contents.saturating_add(node.weight + node.in_place.len())
    }
}

/// The steps of one match. A lookaround can scan the rest of the text from every position.
pub(super) fn match_steps(text: &str, backtracks: bool) -> usize {
    let scan = 1 + text.len() / BYTES_PER_STEP;
    if backtracks {
        scan.saturating_mul(scan).saturating_add(MAX_JSON_BACKTRACKING / 64)
    } else {
        scan + text.len()
    }
}

fn too_many_subschemas() -> DataError {
    DataError::new(format!(
        "validating the value exceeds the limit of {MAX_JSON_VALIDATION_DEPTH} nested subschemas"
    ))
}

#[cfg(test)]
#[path = "cost_test.rs"]
mod tests;
