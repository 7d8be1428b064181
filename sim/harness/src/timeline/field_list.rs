//! Lists the fields of any message in one line, without their nesting.
//!
//! The list leaves out empty fields, addresses and secrets. A secret is either a field of bytes, which is
//! never visited, or the value of a config.

use super::line::TraceEvent;
use super::messages::TopicName;
use crate::wire::fields::Scalar;
use model::Uuid;
use model::config::{Kind, Lookup, Scope, lookup};
use protocol::ErrorCode;
use std::fmt::Write;

/// The fields of one message so far.
pub(super) struct FieldList<'a> {
    /// Gets the subjects and the error flag.
    event: &'a mut TraceEvent,
    names: TopicName<'a>,
    text: String,
    /// The field that `text` ends with, so that the elements of an array share one label.
    last_field: &'static str,
    /// The latest name of a topic or a config.
    name: String,
    /// The field of `name`, if that is not listed yet. A topic's name is listed as part of its partitions.
    unlisted: Option<&'static str>,
}

impl<'a> FieldList<'a> {
    pub(super) fn new(event: &'a mut TraceEvent, names: TopicName<'a>) -> FieldList<'a> {
        FieldList { event, names, text: String::new(), last_field: "", name: String::new(), unlisted: None }
    }

    /// Adds the next value of the message.
    pub(super) fn add(&mut self, field: &'static str, value: Scalar<'_>) {
        match (field, value) {
            (_, Scalar::ErrorCode(0) | Scalar::String([]))
            | ("throttle_time_ms", Scalar::Integer(0))
            | ("cluster_id" | "host" | "port", _) => {}
            (_, Scalar::Uuid(id)) if id == Uuid::ZERO || field.ends_with("directory_id") => {}
            (_, Scalar::ErrorCode(code)) => {
                self.list_name();
                (self.event.error, self.last_field) = (true, "");
                let _ = write!(self.text, " {:?}", ErrorCode::from_code(code));
            }
            ("topic_name" | "topic" | "name" | "key", Scalar::String(name)) => {
                self.set_name(field, String::from_utf8_lossy(name).into_owned());
            }
            ("topic_id", Scalar::Uuid(id)) => self.set_name(field, (self.names)(id)),
            ("partition_index" | "partition_indexes" | "partition", Scalar::Integer(index)) => {
                let partition = format!("{}-{index}", self.name);
                let separator = if self.text.is_empty() { "" } else { ";" };
                let _ = write!(self.text, "{separator} {partition}");
                self.event.subjects.push(partition);
                (self.unlisted, self.last_field) = (None, "");
            }
            ("value", Scalar::String(_)) if may_be_secret(&self.name) => self.list(field, "[hidden]"),
            (_, Scalar::String(text)) => self.list(field, &String::from_utf8_lossy(text)),
            (_, Scalar::Bool(value)) => self.list(field, &value.to_string()),
            (_, Scalar::Integer(value)) => self.list(field, &value.to_string()),
            (_, Scalar::Float(value)) => self.list(field, &value.to_string()),
            (_, Scalar::Uuid(value)) => self.list(field, &value.to_string()),
        }
    }

    /// The line, unless it is empty.
    pub(super) fn finish(mut self) -> Option<String> {
        self.list_name();
        let printable = |c: char| if c.is_control() { char::REPLACEMENT_CHARACTER } else { c };
        Some(self.text.strip_prefix(' ')?.chars().map(printable).collect())
    }

    fn set_name(&mut self, field: &'static str, name: String) {
        if name != self.name {
            self.list_name();
        }
        self.name = name;
        self.unlisted.get_or_insert(field);
    }

    fn list_name(&mut self) {
        if let Some(field) = self.unlisted.take() {
            self.list(field, &self.name.clone());
        }
    }

    fn list(&mut self, field: &'static str, value: &str) {
        self.list_name();
        if field == "group_id" {
            self.event.subjects.push(value.to_string());
        }
        let _ = match std::mem::replace(&mut self.last_field, field) == field {
            true => write!(self.text, ",{value}"),
            false => write!(self.text, " {field}={value}"),
        };
    }
}

/// Whether a config is a password or has an unknown type.
fn may_be_secret(config: &str) -> bool {
    let is_plain =
        |scope| matches!(lookup(scope, config), Lookup::Known(entry) if entry.kind != Kind::Password);
    ![Scope::Topic, Scope::Broker, Scope::Group].into_iter().any(is_plain)
}
