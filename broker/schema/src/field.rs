//! The top-level fields of a schema, which are the columns of a CSV file.

/// One top-level field of a record, message or object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Field {
    /// The field's key in [plain JSON](crate::JsonForm::Plain).
    pub name: String,
    /// The JSON that the field takes, apart from null.
    pub kind: FieldType,
    /// Whether the field accepts null.
    pub nullable: bool,
    /// Whether a value may omit the field.
    pub optional: bool,
}

/// What a field holds in [plain JSON](crate::JsonForm::Plain).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldType {
    /// `true` or `false`.
    Boolean,
    /// A whole number.
    Integer,
    /// A floating-point number.
    Number,
    /// An exact decimal number, written as a string such as `"12.50"`.
    Decimal,
    /// A string. Enum symbols, UUIDs, dates, times and base64 bytes are strings too.
    Text,
    /// An array or an object.
    Nested,
    /// Values of several types.
    Any,
}
