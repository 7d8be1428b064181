//! JSON Schema, drafts 4 to 2020-12.
//!
//! A schema and its dependencies are loaded into one graph of subschemas. The `jsonschema` library compiles
//! that graph and validates values, and the compatibility check and the limits work on the same graph.

mod compatibility;
mod compile;
mod cost;
mod fields;
mod graph;
mod load;
mod stored;
mod uri;

#[cfg(test)]
mod fixture_test;

use jsonschema::{ValidationError, Validator};
use serde::de::IgnoredAny;
use serde_json::Value;

use crate::error::shorten;
use crate::limits::MAX_CONVERTED_BYTES;
use crate::origin::Origin;
use crate::tree::{Style, Tree};
use crate::{BatchBudget, DataError, Dependency, Field, Incompatibility, JsonForm, ParseError};
use compatibility::Policy;
use graph::Graph;

/// The longest string of a value that a message quotes.
const MAX_QUOTED_STRING_BYTES: usize = 64;

/// A parsed JSON Schema.
pub(crate) struct JsonSchema {
    graph: Graph,
    /// The validator and whether a pattern needs the backtracking engine, or why a stored schema has none.
    validator: Result<(Validator, bool), ParseError>,
    title: Option<String>,
    canonical: String,
    normalized: String,
}

impl JsonSchema {
    pub(crate) fn parse(
        text: &str,
        dependencies: &[Dependency<'_>],
        origin: Origin,
    ) -> Result<JsonSchema, ParseError> {
        let tree = Tree::parse(text, false)?;
        let mut documents = Vec::new();
        for (name, text) in dependencies {
            documents.push((*name, Tree::parse(text, false).map_err(|error| error.in_dependency(name))?));
        }
        let mut graph = load::load(&tree, &documents, origin)?;
        if origin == Origin::Stored {
            stored::break_cycles(&mut graph);
        }
        cost::check_expansion(&graph)?;
        let validator = match compile::compile(&graph) {
            Err(error) if origin == Origin::New || matches!(error, ParseError::Limit { .. }) => {
                return Err(error);
            }
            result => result,
        };
        let [canonical, normalized] = [false, true].map(|sort_keys| {
            let mut text = String::new();
            tree.write(Style { sort_keys, java_doubles: false }, &mut text);
            text
        });
        let title = tree.text_at("title").map(str::to_owned);
        Ok(JsonSchema { graph, validator, title, canonical, normalized })
    }

    pub(crate) fn canonical(&self) -> &str {
        &self.canonical
    }

    pub(crate) fn normalized(&self) -> &str {
        &self.normalized
    }

    pub(crate) fn record_name(&self) -> Option<&str> {
        self.title.as_deref()
    }

    pub(crate) fn fields(&self) -> Option<Vec<Field>> {
        fields::fields(&self.graph)
    }

    pub(crate) fn validate(&self, payload: &[u8], batch: &mut BatchBudget) -> Result<(), DataError> {
        cost::check_value_count(payload)?;
        self.check(&serde_json::from_slice(payload).map_err(not_json)?, payload.len(), batch)
    }

    pub(crate) fn encode(&self, value: &Value, _: JsonForm) -> Result<Vec<u8>, DataError> {
        let payload = value.to_string().into_bytes();
        if payload.len() > MAX_CONVERTED_BYTES {
            return Err(DataError::new(format!(
                "the payload exceeds the limit of {MAX_CONVERTED_BYTES} bytes"
            )));
        }
        cost::check_value_count(&payload)?;
        self.check(value, payload.len(), &mut BatchBudget::default()).map(|()| payload)
    }

    /// Does not validate, because Confluent's serializers do not either by default, and their records must
    /// stay readable.
    pub(crate) fn decode(&self, payload: &[u8], _: JsonForm) -> Result<String, DataError> {
        let text = str::from_utf8(payload).map_err(not_json)?;
        serde_json::from_str::<IgnoredAny>(text).map_err(not_json)?;
        // Valid JSON has line breaks only between tokens, so the keys keep their order and the numbers their
        // digits.
        Ok(text.split(['\n', '\r']).map(str::trim_ascii).collect())
    }

    pub(crate) fn incompatibilities(&self, writer: &JsonSchema) -> Vec<Incompatibility> {
        compatibility::check(&self.graph, &writer.graph, Policy::Strict)
    }

    pub(crate) fn lenient_incompatibilities(&self, writer: &JsonSchema) -> Vec<Incompatibility> {
        compatibility::check(&self.graph, &writer.graph, Policy::Lenient)
    }

    fn check(&self, value: &Value, bytes: usize, batch: &mut BatchBudget) -> Result<(), DataError> {
        let unusable = |error| DataError::new(format!("the value cannot be validated: {error}"));
        let (validator, backtracks) = self.validator.as_ref().map_err(unusable)?;
        let can_explain = cost::check_value(&self.graph, *backtracks, value, bytes, batch)?;
        if validator.is_valid(value) {
            return Ok(());
        }
        let error = can_explain.then(|| validator.validate(value).err()).flatten();
        Err(error.map_or_else(
            || DataError::new("the value does not match the schema"),
            |error| explain(&error, value),
        ))
    }
}

fn not_json(error: impl std::fmt::Display) -> DataError {
    DataError::new(format!("the payload is not JSON: {error}"))
}

fn explain(error: &ValidationError<'_>, root: &Value) -> DataError {
    let subject = match error.instance().as_ref() {
        Value::Array(_) => "the array".to_owned(),
        Value::Object(_) => "the object".to_owned(),
        Value::String(text) if text.len() > MAX_QUOTED_STRING_BYTES => "the string".to_owned(),
        scalar => scalar.to_string(),
    };
    // The library quotes the names of unexpected properties without escaping them.
    let message = error.masked_with(subject).to_string().replace(char::is_control, "?");
    let mut value = root;
    let mut steps = Vec::new();
    for key in error.instance_path().as_str().split('/').skip(1).map(uri::unescape_token) {
        let index = key.parse::<usize>().ok().filter(|_| value.is_array());
        value = index.map_or(&value[&key], |index| &value[index]);
        steps.push((key, index));
    }
    steps.iter().rev().fold(DataError::new(shorten(&message)), |error, (key, index)| match index {
        Some(index) => error.in_item(*index),
        None => error.in_field(key),
    })
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
