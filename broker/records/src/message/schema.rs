//! The schema table of a message, which decoding, encoding and the schema tests use.
//!
//! The names follow Kafka's JSON schemas. A field exists at some *versions*, may be nullable at some, has a
//! default, and may be *tagged* (KIP-482: identified by number, and written only if it differs from its
//! default).

use std::fmt;

/// A range of versions as the schemas write it: `"3"`, `"0-12"`, `"9+"`, `"none"`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Versions {
    /// The first version of the range.
    pub min: i16,
    /// The last one; `i16::MAX` for an open range, below `min` for an empty one.
    pub max: i16,
}

impl Versions {
    /// No version at all.
    pub const NONE: Versions = Versions { min: 0, max: -1 };
    /// Every version.
    pub const ALL: Versions = Versions { min: 0, max: i16::MAX };

    /// Reads the schemas' notation. Panics on anything else; in a declaration that is a compile error.
    pub const fn parse(text: &str) -> Versions {
        let text = text.as_bytes();
        if matches!(text, b"none") {
            return Versions::NONE;
        }
        let (min, at) = number(text, 0);
        if at == text.len() {
            return Versions { min, max: min };
        }
        if text[at] == b'+' {
            assert!(at + 1 == text.len(), "unexpected text after the plus");
            return Versions { min, max: i16::MAX };
        }
        assert!(text[at] == b'-', "a range must have the form 0-12");
        let (max, at) = number(text, at + 1);
        assert!(at == text.len(), "unexpected text after the range");
        assert!(min <= max, "a range must be ascending");
        Versions { min, max }
    }

    /// True when `version` is in the range.
    #[inline]
    pub const fn contains(self, version: i16) -> bool {
        self.min <= version && version <= self.max
    }

    /// True when no version is in the range.
    pub const fn is_empty(self) -> bool {
        self.min > self.max
    }
}

const fn number(text: &[u8], mut at: usize) -> (i16, usize) {
    let begin = at;
    let mut value = 0i16;
    while at < text.len() && text[at].is_ascii_digit() {
        value = value * 10 + (text[at] - b'0') as i16;
        at += 1;
    }
    assert!(at > begin, "a version must be a number");
    (value, at)
}

impl fmt::Display for Versions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.min, self.max) {
            (min, max) if min > max => f.write_str("none"),
            (min, i16::MAX) => write!(f, "{min}+"),
            (min, max) if min == max => write!(f, "{min}"),
            (min, max) => write!(f, "{min}-{max}"),
        }
    }
}

impl fmt::Debug for Versions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A field's type, as in Kafka's schemas.
#[derive(Clone, Copy, Debug)]
pub enum Type {
    /// One byte, zero or not.
    Bool,
    /// int8.
    Int8,
    /// int16.
    Int16,
    /// uint16.
    Uint16,
    /// int32.
    Int32,
    /// uint32.
    Uint32,
    /// int64.
    Int64,
    /// float64.
    Float64,
    /// uuid.
    Uuid,
    /// string.
    String,
    /// bytes.
    Bytes,
    /// Record batches, as bytes.
    Records,
    /// A structure.
    Struct(&'static Schema),
    /// An array of elements of one type.
    Array(&'static Type),
}

impl Type {
    /// The minimum wire size of a non-null value. It is never zero, so the remaining bytes bound an array's
    /// element count.
    pub fn min_size(&self, version: i16, flexible: bool) -> usize {
        match self {
            Type::Bool | Type::Int8 => 1,
            Type::Int16 | Type::Uint16 => 2,
            Type::Int32 | Type::Uint32 => 4,
            Type::Int64 | Type::Float64 => 8,
            Type::Uuid => 16,
            Type::String | Type::Bytes | Type::Records | Type::Array(_) if flexible => 1,
            Type::String => 2,
            Type::Bytes | Type::Records | Type::Array(_) => 4,
            Type::Struct(schema) => schema.min_size(version, flexible).max(1),
        }
    }
}

/// The value of a field that is absent or was not set.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fallback {
    /// Zero, false, the empty string, the empty array, a structure of defaults; not null.
    Empty,
    /// Null.
    Null,
    /// A number.
    Int(i64),
    /// True.
    True,
}

/// One field of a structure.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// Its name: the name in Kafka's schema, in snake case.
    pub name: &'static str,
    /// Its type.
    pub ty: Type,
    /// The versions that have it.
    pub versions: Versions,
    /// The versions at which it may be null.
    pub nullable: Versions,
    /// Its value where it is absent.
    pub default: Fallback,
    /// True when a value other than the default may be dropped at a version that lacks the field.
    pub ignorable: bool,
    /// Its tag, when it has one.
    pub tag: u32,
    /// The versions at which it is a tagged field.
    pub tagged: Versions,
    /// True if the Rust type can represent null.
    pub optional: bool,
    /// True if an overlong string is truncated instead of failing to encode. This is a Tidemark extension.
    pub abridged: bool,
}

