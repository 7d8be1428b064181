//! Builds the [`Graph`] from the JSON of a schema and its dependencies.
//!
//! A `$ref` resolves only to these documents, by the name of the reference or by an `$id`. Nothing is ever
//! read from a file or the network.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use serde_json::Value;

use super::graph::{Graph, Node, NodeId};
use super::{stored, uri};
use crate::ParseError;
use crate::error::shorten;
use crate::limits::{MAX_JSON_ID_BYTES, MAX_JSON_POINTER_BYTES, MAX_JSON_SUBSCHEMAS};
use crate::origin::Origin;
use crate::tree::Tree;

/// `$recursiveRef` and `$dynamicRef` resolve like `$ref`, without the dynamic scope.
const REFERENCES: [&str; 3] = ["$ref", "$recursiveRef", "$dynamicRef"];

#[rustfmt::skip]
const ASSERTIONS: &[&str] = &[
    "const", "dependentRequired", "enum", "exclusiveMaximum", "exclusiveMinimum", "maxContains", "maxItems",
    "maxLength", "maxProperties", "maximum", "minContains", "minItems", "minLength", "minProperties", "minimum",
    "multipleOf", "pattern", "required", "type", "uniqueItems",
];

#[rustfmt::skip]
const SINGLE: &[&str] = &[
    "additionalItems", "additionalProperties", "contains", "else", "if", "not", "propertyNames", "then",
    "unevaluatedItems", "unevaluatedProperties",
];

/// The keywords that drafts before 2019-09 ignore.
#[rustfmt::skip]
const MODERN: &[&str] = &[
    "dependentRequired", "dependentSchemas", "maxContains", "minContains", "prefixItems", "unevaluatedItems",
    "unevaluatedProperties", "$dynamicRef", "$recursiveRef",
];

pub(super) fn load<'a>(
    root: &'a Tree,
    dependencies: &'a [(&str, Tree)],
    origin: Origin,
) -> Result<Graph, ParseError> {
    let mut loader = Loader::default();
    let root_scope = Scope::of_document(root, "", Draft::Seven, origin);
    let root_id = loader.document(root, "", &root_scope)?;
    let root_base = Rc::clone(&loader.sources[root_id].1.base);
    for (name, tree) in dependencies {
        check_id_length(name)?;
        let address = uri::join(&root_base, uri::split(name).0);
        let scope = Scope::of_document(tree, &address, root_scope.draft, Origin::Stored);
        let id = loader.document(tree, name, &scope).map_err(|error| error.in_dependency(name))?;
        loader.resources.entry(uri::join("", uri::split(name).0)).or_insert(id);
    }
    let targets = loader.link(root_id)?;
    Ok(Graph { nodes: loader.nodes, root: root_id, targets })
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Draft {
    Four,
    /// Drafts 6 and 7. Confluent assumes draft 7 if `$schema` is missing or unknown.
    Seven,
    /// Drafts 2019-09 and 2020-12.
    Modern,
}

#[derive(Clone)]
struct Scope {
    base: Rc<str>,
    draft: Draft,
    origin: Origin,
}

impl Scope {
    fn of_document(tree: &Tree, address: &str, default: Draft, origin: Origin) -> Scope {
        let draft = match tree.text_at("$schema") {
            None => default,
            Some(uri) if uri.contains("/draft-04/") => Draft::Four,
            Some(uri) if uri.contains("/2019-09/") || uri.contains("/2020-12/") => Draft::Modern,
            Some(_) => Draft::Seven,
        };
        Scope { base: address.into(), draft, origin }
    }

    /// Before draft 2019-09, a `$ref` replaces the keywords beside it.
    fn is_only_a_reference(&self, tree: &Tree) -> bool {
        self.draft != Draft::Modern && self.get(tree, "$ref").is_some()
    }

    /// The value of a keyword that the draft defines. A stored schema's invalid value is ignored.
    fn get<'a>(&self, tree: &'a Tree, keyword: &str) -> Option<&'a Tree> {
        tree.get(keyword)
            .filter(|_| self.draft == Draft::Modern || !MODERN.contains(&keyword))
            .filter(|value| self.origin == Origin::New || stored::is_well_formed(keyword, value))
    }
}

