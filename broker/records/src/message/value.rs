//! The Rust types that a field can have, and how each is decoded and encoded in place.
//!
//! [`Value`] is object-safe, and the codec accesses every field through `dyn Value`. So each message compiles
//! to a table and two accessors, and not to a copy of the codec.

use std::fmt;

use bytes::Bytes;
use model::Uuid;

use super::{Fallback, Field, Message, RecordBytes, Type, coding};
use crate::codec::{DecodeError, EncodeError, Reader, STRING_BYTES_MAX, Writer};

/// The context of a value: its field, and the version that is being decoded or encoded.
#[derive(Clone, Copy, Debug)]
pub struct FieldContext {
    /// The field, also for the elements of an array.
    pub field: &'static Field,
    /// The version of the message.
    pub version: i16,
    /// Whether the version uses compact lengths and tagged fields.
    pub flexible: bool,
    /// Whether the value may be null.
    pub nullable: bool,
}

impl FieldContext {
    pub(super) fn new(field: &'static Field, version: i16, flexible: bool) -> FieldContext {
        FieldContext { field, version, flexible, nullable: field.nullable.contains(version) }
    }

    /// The context of an array's elements, which are never null.
    pub(super) fn element(self) -> FieldContext {
        FieldContext { nullable: false, ..self }
    }

    /// The decoded null, or an error if the value is not nullable.
    fn null<T>(self) -> Result<Option<T>, DecodeError> {
        if self.nullable { Ok(None) } else { Err(DecodeError::UnexpectedNull) }
    }

    /// Checks that null may be encoded.
    fn check_null(self) -> Result<(), EncodeError> {
        if self.nullable {
            return Ok(());
        }
        Err(EncodeError::UnexpectedNull { field: self.field.name, version: self.version })
    }

    fn check_length(self, written: bool) -> Result<(), EncodeError> {
        if written { Ok(()) } else { Err(EncodeError::TooLong { field: self.field.name }) }
    }
}

/// A value of a field, read and written in place.
pub trait Value {
    /// Decodes into the value, which holds its default.
    fn decode_value(&mut self, reader: &mut Reader, context: FieldContext) -> Result<(), DecodeError>;
    /// Writes the value.
    fn encode_value(&self, writer: &mut Writer, context: FieldContext) -> Result<(), EncodeError>;
    /// True if the value equals the field's default.
    fn is_default(&self, default: Fallback) -> bool;
    /// Prints the value; bytes and records by length only.
    fn print(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result;
}

/// A Rust type that a field can be declared with.
pub trait Typed: Sized {
    /// The type in the schemas' terms.
    const TYPE: Type;
    /// True if the type can represent null.
    const OPTIONAL: bool = false;
    /// The value of a field that is absent or was not set.
    fn initial(default: Fallback) -> Self;
}

/// The codec's type-erased view of a `Vec`.
pub trait List {
    /// The number of elements.
    fn count(&self) -> usize;
    /// The element at `index`.
    fn element(&self, index: usize) -> &dyn Value;
    /// The in-memory size of one element in bytes.
    fn element_size(&self) -> usize;
    /// Reserves capacity for exactly `count` more elements.
    fn reserve(&mut self, count: usize);
    /// Appends a default element and returns it for decoding.
    fn push_default(&mut self) -> &mut dyn Value;
}

/// Implements [`Value`] for types that the reader and the writer each handle with one method. The optional
/// function sees each value that is encoded.
macro_rules! fixed_size_values {
    ($($rust:ident $method:ident $($inspect:ident)?),* $(,)?) => { $(
        impl Value for $rust {
            fn decode_value(&mut self, reader: &mut Reader, _: FieldContext) -> Result<(), DecodeError> {
                *self = reader.$method()?;
                Ok(())
            }

            fn encode_value(&self, writer: &mut Writer, _context: FieldContext) -> Result<(), EncodeError> {
                $( $inspect(*self, writer, _context); )?
                writer.$method(*self);
                Ok(())
            }

            fn is_default(&self, default: Fallback) -> bool {
                *self == <$rust as Typed>::initial(default)
            }

            fn print(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Debug::fmt(self, f)
            }
        }
    )* };
}

fixed_size_values!(
    i8 i8, i16 i16 count_error, u16 u16, i32 i32, u32 u32, i64 i64, f64 f64, bool bool, Uuid uuid
);

/// Counts an error code for metrics. In Kafka's schemas, the name of every such field has this ending.
fn count_error(value: i16, writer: &mut Writer, context: FieldContext) {
    if value != 0 && context.field.name.ends_with("error_code") {
        writer.count_error(value);
    }
}

macro_rules! numbers {
    ($($rust:ident $ty:ident),* $(,)?) => { $(
        impl Typed for $rust {
            const TYPE: Type = Type::$ty;

            fn initial(default: Fallback) -> $rust {
                match default {
                    Fallback::Int(value) => value as $rust,
                    _ => 0 as $rust,
                }
            }
        }
    )* };
}

numbers!(i8 Int8, i16 Int16, u16 Uint16, i32 Int32, u32 Uint32, i64 Int64, f64 Float64);

impl Typed for bool {
    const TYPE: Type = Type::Bool;

