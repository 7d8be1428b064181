//! Declares protocol messages. Each declaration yields a plain struct and a schema table.
//!
//! ```
//! # use tidemark_records as records;
//! use records::codec::{Reader, Writer};
//! use records::message::Message;
//!
//! records::message! {
//!     /// Requests a greeting. The strings are the version ranges of Kafka's JSON schemas.
//!     pub struct GreetingRequest("0-3", flexible "2+") {
//!         /// The name to greet, or null.
//!         name: Option<String>, "0+", nullable("1+");
//!         /// The cities, from version 1 on. Older versions omit them.
//!         cities: Vec<City>, "1+", ignorable;
//!         /// The number of greetings.
//!         times: i32, "3+", default(-1), tag(0, "3+");
//!     }
//!
//!     /// A nested structure, which has the versions of the enclosing message.
//!     pub struct City {
//!         /// The city's name.
//!         name: String, "0+";
//!     }
//! }
//!
//! let greeting = GreetingRequest { name: Some("Ada".into()), ..GreetingRequest::default() };
//! let mut writer = Writer::new();
//! greeting.encode(&mut writer, 3).unwrap();
//! let decoded = GreetingRequest::decode(&mut Reader::new(writer.into_bytes()), 3).unwrap();
//! assert_eq!(decoded, greeting);
//! ```
//!
//! A field's name, type and versions may be followed by the const methods of [`Field`], in any order:
//! `nullable("1+")` (the type is then an `Option`), `default(-1)`, `default_true`, `default_null`,
//! `ignorable`, `tag(0, "3+")`, `records` and `abridged`.
//!
//! A field that a version lacks keeps its default. As in Kafka, encoding another value at that version is an
//! error unless the field is ignorable. Also as in Kafka, a nullable field without `default_null` defaults to
//! the empty value and not to null, so set such fields explicitly.
//!
//! The macro generates only a table and accessors that return each field as a [`Value`]. Decoding, encoding
//! and printing are shared functions over these tables (`coding.rs`), which keeps compile times low.

mod coding;
mod record_bytes;
mod schema;
mod value;

use std::fmt;

pub use record_bytes::RecordBytes;
pub use schema::{Fallback, Field, Schema, Type, Versions};
pub use value::{FieldContext, List, Typed, Value};

use crate::codec::{DecodeError, EncodeError, Reader, Writer};

/// A structure whose fields are accessible by their index in its schema. Implemented by
/// [`message!`](crate::message!).
pub trait Structure {
    /// The schema.
    fn schema(&self) -> &'static Schema;
    /// The field at `index` of the schema.
    fn field(&self, index: usize) -> &dyn Value;
    /// The field at `index` of the schema, mutably.
    fn field_mut(&mut self, index: usize) -> &mut dyn Value;
}

/// A message or a nested structure, declared with [`message!`](crate::message!).
pub trait Message: Structure + Default + Clone + PartialEq + fmt::Debug + Sized + 'static {
    /// The schema generated from the declaration.
    const SCHEMA: &'static Schema;

    /// Decodes a message at `version`. Unknown tagged fields are skipped, and bytes after the message stay in
    /// the reader. On an error [`Reader::field`] names the field.
    fn decode(reader: &mut Reader, version: i16) -> Result<Self, DecodeError> {
        let mut message = Self::default();
        coding::decode_message(&mut message, reader, version)?;
        Ok(message)
    }

    /// Encodes the message at `version`. After an error the writer holds a partial message and must be
    /// discarded.
    fn encode(&self, writer: &mut Writer, version: i16) -> Result<(), EncodeError> {
        coding::encode_message(self, writer, version)
    }
}

/// Declares messages: see the [module](mod@crate::message).
#[macro_export]
macro_rules! message {
    ($(
        $(#[$doc:meta])*
        pub struct $name:ident $(($versions:literal $(, flexible $flexible:literal)?))? {
            $(
                $(#[$field_doc:meta])*
                $field:ident : $ty:ty, $field_versions:literal
                $(, $attribute:ident $(($($argument:expr),*))?)* ;
            )*
        }
    )*) => { $(
        $(#[$doc])*
        #[derive(Clone, PartialEq)]
        pub struct $name {
            $( $(#[$field_doc])* pub $field: $ty, )*
        }

        const _: () = {
            #[allow(unused_imports)]
            use $crate::message::{Field, Message, Schema, Structure, Type, Typed, Value, Versions};

            const FIELDS: &[Field] = &[$(
                Field::new(stringify!($field), <$ty as Typed>::TYPE, <$ty as Typed>::OPTIONAL, $field_versions)
                    $(. $attribute ($($($argument),*)?))*
            ),*];

            #[allow(non_camel_case_types)]
            enum Index { $($field,)* Count }

            impl Message for $name {
                const SCHEMA: &'static Schema = &Schema {
                    name: stringify!($name),
                    versions: $crate::message!(@versions $($versions)?),
                    flexible: $crate::message!(@flexible $($($flexible)?)?),
                    fields: FIELDS,
                };
            }

            impl Structure for $name {
                fn schema(&self) -> &'static Schema {
                    <$name as Message>::SCHEMA
                }

                fn field(&self, index: usize) -> &dyn Value {
                    match index {
                        $( index if index == Index::$field as usize => &self.$field, )*
                        _ => unreachable!("a table has {} fields, not {index}", Index::Count as usize),
                    }
                }

                fn field_mut(&mut self, index: usize) -> &mut dyn Value {
                    match index {
                        $( index if index == Index::$field as usize => &mut self.$field, )*
                        _ => unreachable!("a table has {} fields, not {index}", Index::Count as usize),
                    }
                }
            }

            impl Default for $name {
                fn default() -> $name {
                    $name { $( $field: Typed::initial(FIELDS[Index::$field as usize].default), )* }
                }
            }

            impl Typed for $name {
                const TYPE: Type = Type::Struct(<$name as Message>::SCHEMA);

                fn initial(_: $crate::message::Fallback) -> $name {
                    <$name as Default>::default()
                }
            }

            impl ::std::fmt::Debug for $name {
                fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                    $crate::message::debug(self, f)
                }
            }
        };
    )* };
    (@versions) => { Versions::ALL };
    (@versions $versions:literal) => { Versions::parse($versions) };
    (@flexible) => { Versions::NONE };
    (@flexible $flexible:literal) => { Versions::parse($flexible) };
}

/// Prints a structure with the names of its fields; bytes and records by length only.
pub fn debug(structure: &dyn Structure, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    coding::debug(structure, f)
}

#[cfg(test)]
#[path = "message_test.rs"]
mod tests;
