//! Prints options and their values. They are sorted by name, because a descriptor does not keep their order.

use std::fmt::Write;

use prost_reflect::{DynamicMessage, Kind, MapKey, Value};

use super::descriptor::Node;
use super::names::Names;
use super::written_options;

/// Each option of a declaration in `scope`, as `name = value`. A repeated option appears once per value.
pub(super) fn assignments(declaration: Node<'_>, names: Option<&Names>, scope: &str) -> Vec<String> {
    let Some(Node(options)) = declaration.options() else { return Vec::new() };
    let standard = options.fields().filter(|(field, _)| field.name() != "uninterpreted_option");
    let mut found: Vec<_> =
        standard.map(|(field, value)| (field.name().to_owned(), field.kind(), value)).collect();
    for (extension, value) in options.extensions() {
        let name = extension.full_name();
        let name = names.map_or_else(|| format!(".{name}"), |names| names.full(scope, name));
        found.push((format!("({name})"), extension.kind(), value));
    }
    found.sort_by(|a, b| a.0.cmp(&b.0));
    let mut assignments = Vec::new();
    for (name, kind, value) in &found {
        let values = value.as_list().unwrap_or(std::slice::from_ref(*value));
        assignments.extend(values.iter().map(|value| format!("{name} = {}", constant(kind, value))));
    }
    let unlinked = Node(options).children("uninterpreted_option");
    let mut unlinked: Vec<_> = unlinked.into_iter().map(written_options::assignment).collect();
    unlinked.sort_by(|a, b| a.0.cmp(&b.0));
    assignments.extend(unlinked.into_iter().map(|(name, value)| format!("{name} = {value}")));
    assignments
}

/// The options after a field or an enum value, with the space before them.
pub(super) fn bracketed(assignments: &[String]) -> String {
    match assignments {
        [] => String::new(),
        [only] => format!(" [{only}]"),
        _ => format!(" {}", enclosed('[', assignments, ']')),
    }
}

/// A value in Protobuf's text format.
fn constant(kind: &Kind, value: &Value) -> String {
    match value {
        Value::Bool(value) => value.to_string(),
        Value::I32(value) => value.to_string(),
        Value::I64(value) => value.to_string(),
        Value::U32(value) => value.to_string(),
        Value::U64(value) => value.to_string(),
        // protox does not accept `inf` as an option's value, but rounds this literal to it.
        Value::F32(value) => float(&format!("{value:?}")).replace("inf", "1e999"),
        Value::F64(value) => float(&format!("{value:?}")).replace("inf", "1e999"),
        Value::String(value) => quoted(value),
        Value::Bytes(value) => format!("\"{}\"", value.escape_ascii()),
        Value::EnumNumber(number) => {
            let named = kind.as_enum().and_then(|declared| declared.get_value(*number));
            named.map_or_else(|| number.to_string(), |value| value.name().to_owned())
        }
        Value::Message(message) => aggregate(message),
        Value::List(items) => {
            enclosed('[', &items.iter().map(|item| constant(kind, item)).collect::<Vec<_>>(), ']')
        }
        Value::Map(map) => {
            let value_kind =
                kind.as_message().map_or(Kind::Bytes, |entry| entry.map_entry_value_field().kind());
            let entry = |(key, value): (&MapKey, &Value)| {
                let key = constant(kind, &Value::from(key.clone()));
                enclosed(
                    '{',
                    &[format!("key: {key}"), format!("value: {}", constant(&value_kind, value))],
                    '}',
                )
            };
            let mut entries: Vec<String> = map.iter().map(entry).collect();
            entries.sort_unstable();
            enclosed('[', &entries, ']')
        }
    }
}

fn aggregate(message: &DynamicMessage) -> String {
    let fields = message.fields().map(|(field, value)| {
        let kind = field.kind();
        let group = kind.as_message().filter(|_| field.is_group());
        format!("{}: {}", group.map_or(field.name(), |group| group.name()), constant(&kind, value))
    });
    let extensions = message.extensions().map(|(extension, value)| {
        format!("[{}]: {}", extension.full_name(), constant(&extension.kind(), value))
    });
    enclosed('{', &fields.chain(extensions).collect::<Vec<_>>(), '}')
}

pub(super) fn enclosed(open: char, items: &[String], close: char) -> String {
    if items.is_empty() {
        return format!("{open}{close}");
    }
    format!("{open}\n{}{close}", indented(&items.join(",\n")))
}

/// Each line of `text`, indented by one level and ended.
pub(super) fn indented(text: &str) -> String {
    text.lines().flat_map(|line| [if line.is_empty() { "" } else { "  " }, line, "\n"]).collect()
}

/// Rust's spelling of a floating-point number as Protobuf's.
pub(super) fn float(debug: &str) -> String {
    debug.replace("NaN", "nan")
}

/// A string literal.
pub(super) fn quoted(text: &str) -> String {
    let mut literal = String::from('"');
    for character in text.chars() {
        match u8::try_from(character) {
            Ok(byte) if byte.is_ascii() => {
                write!(literal, "{}", byte.escape_ascii()).expect("writing to a string");
            }
            _ => literal.push(character),
        }
    }
    literal + "\""
}
