//! Reads the types from the JSON of a schema and its dependencies, and resolves their names.
//!
//! As in Java, a name may be used before its definition, a type may be defined again in the same way, and a
//! name that is not found in the enclosing namespace is looked up without one.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::logical::Logical;
use super::types::{Enum, Kind, Name, Named, Properties, Record, RecordField, Type, TypeId};
use crate::ParseError::Invalid;
use crate::limits::MAX_AVRO_NAME_BYTES;
use crate::origin::Origin;
use crate::tree::{Tree, java_double};
use crate::{Dependency, ParseError};

const TYPE_ATTRIBUTES: &[&str] =
    &["aliases", "doc", "fields", "items", "name", "namespace", "size", "symbols", "type", "values"];
const FIELD_ATTRIBUTES: &[&str] = &["aliases", "default", "doc", "name", "order", "type"];

/// The types of a schema and its dependencies.
pub(super) struct Resolved {
    pub(super) types: Vec<Type>,
    pub(super) root: TypeId,
    /// The top-level type of each dependency.
    pub(super) imported: BTreeSet<TypeId>,
    /// The types before this one come from dependencies.
    pub(super) first_own: TypeId,
}

pub(super) fn resolve(
    text: &str,
    dependencies: &[Dependency<'_>],
    origin: Origin,
) -> Result<Resolved, ParseError> {
    let mut resolver = Resolver { is_stored: true, ..Resolver::default() };
    let mut imported = BTreeSet::new();
    for (name, text) in dependencies {
        imported.insert(resolver.document(text).map_err(|error| error.in_dependency(name))?);
    }
    let first_own = resolver.types.len();
    resolver.is_stored = origin == Origin::Stored;
    let root = resolver.document(text)?;
    Ok(Resolved { types: resolver.types, root, imported, first_own })
}

#[derive(Default)]
struct Resolver {
    /// Whether the current document is stored. Its invalid aliases and sort orders are ignored.
    is_stored: bool,
    types: Vec<Type>,
    ids: BTreeMap<Name, TypeId>,
    /// Names that were used but not yet defined, each with the first field that has used it, if any. Their
    /// types are placeholders.
    undefined: BTreeMap<Name, Option<String>>,
    /// The field whose type is being read.
    field: Option<String>,
    /// Later definitions of a name, each with the id of the first.
    repeated: Vec<(TypeId, Type)>,
}

impl Resolver {
    fn document(&mut self, text: &str) -> Result<TypeId, ParseError> {
        let root = self.read(&Tree::parse(text, true)?, "")?;
        if let Some((name, field)) = self.undefined.first_key_value() {
            let used = field.as_ref().map(|field| format!(", but {field} has it")).unwrap_or_default();
            return Err(Invalid(format!("the type {:?} is not defined{used}", name.full())));
        }
        for (first, again) in std::mem::take(&mut self.repeated) {
            if !self.same_definition(&self.types[first], &again) {
                return Err(Invalid(format!(
                    "the type {:?} has two different definitions",
                    again.branch_name()
                )));
            }
        }
        Ok(root)
    }

    fn read(&mut self, tree: &Tree, namespace: &str) -> Result<TypeId, ParseError> {
        let type_name = match tree {
            Tree::Text(name) => return self.lookup(name, namespace),
            Tree::Array(branches) => {
                let branches = branches.iter().map(|branch| self.read(branch, namespace));
                let union = Kind::Union(branches.collect::<Result<_, _>>()?);
                return Ok(self.push(Type::new(union)));
            }
            Tree::Object(_) => match tree.get("type") {
                Some(inner @ (Tree::Object(_) | Tree::Array(_))) if self.is_stored => {
                    return self.read(inner, namespace);
                }
                _ => required_text(tree, "type", "a type")?,
            },
            _ => return Err(Invalid("a type must be a name, an object or an array".to_owned())),
        };
        let kind = match type_name {
            "record" | "error" | "enum" | "fixed" => return self.definition(tree, type_name, namespace),
            "array" => Kind::Array(self.read(required(tree, "items", "an array")?, namespace)?),
            "map" => Kind::Map(self.read(required(tree, "values", "a map")?, namespace)?),
            name => match Kind::primitive(name) {
                Some(kind) => kind,
                None => return self.lookup(name, namespace),
            },
        };
        Ok(self.push(annotated(kind, tree)))
    }

    fn lookup(&mut self, text: &str, namespace: &str) -> Result<TypeId, ParseError> {
        if let Some(kind) = Kind::primitive(text) {
            return Ok(self.push(Type::new(kind)));
        }
        let name = bounded_name(text, namespace)?;
        let defined =
            |name: &Name| self.ids.get(name).filter(|_| !self.undefined.contains_key(name)).copied();
        let found = defined(&name).or_else(|| defined(&Name::new(text, "")));
        Ok(found.unwrap_or_else(|| self.reserve(&name)))
    }

    /// The id of `name`, with a placeholder if the name is new.
    fn reserve(&mut self, name: &Name) -> TypeId {
        self.ids.get(name).copied().unwrap_or_else(|| {
            let id = self.push(Type::new(Kind::Null));
            self.ids.insert(name.clone(), id);
            self.undefined.insert(name.clone(), self.field.clone());
            id
        })
    }

    fn definition(&mut self, tree: &Tree, type_name: &str, namespace: &str) -> Result<TypeId, ParseError> {
        let namespace = tree.text_at("namespace").unwrap_or(namespace);
        let name = bounded_name(required_text(tree, "name", &format!("every {type_name}"))?, namespace)?;
        if Kind::primitive(name.full()).is_some() {
            return Err(Invalid(format!("a type may not be named {:?}", name.full())));
        }
        let id = self.reserve(&name);
        let owner = format!("the {type_name} {:?}", name.full());
        let kind = match type_name {
            "enum" => read_enum(tree, &owner)?,
            "fixed" => read_fixed(tree, &owner)?,
            _ => self.record(tree, name.namespace(), &owner)?,
        };
        let aliases =
            self.aliases(tree, &owner)?.into_iter().map(|alias| bounded_name(&alias, name.namespace()));
        let aliases = distinct(aliases.collect::<Result<_, _>>()?);
        // As in Java, a record counts as defined only after its fields.
        let is_first = self.undefined.remove(&name).is_some();
        let named = Named { name, doc: tree.text_at("doc").map(str::to_owned), aliases };
        let defined = Type { named: Some(Box::new(named)), ..annotated(kind, tree) };
        if is_first {
            self.types[id] = defined;
        } else {
            self.repeated.push((id, defined));
        }
        Ok(id)
    }

    fn record(&mut self, tree: &Tree, namespace: &str, owner: &str) -> Result<Kind, ParseError> {
        let fields = required_array(tree, "fields", owner)?.iter();
        let fields: Vec<_> =
            fields.map(|field| self.field(field, namespace, owner)).collect::<Result<_, _>>()?;
        let positions = fields.iter().map(|field| field.name.clone()).zip(0..).collect();
        Ok(Kind::Record(Box::new(Record {
            fields,
            positions,
            is_error: tree.text_at("type") == Some("error"),
        })))
    }

    fn field(&mut self, tree: &Tree, namespace: &str, record: &str) -> Result<RecordField, ParseError> {
        let name = required_text(tree, "name", &format!("every field of {record}"))?;
        check_length(name)?;
        let owner = format!("the field {name:?} of {record}");
        let outer = self.field.replace(owner.clone());
        let type_id = self.read(required(tree, "type", &owner)?, namespace)?;
        self.field = outer;
        let order = tree.get("order").map(|order| order.as_text().unwrap_or_default().to_ascii_lowercase());
        let order = match order.as_deref() {
            None | Some("ascending") => None,
            Some("descending") => Some("descending"),
            Some("ignore") => Some("ignore"),
            Some(_) if self.is_stored => None,
            Some(_) => {
                return Err(Invalid(format!("the order of {owner} is not ascending, descending or ignore")));
            }
        };
        let default = tree.get("default").map(|default| match (default, &self.types[type_id].kind) {
            (Tree::Text(text), Kind::Float | Kind::Double) => {
                quoted_number(text).unwrap_or_else(|| default.clone())
            }
            _ => default.clone(),
        });
        Ok(RecordField {
            name: name.to_owned(),
            type_id,
            doc: tree.text_at("doc").map(str::to_owned),
            default: default.map(|tree| (tree.clone(), tree.to_value())),
            order,
            aliases: distinct(self.aliases(tree, &owner)?),
            properties: properties(tree, |key| FIELD_ATTRIBUTES.contains(&key)),
        })
    }

    fn aliases(&self, tree: &Tree, owner: &str) -> Result<Vec<String>, ParseError> {
        let read = || strings(required_array(tree, "aliases", owner)?, "aliases", owner);
        match tree.get("aliases").map(|_| read()) {
            Some(Err(Invalid(_))) if self.is_stored => Ok(Vec::new()),
            aliases => aliases.unwrap_or(Ok(Vec::new())),
        }
    }

    fn push(&mut self, new: Type) -> TypeId {
        self.types.push(new);
        self.types.len() - 1
    }

    /// Java's equality of schemas, which ignores docs and aliases.
    fn same_definition(&self, a: &Type, b: &Type) -> bool {
        let same_field = |(a, b): (&RecordField, &RecordField)| {
            (&a.name, a.order) == (&b.name, b.order)
                && a.default.as_ref().map(|(_, value)| value) == b.default.as_ref().map(|(_, value)| value)
                && same_properties(&a.properties, &b.properties)
                && self.same_type(a.type_id, b.type_id)
        };
        same_properties(&a.properties, &b.properties)
            && match (&a.kind, &b.kind) {
                (Kind::Array(a), Kind::Array(b)) | (Kind::Map(a), Kind::Map(b)) => self.same_type(*a, *b),
                (Kind::Union(a), Kind::Union(b)) => {
                    a.len() == b.len() && a.iter().zip(b).all(|(a, b)| self.same_type(*a, *b))
                }
                (Kind::Fixed(a), Kind::Fixed(b)) => a == b,
                (Kind::Enum(a), Kind::Enum(b)) => a.symbols == b.symbols,
                (Kind::Record(a), Kind::Record(b)) => {
                    a.fields.len() == b.fields.len() && a.fields.iter().zip(&b.fields).all(same_field)
                }
                (a, b) => a.name() == b.name(),
            }
    }

    fn same_type(&self, a: TypeId, b: TypeId) -> bool {
        let (first, second) = (&self.types[a], &self.types[b]);
        a == b || (first.named.is_none() && second.named.is_none() && self.same_definition(first, second))
    }
}

fn read_enum(tree: &Tree, owner: &str) -> Result<Kind, ParseError> {
    let symbols = strings(required_array(tree, "symbols", owner)?, "symbols", owner)?;
    let positions = symbols.iter().cloned().zip(0..).collect();
    Ok(Kind::Enum(Box::new(Enum { symbols, positions, default: tree.text_at("default").map(str::to_owned) })))
}

fn read_fixed(tree: &Tree, owner: &str) -> Result<Kind, ParseError> {
    match required(tree, "size", owner)?.as_integer() {
        Some(size @ 0..=0x7fff_ffff) => Ok(Kind::Fixed(size as usize)),
        _ => Err(Invalid(format!("the size of {owner} must be a whole number from 0 to {}", i32::MAX))),
    }
}

fn annotated(kind: Kind, tree: &Tree) -> Type {
    let is_enum = matches!(kind, Kind::Enum(_));
    let properties = properties(tree, |key| TYPE_ATTRIBUTES.contains(&key) || (is_enum && key == "default"));
    Type { logical: Logical::read(&kind, tree), kind, named: None, properties }
}

fn properties(tree: &Tree, is_reserved: impl Fn(&str) -> bool) -> Properties {
    let members = tree.members().into_iter().filter(|(key, _)| !is_reserved(key));
    members.map(|(key, value)| (key.to_owned(), value.clone())).collect()
}

fn same_properties(a: &Properties, b: &Properties) -> bool {
    let values = |of: &Properties| of.iter().map(|(key, value)| (key, value.to_value())).collect::<Value>();
    values(a) == values(b)
}

/// Java reads the default `"1.5"` of a float or a double as the number.
fn quoted_number(text: &str) -> Option<Tree> {
    let value = text.trim().parse().ok()?;
    Some(Tree::Number(serde_json::Number::from_f64(value)?, java_double(value)))
}

fn distinct<T: Clone + Ord>(mut items: Vec<T>) -> Vec<T> {
    let mut seen = BTreeSet::new();
    items.retain(|item| seen.insert(item.clone()));
    items
}

fn strings(items: &[Tree], key: &str, owner: &str) -> Result<Vec<String>, ParseError> {
    let read = |item: &Tree| match item.as_text() {
        Some(text) => check_length(text).map(|()| text.to_owned()),
        None => Err(Invalid(format!("the {key} of {owner} must be strings"))),
    };
    items.iter().map(read).collect()
}

fn bounded_name(name: &str, namespace: &str) -> Result<Name, ParseError> {
    let name = Name::new(name, namespace);
    check_length(name.full()).map(|()| name)
}

fn check_length(name: &str) -> Result<(), ParseError> {
    if name.len() > MAX_AVRO_NAME_BYTES {
        return Err(ParseError::Limit { what: "bytes in a name", limit: MAX_AVRO_NAME_BYTES });
    }
    Ok(())
}

fn required<'a>(tree: &'a Tree, key: &str, owner: &str) -> Result<&'a Tree, ParseError> {
    tree.get(key).ok_or_else(|| Invalid(format!("{owner} needs the attribute {key:?}")))
}

fn required_text<'a>(tree: &'a Tree, key: &str, owner: &str) -> Result<&'a str, ParseError> {
    tree.text_at(key).ok_or_else(|| Invalid(format!("{owner} needs a string as its {key:?}")))
}

fn required_array<'a>(tree: &'a Tree, key: &str, owner: &str) -> Result<&'a [Tree], ParseError> {
    tree.get(key)
        .and_then(Tree::as_array)
        .ok_or_else(|| Invalid(format!("{owner} needs an array as its {key:?}")))
}

#[cfg(test)]
#[path = "resolve_test.rs"]
mod tests;
