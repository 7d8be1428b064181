//! Compares the keywords of objects.

use std::collections::BTreeSet;

use serde_json::Value;

use super::assertions::{Bound, compare_bounds, texts};
use super::sameness::delegates;
use super::view::{Kind, Views};
use super::{Checker, Findings, Policy};
use crate::json::graph::{Node, NodeId};
use crate::json::{compile, cost};
use crate::limits::MAX_JSON_PATTERNS;

/// The steps that compiling a pattern costs. At this rate a check compiles at most as many as a schema has.
const STEPS_PER_PATTERN: usize = crate::limits::MAX_COMPATIBILITY_STEPS / MAX_JSON_PATTERNS;

const BOUNDS: &[Bound] = &[
    ("maxProperties", "MAX_PROPERTIES_ADDED", "MAX_PROPERTIES_DECREASED"),
    ("minProperties", "MIN_PROPERTIES_ADDED", "MIN_PROPERTIES_INCREASED"),
];

/// The keywords for undeclared properties or items, each with the rules for forbidding and restricting them.
pub(super) type RestKeywords = [(&'static str, &'static str, &'static str); 2];

const REST: RestKeywords = [
    ("additionalProperties", "ADDITIONAL_PROPERTIES_REMOVED", "ADDITIONAL_PROPERTIES_NARROWED"),
    ("unevaluatedProperties", "UNEVALUATED_PROPERTIES_REMOVED", "UNEVALUATED_PROPERTIES_NARROWED"),
];

/// What a schema says about a property or an item that it does not declare.
#[derive(Clone, Copy)]
pub(super) enum Model {
    Open,
    Closed,
    PartiallyOpen(NodeId),
}

impl Model {
    fn of_keyword(views: &Views<'_>, node: &Node, keyword: &str) -> Model {
        // `compare_unevaluated` handles a keyword that depends on other subschemas.
        let applies = match keyword {
            "unevaluatedProperties" => !node.has("additionalProperties") && !delegates(node),
            "unevaluatedItems" => !node.has("additionalItems") && !node.has("items") && !delegates(node),
            "additionalItems" => node.has("prefixItems"),
            _ => true,
        };
        match node.child(keyword).filter(|_| applies).map(|id| (id, views.graph.nodes[id].literal)) {
            None | Some((_, Some(true))) => Model::Open,
            Some((_, Some(false))) => Model::Closed,
            Some((id, None)) => Model::PartiallyOpen(id),
        }
    }

    pub(super) fn of(views: &Views<'_>, node: &Node, [additional, unevaluated]: &RestKeywords) -> Model {
        match Model::of_keyword(views, node, additional.0) {
            Model::Open => Model::of_keyword(views, node, unevaluated.0),
            model => model,
        }
    }
}

impl<'a> Checker<'a> {
    pub(super) fn compare_objects(&mut self, reader: &'a Node, writer: &'a Node, found: &mut Findings) {
        let (read, written) = (reader.map("properties"), writer.map("properties"));
        let [required, was_required] =
            [reader, writer].map(|node| node.strings("required").collect::<BTreeSet<_>>());
        self.budget.charge(read.len() + written.len() + required.len() + was_required.len());
        for (name, &id) in read {
            let is_required = required.contains(name.as_str());
            let inner = match written.get(name) {
                Some(&old) => self.compare_nodes(id, old),
                None => self.added_property(name, id, is_required, writer),
            };
            found.nest("properties", Some(name), inner);
            if is_required
                && written.contains_key(name)
                && !was_required.contains(name.as_str())
                && !self.has_default(id)
            {
                let problem = "is required without a default for the reader, and optional for the writer";
                found.nest("required", Some(name), Findings::of("REQUIRED_ATTRIBUTE_ADDED", problem));
            }
        }
        for (name, &id) in written.iter().filter(|(name, _)| !read.contains_key(*name)) {
            found.nest("properties", Some(name), self.removed_property(name, id, reader));
        }
        for name in required.difference(&was_required).filter(|name| !read.contains_key(**name)) {
            let problem = "is required for the reader, and optional for the writer";
            found.nest("required", Some(name), Findings::of("REQUIRED_ATTRIBUTE_ADDED", problem));
        }
        self.compare_patterns(reader, writer, found);
        self.compare_child("propertyNames", "PROPERTY_NAMES_ADDED", reader, writer, found);
        self.compare_dependencies(reader, writer, found);
        self.compare_rest(&REST, reader, writer, found);
        compare_bounds(BOUNDS, reader, writer, found);
    }

    /// Compares the keywords for undeclared properties or items.
    pub(super) fn compare_rest(
        &mut self,
        keywords: &RestKeywords,
        reader: &Node,
        writer: &Node,
        found: &mut Findings,
    ) {
        let may_narrow = self.policy == Policy::Lenient && *keywords == REST;
        for &(keyword, forbidden, restricted) in keywords {
            match (Model::of_keyword(self.reader, reader, keyword), Model::of(self.writer, writer, keywords))
            {
                (Model::Open, _) | (_, Model::Closed) => {}
                (Model::Closed, _) | (_, Model::Open) if may_narrow => {}
                (Model::Closed, _) => {
                    found.report(
                        keyword,
                        forbidden,
                        &format!("may have {keyword} for the writer but not for the reader"),
                    );
                }
                (Model::PartiallyOpen(_), Model::Open) => {
                    found.report(
                        keyword,
                        restricted,
                        &format!("has a schema for {keyword} only for the reader"),
                    );
                }
                (Model::PartiallyOpen(read), Model::PartiallyOpen(written)) => {
                    found.nest(keyword, None, self.compare_nodes(read, written));
                }
            }
        }
    }

    fn has_default(&self, reader: NodeId) -> bool {
        self.reader.graph.nodes[reader].has_default
    }

    fn added_property(&mut self, name: &str, id: NodeId, is_required: bool, writer: &'a Node) -> Findings {
        let needs_value = is_required && !self.has_default(id);
        let mut found = match self.model_for(name, self.writer, writer) {
            Model::Open if self.reader.whole(id).kind == Kind::Anything => Findings::default(),
            Model::Open if self.policy == Policy::Lenient && !needs_value => return Findings::default(),
            Model::Open => {
                let rule = match (is_required, needs_value) {
                    (false, _) => "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                    (true, false) => "REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL",
                    (true, true) => "REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                };
                let problem = "is declared only by the reader, and the writer may have given it any value, because \
                               the writer's schema does not set additionalProperties to false";
                return Findings::of(rule, problem);
            }
            Model::Closed => Findings::default(),
            Model::PartiallyOpen(rest) => {
                self.compare_with_rest(id, rest, "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL")
            }
        };
        if needs_value && !writer.strings("required").any(|required| required == name) {
            let problem = "is required without a default for the reader, and the writer does not declare it";
            found.report("", "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", problem);
        }
        found
    }

    fn removed_property(&mut self, name: &str, id: NodeId, reader: &'a Node) -> Findings {
        match self.model_for(name, self.reader, reader) {
            Model::Closed if self.policy == Policy::Strict && self.writer.whole(id).kind != Kind::Nothing => {
                Findings::of(
                    "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                    "is declared only by the writer, and the reader does not allow additional properties",
                )
            }
            Model::Open | Model::Closed => Findings::default(),
            Model::PartiallyOpen(rest) => self.compare_with_rest(
                rest,
                id,
                "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL",
            ),
        }
    }

    /// Compares a declared property or item with the other schema's subschema for undeclared ones.
    pub(super) fn compare_with_rest(
        &mut self,
        reader: NodeId,
        writer: NodeId,
        rule: &'static str,
    ) -> Findings {
        let mut found = self.compare_nodes(reader, writer);
        if !found.0.is_empty() {
            found.report(
                "",
                rule,
                "is declared by one schema, and conflicts with what the other allows in its place",
            );
        }
        found
    }

    fn compare_patterns(&mut self, reader: &'a Node, writer: &'a Node, found: &mut Findings) {
        let (read, written) = (reader.map("patternProperties"), writer.map("patternProperties"));
        self.budget.charge(read.len() + written.len());
        for (pattern, &id) in read {
            let inner = match written.get(pattern) {
                Some(&old) => self.compare_nodes(id, old),
                None if self.accepts_matching(pattern, id, writer) => continue,
                None => {
                    Findings::of("PATTERN_PROPERTY_ADDED", "is restricted by a pattern only for the reader")
                }
            };
            found.nest("patternProperties", Some(pattern), inner);
        }
        for (pattern, &old) in written.iter().filter(|(pattern, _)| !read.contains_key(*pattern)) {
            let inner = match Model::of(self.reader, reader, &REST) {
                Model::Closed if self.policy == Policy::Strict => {
                    Findings::of("PATTERN_PROPERTY_REMOVED", "is allowed by a pattern only for the writer")
                }
                Model::Open | Model::Closed => continue,
                Model::PartiallyOpen(rest) => self.compare_nodes(rest, old),
            };
            found.nest("patternProperties", Some(pattern), inner);
        }
    }

    /// Whether the subschema of the reader's new pattern accepts each property whose name may match it. Any
    /// two patterns may match one name.
    fn accepts_matching(&mut self, pattern: &'a str, id: NodeId, writer: &'a Node) -> bool {
        let mut written = Vec::from_iter(writer.map("patternProperties").values().copied());
        match Model::of(self.writer, writer, &REST) {
            Model::Open if self.policy == Policy::Strict => {
                return self.reader.whole(id).kind == Kind::Anything;
            }
            Model::Open | Model::Closed => {}
            Model::PartiallyOpen(rest) => written.push(rest),
        }
        let declared = writer.map("properties").iter();
        written.extend(
            declared.filter(|(name, _)| self.matches(pattern, name, self.reader)).map(|(_, old)| *old),
        );
        written.into_iter().all(|old| self.compare_nodes(id, old).0.is_empty())
    }

    /// What a schema says about a property that it does not declare.
    pub(super) fn model_for(&mut self, name: &str, views: &Views<'_>, node: &'a Node) -> Model {
        let patterns = node.map("patternProperties");
        if let Some((_, &id)) = patterns.iter().find(|(pattern, _)| self.matches(pattern, name, views)) {
            return Model::PartiallyOpen(id);
        }
        Model::of(views, node, &REST)
    }

    fn matches(&mut self, pattern: &'a str, name: &str, views: &Views<'_>) -> bool {
        if !self.matchers.contains_key(pattern)
            && self.budget.charge(STEPS_PER_PATTERN + views.graph.nodes.len())
        {
            let patterns = compile::count_patterns(views.graph).unwrap_or(MAX_JSON_PATTERNS);
            self.matchers.insert(pattern, compile::matcher(pattern, patterns));
        }
        let Some(Some((matcher, backtracks))) = self.matchers.get(pattern) else {
            self.budget.exhaust();
            return true;
        };
        !self.budget.charge(cost::match_steps(name, *backtracks)) || matcher.is_valid(&name.into())
    }

    fn compare_dependencies(&mut self, reader: &Node, writer: &Node, found: &mut Findings) {
        let [read, written] = [reader, writer].map(|node| node.assertions.get("dependentRequired"));
        for (name, needed) in read.and_then(Value::as_object).into_iter().flatten() {
            let before = written.and_then(|written| written.get(name));
            let (needed, was_needed) = (texts(Some(needed)), texts(before));
            let rule = match before {
                None => "DEPENDENCY_ARRAY_ADDED",
                Some(_) if needed.is_subset(&was_needed) => continue,
                Some(_) if was_needed.is_subset(&needed) => "DEPENDENCY_ARRAY_EXTENDED",
                Some(_) => "DEPENDENCY_ARRAY_CHANGED",
            };
            let problem = "requires other properties for the reader that it does not require for the writer";
            found.nest("dependencies", Some(name), Findings::of(rule, problem));
        }
        self.budget.charge(reader.map("dependentSchemas").len());
        for (name, &id) in reader.map("dependentSchemas") {
            let inner = match writer.map("dependentSchemas").get(name) {
                Some(&old) => self.compare_nodes(id, old),
                None => Findings::of("DEPENDENCY_SCHEMA_ADDED", "has a dependent schema only for the reader"),
            };
            found.nest("dependencies", Some(name), inner);
        }
    }
}
