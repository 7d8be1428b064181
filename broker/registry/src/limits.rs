//! The limits of the registry. They apply to requests: a load accepts whatever the topic holds.

/// The longest subject with its context, in bytes.
pub const MAX_SUBJECT_BYTES: usize = 1024;

/// The largest key and value of one record, in bytes. With its batch, it fits Kafka's default
/// `max.message.bytes`.
pub const MAX_RECORD_BYTES: usize = 1_000_000;

/// The largest stored config of one subject or context, in bytes.
pub const MAX_CONFIG_BYTES: usize = 16 << 10;

/// The most subjects and contexts with a config. As many may have a mode.
pub const MAX_CONFIGS: usize = 100_000;

/// The most contexts that ever had a schema.
pub const MAX_CONTEXTS: usize = 1000;

/// The most versions of one subject, soft-deleted ones included.
pub const MAX_VERSIONS_PER_SUBJECT: usize = 10_000;

/// The most versions of all subjects, soft-deleted ones included.
pub const MAX_VERSIONS: usize = 1_000_000;

/// The most ids that one context ever assigns.
pub const MAX_IDS: usize = 10_000_000;

/// The largest size of the records of all versions, in bytes.
pub const MAX_STORED_BYTES: usize = 1 << 30;

/// The longest chain of references.
pub const MAX_REFERENCE_DEPTH: usize = 100;

/// The most schemas in one list, as in Confluent's registry.
pub const MAX_LISTED_SCHEMAS: usize = 1000;

/// The largest size of the schemas in one list, in bytes.
pub const MAX_LISTED_BYTES: usize = 32 << 20;

/// The most schema text that a search for an equivalent version parses, in bytes. Among older versions, it
/// finds only those with the same text.
pub const MAX_SEARCHED_BYTES: usize = 4 << 20;

/// The most other contexts in which a lookup seeks the schema of a subject without a context.
pub const MAX_SEARCHED_CONTEXTS: usize = 32;

/// The most schema text that one compatibility check compares, in bytes. Beyond it, the check rejects.
pub const MAX_COMPARED_BYTES: usize = 64 << 20;

/// The most times that a request is checked because other requests changed its subject in between.
pub const MAX_CHECK_ATTEMPTS: u32 = 100;
