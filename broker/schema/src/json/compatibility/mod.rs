//! Whether a reader's JSON Schema accepts what a writer's does, by the rules of Confluent's registry.
//!
//! The rules compare keywords, so they reject some safe changes. Unlike Confluent's, they leave out no
//! keyword: a change that they cannot compare is rejected. A rule is named for the change from the writer's
//! schema to the reader's.

mod arrays;
mod assertions;
mod combinations;
mod exclusion;
mod objects;
mod sameness;
mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use jsonschema::Validator;

use super::graph::{Graph, Node, NodeId};
use crate::Incompatibility;
use crate::budget::Budget;
use crate::error::shorten;
use crate::limits::{MAX_COMPATIBILITY_DEPTH, MAX_COMPATIBILITY_STEPS, MAX_INCOMPATIBILITIES};
use view::{Kind, View, Views};

/// The steps that comparing and remembering a new pair costs.
const STEPS_PER_PAIR: usize = 8;

/// Confluent's `compatibilityPolicy`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Policy {
    Strict,
    /// Assumes that a writer sets only the properties that it declares, and a reader ignores all others.
    Lenient,
}

pub(super) fn check(reader: &Graph, writer: &Graph, policy: Policy) -> Vec<Incompatibility> {
    let (reader, writer) = (Views::new(reader), Views::new(writer));
    let roots = (reader.whole(reader.graph.root), writer.whole(writer.graph.root));
    let mut checker = Checker {
        reader: &reader,
        writer: &writer,
        policy,
        is_swapped: false,
        budget: Budget::new(MAX_COMPATIBILITY_STEPS),
        depth: 0,
        compared: BTreeMap::new(),
        assumed: BTreeSet::new(),
        same: BTreeSet::new(),
        matchers: BTreeMap::new(),
    };
    // A pair that is reached again while it is being compared is assumed to be compatible. If that was wrong,
    // the compatible results may be wrong too, so the check repeats without them.
    loop {
        let found = checker.compare(roots.0, roots.1);
        if checker.budget.is_exhausted() {
            return vec![Incompatibility::too_complex()];
        }
        checker.compared.retain(|_, found| !found.0.is_empty());
        let assumed = std::mem::take(&mut checker.assumed);
        if !found.0.is_empty() || !assumed.iter().any(|pair| checker.compared.contains_key(pair)) {
            return found.0.iter().map(Finding::explain).collect();
        }
    }
}

/// A violation, relative to the pair of subschemas that was compared.
#[derive(Clone)]
struct Finding {
    rule: &'static str,
    /// The rest of the JSON pointer, with a leading slash.
    path: String,
    /// The properties on the path, each with a leading dot.
    property: String,
    problem: Rc<str>,
}

impl Finding {
    fn explain(&self) -> Incompatibility {
        let subject = match self.property.strip_prefix('.') {
            Some(property) => format!("the property '{}'", property.escape_debug()),
            None => "the top-level value".to_owned(),
        };
        let path = format!("#/{}", self.path.strip_prefix('/').unwrap_or_default().escape_debug());
        Incompatibility { path, rule: self.rule, message: format!("{subject} {}", self.problem) }
    }
}

/// The violations of one pair, up to the limit.
#[derive(Clone, Default)]
struct Findings(Vec<Finding>);

impl Findings {
    fn of(rule: &'static str, problem: &str) -> Findings {
        let mut found = Findings::default();
        found.report("", rule, problem);
        found
    }

    fn report(&mut self, keyword: &str, rule: &'static str, problem: &str) {
        if self.0.len() < MAX_INCOMPATIBILITIES {
            let path = if keyword.is_empty() { String::new() } else { format!("/{}", shorten(keyword)) };
            self.0.push(Finding { rule, path, property: String::new(), problem: problem.into() });
        }
    }

    /// Adds the violations of the subschema under `keyword`, and under `property` if it has one.
    fn nest(&mut self, keyword: &str, property: Option<&str>, inner: Findings) {
        for mut finding in inner.0.into_iter().take(MAX_INCOMPATIBILITIES - self.0.len()) {
            if let Some(property) = property.map(shorten) {
                finding.path.insert_str(0, &format!("/{property}"));
                finding.property.insert_str(0, &format!(".{property}"));
            }
            finding.path.insert_str(0, &format!("/{keyword}"));
            self.0.push(finding);
        }
    }

    fn steps(&self) -> usize {
        self.0.iter().map(|finding| 1 + finding.path.len() / 16).sum()
    }
}

/// The reader's view, the writer's view, and whether the two graphs are swapped.
type Pair = (View, View, bool);

struct Checker<'a> {
    reader: &'a Views<'a>,
    writer: &'a Views<'a>,
    policy: Policy,
    /// Under `not`, the schemas change roles.
    is_swapped: bool,
    budget: Budget,
    depth: usize,
    /// A pair has no findings here while it is being compared.
    compared: BTreeMap<Pair, Findings>,
    /// The pairs that were found in `compared` without findings.
    assumed: BTreeSet<Pair>,
    /// The nodes that are known to have the same keywords, and whether the two graphs were swapped.
    same: BTreeSet<(NodeId, NodeId, bool)>,
    /// The compiled keys of `patternProperties`.
    matchers: BTreeMap<&'a str, Option<(Validator, bool)>>,
}

