//! The argument that selects a topic or some of its partitions: `orders` or `orders:0,2,5-7`.

use client::admin::TopicSelection;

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

#[cfg(test)]
#[path = "selection_test.rs"]
mod tests;
