//! A macro that declares the record types of one kind of group as an enum.

macro_rules! group_records {
    ($(#[$about:meta])* $record:ident; $($(#[$doc:meta])* $kind:literal => $name:ident($key:ident, $value:ident),)*) => {
        $(#[$about])*
        #[derive(Clone, Debug, PartialEq)]
        pub enum $record {
            $( $(#[$doc])* $name($key, Option<$value>), )*
        }

        impl $record {
            /// The type ID, key schema and value schema of each type.
            pub const SCHEMAS: &'static [(i16, &'static Schema, &'static Schema)] =
                &[$(($kind, $key::SCHEMA, $value::SCHEMA)),*];

            /// Decodes a record of `__consumer_offsets`. Returns `None` if it has another type.
            pub fn decode(record: &GroupRecord) -> Result<Option<$record>, GroupRecordError> {
                let GroupRecord::Other { kind, key, value } = record else { return Ok(None) };
                Ok(match kind {
                    $( $kind => {
                        let (key, value) = GroupRecord::decode_other(key, value.as_ref())?;
                        Some($record::$name(key, value))
                    } )*
                    _ => None,
                })
            }

            /// Encodes the record. Fails only if a string exceeds 32767 bytes.
            pub fn encode(&self) -> Result<GroupRecord, EncodeError> {
                match self {
                    $( $record::$name(key, value) => GroupRecord::other($kind, key, value.as_ref()), )*
                }
            }

            /// Whether the record has no value.
            pub fn is_tombstone(&self) -> bool {
                match self {
                    $( $record::$name(_, value) => value.is_none(), )*
                }
            }
        }
    };
}

pub(crate) use group_records;
