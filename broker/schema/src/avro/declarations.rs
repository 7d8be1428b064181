//! Has `apache-avro` parse each declaration. It enforces the specification's rules for names, fields, symbols
//! and unions.
//!
//! The library gets one declaration at a time, without nested types, defaults and logical types. So it never
//! recurses, and it does not reject what Java accepts, such as a name that is used before its definition.

use serde_json::{Value, json};

use super::Origin;
use super::resolve::Resolved;
use super::types::{Kind, Name, Type};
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
        let declaration = match &declared.kind {
            Kind::Union(branches) => {
                // A branch's own declaration checks its name.
                branches.iter().map(|&branch| outline(&resolved.types[branch], Origin::Stored)).collect()
            }
            _ if declared.named.is_some() => declaration(declared, origin),
            _ => continue,
        };
        if let Err(error) = apache_avro::Schema::parse(declaration) {
            return reject(&error.to_string());
        }
    }
    Ok(())
}

fn declaration(of: &Type, origin: Origin) -> Value {
    let mut declaration = outline(of, origin);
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
    if let (Some(named), Some(aliases)) = (&of.named, declaration.as_object_mut()) {
        aliases
            .insert("aliases".to_owned(), named.aliases.iter().map(|alias| ascii(alias.simple())).collect());
    }
    declaration
}

/// A type with the same kind or name and no contents.
fn outline(of: &Type, origin: Origin) -> Value {
    match (&of.named, &of.kind) {
        (Some(named), _) => json!({"type": "fixed", "name": full_name(&named.name, origin), "size": 1}),
        (None, Kind::Array(_)) => json!({"type": "array", "items": "null"}),
        (None, Kind::Map(_)) => json!({"type": "map", "values": "null"}),
        (None, Kind::Union(_)) => json!(["null", "int"]),
        (None, primitive) => primitive.name().into(),
    }
}

fn full_name(name: &Name, origin: Origin) -> String {
    let is_valid = |part: &str| {
        part.starts_with(|c: char| c.is_alphabetic() || c == '_')
            && part.chars().all(|c| c.is_alphanumeric() || c == '_')
    };
    if origin == Origin::New || name.namespace().is_empty() || name.namespace().split('.').all(is_valid) {
        return ascii(name.full());
    }
    let namespace: String = name.namespace().bytes().map(|byte| format!("_{byte:02x}")).collect();
    format!("{namespace}.{}", ascii(name.simple()))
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
