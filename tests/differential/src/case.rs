//! A test case: a list of requests as JSON, with the field names of Kafka's schemas.
//!
//! A case is independent of the broker and of the time of the run. `session/symbols.rs` lists the
//! placeholders that stand for names, ids and timestamps.

use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// One request.
#[derive(Clone, Debug, PartialEq)]
pub struct Step {
    /// The name of the API, such as `Produce`.
    pub api: String,
    /// The API version. `None` is the highest version that both brokers support.
    pub version: Option<i16>,
    /// The user who sends the request to a secured broker. `None` is the super user.
    pub user: Option<String>,
    /// The request. A missing field has its ordinary value (`codec::ordinary`).
    pub body: Value,
}

impl Step {
    /// A request at the highest version.
    pub fn new(api: &str, body: Value) -> Step {
        Step { api: api.to_owned(), version: None, user: None, body }
    }

    /// The step as one line of a case file.
    pub fn to_line(&self) -> String {
        let version = self.version.map(|version| format!("\"version\":{version},")).unwrap_or_default();
        let user = self.user.as_ref().map(|user| format!("\"user\":{},", json!(user))).unwrap_or_default();
        format!("{{\"api\":{},{version}{user}\"body\":{}}}", json!(self.api), self.body)
    }

    /// The API, the version and the user, for a report.
    pub fn title(&self, version: i16) -> String {
        let user = self.user.as_ref().map(|user| format!(" as {user}")).unwrap_or_default();
        format!("{} v{version}{user}", self.api)
    }

    /// Parses one line of a case file.
    pub fn from_line(line: &str) -> Result<Step, String> {
        let json: Value = serde_json::from_str(line).map_err(|why| format!("{why}: {line}"))?;
        let api = json["api"].as_str().ok_or_else(|| format!("no \"api\" in {line}"))?;
        let version = json["version"].as_i64().map(|version| version as i16);
        Ok(Step {
            api: api.to_owned(),
            version,
            user: json["user"].as_str().map(str::to_owned),
            body: json["body"].clone(),
        })
    }
}

/// Reads a case file: one request per line. Lines that start with `#` are comments.
pub fn read(file: &Path) -> Result<Vec<Step>, String> {
    let text = std::fs::read_to_string(file).map_err(|why| format!("{}: {why}", file.display()))?;
    text.lines()
        .filter(|line| !line.trim().is_empty() && !line.starts_with('#'))
        .map(Step::from_line)
        .collect()
}

/// The case files of differences that are fixed. The names of those for secured brokers start with `secured`.
pub fn regressions(secured: bool) -> Result<Vec<PathBuf>, String> {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("regressions");
    let files =
        std::fs::read_dir(&directory).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut files: Vec<PathBuf> = files.map_err(|why| format!("{}: {why}", directory.display()))?;
    files.retain(|file| {
        file.file_name().is_some_and(|name| name.to_string_lossy().starts_with("secured")) == secured
    });
    files.sort();
    Ok(files)
}

/// The elements of a JSON array; none for any other value.
pub fn elements(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Every value of the field `name`, at any depth.
pub fn find_all<'a>(value: &'a Value, name: &str) -> Vec<&'a Value> {
    match value {
        Value::Array(items) => items.iter().flat_map(|item| find_all(item, name)).collect(),
        Value::Object(fields) => fields
            .get(name)
            .into_iter()
            .chain(fields.values().flat_map(|field| find_all(field, name)))
            .collect(),
        _ => Vec::new(),
    }
}
