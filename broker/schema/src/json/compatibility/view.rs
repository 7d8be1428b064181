//! A subschema as Confluent's comparison sees it: of exactly one kind. A subschema with keywords of several
//! kinds is the `allOf` of one view for each, and a list of types is their `anyOf`.

use crate::json::graph::{Graph, Node, NodeId};

/// The keywords of one kind in one node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct View {
    pub(super) node: NodeId,
    pub(super) kind: Kind,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    Anything,
    Nothing,
    Null,
    Boolean,
    Integer,
    Number,
    String,
    Array,
    Object,
    Enum,
    Const,
    Not,
    Conditional,
    /// A `$ref` that cannot be followed.
    Unresolved,
    AllOf,
    AnyOf,
    OneOf,
    /// `type` with a list.
    Types,
    /// Keywords of several kinds.
    Parts,
}

/// The keywords that imply a type if `type` does not name it.
#[rustfmt::skip]
const IMPLIED: [(Kind, &[&str]); 4] = [
    (Kind::Array, &["items", "prefixItems", "additionalItems", "unevaluatedItems", "minItems", "maxItems",
        "uniqueItems", "contains"]),
    (Kind::Object, &["properties", "required", "minProperties", "maxProperties", "dependentRequired",
        "dependentSchemas", "patternProperties", "additionalProperties", "unevaluatedProperties", "propertyNames"]),
    (Kind::Number, &["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"]),
    (Kind::String, &["minLength", "maxLength", "pattern", "format"]),
];

impl Kind {
    fn of_type(name: &str) -> Kind {
        match name {
            "null" => Kind::Null,
            "boolean" => Kind::Boolean,
            "integer" => Kind::Integer,
            "number" => Kind::Number,
            "string" => Kind::String,
            "array" => Kind::Array,
            _ => Kind::Object,
        }
    }

    pub(super) fn is_type(self) -> bool {
        (Kind::Null..=Kind::Object).contains(&self)
    }

    /// `allOf`, `anyOf` or `oneOf`, if the view combines others.
    pub(super) fn combinator(self) -> Option<&'static str> {
        match self {
            Kind::AllOf | Kind::Parts => Some("allOf"),
            Kind::AnyOf | Kind::Types => Some("anyOf"),
            Kind::OneOf => Some("oneOf"),
            _ => None,
        }
    }

    pub(super) fn describe(self) -> &'static str {
        match self {
            Kind::Anything => "any value",
            Kind::Nothing => "no value",
            Kind::Null => "null",
            Kind::Boolean => "a boolean",
            Kind::Integer => "an integer",
            Kind::Number => "a number",
            Kind::String => "a string",
            Kind::Array => "an array",
            Kind::Object => "an object",
            Kind::Enum => "an enum",
            Kind::Const => "a constant",
            Kind::Not => "a negation",
            Kind::Conditional => "a condition",
            Kind::Unresolved => "a $ref that cannot be followed",
            Kind::AllOf | Kind::Parts => "a combination of constraints",
            Kind::AnyOf | Kind::OneOf | Kind::Types => "a choice of types",
        }
    }
}

/// A graph with the view of each node.
pub(super) struct Views<'a> {
    pub(super) graph: &'a Graph,
    whole: Vec<View>,
}

impl<'a> Views<'a> {
    pub(super) fn new(graph: &'a Graph) -> Views<'a> {
        let own: Vec<_> = graph.nodes.iter().map(own_kinds).collect();
        // Chains of `$ref` have no cycles and a limited length.
        let whole = |mut node: NodeId| loop {
            let kind = match (graph.nodes[node].child("$ref"), own[node].as_slice()) {
                (Some(target), []) => {
                    node = target;
                    continue;
                }
                (None, []) if graph.nodes[node].literal == Some(false) => Kind::Nothing,
                (None, []) => Kind::Anything,
                (None, [kind]) => *kind,
                _ => Kind::Parts,
            };
            break View { node, kind };
        };
        Views { graph, whole: (0..graph.nodes.len()).map(whole).collect() }
    }

    pub(super) fn whole(&self, node: NodeId) -> View {
        self.whole[node]
    }

    pub(super) fn node(&self, view: View) -> &'a Node {
        &self.graph.nodes[view.node]
    }

    /// Whether the view is of a type that `type` names. Keywords that only imply a type accept all others.
    pub(super) fn names_type(&self, view: View) -> bool {
        self.node(view).strings("type").any(|name| Kind::of_type(name) == view.kind)
    }

    /// The views that a combining view combines.
    pub(super) fn members(&self, view: View) -> Vec<View> {
        let node = self.node(view);
        let part = |kind| View { node: view.node, kind };
        match (view.kind, view.kind.combinator()) {
            (Kind::Types, _) => node.strings("type").map(Kind::of_type).map(part).collect(),
            (Kind::Parts, _) => own_kinds(node)
                .into_iter()
                .map(part)
                .chain(node.child("$ref").map(|id| self.whole(id)))
                .collect(),
            (_, keyword) => node.list(keyword.unwrap_or_default()).iter().map(|&id| self.whole(id)).collect(),
        }
    }

    /// Whether two members are evidently the same, so that they count once.
    pub(super) fn are_duplicates(&self, a: View, b: View) -> bool {
        let (first, second) = (self.node(a), self.node(b));
        let is_leaf = |node: &Node| node.children().next().is_none();
        a == b
            || (a.kind == b.kind
                && is_leaf(first)
                && is_leaf(second)
                && first.assertions == second.assertions)
    }
}

fn own_kinds(node: &Node) -> Vec<Kind> {
    let keywords = [
        ("enum", Kind::Enum),
        ("allOf", Kind::AllOf),
        ("anyOf", Kind::AnyOf),
        ("oneOf", Kind::OneOf),
        ("not", Kind::Not),
        ("const", Kind::Const),
        ("if", Kind::Conditional),
    ];
    let mut kinds: Vec<_> =
        keywords.into_iter().filter(|(keyword, _)| node.has(keyword)).map(|(_, kind)| kind).collect();
    kinds.extend(node.unresolved_reference().map(|_| Kind::Unresolved));
    let types: Vec<_> = node.strings("type").map(Kind::of_type).collect();
    if node.assertions.get("type").is_some_and(|value| value.is_array()) {
        kinds.push(Kind::Types);
    } else {
        kinds.extend(&types);
    }
    for (kind, keywords) in IMPLIED {
        let is_named = types.contains(&kind) || (kind == Kind::Number && types.contains(&Kind::Integer));
        if !is_named && keywords.iter().any(|keyword| node.has(keyword)) {
            kinds.push(kind);
        }
    }
    kinds
}
