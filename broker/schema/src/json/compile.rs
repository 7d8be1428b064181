//! Has the `jsonschema` library check and compile a [`Graph`].
//!
//! The library gets one draft 2020-12 document whose references all point into its own `$defs`. So it has
//! nothing to fetch, and it follows exactly the edges that the limits were checked on.

use jsonschema::{Draft, PatternOptions, ValidationError, Validator};
use serde_json::{Map, Value, json};

use super::graph::{Graph, NodeId};
use super::load::invalid;
use crate::ParseError;
use crate::error::shorten;
use crate::limits::{
    MAX_JSON_BACKTRACKING, MAX_JSON_COMPILED_PATTERN_BYTES, MAX_JSON_PATTERN_BYTES, MAX_JSON_PATTERNS,
};

/// The most memory that one compiled pattern may take, however few there are.
const MAX_BYTES_PER_PATTERN: usize = 4 << 20;

/// The memory in which a thread caches the states of one pattern.
const STATE_CACHE_BYTES: usize = 128 << 10;

/// The validator, and whether it uses the backtracking engine for patterns.
pub(super) fn compile(graph: &Graph) -> Result<(Validator, bool), ParseError> {
    let patterns = count_patterns(graph)?;
    for node in graph.reachable().into_iter().map(|id| &graph.nodes[id]) {
        if let Some(reference) = node.unresolved_reference() {
            return Err(invalid(
                &node.location,
                &format!("the $ref to {:?} cannot be followed", shorten(reference)),
            ));
        }
    }
    let mut document = json!({"allOf": [subschema(graph, graph.root)]});
    document["$defs"] = graph.targets.iter().map(|&id| (id.to_string(), definition(graph, id))).collect();
    build(&document, patterns).map_err(|error| {
        let mut tokens = error.instance_path().as_str().splitn(4, '/').skip(1);
        let (keyword, index) = (tokens.next(), tokens.next().and_then(|index| index.parse().ok()));
        let id: NodeId = index.filter(|_| keyword == Some("$defs")).unwrap_or(graph.root);
        let start = graph.nodes.get(id).map_or("#", |node| &node.location);
        invalid(&format!("{start}/{}", tokens.next().unwrap_or_default()), &shorten(&error.to_string()))
    })
}

/// A validator that accepts the strings that `pattern` matches, and whether it backtracks.
pub(super) fn matcher(pattern: &str, patterns: usize) -> Option<(Validator, bool)> {
    build(&json!({"pattern": pattern}), patterns).ok()
}

/// Uses the linear-time engine, unless a pattern has lookaround or backreferences.
fn build(document: &Value, patterns: usize) -> Result<(Validator, bool), ValidationError<'static>> {
    let size = (MAX_JSON_COMPILED_PATTERN_BYTES / patterns.max(1)).min(MAX_BYTES_PER_PATTERN);
    let options =
        || jsonschema::options().with_draft(Draft::Draft202012).offline().should_validate_formats(true);
    let linear = PatternOptions::regex().size_limit(size).dfa_size_limit(STATE_CACHE_BYTES);
    match options().with_pattern_options(linear).build(document) {
        Err(_) if patterns > 0 => {
            let bounded = PatternOptions::fancy_regex().backtrack_limit(MAX_JSON_BACKTRACKING);
            let bounded = bounded.size_limit(size).dfa_size_limit(STATE_CACHE_BYTES);
            Ok((options().with_pattern_options(bounded).build(document)?, true))
        }
        result => Ok((result?, false)),
    }
}

/// The patterns of the schema. Each lookaround counts too, because it is compiled separately.
pub(super) fn count_patterns(graph: &Graph) -> Result<usize, ParseError> {
    let mut count = 0;
    for node in graph.reachable().into_iter().map(|id| &graph.nodes[id]) {
        for pattern in node.strings("pattern").chain(node.map("patternProperties").keys().map(String::as_str))
        {
            if pattern.len() > MAX_JSON_PATTERN_BYTES {
                return Err(ParseError::Limit { what: "bytes in a pattern", limit: MAX_JSON_PATTERN_BYTES });
            }
            count +=
                1 + ["(?=", "(?!", "(?<"].iter().map(|start| pattern.matches(start).count()).sum::<usize>();
        }
    }
    if count > MAX_JSON_PATTERNS {
        Err(ParseError::Limit { what: "patterns", limit: MAX_JSON_PATTERNS })
    } else {
        Ok(count)
    }
}

fn subschema(graph: &Graph, id: NodeId) -> Value {
    if graph.targets.contains(&id) { json!({"$ref": format!("#/$defs/{id}")}) } else { definition(graph, id) }
}

fn definition(graph: &Graph, id: NodeId) -> Value {
    let node = &graph.nodes[id];
    if let Some(literal) = node.literal {
        return literal.into();
    }
    let mut object: Map<String, Value> = node.assertions.clone();
    for (&keyword, &child) in &node.single {
        match keyword {
            "$ref" => object.insert(keyword.to_owned(), format!("#/$defs/{child}").into()),
            "additionalItems" if node.has("prefixItems") => {
                object.insert("items".to_owned(), subschema(graph, child))
            }
            "additionalItems" => None,
            _ => object.insert(keyword.to_owned(), subschema(graph, child)),
        };
    }
    for (&keyword, children) in &node.lists {
        // Confluent accepts empty lists, and the meta-schema does not.
        let list = match (keyword, children.as_slice()) {
            ("allOf" | "prefixItems", []) => continue,
            (_, []) => json!([false]),
            _ => children.iter().map(|&child| subschema(graph, child)).collect(),
        };
        object.insert(keyword.to_owned(), list);
    }
    for (&keyword, children) in &node.maps {
        let members = children.iter().map(|(key, &child)| (key, subschema(graph, child)));
        object.insert(keyword.to_owned(), members.collect());
    }
    Value::Object(object)
}
