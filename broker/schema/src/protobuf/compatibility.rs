//! Confluent's compatibility rules for Protobuf, with its rule names and paths.
//!
//! Messages are matched by name and fields by number. A type in an imported file is compared where a field
//! uses it. Enums may change in any way.

use std::collections::{BTreeMap, BTreeSet};

use prost_reflect::{
    Cardinality, FieldDescriptor, FileDescriptor, Kind, MessageDescriptor, OneofDescriptor, Syntax,
};

use super::names::WRAPPED_ENUM;
use crate::Incompatibility;
use crate::limits::{MAX_COMPATIBILITY_DEPTH, MAX_COMPATIBILITY_STEPS, MAX_INCOMPATIBILITIES};

/// Why `reader` cannot read what `writer` wrote. Each pair of messages is compared once.
pub(super) fn check(reader: &FileDescriptor, writer: &FileDescriptor) -> Vec<Incompatibility> {
    let mut check =
        Check { reader, writer, compared: BTreeMap::new(), found: Vec::new(), count: 0, depth: 0, steps: 0 };
    if reader.package_name() != writer.package_name() {
        let (reader, writer) = (reader.package_name(), writer.package_name());
        let message =
            format!("the package is {reader:?} in the reader's schema and {writer:?} in the writer's");
        check.report("#/", "PACKAGE_CHANGED", message);
    }
    check.messages("#", reader.messages().collect(), writer.messages().collect());
    check.found
}

/// Scalar types that can read each other's encoding.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Encoding {
    Varint,
    Zigzag,
    Fixed32,
    Fixed64,
    Float,
    Double,
    Bytes,
}

enum Shape {
    Scalar(Encoding),
    Map(MessageDescriptor),
    Message(MessageDescriptor),
    Group(MessageDescriptor),
}

fn shape(field: &FieldDescriptor) -> Shape {
    Shape::Scalar(match field.kind() {
        Kind::Message(entry) if field.is_map() => return Shape::Map(entry),
        Kind::Message(group) if field.is_group() => return Shape::Group(group),
        Kind::Message(message) => return Shape::Message(message),
        Kind::Int32 | Kind::Int64 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => {
            Encoding::Varint
        }
        Kind::Sint32 | Kind::Sint64 => Encoding::Zigzag,
        Kind::Fixed32 | Kind::Sfixed32 => Encoding::Fixed32,
        Kind::Fixed64 | Kind::Sfixed64 => Encoding::Fixed64,
        Kind::Float => Encoding::Float,
        Kind::Double => Encoding::Double,
        Kind::String | Kind::Bytes => Encoding::Bytes,
    })
}

struct Check<'a> {
    reader: &'a FileDescriptor,
    writer: &'a FileDescriptor,
    /// Whether each pair of imported messages is compatible. A pair that is being compared counts as such.
    compared: BTreeMap<(String, String), bool>,
    found: Vec<Incompatibility>,
    /// The number of incompatibilities, including those that `found` has no room for.
    count: usize,
    depth: usize,
    /// The fields of imported messages that were compared.
    steps: usize,
}