impl Field {
    /// A field that exists at `versions`, is never null or tagged, and defaults to empty.
    pub const fn new(name: &'static str, ty: Type, optional: bool, versions: &str) -> Field {
        Field {
            name,
            ty,
            versions: Versions::parse(versions),
            nullable: Versions::NONE,
            default: Fallback::Empty,
            ignorable: false,
            tag: 0,
            tagged: Versions::NONE,
            optional,
            abridged: false,
        }
    }

    /// May be null at `versions`. Its Rust type is an `Option` (or `RecordBytes`).
    pub const fn nullable(mut self, versions: &str) -> Field {
        assert!(self.optional, "a nullable field needs a type that can represent null");
        self.nullable = Versions::parse(versions);
        self
    }

    /// Defaults to null.
    pub const fn default_null(mut self) -> Field {
        self.default = Fallback::Null;
        self
    }

    /// Defaults to a number other than zero.
    pub const fn default(mut self, value: i64) -> Field {
        self.default = Fallback::Int(value);
        self
    }

    /// Defaults to true.
    pub const fn default_true(mut self) -> Field {
        self.default = Fallback::True;
        self
    }

    /// May be dropped at versions that lack it.
    pub const fn ignorable(mut self) -> Field {
        self.ignorable = true;
        self
    }

    /// Truncates the string to the maximum length when encoding. Error messages use this: they may quote a
    /// client's string of maximum length, and must not fail the whole response.
    pub const fn abridged(mut self) -> Field {
        assert!(matches!(self.ty, Type::String) && self.optional, "only a nullable string is abridged");
        self.abridged = true;
        self
    }

    /// Is tagged at `versions`, with this number.
    pub const fn tag(mut self, tag: u32, versions: &str) -> Field {
        self.tag = tag;
        self.tagged = Versions::parse(versions);
        self
    }

    /// Holds record batches where the Rust type says bytes; defaults to null, as records do.
    pub const fn records(mut self) -> Field {
        self.ty = Type::Records;
        self.default = Fallback::Null;
        self
    }
}

/// The schema of a message or a nested structure.
#[derive(Clone, Copy, Debug)]
pub struct Schema {
    /// Its name, as in Kafka's schema.
    pub name: &'static str,
    /// The valid versions. A nested structure has all versions, and those of its message apply.
    pub versions: Versions,
    /// The versions with compact lengths and tagged fields. A nested structure has none, and those of its
    /// message apply.
    pub flexible: Versions,
    /// The fields in wire order.
    pub fields: &'static [Field],
}

impl Schema {
    /// The minimum wire size of the structure at `version`.
    pub fn min_size(&self, version: i16, flexible: bool) -> usize {
        let mut size = usize::from(flexible);
        for field in self.fields {
            if !field.versions.contains(version) || field.tagged.contains(version) {
                continue;
            }
            let nullable_struct = matches!(field.ty, Type::Struct(_)) && field.nullable.contains(version);
            size += if nullable_struct { 1 } else { field.ty.min_size(version, flexible) };
        }
        size
    }
}
