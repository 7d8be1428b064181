//! The canonical and the normalized text of a schema.
//!
//! Confluent's canonical string is what Java's `Schema.toString` writes: fixed attribute order, no white
//! space, and each named type defined where it is first used. Normalizing also sorts properties and aliases.

use std::collections::BTreeSet;

use super::logical::Logical;
use super::resolve::Resolved;
use super::types::{Kind, Name, Named, Properties, RecordField, Type, TypeId};
use crate::ParseError;
use crate::limits::{MAX_SCHEMA_BYTES, MAX_SCHEMA_DEPTH};
use crate::tree::{Style, TOO_DEEP, Tree, java_double, quote, separate, write_key};

const TOO_LONG: ParseError =
    ParseError::Limit { what: "bytes in its canonical text", limit: MAX_SCHEMA_BYTES };

pub(super) fn canonical(resolved: &Resolved) -> Result<String, ParseError> {
    let text = write(resolved, false)?;
    // Moving a definition to its first use can nest its defaults and properties more deeply. A registry
    // stores this text, so it must be within the limits too.
    Tree::parse(&text, false)?;
    Ok(text)
}

pub(super) fn normalized(resolved: &Resolved) -> Result<String, ParseError> {
    write(resolved, true)
}

fn write(resolved: &Resolved, normalize: bool) -> Result<String, ParseError> {
    let written = resolved.imported.clone();
    let mut writer = Writer { types: &resolved.types, normalize, written, out: String::new() };
    writer.write_type(resolved.root, "", 0)?;
    Ok(writer.out)
}

struct Writer<'a> {
    types: &'a [Type],
    normalize: bool,
    /// The named types that the text may refer to by name.
    written: BTreeSet<TypeId>,
    out: String,
}

impl Writer<'_> {
    fn write_type(&mut self, id: TypeId, namespace: &str, depth: usize) -> Result<(), ParseError> {
        if depth > MAX_SCHEMA_DEPTH {
            return Err(TOO_DEEP);
        }
        let of = &self.types[id];
        match (&of.named, &of.kind) {
            (Some(named), _) if self.written.insert(id) => self.definition(of, named, namespace, depth)?,
            (Some(named), _) => quote(relative(&named.name, namespace), &mut self.out),
            (None, Kind::Union(branches)) => {
                self.out.push('[');
                for &branch in branches {
                    separate(&mut self.out);
                    self.write_type(branch, namespace, depth + 1)?;
                }
                self.out.push(']');
            }
            (None, Kind::Array(inner) | Kind::Map(inner)) => {
                self.open(of.kind.name());
                write_key(if matches!(of.kind, Kind::Array(_)) { "items" } else { "values" }, &mut self.out);
                self.write_type(*inner, namespace, depth + 1)?;
                self.properties(&of.properties, None);
                self.out.push('}');
            }
            (None, primitive) if of.properties.is_empty() => quote(primitive.name(), &mut self.out),
            (None, primitive) => {
                self.open(primitive.name());
                self.properties(&of.properties, Some(of));
                self.out.push('}');
            }
        }
        if self.out.len() > MAX_SCHEMA_BYTES { Err(TOO_LONG) } else { Ok(()) }
    }

    fn definition(&mut self, of: &Type, named: &Named, outer: &str, depth: usize) -> Result<(), ParseError> {
        let is_error = matches!(&of.kind, Kind::Record(record) if record.is_error && !self.normalize);
        self.open(if is_error { "error" } else { of.kind.name() });
        let namespace = named.name.namespace();
        self.attribute("name", Some(named.name.simple()));
        self.attribute("namespace", Some(namespace).filter(|&namespace| namespace != outer));
        self.attribute("doc", named.doc.as_deref().filter(|doc| !(self.normalize && doc.is_empty())));
        match &of.kind {
            Kind::Record(record) => {
                self.out.push_str(",\"fields\":[");
                record.fields.iter().try_for_each(|field| self.field(field, namespace, depth + 3))?;
                self.out.push(']');
            }
            Kind::Enum(symbols) => {
                self.list("symbols", &symbols.symbols);
                self.attribute("default", symbols.default.as_deref());
            }
            Kind::Fixed(size) => self.out.push_str(&format!(",\"size\":{size}")),
            _ => {}
        }
        self.properties(&of.properties, Some(of));
        let mut aliases: Vec<_> = named.aliases.iter().collect();
        if self.normalize {
            aliases.sort();
        }
        let alias_text = |alias| relative(alias, namespace).to_owned();
        if !aliases.is_empty() {
            self.list("aliases", &aliases.into_iter().map(alias_text).collect::<Vec<_>>());
        }
        self.out.push('}');
        Ok(())
    }

    fn field(&mut self, field: &RecordField, namespace: &str, depth: usize) -> Result<(), ParseError> {
        separate(&mut self.out);
        self.out.push('{');
        self.attribute("name", Some(&field.name));
        write_key("type", &mut self.out);
        self.write_type(field.type_id, namespace, depth)?;
        self.attribute("doc", field.doc.as_deref());
        if let Some((tree, value)) = &field.default {
            write_key("default", &mut self.out);
            match (&self.types[field.type_id].kind, value.as_f64()) {
                (Kind::Float | Kind::Double, Some(number)) if self.normalize => {
                    self.out.push_str(&java_double(number));
                }
                _ => self.value(tree),
            }
        }
        self.attribute("order", field.order);
        if !field.aliases.is_empty() {
            let mut aliases = field.aliases.clone();
            if self.normalize {
                aliases.sort();
            }
            self.list("aliases", &aliases);
        }
        self.properties(&field.properties, None);
        self.out.push('}');
        Ok(())
    }

    fn properties(&mut self, properties: &Properties, owner: Option<&Type>) {
        let mut properties: Vec<_> = properties.iter().collect();
        if self.normalize {
            // The attributes of a logical type come first.
            let first: &[&str] = match owner.map(|owner| (owner.logical, &owner.kind)) {
                Some((Some(Logical::Decimal { scale: 0, .. }), _)) => &["logicalType", "precision"],
                Some((Some(Logical::Decimal { .. }), _)) => &["logicalType", "precision", "scale"],
                Some((Some(_), _)) => &["logicalType"],
                _ => &[],
            };
            properties.sort_by_key(|&(key, _)| (!first.contains(&key.as_str()), key));
        }
        for (key, value) in properties {
            write_key(key, &mut self.out);
            self.value(value);
        }
    }

    fn open(&mut self, type_name: &str) {
        self.out.push('{');
        self.attribute("type", Some(type_name));
    }

    fn attribute(&mut self, key: &str, text: Option<&str>) {
        if let Some(text) = text {
            write_key(key, &mut self.out);
            quote(text, &mut self.out);
        }
    }

    fn list(&mut self, key: &str, items: &[String]) {
        write_key(key, &mut self.out);
        self.value(&Tree::Array(items.iter().cloned().map(Tree::Text).collect()));
    }

    fn value(&mut self, value: &Tree) {
        value.write(Style { sort_keys: self.normalize, java_doubles: true }, &mut self.out);
    }
}

/// The shortest text that means `name` inside `namespace`.
fn relative<'a>(name: &'a Name, namespace: &str) -> &'a str {
    let is_type_name = Kind::primitive(name.simple()).is_some()
        || ["array", "enum", "fixed", "map", "record", "union"].contains(&name.simple());
    if name.namespace() == namespace && !is_type_name { name.simple() } else { name.full() }
}

#[cfg(test)]
#[path = "text_test.rs"]
mod tests;
