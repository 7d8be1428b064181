//! The types of a schema. They refer to each other by index, so a recursive record needs no special case.

use std::collections::BTreeMap;

use serde_json::Value;

use super::logical::Logical;
use crate::tree::Tree;

/// An index into the schema's types.
pub(super) type TypeId = usize;

/// Attributes that the specification does not define, and `logicalType`, in the order of the text.
pub(super) type Properties = Vec<(String, Tree)>;

pub(super) struct Type {
    pub(super) kind: Kind,
    /// Present for records, enums and fixed types.
    pub(super) named: Option<Box<Named>>,
    pub(super) logical: Option<Logical>,
    pub(super) properties: Properties,
}

pub(super) enum Kind {
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    Array(TypeId),
    Map(TypeId),
    Union(Vec<TypeId>),
    Fixed(usize),
    Enum(Box<Enum>),
    Record(Box<Record>),
}

pub(super) struct Named {
    pub(super) name: Name,
    pub(super) doc: Option<String>,
    pub(super) aliases: Vec<Name>,
}

pub(super) struct Enum {
    pub(super) symbols: Vec<String>,
    pub(super) positions: BTreeMap<String, usize>,
    pub(super) default: Option<String>,
}

pub(super) struct Record {
    pub(super) fields: Vec<RecordField>,
    pub(super) positions: BTreeMap<String, usize>,
    /// Whether the text says `error` instead of `record`.
    pub(super) is_error: bool,
}

pub(super) struct RecordField {
    pub(super) name: String,
    pub(super) type_id: TypeId,
    pub(super) doc: Option<String>,
    /// The default for the canonical string, and the same value for the encoder.
    pub(super) default: Option<(Tree, Value)>,
    /// The sort order, unless it is `ascending`.
    pub(super) order: Option<&'static str>,
    pub(super) aliases: Vec<String>,
    pub(super) properties: Properties,
}

/// A full name: an optional namespace, a dot and a simple name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Name(String);

impl Name {
    /// `name` in `namespace`, unless it contains a namespace itself. The empty namespace is none.
    pub(super) fn new(name: &str, namespace: &str) -> Name {
        let (namespace, simple) = name.rsplit_once('.').unwrap_or((namespace, name));
        Name(if namespace.is_empty() { simple.to_owned() } else { format!("{namespace}.{simple}") })
    }

    pub(super) fn full(&self) -> &str {
        &self.0
    }

    pub(super) fn namespace(&self) -> &str {
        self.0.rsplit_once('.').map_or("", |(namespace, _)| namespace)
    }

    pub(super) fn simple(&self) -> &str {
        self.0.rsplit_once('.').map_or(&self.0, |(_, simple)| simple)
    }
}

impl Enum {
    /// Whether the default is one of the symbols. In a stored schema it may not be.
    pub(super) fn has_valid_default(&self) -> bool {
        self.default.as_ref().is_some_and(|default| self.positions.contains_key(default))
    }
}

impl Kind {
    pub(super) fn primitive(name: &str) -> Option<Kind> {
        use Kind::*;
        [Null, Boolean, Int, Long, Float, Double, Bytes, String].into_iter().find(|kind| kind.name() == name)
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Kind::Null => "null",
            Kind::Boolean => "boolean",
            Kind::Int => "int",
            Kind::Long => "long",
            Kind::Float => "float",
            Kind::Double => "double",
            Kind::Bytes => "bytes",
            Kind::String => "string",
            Kind::Array(_) => "array",
            Kind::Map(_) => "map",
            Kind::Union(_) => "union",
            Kind::Fixed(_) => "fixed",
            Kind::Enum(_) => "enum",
            Kind::Record(_) => "record",
        }
    }
}

impl Type {
    pub(super) fn new(kind: Kind) -> Type {
        Type { kind, named: None, logical: None, properties: Vec::new() }
    }

    /// The name of the type as a union's branch.
    pub(super) fn branch_name(&self) -> &str {
        self.named.as_ref().map_or(self.kind.name(), |named| named.name.full())
    }

    /// The type in a message: `int`, or `record shop.Order`.
    pub(super) fn describe(&self) -> String {
        match &self.named {
            Some(named) => format!("{} {}", self.kind.name(), named.name.full()),
            None => self.kind.name().to_owned(),
        }
    }
}
