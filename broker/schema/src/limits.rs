//! The limits on schemas and values. Each keeps the input of a client from taking unbounded time, memory or
//! stack.

/// The longest text of one schema, in bytes.
pub const MAX_SCHEMA_BYTES: usize = 1 << 20;

/// The longest text of a schema and all its dependencies together, in bytes.
pub const MAX_TOTAL_SCHEMA_BYTES: usize = 4 << 20;

/// The most direct and indirect dependencies of one schema.
pub const MAX_DEPENDENCIES: usize = 1000;

/// The deepest nesting of JSON arrays and objects in the text of a schema.
pub const MAX_SCHEMA_DEPTH: usize = 100;

/// The deepest nesting of records, arrays and maps in a value.
pub const MAX_VALUE_DEPTH: usize = 100;

/// The longest JSON text that one payload is decoded to, and the longest payload that one JSON value is
/// encoded to, in bytes.
pub const MAX_CONVERTED_BYTES: usize = 64 << 20;

/// The most steps of one compatibility check. A step compares one pair of types, fields or names.
pub const MAX_COMPATIBILITY_STEPS: usize = 2_000_000;

/// The deepest nesting that a compatibility check follows, through references too.
pub const MAX_COMPATIBILITY_DEPTH: usize = 200;

/// The most incompatibilities that one check reports.
pub const MAX_INCOMPATIBILITIES: usize = 100;

/// The longest Avro name, with its namespace, and the longest field name or symbol, in bytes.
pub const MAX_AVRO_NAME_BYTES: usize = 512;

/// The most values that checking the defaults of an Avro schema visits.
pub const MAX_AVRO_DEFAULT_STEPS: usize = 1_000_000;

/// The greatest precision of an Avro decimal that plain JSON writes as a number.
pub const MAX_AVRO_DECIMAL_DIGITS: usize = 1000;

/// The values that any Avro payload may hold, in addition to [`AVRO_STEPS_PER_BYTE`].
pub const AVRO_BASE_STEPS: usize = 1000;

/// The values that an Avro payload may hold for each of its bytes.
pub const AVRO_STEPS_PER_BYTE: usize = 32;

/// The steps that encoding any JSON value as Avro may take, in addition to [`AVRO_ENCODE_STEPS_PER_VALUE`].
pub const AVRO_ENCODE_BASE_STEPS: usize = 20_000;

/// The steps that encoding as Avro may take for each value in the JSON.
pub const AVRO_ENCODE_STEPS_PER_VALUE: usize = 128;

/// The most subschemas of a JSON Schema and its dependencies.
pub const MAX_JSON_SUBSCHEMAS: usize = 20_000;

/// The total length of the JSON pointers to all subschemas of a JSON Schema, in bytes.
pub const MAX_JSON_POINTER_BYTES: usize = 8 << 20;

/// The most subschemas that a JSON Schema applies to one value through `$ref`, `allOf` and the like.
pub const MAX_JSON_EXPANSION: usize = 10_000;

/// The deepest nesting of subschemas that validating a JSON value follows, through `$ref` too.
pub const MAX_JSON_VALIDATION_DEPTH: usize = 320;

/// The most regular expressions in a JSON Schema.
pub const MAX_JSON_PATTERNS: usize = 1000;

/// The longest regular expression in a JSON Schema, in bytes.
pub const MAX_JSON_PATTERN_BYTES: usize = 4096;

/// The memory of all compiled regular expressions of a JSON Schema, in bytes.
pub const MAX_JSON_COMPILED_PATTERN_BYTES: usize = 64 << 20;

/// The most backtracking steps of one match of a regular expression with lookaround or backreferences.
pub const MAX_JSON_BACKTRACKING: usize = 10_000;

/// The steps that validating any JSON payload may take, in addition to [`JSON_STEPS_PER_BYTE`].
pub const JSON_BASE_STEPS: usize = 20_000;

/// The steps that validating a JSON payload may take for each of its bytes.
pub const JSON_STEPS_PER_BYTE: usize = 64;

/// The most values in a JSON payload that is validated. Each may take hundreds of bytes of memory.
pub const MAX_JSON_VALUES: usize = 200_000;

/// The steps that validating the payloads of any batch may take, in addition to [`BATCH_STEPS_PER_BYTE`].
pub const BATCH_BASE_STEPS: usize = 1_000_000;

/// The steps that validating the payloads of a batch may take for each of their bytes.
pub const BATCH_STEPS_PER_BYTE: usize = 64;

/// The most steps of validating the payloads of one batch, whatever its size.
pub const MAX_BATCH_STEPS: usize = 64_000_000;

/// The longest `$id` or name of a reference in a JSON Schema, in bytes.
pub const MAX_JSON_ID_BYTES: usize = 2048;
