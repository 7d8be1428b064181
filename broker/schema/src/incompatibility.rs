//! One reason why a reader's schema cannot read what a writer's schema wrote.

use std::fmt;

/// One violation of a compatibility rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incompatibility {
    /// Where in the schema, as Confluent writes it: `/fields/0/type` for Avro, `#/properties/age` for JSON
    /// Schema, and `#/Message/1` for Protobuf.
    pub path: String,
    /// Confluent's name for the rule, such as `READER_FIELD_MISSING_DEFAULT_VALUE`.
    pub rule: &'static str,
    /// A sentence that names the field and says what is wrong.
    pub message: String,
}

impl Incompatibility {
    /// The result of a check that reached a limit. A check that cannot be completed rejects.
    pub(crate) fn too_complex() -> Incompatibility {
        Incompatibility {
            path: String::new(),
            rule: "CHECK_LIMIT_EXCEEDED",
            message: "the schemas are too large or too deeply nested to compare".to_owned(),
        }
    }
}

impl fmt::Display for Incompatibility {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = if self.path.is_empty() { "/" } else { &self.path };
        write!(f, "{} at {path}: {}", self.rule, self.message)
    }
}
