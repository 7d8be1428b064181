//! Has `apache-avro` parse each declaration. It enforces the specification's rules for names, fields, symbols
//! and unions.
//!
//! The library gets one declaration at a time, without nested types, defaults and logical types. So it never
//! recurses, and it does not reject what Java accepts, such as a name that is used before its definition.
//!
//! A stored schema may have any names, symbols and aliases, as in Karapace. It is only checked for what would
//! make its values ambiguous.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::Origin;
use super::resolve::Resolved;
use super::types::{Kind, Type};
use crate::ParseError;
use crate::error::shorten;

pub(super) fn check(resolved: &Resolved, origin: Origin) -> Result<(), ParseError> {
    for (id, declared) in resolved.types.iter().enumerate() {
        let origin = if id < resolved.first_own { Origin::Stored } else { origin };
        let reject = |reason: &str| {
            Err(ParseError::Invalid(format!(
                "invalid {}: {}",
                declared.describe().escape_debug(),
                shorten(reason)
            )))
        };
        let declaration = match (&declared.kind, origin) {
            (Kind::Union(branches), _) => {
                // A branch's own declaration checks its name. Python's library lets a union repeat a name.
                let mut seen = BTreeSet::new();
                let branches =
                    branches.iter().filter(|&&branch| seen.insert(branch) || origin == Origin::New);
                branches.map(|&branch| outline(&resolved.types[branch], &format!("T{branch}"))).collect()
            }
            (Kind::Record(record), Origin::Stored) if record.positions.len() < record.fields.len() => {
                return reject("two fields have the same name");
            }
            (_, Origin::New) if declared.named.is_some() => declaration(declared),
            _ => continue,
        };
        if let Err(error) = apache_avro::Schema::parse(declaration) {
            return reject(&error.to_string());
        }
    }
    Ok(())
}

/// The specification allows any string as an alias, so that a new version can rename an invalid name.
fn declaration(of: &Type) -> Value {
    let mut declaration = outline(of, &ascii(of.branch_name()));
    match &of.kind {
        Kind::Record(record) => {
            let fields =
                record.fields.iter().map(|field| json!({"name": ascii(&field.name), "type": "null"}));
            declaration["type"] = "record".into();
            declaration["fields"] = fields.collect();
        }
        Kind::Enum(symbols) => {
            declaration["type"] = "enum".into();
            declaration["symbols"] = symbols.symbols.iter().map(|symbol| ascii(symbol)).collect();
            if let Some(default) = &symbols.default {
                declaration["default"] = ascii(default).into();
            }
        }
        _ => {}
    }
    declaration
}

/// A type with the same kind and no contents. A named type gets `name`.
fn outline(of: &Type, name: &str) -> Value {
    match (&of.named, &of.kind) {
        (Some(_), _) => json!({"type": "fixed", "name": name, "size": 1}),
        (None, Kind::Array(_)) => json!({"type": "array", "items": "null"}),
        (None, Kind::Map(_)) => json!({"type": "map", "values": "null"}),
        (None, Kind::Union(_)) => json!(["null", "int"]),
        (None, primitive) => primitive.name().into(),
    }
}

/// Java accepts the letters and digits of every script in names, and the library only those of ASCII.
fn ascii(name: &str) -> String {
    let mut replaced = String::with_capacity(name.len());
    for c in name.chars() {
        if !c.is_ascii() && c.is_alphanumeric() {
            replaced.push_str(&format!("_u{:x}_", u32::from(c)));
        } else {
            replaced.push(c);
        }
    }
    replaced
}