#[derive(Default)]
struct Loader<'a> {
    nodes: Vec<Node>,
    /// The JSON and the scope of each node.
    sources: Vec<(&'a Tree, Scope)>,
    /// The node of each JSON value that has been loaded. It is only used for lookups.
    loaded: BTreeMap<*const Tree, NodeId>,
    /// The nodes that have a URI, and the anchors as `URI#name`.
    resources: BTreeMap<String, NodeId>,
    pointer_bytes: usize,
}

impl<'a> Loader<'a> {
    fn document(&mut self, tree: &'a Tree, name: &str, scope: &Scope) -> Result<NodeId, ParseError> {
        let id = self.node(tree, format!("{name}#"), scope)?;
        self.resources.entry(scope.base.to_string()).or_insert(id);
        Ok(id)
    }

    fn node(&mut self, tree: &'a Tree, location: String, outer: &Scope) -> Result<NodeId, ParseError> {
        if let Some(&id) = self.loaded.get(&std::ptr::from_ref(tree)) {
            return Ok(id);
        }
        let id = self.nodes.len();
        self.count(location.len())?;
        let scope = self.identify(tree, id, outer, location.ends_with('#'))?;
        self.loaded.insert(tree, id);
        self.nodes.push(Node::default());
        self.sources.push((tree, scope.clone()));
        let mut node = Node { location, ..Node::default() };
        match tree {
            Tree::Boolean(value) => node.literal = Some(*value),
            Tree::Object(_) => {
                self.members(tree, "definitions", &node.location, &scope)?;
                self.members(tree, "$defs", &node.location, &scope)?;
                if !scope.is_only_a_reference(tree) {
                    read_assertions(tree, &scope, &mut node);
                    self.read_subschemas(tree, &scope, &mut node)?;
                }
            }
            _ if scope.origin == Origin::Stored => node.literal = Some(true),
            _ => return Err(invalid(&node.location, "a schema must be an object or a boolean")),
        }
        node.has_default = tree.get("default").is_some();
        node.is_connect_bytes = tree.text_at("connect.type") == Some("bytes");
        self.nodes[id] = node;
        Ok(id)
    }

    fn count(&mut self, pointer_bytes: usize) -> Result<(), ParseError> {
        self.pointer_bytes += pointer_bytes;
        if self.nodes.len() == MAX_JSON_SUBSCHEMAS {
            Err(ParseError::Limit { what: "subschemas", limit: MAX_JSON_SUBSCHEMAS })
        } else if self.pointer_bytes > MAX_JSON_POINTER_BYTES {
            Err(ParseError::Limit {
                what: "bytes in the paths of its subschemas",
                limit: MAX_JSON_POINTER_BYTES,
            })
        } else {
            Ok(())
        }
    }

    /// Registers the node's `$id` and anchors, and returns the scope inside it.
    fn identify(
        &mut self,
        tree: &Tree,
        id: NodeId,
        outer: &Scope,
        is_document: bool,
    ) -> Result<Scope, ParseError> {
        let mut scope = outer.clone();
        if scope.is_only_a_reference(tree) && !is_document {
            return Ok(scope);
        }
        let text = tree.text_at(if scope.draft == Draft::Four { "id" } else { "$id" }).unwrap_or_default();
        let (address, fragment) = uri::split(text);
        if !address.is_empty() {
            scope.base = uri::join(&scope.base, address).into();
            check_id_length(&scope.base)?;
            self.resources.entry(scope.base.to_string()).or_insert(id);
        }
        let anchors = [Some(fragment.as_str()), tree.text_at("$anchor"), tree.text_at("$dynamicAnchor")];
        for anchor in anchors.into_iter().flatten().filter(|anchor| !anchor.is_empty()) {
            self.resources.entry(format!("{}#{anchor}", scope.base)).or_insert(id);
        }
        Ok(scope)
    }

