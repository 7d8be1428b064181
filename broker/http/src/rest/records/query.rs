//! The query parameters and the formats of `/topics/{topic}/records`.

use crate::error::ApiError;
use crate::response::JSON;
use crate::rest::{error, media};
use formats::Format;
use std::collections::BTreeMap;
use std::str::FromStr;

/// The parameters that a handler has not taken yet. A name may have `_` in place of `-`.
pub(super) struct Parameters(BTreeMap<String, String>);

impl Parameters {
    /// Joins the values of a repeated parameter with commas.
    pub fn new(pairs: Vec<(String, String)>) -> Parameters {
        let mut parameters = BTreeMap::<String, String>::new();
        for (name, value) in pairs {
            parameters
                .entry(name.replace('_', "-"))
                .and_modify(|list| list.extend([",", &value]))
                .or_insert(value);
        }
        Parameters(parameters)
    }

    /// Removes a parameter. `expected` describes the values that `parse` accepts.
    pub fn take<T>(
        &mut self,
        name: &str,
        expected: &str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<Option<T>, ApiError> {
        let Some(text) = self.0.remove(name) else { return Ok(None) };
        let invalid =
            || ApiError::bad_request(format!("?{name}={}: expected {expected}", error::excerpt(&text)));
        parse(&text).map(Some).ok_or_else(invalid)
    }

    pub fn parsed<T: FromStr>(&mut self, name: &str, expected: &str) -> Result<Option<T>, ApiError> {
        self.take(name, expected, |text| text.parse().ok())
    }

    pub fn flag(&mut self, name: &str) -> Result<bool, ApiError> {
        let flag = self
            .take(name, "true or false", |text| if text.is_empty() { Some(true) } else { text.parse().ok() });
        Ok(flag?.unwrap_or(false))
    }

    pub fn list(&mut self, name: &str) -> Option<Vec<String>> {
        Some(self.0.remove(name)?.split(',').map(str::to_owned).collect())
    }

    /// Rejects a parameter that was not taken, because ignoring it could select or write the wrong records.
    pub fn finish(self) -> Result<(), ApiError> {
        let Some(name) = self.0.keys().next() else { return Ok(()) };
        let name = error::excerpt(name);
        Err(ApiError::bad_request(format!(
            "?{name} is unknown, or does not apply to this format: see /openapi.json"
        )))
    }
}

pub(super) fn format_of_name(name: &str) -> Option<Format> {
    match name {
        "json" => Some(Format::Json),
        "jsonl" | "ndjson" => Some(Format::JsonLines),
        "csv" => Some(Format::Csv),
        _ => None,
    }
}

pub(super) fn format_of_media_type(media_type: &str) -> Option<Format> {
    match media_type {
        JSON => Some(Format::Json),
        media::JSON_LINES
        | "application/ndjson"
        | "application/jsonl"
        | "application/jsonlines"
        | "application/x-jsonlines" => Some(Format::JsonLines),
        "text/csv" | "application/csv" => Some(Format::Csv),
        _ => None,
    }
}

pub(super) fn media_type(format: Format) -> &'static str {
    match format {
        Format::Json => JSON,
        Format::JsonLines => media::JSON_LINES,
        Format::Csv => media::CSV,
    }
}
