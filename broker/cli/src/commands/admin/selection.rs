//! The arguments that select topics or partitions: `orders`, `orders:0,2,5-7` or a regular expression.

use crate::exit::Exit;
use client::admin::{Admin, TopicDescription, TopicSelection};
use regex_lite::Regex;

/// The placeholder in help texts.
pub const SELECTION: &str = "TOPIC[:PARTITIONS]";
/// The maximum number of partitions that one argument may list.
const LISTED_MAX: usize = 1_000_000;

pub fn parse_selection(text: &str) -> Result<TopicSelection, String> {
    let (topic, list) = text.split_once(':').map_or((text, None), |(topic, list)| (topic, Some(list)));
    if topic.is_empty() {
        return Err("expected a topic, such as orders or orders:0,2,5-7".to_owned());
    }
    Ok(TopicSelection { topic: topic.to_owned(), partitions: list.map(parse_partitions).transpose()? })
}

fn parse_partitions(list: &str) -> Result<Vec<i32>, String> {
    let mut partitions = Vec::new();
    for item in list.split(',') {
        let (first, last) = item.split_once('-').unwrap_or((item, item));
        let range = first.trim().parse::<i32>().ok().zip(last.trim().parse::<i32>().ok());
        let (first, last) = range
            .filter(|(first, last)| first <= last)
            .ok_or_else(|| format!("{item:?} is not a partition or a range such as 5-7"))?;
        if partitions.len() + first.abs_diff(last) as usize >= LISTED_MAX {
            return Err(format!("more than {LISTED_MAX} partitions: omit the list to select all"));
        }
        partitions.extend(first..=last);
    }
    Ok(partitions)
}

/// Compiles regular expressions that must match a whole name.
pub fn whole_names(patterns: &[String]) -> Result<Vec<Regex>, Exit> {
    let whole_name = |pattern: &String| {
        let compiled = Regex::new(pattern).and_then(|_| Regex::new(&format!("^(?:{pattern})$")));
        compiled.map_err(|why| Exit::Usage(format!("{pattern} is not a regular expression: {why}")))
    };
    patterns.iter().map(whole_name).collect()
}

/// The topics that match one of the patterns, except the internal ones.
pub async fn matching_topics(admin: &mut Admin, patterns: &[Regex]) -> Result<Vec<TopicDescription>, Exit> {
    let mut topics = admin.topics().await?;
    topics.retain(|topic| !topic.internal && patterns.iter().any(|pattern| pattern.is_match(&topic.name)));
    Ok(topics)
}

#[cfg(test)]
#[path = "selection_test.rs"]
mod tests;
