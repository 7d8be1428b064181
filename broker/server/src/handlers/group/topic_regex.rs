//! Finds the topics that match a consumer's regular expression.
//!
//! The syntax is RE2's, as in Kafka. Matching takes linear time, and the task yields between topics, so a
//! costly expression delays only its own client.

use crate::security::Access;
use crate::support::re2::{self, Subject};
use controller::ClusterImage;
use coordinator::consumer_group::RegexMatches;
use regex_lite::Regex;

/// Maximum size of a compiled expression. An alternation of a thousand topic names fits.
const COMPILED_BYTES_MAX: usize = 1024 * 1024;

/// Bytes of topic names that are matched between two yields.
const NAME_BYTES_PER_YIELD: usize = 256;

/// The topics whose whole name matches `regex`, and that the client may describe. An empty expression matches
/// none. The error is the message for the client.
pub(super) async fn matches(
    image: &ClusterImage,
    access: &Access,
    regex: String,
) -> Result<RegexMatches, String> {
    let mut found = RegexMatches { regex, version: image.end().0, ..RegexMatches::default() };
    if found.regex.is_empty() {
        return Ok(found);
    }
    let compiled = compile(&found.regex).map_err(|error| {
        format!("SubscribedTopicRegex `{}` is not a valid regular expression: {error}.", found.regex)
    })?;
    let names: Vec<_> = image.topics().map(|topic| &topic.name).collect();
    let mut bytes = 0;
    for name in names {
        if compiled.is_match(name) && access.lists_topic(name) {
            found.topics.insert(name.to_string());
        }
        bytes += name.len();
        if bytes >= NAME_BYTES_PER_YIELD {
            bytes = 0;
            runtime::yield_now().await;
        }
    }
    Ok(found)
}

fn compile(regex: &str) -> Result<Regex, String> {
    re2::compile(regex, Subject::TopicName, COMPILED_BYTES_MAX)
}

#[cfg(test)]
#[path = "topic_regex_test.rs"]
mod tests;