    fn read_subschemas(&mut self, tree: &'a Tree, scope: &Scope, node: &mut Node) -> Result<(), ParseError> {
        let at = node.location.clone();
        for &keyword in SINGLE {
            if let Some(value) = scope.get(tree, keyword) {
                node.single.insert(keyword, self.node(value, format!("{at}/{keyword}"), scope)?);
            }
        }
        for keyword in ["allOf", "anyOf", "oneOf", "prefixItems"] {
            if let Some(value) = scope.get(tree, keyword) {
                node.lists.insert(keyword, self.list(value, &format!("{at}/{keyword}"), scope)?);
            }
        }
        match tree.get("items").filter(|items| items.as_array().is_some()).or(scope.get(tree, "items")) {
            None => {}
            Some(tuple @ Tree::Array(_)) => {
                node.lists.insert("prefixItems", self.list(tuple, &format!("{at}/items"), scope)?);
            }
            Some(items) => {
                let keyword = if node.has("prefixItems") { "additionalItems" } else { "items" };
                node.single.insert(keyword, self.node(items, format!("{at}/items"), scope)?);
            }
        }
        for keyword in ["properties", "patternProperties", "dependentSchemas"] {
            if let Some(members) = self.members(tree, keyword, &at, scope)? {
                node.maps.insert(keyword, members);
            }
        }
        for (key, value) in tree.get("dependencies").map(Tree::members).unwrap_or_default() {
            if scope.origin == Origin::Stored
                && !stored::is_schema(value)
                && !stored::is_well_formed("required", value)
            {
                continue;
            }
            if value.as_array().is_none() {
                let id = self.node(value, format!("{at}/dependencies/{}", uri::escape_token(key)), scope)?;
                node.maps.entry("dependentSchemas").or_default().insert(key.to_owned(), id);
            } else if let Value::Object(required) =
                node.assertions.entry("dependentRequired").or_insert(Value::Object(Default::default()))
            {
                required.insert(key.to_owned(), value.to_value());
            }
        }
        Ok(())
    }

    fn list(&mut self, tree: &'a Tree, at: &str, scope: &Scope) -> Result<Vec<NodeId>, ParseError> {
        let items = tree.as_array().ok_or_else(|| invalid(at, "expected an array of schemas"))?;
        items
            .iter()
            .enumerate()
            .map(|(index, item)| self.node(item, format!("{at}/{index}"), scope))
            .collect()
    }

    /// Loads an object of subschemas in the order of the text, so that their ids have that order.
    fn members(
        &mut self,
        tree: &'a Tree,
        keyword: &str,
        at: &str,
        scope: &Scope,
    ) -> Result<Option<BTreeMap<String, NodeId>>, ParseError> {
        let Some(object) = scope.get(tree, keyword) else { return Ok(None) };
        if !matches!(object, Tree::Object(_)) {
            return Err(invalid(&format!("{at}/{keyword}"), "expected an object of schemas"));
        }
        let mut members = BTreeMap::new();
        // A definition that is no schema is an error only if a `$ref` points to it.
        let holds_definitions = matches!(keyword, "definitions" | "$defs");
        for (key, value) in
            object.members().into_iter().filter(|(_, value)| !holds_definitions || stored::is_schema(value))
        {
            let location = format!("{at}/{keyword}/{}", uri::escape_token(key));
            members.insert(key.to_owned(), self.node(value, location, scope)?);
        }
        Ok(Some(members))
    }

    /// Resolves the references of the nodes that the root uses, and returns their targets.
    fn link(&mut self, root: NodeId) -> Result<BTreeSet<NodeId>, ParseError> {
        let (mut targets, mut seen, mut pending) = (BTreeSet::new(), BTreeSet::new(), vec![root]);
        while let Some(id) = pending.pop() {
            if !seen.insert(id) {
                continue;
            }
            let (tree, scope) = self.sources[id].clone();
            if let Some(reference) = REFERENCES.iter().find_map(|keyword| scope.get(tree, keyword)) {
                let reference = reference.as_text();
                let reference =
                    reference.ok_or_else(|| invalid(&self.nodes[id].location, "a $ref must be a string"))?;
                match self.resolve(reference, &scope)? {
                    Some(target) => {
                        self.nodes[id].single.insert("$ref", target);
                        targets.insert(target);
                    }
                    None if scope.origin == Origin::Stored => {
                        self.nodes[id].assertions.insert("$ref".to_owned(), reference.into());
                    }
                    None => {
                        let problem =
                            "is not in this schema or its references, and files and URLs are never read";
                        return Err(invalid(
                            &self.nodes[id].location,
                            &format!("{:?} {problem}", shorten(reference)),
                        ));
                    }
                }
            }
            let node = &mut self.nodes[id];
            node.in_place = in_place(node);
            node.weight = 1 + node.assertions.values().map(weight).sum::<usize>() / 8;
            pending.extend(node.children());
        }
        Ok(targets)
    }

