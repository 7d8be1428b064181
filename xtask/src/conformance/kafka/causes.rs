//! The known causes of failures. The head of `causes.toml` describes the format.

use super::file_error;
use super::java::Test;
use std::path::Path;

struct Cause {
    text: String,
    /// Each is `SUITE` or `SUITE.METHOD`, with a text that the failure's reason must contain.
    failures: Vec<(String, String)>,
}

pub(super) struct Causes(Vec<Cause>);

impl Causes {
    pub(super) fn read(path: &Path) -> Result<Causes, String> {
        let text = std::fs::read_to_string(path).map_err(file_error(path))?;
        Causes::parse(&text).map_err(|why| format!("{}: {why}", path.display()))
    }

    pub(super) fn parse(text: &str) -> Result<Causes, String> {
        let table = text.parse::<toml::Table>().map_err(|why| why.to_string())?;
        let causes = table.iter().map(|(name, entry)| {
            parse_cause(entry).ok_or(format!("[{name}] needs a cause, and a message for each test"))
        });
        causes.collect::<Result<_, _>>().map(Causes)
    }

    /// The cause of a failure of `test` with this reason.
    pub(super) fn find(&self, test: &Test, reason: &str) -> Option<&str> {
        // A nested class repeats the tests of its outer class with other settings.
        let suite = test.suite().split('$').next()?;
        let matches = |(name, message): &(String, String)| {
            (name == suite || name.split_once('.') == Some((suite, &test.method))) && reason.contains(message)
        };
        self.0.iter().find(|cause| cause.failures.iter().any(matches)).map(|cause| cause.text.as_str())
    }
}

fn parse_cause(entry: &toml::Value) -> Option<Cause> {
    let failures = entry.as_table()?.iter().filter(|(key, _)| *key != "cause").map(|(name, message)| {
        Some((name.clone(), message.as_str().filter(|text| !text.is_empty())?.to_string()))
    });
    Some(Cause {
        text: entry.get("cause")?.as_str()?.to_string(),
        failures: failures.collect::<Option<_>>()?,
    })
}
