//! What an id stands for, and its GUID.

use crate::{Metadata, Reference, RuleSet};
use md5::{Digest, Md5};
use std::fmt;

/// The MD5 hash of a schema's text, references, metadata and rules, as Confluent computes it. It is written
/// as a UUID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Guid([u8; 16]);

impl Guid {
    /// The GUID with the bytes from a record's header.
    pub const fn from_bytes(bytes: [u8; 16]) -> Guid {
        Guid(bytes)
    }

    /// The bytes for a record's header.
    pub fn to_bytes(self) -> [u8; 16] {
        self.0
    }

    /// Parses 32 hexadecimal digits, with or without hyphens.
    pub fn parse(text: &str) -> Option<Guid> {
        let digits = text.replace('-', "");
        let is_valid = digits.len() == 32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
        u128::from_str_radix(&digits, 16).ok().filter(|_| is_valid).map(|number| Guid(number.to_be_bytes()))
    }
}

impl fmt::Display for Guid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hex = format!("{:032x}", u128::from_be_bytes(self.0));
        write!(f, "{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
    }
}

/// A schema as stored. Versions with equal content in one context share an id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Content {
    /// Any text, because another registry may have had a plugin for another format.
    pub schema_type: String,
    pub text: String,
    pub references: Vec<Reference>,
    pub metadata: Option<Metadata>,
    pub rule_set: Option<RuleSet>,
}

impl Content {
    pub fn property(&self, name: &str) -> Option<&str> {
        self.metadata.as_ref()?.properties.get(name).map(String::as_str)
    }

    pub fn guid(&self) -> Guid {
        let mut hash = Md5::new();
        hash.update(&self.text);
        for reference in &self.references {
            hash.update(&reference.name);
            hash.update(&reference.subject);
            hash.update(reference.version.to_be_bytes());
        }
        let mut texts: Vec<&str> = Vec::new();
        if let Some(metadata) = &self.metadata {
            for (path, tags) in &metadata.tags {
                texts.push(path);
                texts.extend(tags.iter().map(String::as_str));
            }
            texts.extend(metadata.properties.iter().flat_map(|(name, value)| [name.as_str(), value]));
            texts.extend(metadata.sensitive.iter().map(String::as_str));
        }
        if let Some(set) = &self.rule_set {
            for rule in set.rules() {
                let doc = rule.doc.as_deref().unwrap_or_default();
                texts.extend([rule.name.as_str(), doc, &rule.kind, &rule.mode, &rule.executor]);
                texts.extend(rule.tags.iter().map(String::as_str));
                texts.extend(rule.params.iter().flat_map(|(name, value)| [name.as_str(), value]));
                texts.extend(
                    [&rule.expr, &rule.on_success, &rule.on_failure]
                        .into_iter()
                        .flat_map(|text| text.as_deref()),
                );
                texts.extend(rule.disabled.then_some("\u{1}"));
            }
            texts.extend(set.enable_at.as_deref());
        }
        texts.into_iter().for_each(|text| hash.update(text));
        Guid(hash.finalize().into())
    }
}

/// Identifies a content after it is deleted. The GUID alone does not, because it omits the schema type.
pub(crate) fn fingerprint(schema_type: &str, guid: Guid) -> Guid {
    Guid(Md5::new().chain_update(schema_type).chain_update(guid.0).finalize().into())
}