impl Check<'_> {
    fn report(&mut self, path: &str, rule: &'static str, message: String) {
        self.add(Incompatibility { path: path.to_owned(), rule, message });
    }

    fn add(&mut self, incompatibility: Incompatibility) {
        self.count += 1;
        if self.found.len() < MAX_INCOMPATIBILITIES {
            self.found.push(incompatibility);
        }
    }

    fn messages(&mut self, path: &str, readers: Vec<MessageDescriptor>, writers: Vec<MessageDescriptor>) {
        let readers: BTreeMap<&str, _> = readers.iter().map(|message| (message.name(), message)).collect();
        for writer in writers.iter().filter(|message| !message.is_map_entry() && !wraps_enum(message)) {
            let path = format!("{path}/{}", writer.name());
            if let Some(reader) = readers.get(writer.name()) {
                self.fields(&path, reader, writer);
                self.messages(&path, reader.child_messages().collect(), writer.child_messages().collect());
            } else {
                let message = format!("the reader's schema lacks the message {}", writer.full_name());
                self.report(&path, "MESSAGE_REMOVED", message);
            }
        }
    }

    fn fields(&mut self, path: &str, reader: &MessageDescriptor, writer: &MessageDescriptor) {
        self.oneofs(path, reader, writer);
        for written in writer.fields() {
            match reader.get_field(written.number()) {
                Some(read) => self.types(&field_path(path, &read), &describe(&read), &read, &written),
                None if written.cardinality() == Cardinality::Required => {
                    let message = format!("the reader's schema lacks the required {}", describe(&written));
                    self.report(&field_path(path, &written), "REQUIRED_FIELD_REMOVED", message);
                }
                None => {}
            }
        }
        for read in reader.fields().filter(|field| field.cardinality() == Cardinality::Required) {
            if writer.get_field(read.number()).is_none() {
                let message = format!("the writer's schema lacks the required {}", describe(&read));
                self.report(&field_path(path, &read), "REQUIRED_FIELD_ADDED", message);
            }
        }
    }

    fn oneofs(&mut self, path: &str, reader: &MessageDescriptor, writer: &MessageDescriptor) {
        let mut kept = BTreeSet::new();
        for oneof in reader.oneofs().filter(is_declared) {
            kept.insert(oneof.name().to_owned());
            // A reader keeps one member of a oneof, so no two members may be set together by the writer.
            let members: Vec<_> =
                oneof.fields().filter_map(|field| writer.get_field(field.number())).collect();
            let separate = members.iter().filter(|field| declared_oneof(field).is_none()).count();
            let sources: BTreeSet<_> =
                members.iter().filter_map(|field| Some(declared_oneof(field)?.name().to_owned())).collect();
            if separate + sources.len() > 1 {
                let rule = if separate > 1 {
                    "MULTIPLE_FIELDS_MOVED_TO_ONEOF"
                } else {
                    "FIELD_MOVED_TO_EXISTING_ONEOF"
                };
                let names: Vec<&str> = members.iter().map(FieldDescriptor::name).collect();
                let message = format!(
                    "the reader's oneof {} keeps only one of the fields {}, but the writer can set several",
                    oneof.full_name(),
                    crate::error::shorten(&names.join(", "))
                );
                self.report(&format!("{path}/{}", oneof.name()), rule, message);
            }
        }
        for oneof in writer.oneofs().filter(is_declared) {
            let removed: Vec<_> =
                oneof.fields().filter(|field| reader.get_field(field.number()).is_none()).collect();
            // A oneof may be removed with all its fields.
            if removed.len() < oneof.fields().len() || kept.contains(oneof.name()) {
                for field in removed {
                    let message = format!("the reader's schema lacks the oneof {}", describe(&field));
                    self.report(&field_path(path, &field), "ONEOF_FIELD_REMOVED", message);
                }
            }
        }
    }

    /// Compares the types of two fields, or of the keys or values of two maps. `subject` names the field.
    fn types(&mut self, path: &str, subject: &str, read: &FieldDescriptor, written: &FieldDescriptor) {
        let rule = match (shape(read), shape(written)) {
            (Shape::Scalar(reader), Shape::Scalar(writer)) if reader != writer => "FIELD_SCALAR_KIND_CHANGED",
            (Shape::Scalar(encoding), Shape::Scalar(_)) => match (label(read), label(written)) {
                (Some(a), Some(b)) if a != b && encoding != Encoding::Bytes => "FIELD_NUMERIC_LABEL_CHANGED",
                _ => return,
            },
            (Shape::Map(reader), Shape::Map(writer)) => {
                for (read, written) in reader.fields().zip(writer.fields()) {
                    self.types(path, &format!("{} of the {subject}", read.name()), &read, &written);
                }
                return;
            }
            (Shape::Message(reader), Shape::Message(writer))
            | (Shape::Group(reader), Shape::Group(writer)) => {
                if local_name(&reader) != local_name(&writer) {
                    "FIELD_NAMED_TYPE_CHANGED"
                } else {
                    if !self.imported(&reader, &writer) {
                        let name = reader.full_name();
                        let message =
                            format!("the {subject} has the type {name}, which changed incompatibly");
                        self.report(path, "FIELD_NAMED_TYPE_CHANGED", message);
                    }
                    return;
                }
            }
            _ => "FIELD_KIND_CHANGED",
        };
        let (reader, writer) = (type_text(read), type_text(written));
        self.report(
            path,
            rule,
            format!("the {subject} is {reader} in the reader's schema and {writer} in the writer's"),
        );
    }

    /// Compares two messages of the same name, unless both are in the schemas' own files, where
    /// [`Check::messages`] does. Returns whether they are compatible.
    fn imported(&mut self, reader: &MessageDescriptor, writer: &MessageDescriptor) -> bool {
        if reader.parent_file() == *self.reader && writer.parent_file() == *self.writer {
            return true;
        }
        let pair = (reader.full_name().to_owned(), writer.full_name().to_owned());
        if let Some(&compatible) = self.compared.get(&pair) {
            return compatible;
        }
        self.steps += reader.fields().len() + writer.fields().len();
        if self.depth >= MAX_COMPATIBILITY_DEPTH || self.steps > MAX_COMPATIBILITY_STEPS {
            self.add(Incompatibility::too_complex());
            return true;
        }
        self.compared.insert(pair.clone(), true);
        let before = self.count;
        self.depth += 1;
        self.fields(&format!("#/{}", local_name(reader).replace('.', "/")), reader, writer);
        self.depth -= 1;
        self.compared.insert(pair, self.count == before);
        self.count == before
    }
}

