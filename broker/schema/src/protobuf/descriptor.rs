//! The descriptor form of a schema: a base64 `FileDescriptorProto`, which most serializers send and request.
//!
//! A descriptor is read as a dynamic message, because prost's generated type drops custom options.

use std::borrow::Cow;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use prost_reflect::{DescriptorPool, DynamicMessage, FileDescriptor, Kind, MessageDescriptor, Value};

use super::guard::{self, MAX_NESTING};
use super::wire::{self, Item};
use crate::ParseError;
use crate::error::shorten;

/// The file that declares descriptors and the standard options.
pub(super) const DESCRIPTOR_PROTO: &str = "google/protobuf/descriptor.proto";

const FILE_TYPE: &str = "google.protobuf.FileDescriptorProto";

/// The bytes of `text` if it is base64. A `.proto` text never is, because it has `;` or `{`.
pub(super) fn from_base64(text: &str) -> Option<Vec<u8>> {
    STANDARD.decode(text.trim()).ok()
}

/// Decodes a `FileDescriptorProto`, with the custom options that `pool` declares.
pub(super) fn tree(pool: &DescriptorPool, bytes: &[u8]) -> Result<DynamicMessage, ParseError> {
    DynamicMessage::decode(file_type(pool), bytes).map_err(|error| {
        let error = shorten(&error.to_string());
        ParseError::Invalid(format!("the schema is neither .proto text nor a FileDescriptorProto: {error}"))
    })
}

/// The type of a descriptor. A pool's own is used only if it is the built-in one.
fn file_type(pool: &DescriptorPool) -> MessageDescriptor {
    let own = pool.get_message_by_name(FILE_TYPE);
    own.filter(|message| message.parent_file().name() == DESCRIPTOR_PROTO)
        .or_else(|| DescriptorPool::global().get_message_by_name(FILE_TYPE))
        .expect("prost-reflect includes descriptor.proto")
}

/// Checks that a client's descriptor is shallow, and that each name is still one name when it is printed.
pub(super) fn check_names(part: &DynamicMessage, depth: usize) -> Result<(), ParseError> {
    guard::at_most(depth, MAX_NESTING + 1, "levels of nesting")?;
    for (field, value) in part.fields() {
        match (field.name(), value) {
            ("name", _) if depth == 0 => {}
            (
                "name" | "package" | "type_name" | "extendee" | "input_type" | "output_type",
                Value::String(name),
            ) if !name
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.' | b'-')) =>
            {
                return Err(ParseError::Invalid(format!("{:?} is not a valid name", shorten(name))));
            }
            (_, Value::List(items)) => {
                items
                    .iter()
                    .filter_map(Value::as_message)
                    .try_for_each(|item| check_names(item, depth + 1))?;
            }
            _ => {}
        }
    }
    Ok(())
}

/// The base64 descriptor of `file`, without line numbers.
pub(super) fn serialize(file: &FileDescriptor) -> String {
    STANDARD.encode(rewrite(&file_type(file.parent_pool()), &file.encode_to_vec()))
}

/// Copies a message that prost-reflect encoded, and sorts the entries of its maps, which prost-reflect writes
/// in a `HashMap`'s order.
fn rewrite(message: &MessageDescriptor, mut bytes: &[u8]) -> Vec<u8> {
    let mut fields = Vec::new();
    while let Ok((number, item)) = wire::read_field(&mut bytes) {
        let field = wire::Declared::find(message, number);
        let kind = field.as_ref().map(|field| &field.kind);
        let mut encoded = Vec::new();
        match (kind, item) {
            (Some(Kind::Message(inner)), _) if inner.full_name() == "google.protobuf.SourceCodeInfo" => {}
            (Some(Kind::Message(inner)), Item::Bytes(body)) => {
                wire::write_field(&mut encoded, number, Item::Bytes(&rewrite(inner, body)));
            }
            (Some(Kind::Message(inner)), Item::Group(body)) => {
                wire::write_field(&mut encoded, number, Item::Group(&rewrite(inner, body)));
            }
            _ => wire::write_field(&mut encoded, number, item),
        }
        fields.push((number, field.is_some_and(|field| field.is_map()), encoded));
    }
    fields.sort_by(|a, b| (a.0, a.1.then_some(&a.2)).cmp(&(b.0, b.1.then_some(&b.2))));
    fields.into_iter().flat_map(|(_, _, encoded)| encoded).collect()
}

/// One message of a descriptor, such as a `FieldDescriptorProto`. Its fields are read by name.
#[derive(Clone, Copy)]
pub(super) struct Node<'a>(pub(super) &'a DynamicMessage);

impl<'a> Node<'a> {
    /// The value of a field that is present.
    pub(super) fn get(self, field: &str) -> Option<&'a Value> {
        match self.0.get_field_by_name(field)? {
            Cow::Borrowed(value) => Some(value),
            Cow::Owned(_) => None,
        }
    }

    pub(super) fn text(self, field: &str) -> &'a str {
        self.get(field).and_then(Value::as_str).unwrap_or_default()
    }

    pub(super) fn name(self) -> &'a str {
        self.text("name")
    }

    /// An integer, or the number of an enum value.
    pub(super) fn number(self, field: &str) -> Option<i32> {
        self.get(field).and_then(|value| value.as_i32().or(value.as_enum_number()))
    }

    pub(super) fn flag(self, field: &str) -> bool {
        self.get(field).and_then(Value::as_bool).unwrap_or(false)
    }

    pub(super) fn values(self, field: &str) -> &'a [Value] {
        self.get(field).and_then(Value::as_list).unwrap_or_default()
    }

    pub(super) fn children(self, field: &str) -> Vec<Node<'a>> {
        self.values(field).iter().filter_map(Value::as_message).map(Node).collect()
    }

    pub(super) fn options(self) -> Option<Node<'a>> {
        self.get("options").and_then(Value::as_message).map(Node)
    }
}
