//! Why a schema or a value was rejected.

use std::fmt;

/// The most characters of a client's text that a message repeats.
const MAX_QUOTED_CHARS: usize = 200;

/// Why a schema cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParseError {
    /// The text is not a valid schema.
    #[error("{0}")]
    Invalid(String),
    /// A referenced schema is not valid.
    #[error("in the reference {name:?}: {message}")]
    InvalidDependency {
        /// The name of the reference.
        name: String,
        /// What is wrong with it.
        message: String,
    },
    /// The schema exceeds one of the [limits](crate::limits).
    #[error("the schema exceeds the limit of {limit} {what}")]
    Limit {
        /// The unit, such as "levels of nesting".
        what: &'static str,
        /// The largest accepted number.
        limit: usize,
    },
}

impl ParseError {
    /// The same error, attributed to the dependency `name`.
    pub(crate) fn in_dependency(self, name: &str) -> ParseError {
        match self {
            ParseError::Invalid(message) => ParseError::InvalidDependency { name: shorten(name), message },
            other => other,
        }
    }
}

/// Why a payload or a JSON value does not fit a schema.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct DataError {
    /// Where the value is, such as `address.lines[2]`. Empty for the value as a whole.
    pub path: String,
    /// What is wrong with the value.
    pub message: String,
}

impl DataError {
    /// An error about the value as a whole.
    pub fn new(message: impl Into<String>) -> DataError {
        DataError { path: String::new(), message: message.into() }
    }

    /// The same error, as seen from the record or map that holds the value under `name`.
    pub(crate) fn in_field(self, name: &str) -> DataError {
        self.under(shorten(name).replace(char::is_control, "?"))
    }

    /// The same error, as seen from the array that holds the value at `index`.
    pub(crate) fn in_item(self, index: usize) -> DataError {
        self.under(format!("[{index}]"))
    }

    /// The top-level field that the path starts with.
    pub fn top_level_field(&self) -> Option<&str> {
        self.path.split(['.', '[']).next().filter(|name| !name.is_empty())
    }

    fn under(mut self, mut parent: String) -> DataError {
        if !self.path.is_empty() && !self.path.starts_with('[') {
            parent.push('.');
        }
        self.path.insert_str(0, &parent);
        self
    }
}

impl fmt::Display for DataError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.path.is_empty() {
            f.write_str(&self.message)
        } else {
            write!(f, "field {}: {}", self.path, self.message)
        }
    }
}

/// The start of `text`, short enough for a message.
pub(crate) fn shorten(text: &str) -> String {
    match text.char_indices().nth(MAX_QUOTED_CHARS) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