impl Checker<'_> {
    fn compare_nodes(&mut self, reader: NodeId, writer: NodeId) -> Findings {
        self.compare(self.reader.whole(reader), self.writer.whole(writer))
    }

    fn accepts(&mut self, reader: View, writer: View) -> bool {
        self.compare(reader, writer).0.is_empty()
    }

    fn compare(&mut self, reader: View, writer: View) -> Findings {
        if self.depth > MAX_COMPATIBILITY_DEPTH {
            self.budget.exhaust();
        }
        if !self.budget.charge(1) {
            return Findings::default();
        }
        let pair = (reader, writer, self.is_swapped);
        if let Some(found) = self.compared.get(&pair) {
            if found.0.is_empty() {
                self.assumed.insert(pair);
            }
            self.budget.charge(found.steps());
            return found.clone();
        }
        self.budget
            .charge(STEPS_PER_PAIR + self.reader.node(reader).weight + self.writer.node(writer).weight);
        self.compared.insert(pair, Findings::default());
        self.depth += 1;
        let mut found = self.compare_kinds(reader, writer);
        if found.0.is_empty() && self.policy == Policy::Strict && writer.kind != Kind::Nothing {
            self.compare_strictly(reader, writer, &mut found);
        }
        self.depth -= 1;
        self.budget.charge(found.steps());
        self.compared.insert(pair, found.clone());
        found
    }

    fn compare_kinds(&mut self, reader: View, writer: View) -> Findings {
        let (read, written) = (self.reader.node(reader), self.writer.node(writer));
        let mut found = Findings::default();
        match (reader.kind, writer.kind) {
            (Kind::Anything, _) | (_, Kind::Nothing) => {}
            (a, b) if a.combinator().is_some() && b.combinator().is_some() => {
                self.compare_combinations(reader, writer, &mut found);
            }
            _ if self.accepts_through_member(reader, writer) => {}
            (Kind::Integer | Kind::Number, Kind::Integer | Kind::Number) => {
                assertions::compare_numbers(read, written, &mut found);
                if (reader.kind, writer.kind) == (Kind::Integer, Kind::Number) {
                    found.report(
                        "",
                        "TYPE_NARROWED",
                        "is an integer for the reader and a number for the writer",
                    );
                }
            }
            (Kind::String, Kind::String) => assertions::compare_strings(read, written, &mut found),
            (Kind::Enum, Kind::Enum) => assertions::compare_enums(read, written, &mut found),
            (Kind::Const, Kind::Const) => assertions::compare_constants(read, written, &mut found),
            (Kind::Object, Kind::Object) => self.compare_objects(read, written, &mut found),
            (Kind::Array, Kind::Array) => self.compare_arrays(read, written, &mut found),
            (Kind::Conditional, Kind::Conditional) => self.compare_conditions(read, written, &mut found),
            (Kind::Unresolved, Kind::Unresolved)
                if read.unresolved_reference() != written.unresolved_reference() =>
            {
                found.report("", "TYPE_CHANGED", "has different $refs, which cannot be followed");
            }
            (Kind::Not, Kind::Not) => {
                self.compare_negations(read.single["not"], written.single["not"], &mut found)
            }
            // Kafka Connect's converter changed the JSON type of decimals, and Confluent allows that.
            (a, b) if a == b || (read.is_connect_bytes && written.is_connect_bytes) => {}
            (a, b) => {
                let problem =
                    format!("is {} for the reader and {} for the writer", a.describe(), b.describe());
                found.report("", "TYPE_CHANGED", &problem);
            }
        }
        found
    }

    /// Finds the values that the writer's schema allows without declaring them, and that the reader rejects.
    fn compare_strictly(&mut self, reader: View, writer: View, found: &mut Findings) {
        if reader.kind == Kind::OneOf {
            return self.compare_exclusion(reader, writer, found);
        }
        if self.reader.names_type(reader) && writer.kind.is_type() && !self.writer.names_type(writer) {
            found.report("type", "TYPE_ADDED", "has a type only for the reader");
        }
        match (reader.kind, writer.kind) {
            (Kind::Object, Kind::Object) => {
                self.compare_unevaluated(reader, writer, "unevaluatedProperties", found)
            }
            (Kind::Array, Kind::Array) => self.compare_unevaluated(reader, writer, "unevaluatedItems", found),
            _ => {}
        }
    }

    /// Compares a keyword whose subschema accepts every value if it is absent.
    fn compare_child(
        &mut self,
        keyword: &str,
        added: &'static str,
        reader: &Node,
        writer: &Node,
        found: &mut Findings,
    ) {
        match (reader.child(keyword), writer.child(keyword)) {
            (Some(read), Some(written)) => found.nest(keyword, None, self.compare_nodes(read, written)),
            (Some(read), None) if self.reader.whole(read).kind != Kind::Anything => {
                found.report(keyword, added, &format!("has a schema for {keyword} only for the reader"));
            }
            _ => {}
        }
    }

    fn compare_negations(&mut self, reader: NodeId, writer: NodeId, found: &mut Findings) {
        self.swap_roles();
        let is_narrower = self.compare_nodes(writer, reader).0.is_empty();
        self.swap_roles();
        if !is_narrower {
            found.report(
                "not",
                "NOT_TYPE_EXTENDED",
                "excludes more values for the reader than for the writer",
            );
        }
    }

    fn swap_roles(&mut self) {
        std::mem::swap(&mut self.reader, &mut self.writer);
        self.is_swapped = !self.is_swapped;
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;

#[cfg(test)]
#[path = "mod_prop.rs"]
mod properties;
