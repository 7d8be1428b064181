//! Finds the topics that match a consumer's regular expression.
//!
//! The syntax is RE2's, as in Kafka, without Unicode classes. Matching takes linear time, and the task yields
//! between topics, so a costly expression delays only its own client.

use crate::security::Access;
use controller::ClusterImage;
use coordinator::consumer_group::RegexMatches;
use model::security::{AclOperation, ResourceType};
use regex_lite::{Regex, RegexBuilder};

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
        if compiled.is_match(name) && access.allows(AclOperation::Describe, ResourceType::Topic, name) {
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

fn compile(regex: &str) -> Result<Regex, regex_lite::Error> {
    let regex = unquote(regex);
    let build = |regex: &str| RegexBuilder::new(regex).size_limit(COMPILED_BYTES_MAX).build();
    // The expression is checked alone, because `a)(b` is valid in parentheses.
    build(&regex)?;
    build(&format!("^(?:{regex})$"))
}

/// Replaces each `\Q...\E`, which Java's `Pattern.quote` writes, with escaped characters.
fn unquote(regex: &str) -> String {
    let (mut result, mut rest) = (String::new(), regex);
    while let Some((before, escaped)) = rest.split_once('\\') {
        result.push_str(before);
        if let Some(quoted) = escaped.strip_prefix('Q') {
            let (literal, after) = quoted.split_once("\\E").unwrap_or((quoted, ""));
            result.push_str(&regex_lite::escape(literal));
            rest = after;
        } else {
            let (character, after) = escaped.split_at(escaped.chars().next().map_or(0, char::len_utf8));
            result.extend(["\\", character]);
            rest = after;
        }
    }
    result + rest
}

#[cfg(test)]
#[path = "topic_regex_test.rs"]
mod tests;
