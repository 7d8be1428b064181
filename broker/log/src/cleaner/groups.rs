//! Groups adjacent segments whose sizes before the cleaning fit into one segment. This keeps segments from
//! shrinking indefinitely, and keeps each group within the limits of its indexes.

use crate::LogConfig;
use crate::index::IndexEntry;
use crate::offset_index::OffsetEntry;
use crate::segment::SealedSegment;
use crate::time_index::TimeEntry;
use model::Offset;

/// A segment and the next segment's base offset.
pub(super) type Source = (SealedSegment, Offset);

/// Splits the segments into groups, in order.
pub(super) fn groups<'a>(mut sources: &'a [Source], config: &LogConfig) -> Vec<&'a [Source]> {
    let mut groups = Vec::new();
    while !sources.is_empty() {
        let (group, rest) = sources.split_at(first_group_len(sources, config));
        groups.push(group);
        sources = rest;
    }
    groups
}

/// The number of leading segments that form one group.
fn first_group_len(sources: &[Source], config: &LogConfig) -> usize {
    let base = sources[0].0.base;
    let (mut bytes, mut offset_entries, mut time_entries) = (0, 0, 0);
    let fits = |(segment, next_base): &&Source| {
        bytes += segment.size;
        offset_entries += segment.offset_entries as usize;
        time_entries += segment.time_entries as usize;
        bytes <= u64::from(config.segment_bytes)
            && offset_entries * OffsetEntry::LEN <= config.segment_index_bytes as usize
            && time_entries * TimeEntry::LEN <= config.segment_index_bytes as usize
            && next_base.0 - 1 - base.0 <= i64::from(i32::MAX)
    };
    // An oversized segment forms a group of its own.
    sources.iter().take_while(fits).count().max(1)
}

#[cfg(test)]
#[path = "groups_test.rs"]
mod tests;
