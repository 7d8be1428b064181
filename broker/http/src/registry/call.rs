//! The parameters and the body of a call, read as Confluent's server reads them.

use crate::body::RequestBody;
use crate::error::ApiError;
use ::registry::subject::{self, ALL_CONTEXTS, DEFAULT_CONTEXT};
use ::registry::{Deleted, Page, Version, View};
use axum::http::StatusCode;
use serde::de::DeserializeOwned;
use std::borrow::Cow;

/// The largest body. It has room for the largest schema with its quotes and line breaks escaped.
const BODY_BYTES_MAX: usize = 4 << 20;

/// The most JSON values in a body, in which the schema is one string. A value of three bytes can take
/// hundreds once it is parsed.
const BODY_VALUES_MAX: usize = 10_000;

pub(super) struct Call {
    pub path: Vec<(String, String)>,
    pub query: Vec<(String, String)>,
    pub body: Option<RequestBody>,
}

impl Call {
    pub fn segment(&self, name: &str) -> Option<&str> {
        self.path.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    pub fn values(&self, name: &'static str) -> impl Iterator<Item = &str> {
        self.query.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// The first value of a query parameter, unless it is empty.
    pub fn value(&self, name: &'static str) -> Option<&str> {
        self.values(name).next().filter(|value| !value.is_empty())
    }

    /// Any value but `true` is false.
    pub fn flag(&self, name: &'static str) -> bool {
        self.value(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// Puts a subject or a prefix into the context of the path, unless it names a context.
    pub fn in_context(&self, name: &str) -> Result<String, ApiError> {
        let Some(context) = self.segment("context") else { return Ok(name.to_owned()) };
        let context = context.strip_prefix(':').unwrap_or(context);
        let context = context.strip_suffix(':').unwrap_or(context);
        if context.contains(':') {
            return Err(ApiError::bad_request("The name of a context cannot contain a colon"));
        }
        if name.starts_with(":.") || name.starts_with(ALL_CONTEXTS) {
            return Ok(name.to_owned());
        }
        Ok(subject::join(&format!(".{}", context.strip_prefix(DEFAULT_CONTEXT).unwrap_or(context)), name))
    }

    /// The subject of the path. Without one, it is the context.
    pub fn subject(&self) -> Result<String, ApiError> {
        self.in_context(self.segment("subject").unwrap_or_default())
    }

    /// The subject or context of a config or a mode.
    pub fn scope(&self) -> Result<Option<String>, ApiError> {
        Ok(Some(self.subject()?).filter(|scope| !scope.is_empty()))
    }

    /// The subject or context in which to look for an id.
    pub fn subject_of_id(&self) -> Result<Option<String>, ApiError> {
        Ok(Some(self.in_context(self.value("subject").unwrap_or_default())?).filter(|name| !name.is_empty()))
    }

    pub fn id(&self) -> Result<i32, ApiError> {
        self.segment("id").unwrap_or_default().parse().map_err(|_| not_a_number())
    }

    pub fn version(&self) -> Result<Version, ApiError> {
        Version::parse(self.segment("version").unwrap_or_default()).map_err(super::reply::error)
    }

    pub fn deleted(&self) -> Deleted {
        match (self.flag("deletedOnly"), self.flag("deleted")) {
            (true, _) => Deleted::Only,
            (false, true) => Deleted::Include,
            (false, false) => Deleted::Exclude,
        }
    }

    /// A limit that is not positive means none.
    pub fn page(&self) -> Result<Page, ApiError> {
        let number = |name| self.value(name).map_or(Ok(0), str::parse::<i32>).map_err(|_| not_a_number());
        let offset =
            number("offset")?.try_into().map_err(|_| ApiError::bad_request("The offset is negative"))?;
        Ok(Page { offset, limit: number("limit")?.try_into().ok().filter(|limit| *limit > 0) })
    }

    pub fn view(&self) -> View {
        let qualified_references = self.value("referenceFormat") == Some("qualified");
        View { format: self.value("format").map(str::to_owned), qualified_references }
    }

    /// The body, which must be a JSON object.
    pub fn json<T: DeserializeOwned>(&self) -> Result<T, ApiError> {
        let too_large =
            |limit, unit| ApiError::coded(42209, format!("The body exceeds the limit of {limit} {unit}"));
        let body = self.body.as_deref().unwrap_or_default();
        if body.len() > BODY_BYTES_MAX {
            return Err(too_large(BODY_BYTES_MAX, "bytes"));
        }
        let body = as_utf8(body)?;
        let body = body.trim_ascii();
        if count_values(body) > BODY_VALUES_MAX {
            return Err(too_large(BODY_VALUES_MAX, "JSON values"));
        }
        if body.is_empty() || body == b"null" {
            return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, "The request needs a body"));
        }
        if !body.starts_with(b"{") {
            return Err(ApiError::bad_request("The body must be a JSON object"));
        }
        serde_json::from_slice(body).map_err(|error| ApiError::bad_request(format!("Invalid body: {error}")))
    }
}

/// Confluent's server has no route for a parameter that it cannot convert.
fn not_a_number() -> ApiError {
    ApiError::of_status(StatusCode::NOT_FOUND)
}

/// The body without a byte order mark. After that of UTF-16, which Windows tools write, it is converted.
fn as_utf8(body: &[u8]) -> Result<Cow<'_, [u8]>, ApiError> {
    if formats::Encoding::marked(body).is_none() {
        return Ok(Cow::Borrowed(body));
    }
    let text =
        formats::decode(body).map_err(|error| ApiError::bad_request(format!("Invalid body: {error}")))?;
    Ok(Cow::Owned(text.into_bytes()))
}

/// An upper bound on the number of values inside a JSON text: each follows a comma or an opening bracket.
fn count_values(json: &[u8]) -> usize {
    let (mut count, mut in_string, mut bytes) = (0, false, json.iter());
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => in_string = !in_string,
            b'\\' => _ = bytes.next(),
            b',' | b'[' | b'{' if !in_string => count += 1,
            _ => {}
        }
    }
    count
}

#[cfg(test)]
#[path = "call_test.rs"]
mod tests;
