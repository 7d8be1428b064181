//! A group's offsets in the CSV format of `kafka-consumer-groups --export` and `--from-file`.
//!
//! A line is `topic,partition,offset`. The tool puts the group first if it exports several.

use crate::admin::{OffsetChange, TopicPartition};
use std::collections::BTreeMap;

/// The separators that spreadsheets write. No topic's name has one.
const SEPARATORS: [char; 3] = [',', ';', '\t'];

/// The new offsets of a reset.
pub fn write(changes: &[OffsetChange]) -> String {
    changes
        .iter()
        .map(|it| format!("{},{},{}\n", it.partition.topic, it.partition.partition, it.new))
        .collect()
}

/// The offsets for `group`: all lines, unless they name several groups.
pub fn read(text: &str, group: &str) -> Result<BTreeMap<TopicPartition, i64>, String> {
    let mut rows = Vec::new();
    let lines = text.lines().flat_map(|line| line.split('\r'));
    let lines = lines.map(|line| line.trim_end().trim_end_matches(SEPARATORS));
    for (line, number) in lines.zip(1..).filter(|(line, _)| !line.is_empty()) {
        let fields = Vec::from_iter(line.rsplitn(4, SEPARATORS).map(unquoted));
        let row = || {
            let [offset, partition, topic, owner @ ..] = &fields[..] else { return None };
            let at = TopicPartition::new(topic, partition.parse().ok().filter(|index| *index >= 0)?);
            Some((
                number,
                owner.first().cloned(),
                at,
                offset.parse::<i64>().ok().filter(|offset| *offset >= 0)?,
            ))
        };
        let is_header = rows.is_empty() && fields[0].eq_ignore_ascii_case("offset");
        if !is_header {
            let expected = "topic,partition,offset with whole numbers from 0 on";
            rows.push(row().ok_or_else(|| format!("line {number} is not {expected}"))?);
        }
    }
    if let Some(other) = rows.iter().find(|row| row.1.is_some() != rows[0].1.is_some()) {
        return Err(format!("lines {} and {} have different numbers of columns", rows[0].0, other.0));
    }
    if rows.iter().any(|row| row.1 != rows[0].1) {
        rows.retain(|row| row.1.as_deref() == Some(group));
    }
    let mut offsets = BTreeMap::new();
    for (number, _, at, offset) in rows {
        if offsets.insert(at.clone(), offset).is_some_and(|earlier| earlier != offset) {
            return Err(format!("line {number} gives {at} a second offset"));
        }
    }
    if offsets.is_empty() { Err(format!("it has no offsets for group {group}")) } else { Ok(offsets) }
}

fn unquoted(field: &str) -> String {
    let field = field.trim();
    let inner = field.strip_prefix('"').and_then(|rest| rest.strip_suffix('"'));
    inner.map_or_else(|| field.to_owned(), |inner| inner.replace("\"\"", "\""))
}

#[cfg(test)]
#[path = "offset_file_test.rs"]
mod tests;