    fn initial(default: Fallback) -> bool {
        default == Fallback::True
    }
}

impl Typed for Uuid {
    const TYPE: Type = Type::Uuid;

    fn initial(_: Fallback) -> Uuid {
        Uuid::ZERO
    }
}

impl Value for String {
    fn decode_value(&mut self, reader: &mut Reader, context: FieldContext) -> Result<(), DecodeError> {
        *self = reader.string(context.flexible)?;
        Ok(())
    }

    fn encode_value(&self, writer: &mut Writer, context: FieldContext) -> Result<(), EncodeError> {
        context.check_length(writer.string_length(Some(self.len()), context.flexible))?;
        writer.raw(self.as_bytes());
        Ok(())
    }

    fn is_default(&self, _: Fallback) -> bool {
        self.is_empty()
    }

    fn print(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl Typed for String {
    const TYPE: Type = Type::String;

    fn initial(_: Fallback) -> String {
        String::new()
    }
}

impl Value for Option<String> {
    fn decode_value(&mut self, reader: &mut Reader, context: FieldContext) -> Result<(), DecodeError> {
        *self = match reader.nullable_string(context.flexible)? {
            None => context.null()?,
            some => some,
        };
        Ok(())
    }

    fn encode_value(&self, writer: &mut Writer, context: FieldContext) -> Result<(), EncodeError> {
        match self {
            Some(text) if text.len() > STRING_BYTES_MAX && context.field.abridged => {
                text[..text.floor_char_boundary(STRING_BYTES_MAX)].to_owned().encode_value(writer, context)
            }
            Some(text) => text.encode_value(writer, context),
            None => {
                context.check_null()?;
                context.check_length(writer.string_length(None, context.flexible))
            }
        }
    }

    fn is_default(&self, default: Fallback) -> bool {
        is_default_option(self, default)
    }

    fn print(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl Typed for Option<String> {
    const TYPE: Type = Type::String;
    const OPTIONAL: bool = true;

    fn initial(default: Fallback) -> Option<String> {
        initial_option(default)
    }
}

impl Value for Bytes {
    fn decode_value(&mut self, reader: &mut Reader, context: FieldContext) -> Result<(), DecodeError> {
        *self = reader.nullable_bytes(context.flexible)?.ok_or(DecodeError::UnexpectedNull)?;
        Ok(())
    }

    fn encode_value(&self, writer: &mut Writer, context: FieldContext) -> Result<(), EncodeError> {
        context.check_length(writer.long_length(Some(self.len()), context.flexible))?;
        writer.shared(self);
        Ok(())
    }

    fn is_default(&self, _: Fallback) -> bool {
        self.is_empty()
    }

    fn print(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<{} bytes>", self.len())
    }
}

impl Typed for Bytes {
    const TYPE: Type = Type::Bytes;

    fn initial(_: Fallback) -> Bytes {
        Bytes::new()
    }
}

impl Value for Option<Bytes> {
    fn decode_value(&mut self, reader: &mut Reader, context: FieldContext) -> Result<(), DecodeError> {
        *self = match reader.nullable_bytes(context.flexible)? {
            None => context.null()?,
            some => some,
        };
        Ok(())
    }

    fn encode_value(&self, writer: &mut Writer, context: FieldContext) -> Result<(), EncodeError> {
        match self {
            Some(bytes) => bytes.encode_value(writer, context),
            None => {
                context.check_null()?;
                context.check_length(writer.long_length(None, context.flexible))
            }
        }
    }

    fn is_default(&self, default: Fallback) -> bool {
        is_default_option(self, default)
    }

    fn print(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        print_option(self.as_ref().map(|bytes| bytes as &dyn Value), f)
    }
}

impl Typed for Option<Bytes> {
    const TYPE: Type = Type::Bytes;
    const OPTIONAL: bool = true;

    fn initial(default: Fallback) -> Option<Bytes> {
        initial_option(default)
    }
}

impl Value for RecordBytes {
    fn decode_value(&mut self, reader: &mut Reader, context: FieldContext) -> Result<(), DecodeError> {
        *self = reader.nullable_bytes(context.flexible)?.unwrap_or_default().into();
        Ok(())
    }

    fn encode_value(&self, writer: &mut Writer, context: FieldContext) -> Result<(), EncodeError> {
        context.check_length(writer.long_length(Some(self.len()), context.flexible))?;
        self.segments().for_each(|segment| writer.shared(segment));
        writer.gap(self.gap_len());
        Ok(())
    }

    fn is_default(&self, _: Fallback) -> bool {
        self.is_empty()
    }

    fn print(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

impl Typed for RecordBytes {
    const TYPE: Type = Type::Records;
    const OPTIONAL: bool = true;

    fn initial(_: Fallback) -> RecordBytes {
        RecordBytes::new()
    }
}

impl<T: Message> Value for T {
    fn decode_value(&mut self, reader: &mut Reader, context: FieldContext) -> Result<(), DecodeError> {
        coding::decode_structure(self, reader, context.version, context.flexible)
    }

    fn encode_value(&self, writer: &mut Writer, context: FieldContext) -> Result<(), EncodeError> {
        coding::encode_structure(self, writer, context.version, context.flexible)
    }

    fn is_default(&self, _: Fallback) -> bool {
        coding::is_default(self)
    }

    fn print(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        coding::debug(self, f)
    }
}

/// A structure that may be null is written with a byte before it: -1 for null, 1 otherwise. In a tagged
/// field, null is 0.
impl<T: Message> Value for Option<T> {
    fn decode_value(&mut self, reader: &mut Reader, context: FieldContext) -> Result<(), DecodeError> {
        if context.nullable && reader.i8()? <= null_marker(context) {
            *self = None;
            return Ok(());
        }
        coding::decode_structure(self.insert(T::default()), reader, context.version, context.flexible)
    }

    fn encode_value(&self, writer: &mut Writer, context: FieldContext) -> Result<(), EncodeError> {
        let Some(structure) = self else {
            context.check_null()?;
            writer.i8(null_marker(context));
            return Ok(());
        };
        if context.nullable {
            writer.i8(1);
        }
        coding::encode_structure(structure, writer, context.version, context.flexible)
    }

    fn is_default(&self, default: Fallback) -> bool {
        is_default_option(self, default)
    }

    fn print(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        print_option(self.as_ref().map(|structure| structure as &dyn Value), f)
    }
}

impl<T: Message + Typed> Typed for Option<T> {
    const TYPE: Type = T::TYPE;
    const OPTIONAL: bool = true;

    fn initial(default: Fallback) -> Option<T> {
        initial_option(default)
    }
}

impl<T: Value + Typed> List for Vec<T> {
    fn count(&self) -> usize {
        self.len()
    }

    fn element(&self, index: usize) -> &dyn Value {
        &self[index]
    }

    fn element_size(&self) -> usize {
        size_of::<T>()
    }

    fn reserve(&mut self, count: usize) {
        self.reserve_exact(count);
    }

    fn push_default(&mut self) -> &mut dyn Value {
        self.push(T::initial(Fallback::Empty));
        self.last_mut().expect("an element was just pushed")
    }
}

impl<T: Value + Typed> Value for Vec<T> {
    fn decode_value(&mut self, reader: &mut Reader, context: FieldContext) -> Result<(), DecodeError> {
        let count = reader.long_length(context.flexible)?.ok_or(DecodeError::UnexpectedNull)?;
        coding::decode_list(self, count, reader, context)
    }

    fn encode_value(&self, writer: &mut Writer, context: FieldContext) -> Result<(), EncodeError> {
        coding::encode_list(self, writer, context)
    }

    fn is_default(&self, _: Fallback) -> bool {
        self.is_empty()
    }

    fn print(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        coding::debug_list(self, f)
    }
}

impl<T: Typed> Typed for Vec<T> {
    const TYPE: Type = Type::Array(&T::TYPE);

    fn initial(_: Fallback) -> Vec<T> {
        Vec::new()
    }
}

impl<T: Value + Typed> Value for Option<Vec<T>> {
    fn decode_value(&mut self, reader: &mut Reader, context: FieldContext) -> Result<(), DecodeError> {
        match reader.long_length(context.flexible)? {
            None => *self = context.null()?,
            Some(count) => coding::decode_list(self.insert(Vec::new()), count, reader, context)?,
        }
        Ok(())
    }

    fn encode_value(&self, writer: &mut Writer, context: FieldContext) -> Result<(), EncodeError> {
        match self {
            Some(list) => coding::encode_list(list, writer, context),
            None => {
                context.check_null()?;
                context.check_length(writer.long_length(None, context.flexible))
            }
        }
    }

    fn is_default(&self, default: Fallback) -> bool {
        is_default_option(self, default)
    }

    fn print(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        print_option(self.as_ref().map(|list| list as &dyn Value), f)
    }
}

impl<T: Typed> Typed for Option<Vec<T>> {
    const TYPE: Type = Type::Array(&T::TYPE);
    const OPTIONAL: bool = true;

    fn initial(default: Fallback) -> Option<Vec<T>> {
        initial_option(default)
    }
}

/// The byte that stands for a null structure.
fn null_marker(context: FieldContext) -> i8 {
    if context.field.tagged.contains(context.version) { 0 } else { -1 }
}

/// The default of a nullable field: null if declared so, and otherwise the empty value, as in Kafka.
fn initial_option<T: Typed>(default: Fallback) -> Option<T> {
    if default == Fallback::Null { None } else { Some(T::initial(Fallback::Empty)) }
}

fn is_default_option<T: Value>(value: &Option<T>, default: Fallback) -> bool {
    match value {
        None => default == Fallback::Null,
        Some(value) => default != Fallback::Null && value.is_default(Fallback::Empty),
    }
}

fn print_option(value: Option<&dyn Value>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    match value {
        Some(value) => value.print(f),
        None => f.write_str("null"),
    }
}
