//! The identity that ACLs, quotas and delegation tokens refer to.

use std::fmt;

/// A principal in Kafka's form `type:name`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KafkaPrincipal {
    text: String,
    /// The position of the colon after the type.
    colon: usize,
}

impl KafkaPrincipal {
    /// The type of every principal that a login produces.
    pub const USER: &str = "User";

    /// Creates a principal of any type.
    pub fn new(principal_type: &str, name: &str) -> KafkaPrincipal {
        KafkaPrincipal { text: format!("{principal_type}:{name}"), colon: principal_type.len() }
    }

    /// `User:name`.
    pub fn user(name: &str) -> KafkaPrincipal {
        KafkaPrincipal::new(Self::USER, name)
    }

    /// Parses `type:name`. The name may contain colons.
    pub fn parse(text: &str) -> Option<KafkaPrincipal> {
        Some(KafkaPrincipal { colon: text.find(':')?, text: text.to_owned() })
    }

    /// The part before the colon.
    pub fn principal_type(&self) -> &str {
        &self.text[..self.colon]
    }

    /// The part after the colon.
    pub fn name(&self) -> &str {
        &self.text[self.colon + 1..]
    }

    /// `type:name`.
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for KafkaPrincipal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