    fn resolve(&mut self, reference: &str, scope: &Scope) -> Result<Option<NodeId>, ParseError> {
        let (address, fragment) = uri::split(reference);
        let candidates = [uri::join(&scope.base, address), uri::join("", address)];
        let Some(mut id) = candidates.iter().find_map(|address| self.resources.get(address)).copied() else {
            // The meta-schemas are not loaded, so a reference to one accepts every value.
            static ANY: Tree = Tree::Boolean(true);
            let is_meta_schema = address.contains("://json-schema.org/draft") && address.ends_with("/schema");
            return is_meta_schema.then(|| self.node(&ANY, format!("{address}#"), scope)).transpose();
        };
        if !fragment.is_empty() && !fragment.starts_with('/') {
            return Ok(self.resources.get(&format!("{}#{fragment}", self.sources[id].1.base)).copied());
        }
        let location = format!("{}{fragment}", self.nodes[id].location);
        self.count(location.len())?;
        let mut tree = self.sources[id].0;
        for key in fragment.split('/').skip(1).map(uri::unescape_token) {
            let item = || tree.as_array()?.get(key.parse::<usize>().ok()?);
            let found = tree.get(&key).or_else(item);
            // Confluent also finds `definitions` under the name `$defs`.
            let Some(found) = found.or_else(|| tree.get("definitions").filter(|_| key == "$defs")) else {
                return Ok(None);
            };
            tree = found;
            id = self.loaded.get(&std::ptr::from_ref(tree)).copied().unwrap_or(id);
        }
        let scope = self.sources[id].1.clone();
        self.node(tree, location, &scope).map(Some)
    }
}

fn read_assertions(tree: &Tree, scope: &Scope, node: &mut Node) {
    for &keyword in ASSERTIONS {
        if let Some(value) = scope.get(tree, keyword) {
            node.assertions.insert(keyword.to_owned(), value.to_value());
        }
    }
    // Confluent accepts a name twice, and the meta-schema does not.
    for keyword in ["required", "type"] {
        if let Some(Value::Array(names)) = node.assertions.get_mut(keyword) {
            let mut seen = BTreeSet::new();
            names.retain(|name| seen.insert(name.to_string()));
        }
    }
    // Since draft 2019-09 a format is only an annotation. Checking `regex` would compile a producer's text.
    if let Some(format) =
        tree.text_at("format").filter(|&format| format != "regex" && scope.draft != Draft::Modern)
    {
        node.assertions.insert("format".to_owned(), format.into());
    }
    // In draft 4, a boolean makes `maximum` or `minimum` exclusive. A stored schema may not name that draft.
    for (exclusive, bound) in [("exclusiveMaximum", "maximum"), ("exclusiveMinimum", "minimum")] {
        if (scope.draft == Draft::Four || scope.origin == Origin::Stored)
            && node.assertions.get(exclusive).is_some_and(Value::is_boolean)
            && node.assertions.remove(exclusive) == Some(Value::Bool(true))
            && let Some(limit) = node.assertions.remove(bound)
        {
            node.assertions.insert(exclusive.to_owned(), limit);
        }
    }
}

fn in_place(node: &Node) -> Vec<NodeId> {
    let single = ["$ref", "not", "if", "then", "else"].into_iter().filter_map(|keyword| node.child(keyword));
    let lists = ["allOf", "anyOf", "oneOf"].into_iter().flat_map(|keyword| node.list(keyword));
    single.chain(lists.chain(node.map("dependentSchemas").values()).copied()).collect()
}

/// The work of comparing a value with this part of an assertion.
fn weight(value: &Value) -> usize {
    1 + match value {
        Value::Array(items) => items.iter().map(weight).sum(),
        Value::Object(members) => members.values().map(weight).sum(),
        Value::String(text) => text.len() / 64,
        _ => 0,
    }
}

fn check_id_length(id: &str) -> Result<(), ParseError> {
    if id.len() > MAX_JSON_ID_BYTES {
        return Err(ParseError::Limit {
            what: "bytes in an $id or a reference's name",
            limit: MAX_JSON_ID_BYTES,
        });
    }
    Ok(())
}

pub(super) fn invalid(location: &str, problem: &str) -> ParseError {
    ParseError::Invalid(format!("invalid JSON Schema at {}: {problem}", shorten(location).escape_debug()))
}

#[cfg(test)]
#[path = "load_test.rs"]
mod tests;
