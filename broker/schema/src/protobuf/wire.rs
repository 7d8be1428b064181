//! Protobuf's wire format: the fields of an encoded message, and what a schema declares about each.

use prost_reflect::{Cardinality, FieldDescriptor, Kind, MessageDescriptor};

use crate::DataError;
use crate::limits::MAX_VALUE_DEPTH;

pub(super) const MAX_FIELD_NUMBER: u32 = (1 << 29) - 1;

const VARINT: u8 = 0;
const FIXED64: u8 = 1;
const LENGTH_DELIMITED: u8 = 2;
const START_GROUP: u8 = 3;
const END_GROUP: u8 = 4;
const FIXED32: u8 = 5;

/// The value of one occurrence of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Item<'a> {
    Varint(u64),
    Fixed64(u64),
    Bytes(&'a [u8]),
    /// The fields between the tags that start and end a group.
    Group(&'a [u8]),
    Fixed32(u32),
}

impl<'a> Item<'a> {
    /// The value of an absent field of this type.
    pub(super) fn zero(kind: &Kind) -> Item<'static> {
        match kind {
            Kind::Double | Kind::Fixed64 | Kind::Sfixed64 => Item::Fixed64(0),
            Kind::Float | Kind::Fixed32 | Kind::Sfixed32 => Item::Fixed32(0),
            Kind::String | Kind::Bytes | Kind::Message(_) => Item::Bytes(&[]),
            _ => Item::Varint(0),
        }
    }

    /// The bits of a number.
    pub(super) fn bits(self) -> u64 {
        match self {
            Item::Varint(bits) | Item::Fixed64(bits) => bits,
            Item::Fixed32(bits) => bits.into(),
            Item::Bytes(_) | Item::Group(_) => 0,
        }
    }

    /// The content of a string, bytes, a message or a group.
    pub(super) fn bytes(self) -> &'a [u8] {
        match self {
            Item::Bytes(bytes) | Item::Group(bytes) => bytes,
            Item::Varint(_) | Item::Fixed64(_) | Item::Fixed32(_) => &[],
        }
    }

    pub(super) fn text(self) -> Result<&'a str, DataError> {
        str::from_utf8(self.bytes()).map_err(|_| DataError::new("the string is not UTF-8"))
    }

    fn wire_type(self) -> u8 {
        match self {
            Item::Varint(_) => VARINT,
            Item::Fixed64(_) => FIXED64,
            Item::Bytes(_) => LENGTH_DELIMITED,
            Item::Group(_) => START_GROUP,
            Item::Fixed32(_) => FIXED32,
        }
    }
}

/// A field or an extension of a message.
pub(super) struct Declared {
    pub(super) number: u32,
    pub(super) kind: Kind,
    pub(super) repeated: bool,
    pub(super) group: bool,
    pub(super) packed: bool,
    /// Whether an absent field differs from one that is zero or empty.
    pub(super) has_presence: bool,
    /// `None` for an extension.
    pub(super) field: Option<FieldDescriptor>,
    /// The key of an extension in JSON, such as `[shop.note]`.
    extension_name: String,
}

impl Declared {
    pub(super) fn find(message: &MessageDescriptor, number: u32) -> Option<Declared> {
        message.get_field(number).map(Declared::from).or_else(|| {
            let extension = message.get_extension(number)?;
            let repeated = extension.cardinality() == Cardinality::Repeated;
            Some(Declared {
                number,
                kind: extension.kind(),
                repeated,
                group: extension.is_group(),
                packed: extension.is_packed(),
                has_presence: !repeated,
                field: None,
                extension_name: extension.json_name().to_owned(),
            })
        })
    }

    pub(super) fn name(&self) -> &str {
        self.field.as_ref().map_or(&self.extension_name, |field| field.name())
    }

    pub(super) fn json_name(&self) -> &str {
        self.field.as_ref().map_or(&self.extension_name, |field| field.json_name())
    }

    pub(super) fn is_map(&self) -> bool {
        self.map_entry().is_some()
    }

    /// The type of a map's entries.
    pub(super) fn map_entry(&self) -> Option<&MessageDescriptor> {
        self.kind.as_message().filter(|entry| self.repeated && entry.is_map_entry())
    }

    /// Calls `visit` with each value in one occurrence of the field. A packed occurrence has several.
    pub(super) fn each_value<'a>(
        &self,
        item: Item<'a>,
        visit: &mut dyn FnMut(Item<'a>) -> Result<(), DataError>,
    ) -> Result<(), DataError> {
        let expected = if self.group { START_GROUP } else { Item::zero(&self.kind).wire_type() };
        match item {
            _ if item.wire_type() == expected => visit(item),
            Item::Bytes(mut packed) if self.repeated && !self.group => {
                while !packed.is_empty() {
                    visit(read_item(&mut packed, expected)?)?;
                }
                Ok(())
            }
            _ => Err(DataError::new(format!(
                "the wire type is {}, but {:?} has the wire type {expected}",
                item.wire_type(),
                self.kind
            ))),
        }
    }
}