/// Whether a repair has added the message in place of an enum.
fn wraps_enum(message: &MessageDescriptor) -> bool {
    message.fields().len() == 0 && message.child_enums().any(|declared| declared.name() == WRAPPED_ENUM)
}

/// Whether the text declares this oneof. A proto3 `optional` field has one of its own in the descriptor.
fn is_declared(oneof: &OneofDescriptor) -> bool {
    oneof.fields().next().is_some_and(|field| !field.field_descriptor_proto().proto3_optional())
}

fn declared_oneof(field: &FieldDescriptor) -> Option<OneofDescriptor> {
    field.containing_oneof().filter(is_declared)
}

/// The label that the text has before the field.
fn label(field: &FieldDescriptor) -> Option<&'static str> {
    match field.cardinality() {
        Cardinality::Repeated => Some("repeated"),
        Cardinality::Required => Some("required"),
        Cardinality::Optional if field.field_descriptor_proto().proto3_optional() => Some("optional"),
        Cardinality::Optional => {
            let proto2 = field.parent_file().syntax() == Syntax::Proto2;
            (proto2 && field.containing_oneof().is_none()).then_some("optional")
        }
    }
}

fn local_name(message: &MessageDescriptor) -> &str {
    message.full_name()[message.package_name().len()..].trim_start_matches('.')
}

fn field_path(message: &str, field: &FieldDescriptor) -> String {
    match declared_oneof(field) {
        Some(oneof) => format!("{message}/{}/{}", oneof.name(), field.number()),
        None => format!("{message}/{}", field.number()),
    }
}

fn describe(field: &FieldDescriptor) -> String {
    format!("field {} (number {})", field.full_name(), field.number())
}

fn type_text(field: &FieldDescriptor) -> String {
    match (shape(field), label(field)) {
        (Shape::Map(_), _) => "a map".to_owned(),
        (Shape::Group(_), _) => "a group".to_owned(),
        (_, Some(label)) => format!("{label} {:?}", field.kind()),
        (_, None) => format!("{:?}", field.kind()),
    }
}

#[cfg(test)]
#[path = "compatibility_test.rs"]
mod tests;