impl From<FieldDescriptor> for Declared {
    fn from(field: FieldDescriptor) -> Declared {
        Declared {
            number: field.number(),
            kind: field.kind(),
            repeated: field.cardinality() == Cardinality::Repeated,
            group: field.is_group(),
            packed: field.is_packed(),
            has_presence: field.supports_presence(),
            field: Some(field),
            extension_name: String::new(),
        }
    }
}

/// Rejects a message that has `depth` messages around it, if that is too many.
pub(super) fn check_depth(depth: usize) -> Result<(), DataError> {
    if depth >= MAX_VALUE_DEPTH {
        return Err(DataError::new(format!(
            "the value exceeds the limit of {MAX_VALUE_DEPTH} levels of nesting"
        )));
    }
    Ok(())
}

pub(super) fn read_varint(bytes: &mut &[u8]) -> Result<u64, DataError> {
    prost::encoding::decode_varint(bytes).map_err(|_| DataError::new("a varint is truncated or too long"))
}

/// Reads the next field's number and value.
pub(super) fn read_field<'a>(bytes: &mut &'a [u8]) -> Result<(u32, Item<'a>), DataError> {
    let (number, wire_type) = read_tag(bytes)?;
    let item = if wire_type == START_GROUP { read_group(bytes, number) } else { read_item(bytes, wire_type) };
    Ok((number, item.map_err(|error| DataError::new(format!("at field number {number}, {error}")))?))
}

fn read_tag(bytes: &mut &[u8]) -> Result<(u32, u8), DataError> {
    let tag = read_varint(bytes)?;
    match u32::try_from(tag >> 3) {
        Ok(number @ 1..=MAX_FIELD_NUMBER) => Ok((number, tag as u8 & 7)),
        _ => Err(DataError::new(format!("{} is not a valid field number", tag >> 3))),
    }
}

fn read_item<'a>(bytes: &mut &'a [u8], wire_type: u8) -> Result<Item<'a>, DataError> {
    let little_endian = |bytes: &[u8]| bytes.iter().rev().fold(0, |bits, &byte| bits << 8 | u64::from(byte));
    match wire_type {
        VARINT => read_varint(bytes).map(Item::Varint),
        FIXED64 => Ok(Item::Fixed64(little_endian(take(bytes, 8)?))),
        FIXED32 => Ok(Item::Fixed32(little_endian(take(bytes, 4)?) as u32)),
        LENGTH_DELIMITED => {
            let length = read_varint(bytes)?;
            take(bytes, length).map(Item::Bytes)
        }
        _ => Err(DataError::new(format!("the wire type {wire_type} is not valid"))),
    }
}

fn take<'a>(bytes: &mut &'a [u8], length: u64) -> Result<&'a [u8], DataError> {
    let taken = usize::try_from(length).ok().and_then(|length| bytes.split_off(..length));
    taken.ok_or_else(|| DataError::new(format!("the value needs {length} bytes, but {} remain", bytes.len())))
}

fn read_group<'a>(bytes: &mut &'a [u8], number: u32) -> Result<Item<'a>, DataError> {
    let start = *bytes;
    let mut inner_groups = 0usize;
    loop {
        let length = start.len() - bytes.len();
        match read_tag(bytes)? {
            (_, START_GROUP) => inner_groups += 1,
            (_, END_GROUP) if inner_groups > 0 => inner_groups -= 1,
            (ended, END_GROUP) if ended == number => return Ok(Item::Group(&start[..length])),
            (_, wire_type) => _ = read_item(bytes, wire_type)?,
        }
    }
}

pub(super) fn write_field(out: &mut Vec<u8>, number: u32, item: Item<'_>) {
    let tag = |wire_type: u8| u64::from(number) << 3 | u64::from(wire_type);
    prost::encoding::encode_varint(tag(item.wire_type()), out);
    write_item(out, item);
    if let Item::Group(_) = item {
        prost::encoding::encode_varint(tag(END_GROUP), out);
    }
}

/// Writes a value without a tag.
pub(super) fn write_item(out: &mut Vec<u8>, item: Item<'_>) {
    match item {
        Item::Varint(bits) => prost::encoding::encode_varint(bits, out),
        Item::Fixed64(bits) => out.extend(bits.to_le_bytes()),
        Item::Fixed32(bits) => out.extend(bits.to_le_bytes()),
        Item::Bytes(bytes) => {
            prost::encoding::encode_varint(bytes.len() as u64, out);
            out.extend_from_slice(bytes);
        }
        Item::Group(fields) => out.extend_from_slice(fields),
    }
}

pub(super) fn zigzag(value: i64) -> u64 {
    (value << 1 ^ value >> 63) as u64
}

pub(super) fn unzigzag(bits: u64) -> i64 {
    (bits >> 1) as i64 ^ -((bits & 1) as i64)
}
